// Each copy of the version is that of the root's package.json.
import { version, withVersion } from '../lib/version.mjs';

export const title = 'version';

/** Findings over `{ path, text }` files. */
export function check(files) {
  const message = `package.json has another version: run "npm run set-version ${version}"`;
  return files.flatMap((file) => {
    const wanted = withVersion(file, version).split('\n');
    return file.text
      .split('\n')
      .flatMap((text, index) => (text === wanted[index] ? [] : { path: file.path, line: index + 1, message }));
  });
}
