/**
 * The `claim` step of a transaction as plain data, with its limits. The key `PREFIX + NAME` is *unclaimed* while there is
 * no key `MARKS + NAME`. A claim writes the marks of the first unclaimed keys. All replicas must have the same limits.
 */
import { cloneBytes, commonPrefixBytes, copyBytes } from '../../base/bytes.js';

export const SLASH = 0x2f;

export const CLAIM_KEYS_MAX = 63;
/** Of the keys that a claim takes and writes, with their values. Its first key may have any size. */
export const CLAIM_BYTES_MAX = 1 << 20;
export const MARK_VALUE_BYTES_MAX = 1_024;
/** A longer key is never claimed. Together with the next limit, this leaves room for its mark. */
export const CLAIMED_KEY_BYTES_MAX = 60_000;
/** How much longer than `prefix` the other prefixes may be. */
export const PREFIX_EXCESS_BYTES_MAX = 1_024;

/** Each prefix ends with a slash. Names with a further slash belong to a longer prefix, and are never claimed. */
export interface ClaimRange {
  readonly prefix: Uint8Array;
  readonly marks: Uint8Array;
}

/** Only the last step in a branch of the outermost transaction. It skips names whose keys that branch has changed. */
export interface ClaimOperation extends ClaimRange {
  readonly kind: 'claim';
  readonly limit: number;
  /** Of each mark. */
  readonly value: Uint8Array;
  /** Of the marks and of `namesKey`; 0n for none. */
  readonly lease: bigint;
  /** Also writes the empty key `TRIES + NAME`, whose version counts the claims of a name. */
  readonly tries: Uint8Array | undefined;
  /** Also writes the claimed names to this key, joined by slashes. */
  readonly namesKey: Uint8Array | undefined;
}

export type ClaimProblem = 'limit' | 'value' | 'noSlash' | 'longPrefix' | 'overlap';

/** Why a claim, or the range of a wait, is refused. */
export function claimProblem(claim: ClaimRange & Partial<ClaimOperation>): ClaimProblem | undefined {
  const { prefix, marks, tries, namesKey, limit = 1, value } = claim;
  if (!Number.isInteger(limit) || limit < 1 || limit > CLAIM_KEYS_MAX) return 'limit';
  if (value !== undefined && value.length > MARK_VALUE_BYTES_MAX) return 'value';
  const prefixes = tries === undefined ? [prefix, marks] : [prefix, marks, tries];
  if (prefixes.some((each) => each.at(-1) !== SLASH)) return 'noSlash';
  if (prefixes.some(({ length }) => length > prefix.length + PREFIX_EXCESS_BYTES_MAX)) return 'longPrefix';
  const all = namesKey === undefined ? prefixes : [...prefixes, namesKey];
  const overlaps = prefixes.some((each, at) => all.some((other, otherAt) => at !== otherAt && hasPrefix(other, each)));
  return overlaps ? 'overlap' : undefined;
}

/** The size of its byte fields. */
export function claimBytes({ prefix, marks, tries, namesKey, value }: ClaimOperation): number {
  return prefix.length + marks.length + (tries?.length ?? 0) + (namesKey?.length ?? 0) + value.length;
}

export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return commonPrefixBytes(key, prefix) === prefix.length;
}

/** The key with the same name below another prefix. */
export function movedKey(key: Uint8Array, from: Uint8Array, to: Uint8Array): Uint8Array {
  const moved = new Uint8Array(key.length - from.length + to.length);
  moved.set(to);
  copyBytes(moved, to.length, key, from.length, key.length);
  return moved;
}

/** The lowest key above `key`. */
export function successorOf(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The lowest key above all that begin like `key`, up to its slash at `slashAt`. */
export function endOfPrefix(key: Uint8Array, slashAt = key.length - 1): Uint8Array {
  const end = cloneBytes(key, 0, slashAt + 1);
  end[slashAt] = SLASH + 1;
  return end;
}
