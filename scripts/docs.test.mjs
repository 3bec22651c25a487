// The README lists all pages of the docs, and their links work.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { deadLinks, linksOf } from './lib/links.mjs';
import { packedPaths } from './lib/pack.mjs';
import { root } from './lib/root.mjs';
import { listFiles } from './lib/source.mjs';

const pages = listFiles(root).filter((path) => path.endsWith('.md'));

function read(path) {
  return readFileSync(join(root, path), 'utf8');
}

test('every link leads to a file, and to a heading in it', () => {
  assert.deepEqual(deadLinks(root, pages), []);
  assert.ok(pages.length > 20);
});

test('every source file that a page names exists', () => {
  const files = listFiles(root).map((path) => `/${path}`);
  const missing = pages.flatMap((path) =>
    [...read(path).matchAll(/`([\w.-]+(?:\/[\w.-]+)+\.(?:ts|mjs))`/g)]
      .filter(([, name]) => !files.some((file) => file.endsWith(`/${name}`)))
      .map(([, name]) => `${path}: ${name}`),
  );
  assert.deepEqual(missing, []);
});

test('every benchmark that a page names exists', () => {
  const table = read('docs/performance.md').split('## Other benchmarks')[1];
  const inCommands = pages.flatMap((path) => [...read(path).matchAll(/npm run bench -- ([a-z][a-z-]*)/g)]);
  const names = [...table.matchAll(/`([a-z-]+)`/g), ...inCommands].map(([, name]) => name);
  const missing = names.filter((name) => !existsSync(join(root, 'bench', `${name}.mjs`)));
  assert.deepEqual(missing, []);
});

test('the README lists every page', () => {
  const named = new Set(linksOf(root, 'README.md').map(({ target }) => target));
  const missing = pages.filter((path) => /^docs\/[^/]+\.md$/.test(path) && !named.has(path));
  assert.deepEqual(missing, []);
});

test('the package has every file that its pages link to', () => {
  const isPacked = (path) => packedPaths.some((name) => `${path}/`.startsWith(`${name}/`));
  const missing = pages.filter(isPacked).flatMap((page) =>
    linksOf(root, page)
      .filter(({ target }) => !isPacked(target))
      .map(({ target }) => `${page}: name ${target} without a link, or add it to "files" in package.json`),
  );
  assert.deepEqual(missing, []);
});
