/** Sends a transaction, with what the client must know about it: its size, its keys, and its slot. */
import { type Init, requestBytesCeiling, requestBytesMax, slotOf, txnOperationsMax } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { TxnResponse, Txn as WireTxn } from '@kvorum/protocol/kvorum/v1/txn.js';
import { ALLOWED_REQUEST_BYTES } from '../base/bytes.js';
import { newCall } from '../base/caller-line.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { spansOf } from '../calls/key-span.js';
import { newOperation, txnMethod, unsent, type WriteOperation } from '../calls/operation.js';
import { Lane } from '../servers/endpoint.js';
import { type CallOptions, timeoutOf } from './call-options.js';
import { singleCall } from './single-call.js';
import type { VerbDeps } from './verb-deps.js';

/** The lowest possible key. */
export const firstKey = new Uint8Array(1);

/** One that keeps its order shares the batches of the other writes. @param level as for `Dispatcher.submit` */
export function sendTxn(
  deps: VerbDeps,
  txn: Init<WireTxn>,
  options: CallOptions,
  level?: number,
): Promise<TxnResponse> {
  return newCall((resolve, reject) => {
    const { isOrdered } = deps;
    const request = { key: someKeyOf(txn), bytes: checkSize(txn), txn, ...unsent };
    const operation = newOperation<WriteOperation<TxnResponse>>({
      kind: 'write',
      lane: isOrdered || deps.mayBatch === true ? Lane.write : Lane.singleWrite,
      isOrdered,
      closer: deps.isStep ? undefined : deps.closer,
      spans: isOrdered ? spansOf(txn) : undefined,
      method: txnMethod,
      request,
      timeoutMs: timeoutOf(options, deps.timeoutMs),
      resolve,
      reject,
    });
    deps.dispatcher.submit(operation, options.signal, level);
  });
}

/** Without a session, a node answers a transaction that only has reads outside its log. */
export async function readTxn(deps: VerbDeps, txn: Init<WireTxn>, options: CallOptions): Promise<TxnResponse> {
  const { path, request, response } = kvMethods.txn;
  const encode = (keyspace: string): Uint8Array => request.encode({ keyspace, txn });
  return response.decode(await singleCall(deps, { path, encode, target: BigInt(slotOf(someKeyOf(txn))) }, options));
}

/** Refuses a transaction that is too large, as the server would, before it is encoded and sent. Returns its size. */
function checkSize({ compares = [], success = [], failure = [] }: Init<WireTxn>): number {
  if (Math.max(compares.length, success.length, failure.length) > txnOperationsMax) {
    const allowed = `up to ${txnOperationsMax} comparisons, and up to ${txnOperationsMax} operations in each of the two branches`;
    throw invalidArgument('txn', `the transaction is too large; allowed: ${allowed}`);
  }
  let bytes = 0;
  for (const compare of compares) bytes += bytesOf(compare);
  for (const step of [...success, ...failure])
    bytes +=
      step.txn === undefined ? bytesOf(step.get ?? step.set ?? step.delete ?? step.increment) : checkSize(step.txn);
  if (bytes <= requestBytesCeiling) return bytes;
  const message = `keys and values of the transaction have ${bytes} bytes together; allowed: ${ALLOWED_REQUEST_BYTES}`;
  throw new ClientError('REQUEST_TOO_LARGE', message, { field: 'operations' });
}

/** Whether its comparisons, operations and bytes are within the default limits, with those of nested transactions. */
export function fitsEveryNode(txn: Init<WireTxn>): boolean {
  let [bytes, comparisons] = [0, 0];
  // A server counts a prefix as the start and the end of a range.
  const add = (fields: ByteFields = {}): void => void (bytes += bytesOf(fields) + (fields.prefix?.length ?? 0) + 1);
  const operationsIn = ({ compares = [], success = [], failure = [] }: Init<WireTxn>): number[] => {
    for (const compare of compares) add(compare);
    comparisons += compares.length;
    return [success, failure].map((steps) => {
      for (const step of steps) add(step.get ?? step.set ?? step.delete ?? step.increment);
      const nested = steps.flatMap((step) => (step.txn === undefined ? [] : operationsIn(step.txn)));
      return nested.reduce((sum, count) => sum + count, steps.length);
    });
  };
  return Math.max(...operationsIn(txn), comparisons) <= txnOperationsMax && bytes <= requestBytesMax;
}

type ByteFields = { readonly [Name in 'key' | 'value' | 'prefix' | 'start' | 'end']?: Uint8Array | undefined };

/** A key, or the start of a range. In a sharded keyspace, the server refuses the transaction unless all have its slot. */
function someKeyOf({ compares = [], success = [], failure = [] }: Init<WireTxn>): Uint8Array {
  const step = success[0] ?? failure[0];
  if (compares.length === 0 && step?.txn !== undefined) return someKeyOf(step.txn);
  const first: ByteFields | undefined =
    compares[0] ?? step?.get ?? step?.set ?? step?.delete ?? step?.increment ?? step?.claim;
  return first?.key ?? first?.prefix ?? first?.start ?? firstKey;
}

function bytesOf({ key, value, prefix, start, end }: ByteFields = {}): number {
  return (key?.length ?? 0) + (value?.length ?? 0) + (prefix?.length ?? 0) + (start?.length ?? 0) + (end?.length ?? 0);
}
