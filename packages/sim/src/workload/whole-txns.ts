/** Executes a transaction as etcd's API does: with whole reads, and outside the log if it has no writes. */
import { keyValuesOf } from '@kvorum/server/internal/api/etcd/kv.js';
import { executeOf, type Server } from '@kvorum/server/internal/node/server.js';
import { operations } from '@kvorum/server/internal/service/operations/operations.js';
import type { WholeOperation, WholeResult } from '@kvorum/server/internal/service/operations/whole-txn.js';
import type { Answer } from './history.js';
import { compareOf, failure, operationOf, seen } from './perform.js';
import type { TxnRequest, TxnResult, TxnStep } from './txn-words.js';

/** Never rejects, like `perform`. */
export async function performWhole(node: Server, request: TxnRequest): Promise<Answer> {
  const txn = {
    compares: request.compares.map(compareOf),
    success: request.success.map(wholeOf),
    failure: request.failure.map(wholeOf),
  };
  try {
    const call = { keyspace: '', caller: 'local', timeoutMs: undefined } as const;
    const { revision, succeeded, results } = await executeOf(node)(operations.wholeTxn, { txn }, call);
    return { kind: 'committed', revision, succeeded, results: results.map(resultOf) };
  } catch (error) {
    return failure(error, true);
  }
}

function wholeOf(step: TxnStep): WholeOperation {
  const operation = operationOf(step);
  if (operation.kind === 'increment' || operation.kind === 'claim' || operation.kind === 'transaction')
    throw new Error('the workload has none');
  return operation.kind === 'put' ? { ...operation, prevKv: true } : operation;
}

/** What a put has written follows from the previous value, so the checker sees that, too. */
function resultOf(result: WholeResult): TxnResult {
  if (result.kind === 'transaction') throw new Error('the workload has no nested transaction');
  if (result.kind === 'get') return { kind: 'rows', rows: keyValuesOf(result.found.pages).map(seen) };
  if (result.kind === 'delete') return { kind: 'deleted', deleted: result.keys };
  const [previous] = keyValuesOf(result.previous);
  return {
    kind: 'put',
    createRevision: previous?.createRevision ?? result.revision,
    version: (previous?.version ?? 0) + 1,
  };
}
