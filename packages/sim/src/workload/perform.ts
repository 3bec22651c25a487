/**
 * Executes one request at a node's service, as an embedding application would, and converts the answer for the history.
 */
import type { Compare } from '@kvorum/core/kv/transaction.js';
import { KvorumError, prefixEnd } from '@kvorum/protocol';
import type {
  KeyValue,
  KvService,
  ReadOptions,
  TxnOperation,
  TxnOperationResult,
  WriteSession,
} from '@kvorum/server/internal/service/kv-service.js';
import { textOf } from '../words.js';
import type { Answer, Request, SeenKey } from './history.js';
import type { TxnCompare, TxnRequest, TxnResult, TxnStep } from './txn-words.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Never rejects: an error becomes an `unknown` or `refused` answer, and a bug becomes an answer with code `BUG`. */
export async function perform(kv: KvService, request: Request, session?: WriteSession): Promise<Answer> {
  try {
    return await call(kv, request, session);
  } catch (error) {
    return failure(error, isWrite(request));
  }
}

export function isWrite(request: Request): boolean {
  return request.kind !== 'get' && request.kind !== 'list' && request.kind !== 'count';
}

async function call(kv: KvService, request: Request, session: WriteSession | undefined): Promise<Answer> {
  switch (request.kind) {
    case 'put': {
      const { ifModRevision, ifAbsent } = request;
      const result = await kv.put(encoder.encode(request.key), encoder.encode(request.value), {
        ifModRevision,
        ifAbsent,
        session,
      });
      return { kind: 'written', ...result };
    }
    case 'delete': {
      const { ifModRevision } = request;
      const result = await kv.delete(encoder.encode(request.key), { ifModRevision, session });
      return { kind: 'deleted', ...result };
    }
    case 'get': {
      const result = await kv.get(encoder.encode(request.key), readOptions(request));
      const keys = result.kv === undefined ? [] : [seen(result.kv)];
      return { kind: 'seen', revision: request.revision ?? result.revision, keys };
    }
    case 'list': {
      const prefix = encoder.encode(request.prefix);
      const listing = await kv.list({ ...readOptions(request), prefix });
      const keys: SeenKey[] = [];
      for await (const page of listing.pages) keys.push(...page.map(seen));
      return { kind: 'seen', revision: listing.revision, keys };
    }
    case 'count':
      return { kind: 'counted', ...(await kv.count({ prefix: encoder.encode(request.prefix) })) };
    case 'compact':
      return { kind: 'compacted', ...(await kv.compact(request.revision)) };
    case 'txn':
      return execute(kv, request, session);
    case 'update':
      throw new Error('only clients make updates');
    case 'increment': {
      const { key, by, min, max } = request;
      return { kind: 'incremented', ...(await kv.increment(encoder.encode(key), { by, min, max, session })) };
    }
  }
}

async function execute(kv: KvService, txn: TxnRequest, session: WriteSession | undefined): Promise<Answer> {
  const parts = {
    compares: txn.compares.map(compareOf),
    success: txn.success.map(operationOf),
    failure: txn.failure.map(operationOf),
  };
  const { revision, succeeded, results, isCompacted } = await kv.txn(parts, { session });
  return { kind: 'committed', revision, succeeded, results: results.map((result) => resultOf(result, isCompacted)) };
}

const compareResults = { '=': 'equal', '!=': 'notEqual', '<': 'less', '>': 'greater' } as const;

export function compareOf({ key: text, isPrefix, target, operator, operand }: TxnCompare): Compare {
  const key = encoder.encode(text);
  const what = { key, rangeEnd: isPrefix === true ? prefixEnd(key) : undefined, result: compareResults[operator] };
  if (target === 'value') return { ...what, target, operand: encoder.encode(String(operand)) };
  return { ...what, target, operand: Number(operand) };
}

export function operationOf(step: TxnStep): TxnOperation {
  const key = encoder.encode('key' in step ? step.key : step.prefix);
  const rangeEnd = 'key' in step ? undefined : prefixEnd(key);
  if (step.kind === 'put') return { kind: 'put', key, value: encoder.encode(step.value), lease: 0n, ttlMs: undefined };
  if (step.kind === 'get' || step.kind === 'list') return { kind: 'get', key, rangeEnd, limit: 0, keysOnly: false };
  return { kind: 'delete', key, rangeEnd };
}

function resultOf(result: TxnOperationResult, isCompacted: boolean): TxnResult {
  if (result.kind === 'get') return { kind: 'rows', rows: isCompacted ? undefined : result.rows.map(seen) };
  if (result.kind === 'delete') return { kind: 'deleted', deleted: result.deleted };
  if (result.kind === 'put') return result;
  throw new Error(`the workload has no ${result.kind} in a transaction`);
}

function readOptions(request: Extract<Request, { readonly kind: 'get' | 'list' }>): ReadOptions {
  const { isSerializable, maxStalenessMs, revision } = request;
  const local = maxStalenessMs === undefined ? 'serializable' : 'maxStaleness';
  return { consistency: isSerializable ? local : 'linearizable', maxStalenessMs, revision };
}

export function seen(row: KeyValue): SeenKey {
  return {
    key: decoder.decode(row.key),
    value: decoder.decode(row.value),
    modRevision: row.modRevision,
    createRevision: row.createRevision,
    version: row.version,
  };
}

export function failure(error: unknown, isWriting: boolean): Answer {
  if (!(error instanceof KvorumError)) {
    return { kind: 'refused', code: `BUG: ${textOf(error)}` };
  }
  if (error.code === 'CONDITION_FAILED') {
    return { kind: 'conditionFailed', modRevision: error.details.currentRevision };
  }
  if (error.code === 'OUT_OF_BOUNDS') return { kind: 'outOfBounds' };
  const isUnknown = isWriting && error.details.mayHaveHappened === true;
  return { kind: isUnknown ? 'unknown' : 'refused', code: error.code };
}
