/** Writes many keys, after it has checked them all. */
import { requestBytesCeiling, requestBytesMax, slotOf, slotOfLease } from '@kvorum/protocol';
import { ALLOWED_REQUEST_BYTES, type Bytes, exactText, takeBytes, valueBytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import type { ClientClock } from '../base/deps.js';
import { ClientError, invalidArgument, partlyDone } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import { nextTurn } from '../base/next-turn.js';
import { printed } from '../base/printing.js';
import { stepsOf } from '../base/step-size.js';
import { type CallOptions, type LifetimeOptions, lifetimeFields, timeoutOf } from './call-options.js';
import type { SetResult } from './key-calls.js';
import { BATCH_KEYS, shownKey } from './many.js';
import type { VerbDeps } from './verb-deps.js';
import { bytesOf, type Write, writeMany } from './write-many.js';

/** Pairs of key and value, such as an array or a `Map`, or an object with a property for each key. */
export type Entries = Iterable<readonly [Bytes, Bytes]> | Readonly<Record<string, Bytes>>;

export interface SetManyOptions extends CallOptions, LifetimeOptions {}

/** The result of `setMany`. */
export interface SetManyResult {
  /** How many different keys were written. */
  readonly written: number;
  /** The revision of the last write. 0 if there was none, or in a sharded keyspace if the keys have several slots. */
  readonly revision: number;
}

/** Returns the size of what it has checked. */
type Check = (key: Bytes, at: number) => number;

const optionNames: ReadonlySet<string> = new Set(['signal', 'timeoutMs', 'ttl', 'lease']);
/** So much is checked in one turn of the event loop, in a few milliseconds. A key counts as at least `KEY_BYTES`. */
const SLICE_BYTES = 2 * 1024 * 1024;
const KEY_BYTES = 1024;
const ENTRIES_ALLOWED = 'allowed: an array of [key, value] pairs, a Map, or an object';

/** Checks everything first, then writes in steps. Stops at the first step that fails. */
export async function setMany(
  verbs: VerbDeps,
  clock: ClientClock,
  entries: Entries,
  options: SetManyOptions,
): Promise<SetManyResult> {
  checkOptions(options, optionNames);
  lifetimeFields(options);
  timeoutOf(options, 0);
  const { signal, timeoutMs, ttl, lease } = options;
  const lifetime = { ttl, lease };
  const { keys, values } = copyOf(entries);
  const wanted = new Map<string, Write>();
  const checking = inSlices(clock, keys, (key, at) => {
    try {
      const write = writeOf(key, values[at] as Bytes, verbs.prefix, lifetime);
      // Only the last value of a key is sent, because a transaction writes each key once.
      wanted.set(nameOf(key), write);
      return bytesOf(write);
    } catch (error) {
      throw refusalOf(at, error);
    }
  });
  if (checking !== undefined) await checking;
  const known = wanted.size > 0 && verbs.isSharded(options);
  const isSharded = known !== false && (await known);
  const hasOneRevision = !isSharded || (await checkSlots(keys, verbs, clock, options));
  let written = 0;
  let revision = 0;
  const onDone = (_: Uint8Array, result: SetResult | undefined): void => {
    written += 1;
    revision = Math.max(revision, result?.revision ?? 0);
  };
  try {
    for (const step of largestFirst(clock, [...wanted.values()]))
      await writeMany(step, { verbs, isSharded, options: { signal, timeoutMs }, onDone });
  } catch (error) {
    if (written === 0 || !(error instanceof ClientError)) throw error;
    const outcome = `only some keys were written (at least ${written} of ${wanted.size}); call setMany again to write all`;
    throw partlyDone(error, outcome);
  }
  return { written, revision: hasOneRevision ? revision : 0 };
}

/** The cluster may refuse an entry above the default limit. Then nothing else must have been written. */
function* largestFirst(clock: ClientClock, writes: readonly Write[]): Generator<readonly Write[]> {
  let largest: Write | undefined;
  for (const write of writes) if (bytesOf(write) > (largest ? bytesOf(largest) : requestBytesMax)) largest = write;
  if (largest !== undefined) yield [largest];
  const others = writes.filter((write) => write !== largest);
  yield* stepsOf(clock, others, bytesOf, BATCH_KEYS);
}

/** Whether all keys have one slot. Throws CROSS_SLOT if there is a lease that cannot hold them all. */
async function checkSlots(
  keys: readonly Bytes[],
  { prefix }: VerbDeps,
  clock: ClientClock,
  { lease }: SetManyOptions,
): Promise<boolean> {
  const slot = lease === undefined ? slotOf(prefix.key(keys[0] ?? '')) : slotOfLease(lease.id);
  let other: Bytes | undefined;
  await inSlices(clock, keys, (key) => {
    if (other === undefined && slotOf(prefix.key(key)) !== slot) other = key;
    return 0;
  });
  if (other === undefined || lease === undefined) return other === undefined;
  const message = `nothing was written: the key ${shownKey(other)} is not in the slot of the lease; give all keys the same {tag}, and pass one of them as the option key of lease()`;
  throw new ClientError('CROSS_SLOT', message, { field: 'lease' });
}

/**
 * Calls `check` for each key. Timers run between the slices, or the program would lose its locks.
 * Returns no promise after a single slice, so that a short call is sent before the calls that follow it.
 */
function inSlices(clock: ClientClock, keys: readonly Bytes[], check: Check, from = 0): Promise<void> | undefined {
  let at = from;
  for (let bytes = 0; at < keys.length && bytes < SLICE_BYTES; at += 1)
    bytes += Math.max(KEY_BYTES, check(keys[at] as Bytes, at));
  return at === keys.length ? undefined : nextTurn(clock).then(() => inSlices(clock, keys, check, at));
}

/** Takes all at once, because the caller may reuse its list, its pair, or its bytes. */
function copyOf(entries: Entries): { readonly keys: readonly Bytes[]; readonly values: readonly Bytes[] } {
  const [keys, values]: [Bytes[], Bytes[]] = [[], []];
  checkEntries(entries);
  if (!(Symbol.iterator in entries)) {
    // For a large object, `Object.entries` takes several times as long.
    const names = Object.keys(entries);
    return { keys: names, values: names.map((name) => takeBytes(entries[name] as Bytes)) };
  }
  for (const pair of entries) {
    if (!Array.isArray(pair) || pair.length !== 2)
      throw refusalOf(keys.length, invalidArgument('entries', 'it is not a [key, value] pair'));
    keys.push(takeBytes(pair[0]));
    values.push(takeBytes(pair[1]));
  }
  return { keys, values };
}

function refusalOf(at: number, error: unknown): unknown {
  if (!(error instanceof ClientError)) return error;
  return new ClientError(error.code, `nothing was written; entry ${at}: ${error.message}`, { field: error.field });
}

/** Refuses a promise or an async iterable, which would look like an object without keys. */
function checkEntries(entries: Entries): void {
  if (typeof entries !== 'object' || entries === null) {
    throw invalidArgument(
      'entries',
      `entries is of type ${entries === null ? 'null' : typeof entries}; ${ENTRIES_ALLOWED}`,
    );
  }
  if (!(Symbol.iterator in entries) && (Symbol.asyncIterator in entries || typeof entries['then'] === 'function'))
    throw invalidArgument('entries', `entries is a promise or an async iterable; ${ENTRIES_ALLOWED}`);
}

function writeOf(key: Bytes, given: Bytes, prefix: KeyPrefix, lifetime: LifetimeOptions): Write {
  const storedKey = prefix.key(key);
  const value = valueBytes(given);
  const bytes = storedKey.length + value.length;
  if (bytes <= requestBytesCeiling) return { key: storedKey, value, lifetime, ifAbsent: false };
  const message = `key and value together have ${bytes} bytes; allowed: ${ALLOWED_REQUEST_BYTES}`;
  throw new ClientError('REQUEST_TOO_LARGE', message, { field: 'value' });
}

/** Equal exactly for equal keys, whether they are text or bytes: no key in text has a lone surrogate. */
function nameOf(key: Bytes): string {
  return typeof key === 'string' ? key : (exactText(key) ?? `\ud800${printed(key)}`);
}
