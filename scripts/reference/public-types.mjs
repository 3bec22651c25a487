// Reads the declarations of the package's entry points. Those of one version are `{ entries, files }`: the path of
// each entry by its name, and the text of each file by its path.
import { existsSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import ts from 'typescript';
import { entriesOf, isExported } from '../lib/entries.mjs';
import { root } from '../lib/root.mjs';

const OPTIONS = {
  module: ts.ModuleKind.Preserve,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node'],
  strict: true,
};

/** The declarations of a built checkout, without comments, and with relative imports between its packages. */
export function readPublicTypes(checkout) {
  const packages = join(checkout, 'packages');
  const entries = Object.entries(entriesOf(checkout))
    .map(([name, path]) => [name, path.replace(/\.js$/, '.d.ts')])
    .filter(([name, path]) => isExported(name) && existsSync(join(packages, path)));
  const cache = ts.createModuleResolutionCache(checkout, (name) => name);
  const paths = new Set(entries.map(([, path]) => path));
  const files = {};
  for (const path of paths) {
    const follow = (name) => {
      const { resolvedModule } = ts.resolveModuleName(name, join(packages, path), OPTIONS, ts.sys, cache);
      const imported = relative(packages, resolvedModule.resolvedFileName).replaceAll('\\', '/');
      paths.add(imported);
      return `./${posix.relative(posix.dirname(path), imported).replace(/\.d\.ts$/, '.js')}`;
    };
    files[path] = ts.sys
      .readFile(join(packages, path))
      .replace(/^ *(\/\*[^]*?\*\/|\/\/#.*)\n?/gm, '')
      .replace(/(?<=(?:from |import\()['"])(?:@kvorum|\.\.?)\/[^'"]+/g, follow);
  }
  return { entries: Object.fromEntries(entries), files };
}

/** Compiles several versions together, so that they share the types of the language. `modules` has a map for each. */
export function compile(versions) {
  // These files exist only in memory. Below the root, they find the same dependencies as the packages.
  const pathOf = (at, path) => join(root, `version-${at}`, path).replaceAll('\\', '/');
  const texts = new Map(
    versions.flatMap(({ files }, at) => Object.entries(files).map(([path, text]) => [pathOf(at, path), text])),
  );
  const host = Object.assign(ts.createCompilerHost(OPTIONS), {
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
    getCurrentDirectory: () => root,
    directoryExists: undefined,
    fileExists: (path) => texts.has(path) || ts.sys.fileExists(path),
    readFile: (path) => texts.get(path) ?? ts.sys.readFile(path),
  });
  const program = ts.createProgram([...texts.keys()], OPTIONS, host);
  const checker = program.getTypeChecker();
  const moduleAt = (at, path) => checker.getSymbolAtLocation(program.getSourceFile(pathOf(at, path)));
  return {
    checker,
    modules: versions.map(
      ({ entries }, at) => new Map(Object.entries(entries).map(([name, path]) => [name, moduleAt(at, path)])),
    ),
    isForeign: (symbol) => symbol?.declarations?.some((node) => !texts.has(node.getSourceFile().fileName)) ?? false,
  };
}
