/**
 * Reads many keys at one revision, or at one for each shard.
 *
 * All keys are first read as `get` would, in pages and batches: after the client's own writes, and without expired keys.
 * If the answers have several revisions, but no key has changed between those, the rows are true for the first revision.
 * Otherwise the earlier keys are read again at the last revision. At the first one, a key that has expired may still exist.
 */
import { slotOf } from '@kvorum/protocol';
import { type Bytes, takeBytes } from '../base/bytes.js';
import { showCaller } from '../base/caller-line.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { KeyValue } from '../base/key-value.js';
import { GROWTH_MAX, StepSize } from '../base/step-size.js';
import { isNewest } from '../calls/operation.js';
import { type ReadOptions, readFields } from './call-options.js';
import { getPage, type ListDeps } from './list.js';
import { shownKey } from './many.js';
import { type KeyRead, singleGet } from './single-get.js';

/** How many reads wait at once. Their time runs while they wait, so all of a long list could not finish in it. */
const READS_MAX = 10_000;
const PAGE_KEYS = 256;
/** Fewer keys gain nothing from a page. */
const PAGE_KEYS_MIN = 16;
const PAGE_KEY_CHARS = 64 * 1024;
/** It shows how large the values are. */
const FIRST_READS = PAGE_KEYS;
/** Approximate size of a read besides key and value. */
const READ_BYTES = 32;
const ATTEMPTS_MAX = 10;
/** The revision is gone, or the node or shard that was asked does not have it yet. */
const againCodes: ReadonlySet<string> = new Set(['COMPACTED', 'FUTURE_REVISION', 'HISTORY_CHANGED']);

/** The timeout applies to each group of keys. */
export async function getMany(
  list: ListDeps,
  given: readonly Bytes[],
  options: ReadOptions,
): Promise<(KeyValue | undefined)[]> {
  if (!Array.isArray(given)) throw invalidArgument('keys', 'getMany() needs an array of keys; for one key, use get()');
  const keys = [...given].map(takeBytes);
  if ((options?.revision ?? 0) !== 0) {
    await requireOneSlot(list, keys, options);
    return (await readAll(list, keys, options)).map(({ row }) => row);
  }
  for (let attempt = 1; ; attempt += 1) {
    const { history } = list.servers;
    const reads = await readAll(list, keys, options);
    try {
      // A shard may have split without this client's knowledge, but the keys of one slot always share their revisions.
      const groups = groupsOf(list, keys, attempt > 1);
      await Promise.all(groups.map((group) => align({ list, keys, reads, options }, group)));
      if (history === list.servers.history || keys.length < 2) return reads.map(({ row }) => row);
    } catch (error) {
      if (attempt >= ATTEMPTS_MAX || !(error instanceof ClientError) || !againCodes.has(error.code)) throw error;
    }
  }
}

async function requireOneSlot({ verbs }: ListDeps, keys: readonly Bytes[], options: ReadOptions): Promise<void> {
  const [first] = keys;
  if (first === undefined || !(await verbs.isSharded(options))) return;
  const slot = slotOf(verbs.prefix.key(first));
  const other = keys.find((key) => slotOf(verbs.prefix.key(key)) !== slot);
  if (other === undefined) return;
  const message = `the keys ${shownKey(first)} and ${shownKey(other)} are in different slots, whose revisions are unrelated; leave out the option revision, or give the keys the same {tag}`;
  throw new ClientError('CROSS_SLOT', message, { field: 'revision' });
}

/** The positions of the keys that share their revisions. Until a server has described the keyspace, only slots are known to. */
function groupsOf({ servers, verbs }: ListDeps, keys: readonly Bytes[], isBySlot: boolean): number[][] {
  const { shards, isNamed, featureLevel } = servers;
  const all = keys.map((_, at) => at);
  if (!isNamed || (shards === undefined && featureLevel > 0)) return [all];
  const groupOf = (at: number): unknown => {
    const slot = slotOf(verbs.prefix.key(keys[at] as Bytes));
    return isBySlot ? slot : (shards?.ofSlot(slot) ?? slot);
  };
  return [...Map.groupBy(all, groupOf).values()];
}

interface Reading {
  readonly list: ListDeps;
  readonly keys: readonly Bytes[];
  readonly reads: KeyRead[];
  readonly options: ReadOptions;
}

/** Brings the reads at these positions to one revision. */
async function align({ list, keys, reads, options }: Reading, group: readonly number[]): Promise<void> {
  const readOf = (at: number): KeyRead => reads[at] as KeyRead;
  const first = group.reduce((least, at) => Math.min(least, readOf(at).revision), Infinity);
  const last = group.reduce((most, at) => Math.max(most, readOf(at).revision), 0);
  if (first >= last) return;
  const readAt = (some: readonly number[], revision: number): Promise<KeyRead[]> =>
    readAll(
      list,
      some.map((at) => keys[at] as Bytes),
      { ...options, revision },
    );
  const unsure = group.filter((at) => Math.min(readOf(at).revision, readOf(at).row?.modRevision ?? Infinity) > first);
  // A read of old data may show expired keys, and more nodes have the first revision.
  const isOld = !isNewest(readFields(options));
  let [revision, positions] = [first, unsure];
  let again = isOld || unsure.every((at) => readOf(at).row === undefined) ? await readAt(unsure, first) : undefined;
  if (again === undefined || (!isOld && again.some(({ row }) => row !== undefined))) {
    [revision, positions] = [last, group.filter((at) => readOf(at).revision < last)];
    again = await readAt(positions, last);
  }
  for (const [index, at] of positions.entries()) {
    const read = again[index] as KeyRead;
    // A node of 0.7.0 gives no time to live at a revision, so an unchanged row stays.
    if (read.row?.modRevision !== readOf(at).row?.modRevision) reads[at] = read;
  }
  for (const at of group) Object.assign(readOf(at).row ?? {}, { revision });
}

async function readAll(list: ListDeps, keys: readonly Bytes[], options: ReadOptions): Promise<KeyRead[]> {
  const { clock } = list.verbs;
  const reads: KeyRead[] = [];
  const size = new StepSize();
  for (let count = FIRST_READS; reads.length < keys.length;) {
    const beganMs = clock.nowMs();
    const pages = pagesOf(keys.slice(reads.length, reads.length + count));
    const group = await Promise.all(pages.map((page) => readPage(list, page, options)));
    let bytes = 0;
    for (const page of group) {
      reads.push(...page);
      for (const { row } of page) bytes += READ_BYTES + (row === undefined ? 0 : KeyValue.bytesOf(row));
    }
    size.took(bytes, clock.nowMs() - beganMs);
    // Later keys may have larger values, or these were missing.
    count = Math.min(READS_MAX, GROWTH_MAX * count, Math.ceil((count * size.bytes) / bytes));
  }
  return reads;
}

/** Keys of any length fit into the request of a page. */
function pagesOf(keys: readonly Bytes[]): Bytes[][] {
  const pages: Bytes[][] = [];
  let [page, length]: [Bytes[], number] = [[], 0];
  for (const key of keys) {
    if (page.length === 0) pages.push(page);
    page.push(key);
    // An invalid key is refused later.
    length += key?.length || 0;
    if (page.length === PAGE_KEYS || length >= PAGE_KEY_CHARS) [page, length] = [[], 0];
  }
  return pages;
}

async function readPage(list: ListDeps, keys: readonly Bytes[], options: ReadOptions): Promise<KeyRead[]> {
  const page = keys.length < PAGE_KEYS_MIN ? undefined : getPage(list, keys, options);
  const reads = page === undefined ? [] : await page.catch((error) => (isCrossSlot(error) ? [] : showCaller(error)));
  const others = keys.slice(reads.length).map((key) => singleGet(list.verbs, key, options, keyRead));
  return reads.concat(await Promise.all(others));
}

function keyRead(row: KeyValue | undefined, revision: number): KeyRead {
  return { row, revision };
}

/** The keyspace has been created again with shards, which the client did not know yet. */
function isCrossSlot(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'CROSS_SLOT';
}
