/** Decodes responses and passes them to the calls that wait. */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { BatchResponse, BatchResult } from '@kvorum/protocol/kvorum/v1/batch.js';
import { type Failure, failureOf, failureOfResult } from '../servers/failure.js';
import type { Operation } from './operation.js';

/** Completes a call that had its own message. Throws if the response can't be decoded. */
export function deliver(operation: Operation, response: Uint8Array): void {
  switch (operation.kind) {
    case 'get':
      operation.resolve(kvMethods.get.response.decode(response));
      return;
    case 'write':
      operation.resolve(operation.method.response.decode(response));
      return;
    case 'list':
      operation.resolve(
        (operation.list.count === undefined ? kvMethods.listPage : kvMethods.count).response.decode(response),
      );
      return;
    case 'single':
      operation.resolve(response);
      return;
  }
}

/** The answer to a batch. Throws unless the answer has `count` results. */
export function batchOf(response: Uint8Array, count: number): BatchResponse {
  const batch = kvMethods.batch.response.decode(response);
  if (batch.results.length !== count) throw new Error(`${batch.results.length} results for ${count} operations`);
  return batch;
}

/**
 * One response of StreamBatch: the calls that it answers, and their results. Throws if the response does not fit the
 * batch.
 * @param open the calls of the batch by position; undefined for the calls that were answered before
 */
export function partOf(
  response: Uint8Array,
  open: readonly (Operation | undefined)[],
): { readonly indexes: readonly number[]; readonly results: readonly BatchResult[] } {
  const part = kvMethods.streamBatch.response.decode(response);
  const { results } = part;
  const indexes = part.indexes.length === 0 && results.length > 0 ? [...open.keys()] : part.indexes;
  if (results.length === indexes.length && indexes.every((at) => open[at] !== undefined)) return { indexes, results };
  throw new Error(`${results.length} results do not fit the open operations of a batch of ${open.length}`);
}

/** Completes a call of a batch, or returns why it failed. */
export function deliverResult(operation: Operation, result: BatchResult): Failure | undefined {
  const { code, message, error } = result;
  if (code !== 0) return failureOfResult(code, message, error);
  const written = operation.kind === 'write' ? operation.method.fromBatch(result) : undefined;
  const listed =
    operation.kind === 'list' ? result[operation.list.count === undefined ? 'listPage' : 'count'] : undefined;
  if (operation.kind === 'get' && result.get !== undefined) operation.resolve(result.get);
  else if (operation.kind === 'write' && written !== undefined) operation.resolve(written);
  else if (operation.kind === 'list' && listed !== undefined) operation.resolve(listed);
  else if (operation.kind === 'single' && result.keepAliveLease !== undefined)
    operation.resolve(kvMethods.keepAliveLease.response.encode(result.keepAliveLease));
  else return wrongResult(operation);
  return undefined;
}

function wrongResult(operation: Operation): Failure {
  const name = operation.kind === 'write' ? operation.method.path.replace(/.*\//, '').toLowerCase() : operation.kind;
  const advice = 'check that the address belongs to a kvorum node';
  return failureOf(new Error(`the server answered a ${name} with another kind of result; ${advice}`));
}
