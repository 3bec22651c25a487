/** Calls for many keys, made of pages and of single calls that are sent in batches. */
import { hasTag, slotOf } from '@kvorum/protocol';
import { type Bytes, toBytes } from '../base/bytes.js';
import { showCaller } from '../base/caller-line.js';
import { ClientError, invalidArgument, partlyDone } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { printed } from '../base/printing.js';
import { GROWTH_MAX, StepSize } from '../base/step-size.js';
import { type CallOptions, checkCallOptions, type ReadOptions, type WriteOptions } from './call-options.js';
import type { DeleteResult } from './key-calls.js';
import type { KeyList, ListPosition } from './key-list.js';
import type { ListOptions } from './list.js';
import type { VerbDeps } from './verb-deps.js';

export type SlotDeps = Pick<VerbDeps, 'prefix' | 'isSharded' | 'clock'>;

type Found = KeyValue | undefined;

interface KeyReader {
  get(key: Bytes, options: ReadOptions): Promise<Found>;
  /** The rows of the first keys. Undefined if these keys cannot be read as a page. */
  getPage(keys: readonly Bytes[], options: ReadOptions): Promise<Found[]> | undefined;
}

export interface ManyDeps {
  delete(key: Bytes, options: WriteOptions): Promise<DeleteResult>;
  list(options: ListOptions): AsyncIterable<KeyValue> & Partial<Pick<KeyList, 'cursor'>>;
}

/** An option of `deletePrefix` for the command: a function that gets the position of its list, before any deletion. */
export const onListed = Symbol('onListed');

export interface ListedOptions extends CallOptions {
  readonly [onListed]?: (position: ListPosition | undefined) => void;
}

/** The result of `deletePrefix`. */
export interface DeletePrefixResult {
  /** How many keys were deleted. */
  readonly deleted: number;
  /** The revision of the last deletion. 0 if there was none, or in a sharded keyspace if the prefix has no tag. */
  readonly revision: number;
}

/** How many writes or deletions to send at once. */
export const BATCH_KEYS = 1_000;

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

/** Reads the keys in groups. The timeout applies to each group. */
export async function getMany(
  client: KeyReader,
  slots: SlotDeps,
  keys: readonly Bytes[],
  options: ReadOptions,
): Promise<(KeyValue | undefined)[]> {
  if (!Array.isArray(keys)) throw invalidArgument('keys', 'getMany() needs an array of keys; for one key, use get()');
  const rows: (KeyValue | undefined)[] = [];
  // A copy, because the caller may change its list meanwhile.
  const wanted = keys.slice();
  const [first] = wanted;
  if (first !== undefined && (options?.revision ?? 0) !== 0 && (await slots.isSharded(options))) {
    const other = keyOutside(slotOf(slots.prefix.key(first)), wanted, slots);
    if (other !== undefined) {
      const message = `the keys ${shownKey(first)} and ${shownKey(other)} are in different slots, whose revisions are unrelated; leave out the option revision, or give the keys the same {tag}`;
      throw new ClientError('CROSS_SLOT', message, { field: 'revision' });
    }
  }
  const size = new StepSize();
  for (let count = FIRST_READS; rows.length < wanted.length;) {
    const beganMs = slots.clock.nowMs();
    const pages = pagesOf(wanted.slice(rows.length, rows.length + count));
    const group = await Promise.all(pages.map((page) => readPage(client, page, options)));
    let bytes = 0;
    for (const row of group.flat()) {
      rows.push(row);
      bytes += READ_BYTES + (row === undefined ? 0 : row.key.length + row.value.length);
    }
    size.took(bytes, slots.clock.nowMs() - beganMs);
    // Later keys may have larger values, or these were missing.
    count = Math.min(READS_MAX, GROWTH_MAX * count, Math.ceil((count * size.bytes) / bytes));
  }
  return rows;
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

async function readPage(client: KeyReader, keys: readonly Bytes[], options: ReadOptions): Promise<Found[]> {
  const page = keys.length < PAGE_KEYS_MIN ? undefined : client.getPage(keys, options);
  const rows =
    page === undefined ? [] : await page.catch((error: unknown) => (isCrossSlot(error) ? [] : showCaller(error)));
  return rows.concat(await Promise.all(keys.slice(rows.length).map((key) => client.get(key, options))));
}

/** The keyspace has been created again with shards, which the client did not know yet. */
function isCrossSlot(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'CROSS_SLOT';
}

/** Deletes the keys that exist now. Keys that are created meanwhile stay. */
export async function deletePrefix(
  client: ManyDeps,
  slots: SlotDeps,
  prefix: Bytes,
  options: ListedOptions,
): Promise<DeletePrefixResult> {
  // Checked first, because an undefined prefix would delete all keys.
  const begin = toBytes('prefix', prefix);
  checkCallOptions(options);
  let deleted = 0;
  let revision = 0;
  const keys: Bytes[] = [];
  const deleteKeys = async (): Promise<void> => {
    const results = await Promise.allSettled(keys.splice(0).map((key) => client.delete(key, options)));
    for (const result of results) {
      if (result.status === 'rejected' || !result.value.deleted) continue;
      deleted += 1;
      revision = Math.max(revision, result.value.revision);
    }
    throwFirstError(results);
  };
  try {
    const list = client.list({ ...options, prefix: begin, keysOnly: true });
    let tell = options[onListed];
    for await (const { key, revision: listed } of list) {
      if (tell !== undefined) tell(listed || (await list.cursor?.()));
      tell = undefined;
      keys.push(key);
      if (keys.length === BATCH_KEYS) await deleteKeys();
    }
    await deleteKeys();
    if (revision > 0 && !hasTag(slots.prefix.prefix(begin)) && (await slots.isSharded(options))) revision = 0;
  } catch (error) {
    if (deleted === 0 || !(error instanceof ClientError)) throw error;
    const outcome = `only some keys with the prefix were deleted (at least ${deleted}); delete it again for the rest`;
    throw partlyDone(error, outcome);
  }
  return { deleted, revision };
}

/** The first of the keys that has another slot. */
export function keyOutside(slot: number, keys: readonly Bytes[], { prefix }: SlotDeps): Bytes | undefined {
  return keys.find((key) => slotOf(prefix.key(key)) !== slot);
}

export function shownKey(key: Bytes): string {
  return `"${printed(toBytes('key', key))}"`;
}

/** Prefers the error of a write that may have happened, because the others say that nothing was changed. */
export function throwFirstError(results: readonly PromiseSettledResult<unknown>[]): void {
  const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
  if (errors.length > 0)
    throw errors.find((error) => error instanceof ClientError && error.mayHaveHappened) ?? errors[0];
}
