/**
 * Which prefix stands for a key: what a person would call its folder. Keys are Latin-1 text here, one character a byte.
 *
 * A key counts for the empty prefix and its first two parts, up to the first part that looks like an id. So
 * `queues/emails/jobs/17` counts for `queues/` and `queues/emails/`, and `user:17:cart` for `user:`. An id can also be a
 * word, as in `user:ann:cart`. That shows only in the number of such prefixes, so the report decides it.
 */
import { Buffer } from 'node:buffer';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { addCounts, busiestFirst, type Counts } from './counters.js';

/** One key, or some of those that begin with `text`. */
export interface Keys {
  readonly text: string;
  readonly isOne: boolean;
}

/** A key of this length stands for all that begin with it. */
export const KEY_BYTES_KEPT = 256;

const TWO_PARTS = /^([/:]*[^/:]+[/:]+)([^/:]+[/:]+)?/;
const HEAD = new RegExp(TWO_PARTS, 'y');
/** No letter, five digits, an email address, or very long. */
const ID = /^[^a-z\x80-\xff]*$|(?:\d\D*){5}|.@|.{64}/is;
/** With more prefixes than this directly below it, a prefix stands for the small ones. The first is for the empty one. */
const CHILDREN_MAX = { first: 64, second: 16 };
/** One is not small if it has this share of their work, and this many times the work of a usual one. */
const LARGE = { share: 0.02, times: 5 };
/** A copy costs less than a view. */
const scratch = Buffer.alloc(KEY_BYTES_KEPT);

export function oneKey(key: Uint8Array): Keys {
  return { text: textOf(key, key.length), isOne: true };
}

/** With the longest prefix that has the whole range. */
export function keysIn({ start, end }: KeyRange): Keys {
  if (end === undefined) return { text: '', isOne: false };
  let shared = 0;
  while (shared < start.length && start[shared] === end[shared]) shared += 1;
  const isLast = end.length === shared + 1;
  if (isLast && shared === start.length && end[shared] === 0) return oneKey(start);
  const endsPrefix = isLast && shared < start.length && end[shared] === (start[shared] ?? 0) + 1;
  return { text: textOf(start, endsPrefix ? shared + 1 : shared), isOne: false };
}

/** Keys with the same head have the same prefixes. */
export function headOf(text: string): string {
  HEAD.lastIndex = 0;
  return HEAD.test(text) ? text.slice(0, HEAD.lastIndex) : '';
}

/** The shortest first. */
export function prefixesOf(text: string): readonly string[] {
  const parts = TWO_PARTS.exec(text);
  if (parts?.[1] === undefined || ID.test(parts[1])) return [''];
  return parts[2] === undefined || ID.test(parts[2]) ? ['', parts[1]] : ['', parts[1], parts[0]];
}

/** A key or prefix with its keyspace, as counters name it. The id tells a keyspace from an earlier one of that name. */
export function nameOf(keyspaceId: number, keyspace: string, text: string): string {
  return `${keyspaceId} ${keyspace} ${text}`;
}

export function readName(name: string): { keyspaceId: number; keyspace: string; text: string } {
  const [id, keyspace = '', ...text] = name.split(' ');
  return { keyspaceId: Number(id), keyspace, text: text.join(' ') };
}

/** Takes sums that include those of longer prefixes. In the result, each call is in only one row. */
export function choosePrefixes(sums: ReadonlyMap<string, Counts>): Map<string, Counts> {
  const children = new Map<string | undefined, [string, Counts][]>();
  for (const [name, counts] of busiestFirst(sums)) {
    const { keyspaceId, keyspace, text } = readName(name);
    const above = prefixesOf(text).map((prefix) => nameOf(keyspaceId, keyspace, prefix));
    const parent = above.findLast((other) => other !== name && sums.has(other));
    children.getOrInsert(parent, []).push([name, counts]);
  }
  const rows = new Map<string, Counts>();
  const choose = (name: string, whole: Counts): void => {
    const below = children.get(name) ?? [];
    const areIds = below.length > CHILDREN_MAX[readName(name).text === '' ? 'first' : 'second'];
    const usual = below[below.length >> 1]?.[1].work ?? 0;
    const workMin = areIds ? Math.max(LARGE.share * whole.work, LARGE.times * usual) : 0;
    const rest = { ...whole };
    for (const [child, counts] of below) {
      if (counts.work < workMin) continue;
      addCounts(rest, counts, -1);
      choose(child, counts);
    }
    // Less is a rounding error.
    if (rest.work > whole.work * 1e-9) rows.set(name, rest);
  };
  for (const [name, counts] of children.get(undefined) ?? []) choose(name, counts);
  return rows;
}

function textOf(key: Uint8Array, length: number): string {
  scratch.set(key.length > KEY_BYTES_KEPT ? key.subarray(0, KEY_BYTES_KEPT) : key);
  return scratch.toString('latin1', 0, length);
}
