/** What the client must know about a transaction before it sends it: its size, and a key for its slot. */
import { type Init, requestBytesCeiling, requestBytesMax, txnOperationsMax } from '@kvorum/protocol';
import type { Txn as WireTxn } from '@kvorum/protocol/kvorum/v1/txn.js';
import { ALLOWED_REQUEST_BYTES } from '../base/bytes.js';
import { ClientError, invalidArgument } from '../base/errors.js';

/** The lowest possible key. */
export const firstKey = new Uint8Array(1);

/** Refuses a transaction that is too large, as the server would, before it is encoded and sent. */
export function checkSize({ compares = [], success = [], failure = [] }: Init<WireTxn>): void {
  if (Math.max(compares.length, success.length, failure.length) > txnOperationsMax) {
    const allowed = `up to ${txnOperationsMax} comparisons, and up to ${txnOperationsMax} operations in each of the two branches`;
    throw invalidArgument('txn', `the transaction is too large; allowed: ${allowed}`);
  }
  let bytes = 0;
  for (const compare of compares) bytes += bytesOf(compare);
  for (const step of [...success, ...failure]) bytes += bytesOf(step.get ?? step.set ?? step.delete ?? step.increment);
  if (bytes <= requestBytesCeiling) return;
  const message = `keys and values of the transaction have ${bytes} bytes together; allowed: ${ALLOWED_REQUEST_BYTES}`;
  throw new ClientError('REQUEST_TOO_LARGE', message, { field: 'operations' });
}

/** Whether its operations and bytes are within the default limits, with those of nested transactions. */
export function fitsEveryNode(txn: Init<WireTxn>): boolean {
  let bytes = 0;
  // A server counts a prefix as the start and the end of a range.
  const add = (fields: ByteFields = {}): void => void (bytes += bytesOf(fields) + (fields.prefix?.length ?? 0) + 1);
  const operationsIn = ({ compares = [], success = [], failure = [] }: Init<WireTxn>): number[] => {
    for (const compare of compares) add(compare);
    return [success, failure].map((steps) => {
      for (const step of steps) add(step.get ?? step.set ?? step.delete ?? step.increment);
      const nested = steps.flatMap((step) => (step.txn === undefined ? [] : operationsIn(step.txn)));
      return nested.reduce((sum, count) => sum + count, steps.length);
    });
  };
  return Math.max(...operationsIn(txn)) <= txnOperationsMax && bytes <= requestBytesMax;
}

type ByteFields = { readonly [Name in 'key' | 'value' | 'prefix' | 'start' | 'end']?: Uint8Array | undefined };

/** A key, or the start of a range. In a sharded keyspace, the server refuses the transaction unless all have its slot. */
export function someKeyOf({ compares = [], success = [], failure = [] }: Init<WireTxn>): Uint8Array {
  const step = success[0] ?? failure[0];
  if (compares.length === 0 && step?.txn !== undefined) return someKeyOf(step.txn);
  const first: ByteFields | undefined =
    compares[0] ?? step?.get ?? step?.set ?? step?.delete ?? step?.increment ?? step?.claim;
  return first?.key ?? first?.prefix ?? first?.start ?? firstKey;
}

function bytesOf({ key, value, prefix, start, end }: ByteFields = {}): number {
  return (key?.length ?? 0) + (value?.length ?? 0) + (prefix?.length ?? 0) + (start?.length ?? 0) + (end?.length ?? 0);
}
