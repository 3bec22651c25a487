/**
 * Page usage of an LMDB file, from lmdb's statistics. LMDB never shrinks its file: a commit writes to new pages, and
 * later commits reuse the old ones, once no open reader is older than that.
 */
import { assert } from '@kvorum/core/base/assert.js';

/** Pages 0 and 1 are meta pages. */
const META_PAGES = 2;

/** Pages of one file, as of its newest commit. */
export interface PageCounts {
  readonly pageBytes: number;
  /** All pages up to the last one ever used: the size of the file. */
  readonly total: number;
  /** Pages without content. */
  readonly unused: number;
  /** Written since the file was opened. */
  readonly written: number;
}

/**
 * @param databases results of `getStats()` for each named database. Each also has the root database and the list of
 * free pages.
 */
export function countPages(databases: readonly [object, ...object[]]): PageCounts {
  const [first] = databases;
  const total = numberOf(first, 'lastPageNumber') + 1;
  const trees = [...databases, objectOf(first, 'root'), objectOf(first, 'free')];
  const used = trees.reduce((sum, tree) => sum + treePages(tree), META_PAGES);
  return {
    pageBytes: numberOf(first, 'pageSize'),
    total,
    // A commit may have ended between the calls.
    unused: Math.max(0, total - used),
    written: numberOf(first, 'pagesWritten'),
  };
}

/**
 * Unused pages that the next commit can write to while a reader is open. For a reader, LMDB keeps the pages freed by
 * the last commit that it sees and by all later ones. Those commits have taken pages from the ones that were unused
 * `before` them.
 */
export function pagesBesideReader(before: PageCounts, now: PageCounts): number {
  const taken = now.written - before.written - (now.total - before.total);
  return Math.min(now.unused, Math.max(0, before.unused - taken));
}

function treePages(tree: object): number {
  return numberOf(tree, 'treeBranchPageCount') + numberOf(tree, 'treeLeafPageCount') + numberOf(tree, 'overflowPages');
}

function objectOf(stats: object, name: string): object {
  const value: unknown = Reflect.get(stats, name);
  assert(typeof value === 'object' && value !== null, `lmdb has no ${name}`);
  return value;
}

function numberOf(stats: object, name: string): number {
  const value: unknown = Reflect.get(stats, name);
  assert(typeof value === 'number', `lmdb has no ${name}`);
  return value;
}
