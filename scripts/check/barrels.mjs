// Names must be imported from the file that declares them. Only the entry points of packages may re-export:
// src/index.ts, and the server's embedded/index.ts and public.ts for the package `kvorum`.
import { importsOf, isCode } from '../lib/source.mjs';

export const title = 'barrels';

/** Findings over `{ path, text }` files. */
export function check(files) {
  return files
    .filter((file) => isCode(file.path) && !/^packages\/[^/]+\/src\/((embedded\/)?index|public)\.ts$/.test(file.path))
    .flatMap((file) =>
      importsOf(file)
        .filter(({ reexport }) => reexport)
        .map(({ specifier, line }) => ({ path: file.path, line, message: `re-exports from "${specifier}"` })),
    );
}
