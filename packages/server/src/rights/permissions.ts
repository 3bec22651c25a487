/** What a set of roles allows, in a form that is quick to ask: for each keyspace, sorted ranges that do not touch. */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { type Ability, type Grant, type Role, ROOT } from './rights.js';

export interface Permissions {
  readonly roles: readonly Role[];
  readonly isRoot: boolean;
  readonly abilities: ReadonlySet<Ability>;
  /** By the id of a keyspace with grants. */
  readonly keyspaces: ReadonlyMap<number, GrantedRanges>;
}

export interface GrantedRanges {
  readonly read: KeySet;
  readonly write: KeySet;
  /** Some keys may be written, but not read. */
  readonly hasWriteOnly: boolean;
}

export function permissionsOf(roles: readonly Role[]): Permissions {
  const byKeyspace = Map.groupBy(
    roles.flatMap(({ grants }) => grants),
    ({ keyspaceId }) => keyspaceId,
  );
  return {
    roles,
    isRoot: roles.some(({ name }) => name === ROOT),
    abilities: new Set(roles.flatMap(({ abilities }) => abilities)),
    keyspaces: new Map([...byKeyspace].map(([id, grants]) => [id, grantedRanges(grants)])),
  };
}

/** Sorted ranges that do not touch. */
class KeySet {
  readonly ranges: readonly KeyRange[];
  /** The starts of all ranges in one block, which is searched several times faster than separate arrays. */
  readonly #starts: Uint8Array;
  /** Where each start begins in that block, and where the last one ends. */
  readonly #offsets: Uint32Array;

  constructor(grants: readonly KeyRange[]) {
    this.ranges = merged(grants);
    this.#starts = new Uint8Array(this.ranges.reduce((sum, { start }) => sum + start.length, 0));
    this.#offsets = new Uint32Array(this.ranges.length + 1);
    let offset = 0;
    for (const [at, { start }] of this.ranges.entries()) {
      this.#starts.set(start, offset);
      offset += start.length;
      this.#offsets[at + 1] = offset;
    }
  }

  rangeWith(key: Uint8Array): KeyRange | undefined {
    const range = this.#lastFrom(key);
    return range?.end === undefined || compareBytes(key, range.end) < 0 ? range : undefined;
  }

  /** Whether all keys from `start` to `end` are in the set. An empty range must begin in it, or at an end. */
  covers({ start, end }: KeyRange): boolean {
    const range = this.#lastFrom(start);
    if (range?.end === undefined) return range !== undefined;
    if (end === undefined || compareBytes(end, range.end) > 0) return false;
    return compareBytes(start, range.end) < 0 || compareBytes(start, end) === 0;
  }

  /** The last range that begins at or before `key`. Bytes that the key shares with both bounds are not compared again. */
  #lastFrom(key: Uint8Array): KeyRange | undefined {
    const starts = this.#starts;
    let low = 0;
    for (let high = this.ranges.length, sharedLow = 0, sharedHigh = 0; low < high;) {
      const middle = (low + high) >>> 1;
      const offset = this.#offsets[middle] ?? 0;
      const length = (this.#offsets[middle + 1] ?? 0) - offset;
      const most = Math.min(length, key.length);
      let shared = Math.min(sharedLow, sharedHigh);
      while (shared < most && starts[offset + shared] === key[shared]) shared += 1;
      if (shared < most ? (starts[offset + shared] ?? 0) > (key[shared] ?? 0) : length > key.length) {
        high = middle;
        sharedHigh = shared;
      } else {
        low = middle + 1;
        sharedLow = shared;
      }
    }
    return low === 0 ? undefined : this.ranges[low - 1];
  }
}

function grantedRanges(grants: readonly Grant[]): GrantedRanges {
  const read = new KeySet(grants.filter(({ permission }) => permission !== 'write'));
  const write = new KeySet(grants.filter(({ permission }) => permission !== 'read'));
  return { read, write, hasWriteOnly: write.ranges.some((range) => !read.covers(range)) };
}

function merged(grants: readonly KeyRange[]): readonly KeyRange[] {
  // No key is empty, so one zero byte is the first key, as in etcd's grant of all keys.
  const ranges = grants.map(({ start, end }) => ({
    start: start.length === 1 && start[0] === 0 ? EMPTY_BYTES : start,
    end,
  }));
  const result: typeof ranges = [];
  for (const range of ranges.sort((a, b) => compareBytes(a.start, b.start))) {
    const last = result.at(-1);
    if (last === undefined || (last.end !== undefined && compareBytes(last.end, range.start) < 0)) result.push(range);
    else if (last.end !== undefined && (range.end === undefined || compareBytes(range.end, last.end) > 0))
      last.end = range.end;
  }
  return result;
}
