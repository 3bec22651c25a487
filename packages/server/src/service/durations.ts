/** The operations count in milliseconds, but the methods of `node.kv` take times as a client does. */
import { type Duration, readDuration, wholeMs } from '@kvorum/client/internal/base/quantity.js';
import type { Txn, TxnOperation } from './kv-service.js';

/** Options or a transaction, whose `ttlMs` and `maxStalenessMs` can be any `Duration`. */
export type WithDurations<T> = {
  readonly [Name in keyof T]: Name extends 'ttlMs' | 'maxStalenessMs'
    ? T[Name] | Duration
    : Name extends 'success' | 'failure'
      ? readonly WithDurations<TxnOperation>[]
      : Name extends 'transaction'
        ? WithDurations<Txn>
        : T[Name];
};

/** Whatever is no time stays as it is, for the checks of the operation. */
export function inMs<T>(given: WithDurations<T>): T {
  let read: object = given;
  for (const name in read) {
    const value: unknown = Reflect.get(read, name);
    if (typeof value === 'number' || value === undefined) continue;
    if (name === 'ttlMs' || name === 'maxStalenessMs') read = { ...read, [name]: msOf(value as Duration) };
    else if (name === 'transaction') read = { ...read, [name]: inMs<Txn>(value as Txn) };
    else if ((name === 'success' || name === 'failure') && Array.isArray(value))
      read = { ...read, [name]: value.map(inMs) };
  }
  return read as T;
}

export function msOf<Word extends string = never>(given: Duration | Word): number | Word {
  const ms = typeof given === 'number' ? undefined : readDuration(given);
  return ms === undefined ? (given as number | Word) : wholeMs(ms);
}
