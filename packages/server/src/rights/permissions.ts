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
  readonly read: readonly KeyRange[];
  readonly write: readonly KeyRange[];
  /** Some keys may be written, but not read. */
  readonly hasWriteOnly: boolean;
}

export function permissionsOf(roles: readonly Role[]): Permissions {
  const byKeyspace = new Map<number, Grant[]>();
  for (const grant of roles.flatMap(({ grants }) => grants)) {
    const grants = byKeyspace.get(grant.keyspaceId) ?? [];
    grants.push(grant);
    byKeyspace.set(grant.keyspaceId, grants);
  }
  return {
    roles,
    isRoot: roles.some(({ name }) => name === ROOT),
    abilities: new Set(roles.flatMap(({ abilities }) => abilities)),
    keyspaces: new Map([...byKeyspace].map(([id, grants]) => [id, grantedRanges(grants)])),
  };
}

/** The range that has `key`. */
export function rangeWith(ranges: readonly KeyRange[], key: Uint8Array): KeyRange | undefined {
  const range = lastFrom(ranges, key);
  return range?.end === undefined || compareBytes(key, range.end) < 0 ? range : undefined;
}

/** Whether all keys from `start` to `end` are in one of the ranges. An empty range must begin in one, or at its end. */
export function covers(ranges: readonly KeyRange[], { start, end }: KeyRange): boolean {
  const range = lastFrom(ranges, start);
  if (range?.end === undefined) return range !== undefined;
  if (end === undefined || compareBytes(end, range.end) > 0) return false;
  return compareBytes(start, range.end) < 0 || compareBytes(start, end) === 0;
}

/** The last range that begins at or before `key`. */
function lastFrom(ranges: readonly KeyRange[], key: Uint8Array): KeyRange | undefined {
  let found: KeyRange | undefined;
  for (let low = 0, high = ranges.length; low < high; ) {
    const middle = (low + high) >>> 1;
    const range = ranges[middle];
    if (range === undefined || compareBytes(range.start, key) > 0) high = middle;
    else {
      found = range;
      low = middle + 1;
    }
  }
  return found;
}

function grantedRanges(grants: readonly Grant[]): GrantedRanges {
  const read = merged(grants.filter(({ permission }) => permission !== 'write'));
  const write = merged(grants.filter(({ permission }) => permission !== 'read'));
  return { read, write, hasWriteOnly: write.some((range) => !covers(read, range)) };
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
