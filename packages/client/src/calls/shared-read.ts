/** Reads a key between two writes, as a transaction, for the gets that were made between them (`key-order.ts`). */
import type { GetResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import type { TxnResponse } from '@kvorum/protocol/kvorum/v1/txn.js';
import { ClientError } from '../base/errors.js';
import { Lane } from '../servers/endpoint.js';
import { type GetOperation, newOperation, txnMethod, unsent, type WriteOperation } from './operation.js';

/** What happens to each get that is still open. */
export interface SharedReadDeps {
  readonly nowMs: number;
  /** False once the cluster has turned out to be too old. Its answer has no ttl, so the gets are sent themselves. */
  readonly keepsOrder: () => boolean;
  readonly answer: (get: GetOperation, row: GetResponse | undefined) => void;
  readonly fail: (get: GetOperation, error: ClientError) => void;
  /** Sends it as an ordinary get. */
  readonly resume: (get: GetOperation) => void;
}

export function sharedRead(key: Uint8Array, gets: readonly GetOperation[], deps: SharedReadDeps): WriteOperation {
  const open = (): GetOperation[] => gets.filter(({ isSettled }) => !isSettled);
  const reject = (error: ClientError): void => {
    const { code, message, field, server } = error;
    for (const get of open()) {
      // The writes around it have ended with their history. A get ends by its own time limit.
      if (code === 'HISTORY_CHANGED' || !deps.keepsOrder()) deps.resume(get);
      else if (code !== 'TIMEOUT') deps.fail(get, new ClientError(code, message, { field, server }, error));
    }
  };
  const resolve = ({ results, readsCompacted }: TxnResponse): void => {
    if (!deps.keepsOrder()) for (const get of open()) deps.resume(get);
    else if (readsCompacted)
      reject(new ClientError('COMPACTED', 'compaction has deleted the revision of this get; read again'));
    else for (const get of open()) deps.answer(get, results[0]?.get?.keys[0]);
  };
  const deadlineMs = gets.reduce((latest, get) => Math.max(latest, get.deadlineMs), 0);
  const request = { key, txn: { success: [{ get: { key } }] }, ...unsent };
  return newOperation<WriteOperation<TxnResponse>>({
    kind: 'write',
    lane: Lane.write,
    isOrdered: true,
    spans: [{ bytes: key, isPrefix: false }],
    method: txnMethod,
    request,
    timeoutMs: Math.max(1, Math.ceil(deadlineMs - deps.nowMs)),
    resolve,
    reject,
  });
}
