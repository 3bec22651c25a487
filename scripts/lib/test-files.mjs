// Finds the test files. Those named `*.long.test.*` or `*.slow.test.*` are the set `long`, which `npm test` leaves out.
import { existsSync, readdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { packageFolders } from './prepare.mjs';
import { root } from './root.mjs';

/**
 * The compiled test files of a set, sorted.
 * @param {'short' | 'long' | 'all'} set
 * @param {string[]} filters if there are any, only files whose path contains one of them
 * @param {string[]} skipped no files whose path contains one of these
 */
export function testFiles(set, filters = [], skipped = []) {
  const others = ['scripts', 'test', 'examples', 'bench'].map((name) => join(root, name));
  return [...packageFolders().map((folder) => join(folder, 'dist')), ...others]
    .flatMap(findTests)
    .filter((path) => set === 'all' || isLong(path) === (set === 'long'))
    .filter((path) => filters.length === 0 || filters.some((filter) => isMeant(path, filter)))
    .filter((path) => !skipped.some((filter) => isMeant(path, filter)))
    .sort();
}

/** The source file's path within the repository, with forward slashes. */
export function label(path) {
  const own = relative(root, path).split(sep).join('/');
  return own.replace(/^(packages\/[^/]+)\/dist\/(.*)\.js$/, '$1/src/$2.ts');
}

function isLong(path) {
  return /\.(long|slow)\.test\.m?js$/.test(path);
}

/** Ignores the repository's own folder, which can have any name. */
function isMeant(path, filter) {
  return path === filter || label(path).includes(filter) || relative(root, path).includes(filter);
}

function findTests(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return findTests(path);
    return /\.test\.m?js$/.test(entry.name) ? [path] : [];
  });
}
