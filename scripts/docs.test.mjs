// The index lists all pages of the docs, and their links work.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';
import { listFiles } from './lib/source.mjs';

const pages = listFiles(root).filter((path) => path.endsWith('.md'));

function read(path) {
  return readFileSync(join(root, path), 'utf8');
}

/** The anchors of a page's headings, as GitHub creates them. */
function anchorsOf(path) {
  const text = read(path).replace(/^```.*?^```/gms, '');
  return new Set(
    [...text.matchAll(/^#+ +(.*)$/gm)].map(([, heading]) =>
      heading
        .trim()
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\s_-]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}

/** `{ target, anchor }` of each link to a file in the repository. */
function linksOf(path) {
  const text = read(path).replace(/^```.*?^```/gms, '');
  return [...text.matchAll(/\]\((?!\w+:)([^)#\s]*)#?([^)\s]*)\)/g)].map(([, file, anchor]) => ({
    target: file === '' ? path : join(dirname(path), file),
    anchor,
  }));
}

test('every link leads to a file, and to a heading in it', () => {
  const broken = pages.flatMap((path) =>
    linksOf(path)
      .filter(({ target, anchor }) => {
        if (!existsSync(join(root, target))) return true;
        if (anchor === '' || statSync(join(root, target)).isDirectory()) return false;
        return !anchorsOf(target).has(anchor);
      })
      .map(({ target, anchor }) => `${path}: ${target}#${anchor}`),
  );
  assert.deepEqual(broken, []);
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

test('the index lists every page', () => {
  const named = new Set(linksOf('docs/README.md').map(({ target }) => target));
  const missing = pages.filter((path) => /^docs\/[^/]+\.md$/.test(path) && !named.has(path));
  assert.deepEqual(missing, ['docs/README.md']);
});

test('the package has every file that its README links to', () => {
  // npm adds the first two to every package.
  const packed = ['README.md', 'LICENSE', ...JSON.parse(read('package.json')).files];
  const missing = linksOf('README.md').filter(({ target }) => !packed.includes(target.split(sep)[0]));
  assert.deepEqual(missing, []);
});
