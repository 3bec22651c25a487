/** The keys that a call touches, as far as its order needs them: one key, or all keys with a prefix. */
import type { Init } from '@kvorum/protocol';
import type { Txn } from '@kvorum/protocol/kvorum/v1/txn.js';

export interface KeySpan {
  readonly bytes: Uint8Array;
  readonly isPrefix: boolean;
}

type KeyFields = { readonly [Name in 'key' | 'prefix' | 'start' | 'end']?: Uint8Array | undefined };

const empty = new Uint8Array(0);

/** A range counts as the prefix that its bounds share. */
export function spanOf({ key, prefix = empty, start = empty, end = empty }: KeyFields): KeySpan {
  if (key !== undefined) return { bytes: key, isPrefix: false };
  let shared = 0;
  while (shared < start.length && start[shared] === end[shared]) shared += 1;
  return { bytes: shared > prefix.length ? start.subarray(0, shared) : prefix, isPrefix: true };
}

/** The spans of both branches of a transaction, because only the state decides which branch runs. */
export function spansOf({ compares = [], success = [], failure = [] }: Init<Txn>, spans: KeySpan[] = []): KeySpan[] {
  for (const compare of compares) spans.push(spanOf(compare));
  for (const steps of [success, failure]) {
    for (const step of steps) {
      if (step.txn !== undefined) spansOf(step.txn, spans);
      else spans.push(spanOf(step.set ?? step.get ?? step.delete ?? step.increment ?? step.claim ?? {}));
    }
  }
  return spans;
}

export function overlap(a: KeySpan, b: KeySpan): boolean {
  const shorter = a.bytes.length <= b.bytes.length ? a : b;
  const { length } = shorter.bytes;
  return (shorter.isPrefix || a.bytes.length === b.bytes.length) && beginAlike(a.bytes, b.bytes, length);
}

/** Compares from the end, where keys differ first. */
export function beginAlike(a: Uint8Array, b: Uint8Array, length: number): boolean {
  let at = length - 1;
  while (at >= 0 && a[at] === b[at]) at -= 1;
  return at < 0;
}
