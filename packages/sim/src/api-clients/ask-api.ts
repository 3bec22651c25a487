/** Makes one call with the real client, as an application does, and converts the answer for the history. */
import {
  type Kv,
  ClientError,
  type DeletePrefixResult,
  type DeleteResult,
  type KeyValue,
  type SetResult,
  type Txn,
  type TxnRows,
} from '@kvorum/client';
import { textOf } from '../words.js';
import type { Answer, Request, SeenKey } from '../workload/history.js';
import { isWrite } from '../workload/perform.js';
import type { TxnRequest, TxnResult, TxnStep } from '../workload/txn-words.js';

/** Errors that a correct request never gets: the client or a node has a bug. */
const codesOfBugs: ReadonlySet<string> = new Set(['INTERNAL', 'INVALID_ARGUMENT', 'SEQUENCE_REFUSED']);

/** Never rejects: an error becomes an `unknown` or `refused` answer, and a bug becomes an answer with code `BUG`. */
export async function askApi(client: Kv, request: Request): Promise<Answer> {
  try {
    return await call(client, request);
  } catch (error) {
    return failure(error, isWrite(request));
  }
}

async function call(client: Kv, request: Request): Promise<Answer> {
  switch (request.kind) {
    case 'put': {
      const { key, value, ifModRevision, ifAbsent } = request;
      const condition = ifModRevision === undefined ? { ifAbsent } : { ifModRevision, ifAbsent };
      return { kind: 'written', ...(await client.set(key, value, condition)) };
    }
    case 'delete': {
      const { key, ifModRevision } = request;
      const { revision, deleted } = await client.delete(key, ifModRevision === undefined ? {} : { ifModRevision });
      return { kind: 'deleted', revision, deleted: deleted ? 1 : 0 };
    }
    case 'get': {
      const { revision } = request;
      const found = await client.get(request.key, { consistency: consistencyOf(request), revision });
      return found === undefined ? nothing(request) : seenAt(found.revision, [seen(found)], request);
    }
    case 'list':
      return list(client, request);
    case 'txn':
      return commit(client, request);
    case 'update': {
      const { key, element } = request;
      const { revision, value } = await client.update(key, (old) => `${old?.text() ?? ''}${element}`);
      return { kind: 'updated', revision, value };
    }
    case 'increment': {
      const { key, by, min, max } = request;
      return { kind: 'incremented', ...(await client.increment(key, { by, min, max })) };
    }
    case 'count':
    case 'compact':
      throw new Error(`the client has no ${request.kind}`);
  }
}

async function list(client: Kv, request: Extract<Request, { readonly kind: 'list' }>): Promise<Answer> {
  const { prefix, revision } = request;
  const keys: SeenKey[] = [];
  let shown: number | undefined;
  for await (const row of client.list({ prefix, consistency: consistencyOf(request), revision })) {
    shown ??= row.revision;
    if (row.revision !== shown) throw new Error(`a list shows revisions ${shown} and ${row.revision}`);
    keys.push(seen(row));
  }
  return shown === undefined ? nothing(request) : seenAt(shown, keys, request);
}

async function commit(client: Kv, { compares, success, failure }: TxnRequest): Promise<Answer> {
  // The steps are known only at run time, so this type has no results.
  const txn: Txn = client.txn();
  for (const { key, target, operator, operand } of compares) txn.if(key, target, operator, operand);
  for (const step of success) add(txn, step);
  txn.else();
  for (const step of failure) add(txn, step);
  const { revision, succeeded, results } = await txn.commit();
  const steps = succeeded ? success : failure;
  return { kind: 'committed', revision, succeeded, results: steps.map((step, at) => shownOf(step, results[at])) };
}

/** Adds a step to the transaction. Each call changes the transaction and returns it. */
function add(txn: Txn, step: TxnStep): void {
  if (step.kind === 'get') txn.get(step.key);
  else if (step.kind === 'list') txn.list({ prefix: step.prefix });
  else if (step.kind === 'put') txn.set(step.key, step.value);
  else if (step.kind === 'delete') txn.delete(step.key);
  else txn.deletePrefix(step.prefix);
}

/** The client's result types depend on the calls, which are unknown here. */
function shownOf(step: TxnStep, result: unknown): TxnResult {
  if (step.kind === 'put') {
    const { createRevision, version } = result as SetResult;
    return { kind: 'put', createRevision, version };
  }
  if (step.kind === 'delete') return { kind: 'deleted', deleted: (result as DeleteResult).deleted ? 1 : 0 };
  if (step.kind === 'deletePrefix') return { kind: 'deleted', deleted: (result as DeletePrefixResult).deleted };
  if (step.kind === 'list') return { kind: 'rows', rows: (result as TxnRows).rows.map(seen) };
  return { kind: 'rows', rows: result === undefined ? [] : [seen(result as KeyValue)] };
}

/** A read at an old revision shows that revision, whatever the answer says. */
function seenAt(shown: number, keys: readonly SeenKey[], { revision = shown }: { readonly revision?: number }): Answer {
  return { kind: 'seen', revision, keys };
}

/** The client returns no revision for a missing key. */
function nothing({ revision }: { readonly revision?: number }): Answer {
  return revision === undefined ? { kind: 'absent' } : { kind: 'seen', revision, keys: [] };
}

type Row = Pick<SeenKey, 'modRevision' | 'createRevision' | 'version'> & { keyText(): string; text(): string };

export function seen(row: Row): SeenKey {
  const { modRevision, createRevision, version } = row;
  return { key: row.keyText(), value: row.text(), modRevision, createRevision, version };
}

function consistencyOf({ isSerializable, maxStalenessMs }: Extract<Request, { readonly kind: 'get' | 'list' }>) {
  if (!isSerializable) return 'linearizable';
  return maxStalenessMs === undefined ? 'serializable' : { maxStalenessMs };
}

export function failure(error: unknown, isWriting: boolean): Answer {
  if (!(error instanceof ClientError) || codesOfBugs.has(error.code)) {
    return { kind: 'refused', code: `BUG: ${textOf(error)}` };
  }
  const { code, mayHaveHappened, revision } = error;
  if (mayHaveHappened && !isWriting)
    return { kind: 'refused', code: `BUG: a read of which ${code} says it may have happened` };
  if (code === 'OUT_OF_BOUNDS') return { kind: 'outOfBounds' };
  if (code === 'CONDITION_FAILED') return { kind: 'conditionFailed', modRevision: revision };
  return { kind: mayHaveHappened ? 'unknown' : 'refused', code };
}
