/** Encodes calls: a single call as its own request, and several calls as a Batch. */
import type { Init } from '@kvorum/protocol';
import type { BatchOperation } from '@kvorum/protocol/kvorum/v1/batch.js';
import type { CountRequest, GetRequest, ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import {
  type GetOperation,
  type ListOperation,
  type Operation,
  readAfter,
  type WriteOperation,
  type WriteRequest,
} from './operation.js';

export interface Message {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** @param keyspace empty for the default keyspace */
export function messageOf(operations: readonly Operation[], keyspace: string): Message {
  const [only] = operations;
  if (operations.length === 1 && only !== undefined) return single(only, keyspace);
  const { path, request } = kvMethods.batch;
  return { path, bytes: request.encode({ operations: operations.map((each) => batchOperation(each, keyspace)) }) };
}

function single(operation: Operation, keyspace: string): Message {
  switch (operation.kind) {
    case 'get':
      return { path: kvMethods.get.path, bytes: kvMethods.get.request.encode(getRequest(operation, keyspace)) };
    case 'write':
      return { path: operation.method.path, bytes: operation.method.request.encode(writeRequest(operation, keyspace)) };
    case 'list': {
      const { path, request } = operation.list.count === undefined ? kvMethods.listPage : kvMethods.count;
      return { path, bytes: request.encode(listRequest(operation)) };
    }
    case 'single':
      return { path: operation.path, bytes: operation.encode(keyspace) };
  }
}

function batchOperation(operation: Operation, keyspace: string): Init<BatchOperation> {
  switch (operation.kind) {
    case 'get':
      return { get: getRequest(operation, keyspace) };
    case 'write':
      return operation.method.toBatch(writeRequest(operation, keyspace));
    case 'list':
      return operation.list.count === undefined
        ? { listPage: listRequest(operation) }
        : { count: listRequest(operation) };
    case 'single':
      return { keepAliveLease: operation.keepAlive?.(keyspace) };
  }
}

export function getRequest({ key, read, staleAnswers }: GetOperation, keyspace: string): GetRequest {
  const { consistency, maxStalenessMs, revision } = readAfter(read, staleAnswers);
  return { key, keyspace, allowMissing: true, consistency, maxStalenessMs, revision };
}

export function listRequest({
  list: { request, count },
  staleAnswers,
}: ListOperation): Init<ListRequest & CountRequest> {
  if (staleAnswers === 0 && count !== 'shallow') return request;
  return { ...request, ...readAfter(request, staleAnswers), shallow: count === 'shallow' };
}

/** Changes the request instead of copying it, because every write takes this path. */
function writeRequest({ request, session, sequence }: WriteOperation, keyspace: string): WriteRequest {
  request.keyspace = keyspace;
  request.session = session?.id ?? 0;
  request.sequence = session === undefined ? 0 : sequence;
  request.firstUnacknowledged = session?.window.firstUnacknowledged ?? 0;
  return request;
}
