// The README lists all pages of the docs, and their links work.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { anchorsOf, deadLinks, linksOf } from './lib/links.mjs';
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

/** What the alerts, messages and deployment files of the last release link to. */
const RELEASED_ANCHORS = {
  keyspaces: 'when-nodes-fail',
  kubernetes: 'close-the-peer-port enlarge-the-disks upgrade-while-a-pod-is-down',
  memory: 'when-the-memory-is-full',
  operations: `1-nodes-find-no-cluster 2-a-node-is-not-ready 3-a-node-is-gone 4-no-quorum 6-slow
    7-the-leader-changes-all-the-time 8-writes-fail 9-a-damaged-or-corrupt-copy 11-a-backup-is-overdue`,
  security: 'close-a-running-cluster replace-the-authority',
};

test('the headings that the last release links to still exist', () => {
  for (const [page, anchors] of Object.entries(RELEASED_ANCHORS)) {
    const present = anchorsOf(join(root, 'docs', `${page}.md`));
    for (const anchor of anchors.split(/\s+/)) assert.ok(present.includes(anchor), `${page}.md#${anchor}`);
  }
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
  const table = read('docs/contributing/commands.md').split('## Benchmarks')[1].split('\n## ')[0];
  const inCommands = pages.flatMap((path) => [...read(path).matchAll(/npm run bench -- ([a-z][a-z-]*)/g)]);
  const names = [...table.matchAll(/^\| `([a-z-]+)`/gm), ...inCommands].map(([, name]) => name);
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
