/**
 * The methods of kvorum.v1.KV. Byte fields of a request are only valid until the first `await`, so fields that are
 * needed later are copied.
 */
import { Metadata, type Method, type ServiceTable } from '@kvorum/grpc';
import { SESSION_IDLE_MS, SESSION_WINDOW } from '@kvorum/core/kv/session-codec.js';
import { type Init, KvorumError, errorDetail, grpcStatus } from '@kvorum/protocol';
import type { BatchOperation, BatchRequest, BatchResponse, BatchResult } from '@kvorum/protocol/kvorum/v1/batch.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { GetRequest, GetResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import type { DeleteRequest, DeleteResponse, SetRequest, SetResponse } from '@kvorum/protocol/kvorum/v1/write.js';
import type { DeleteResult, GetOptions, GetResult, KvService, NodeInfo, PutResult } from '../../service/kv-service.js';
import { BATCH_OPERATIONS_MAX } from '../../service/request-checks.js';
import { refused } from '../../service/refused.js';
import { keepLease, leaseMethods } from './leases.js';
import { BATCH_ANSWER_BYTES_MAX } from './limits.js';
import { type Rows, openList } from './list.js';
import { checkKeyspace, lifetimeOf, readOptions, writeOptions } from './requests.js';
import type { ServedCalls } from './served-calls.js';
import { getServers } from './servers.js';
import { incrementKey, txnMethods } from './txn.js';
import type { WatchStreams } from './watch.js';

/** The response header of List with the revision that it shows. */
export const REVISION_HEADER = 'kvorum-revision';

export interface TableDeps {
  readonly kv: KvService;
  readonly info: Pick<NodeInfo, 'status' | 'historyId'>;
  readonly calls: ServedCalls;
  readonly watches: WatchStreams;
}

/** Methods by path. */
export function kvServiceTable({ kv, info, calls, watches }: TableDeps): ServiceTable {
  const { get, set, list, batch, watch, getServers: servers } = kvMethods;
  const publicError = (cause: unknown) => calls.publicError(cause);
  return new Map<string, Method>([
    [get.path, calls.unary('Get', get, (request, timeoutMs) => getKey(kv, request, timeoutMs))],
    [set.path, calls.unary('Set', set, (request, timeoutMs) => setKey(kv, request, timeoutMs))],
    [
      kvMethods.delete.path,
      calls.unary('Delete', kvMethods.delete, (request, timeoutMs) => deleteKey(kv, request, timeoutMs)),
    ],
    [batch.path, calls.unary('Batch', batch, (request, timeoutMs) => runBatch(kv, request, timeoutMs, publicError))],
    [
      list.path,
      calls.stream('List', list, (request, timeoutMs, call) => {
        const opened = openList(kv, request, timeoutMs);
        return streamed(opened, (revision) =>
          call.sendMetadata(new Metadata().append(REVISION_HEADER, String(revision))),
        );
      }),
    ],
    [
      servers.path,
      calls.unary('GetServers', servers, ({ keyspace }) => {
        checkKeyspace(keyspace, false);
        return getServers(info);
      }),
    ],
    [watch.path, calls.stream('Watch', watch, (request, timeoutMs, call) => watches.open(request, timeoutMs, call))],
    ...sessionMethods(kv, calls),
    ...txnMethods(kv, calls),
    ...leaseMethods(kv, calls),
  ]);
}

function sessionMethods(kv: KvService, calls: ServedCalls): [string, Method][] {
  const { openSession, keepAliveSession, closeSession } = kvMethods;
  return [
    [
      openSession.path,
      calls.unary('OpenSession', openSession, async ({ keyspace }, timeoutMs) => {
        checkKeyspace(keyspace, true);
        const { id, idleMs } = await kv.openSession({ timeoutMs });
        return { session: id, idleMs, window: SESSION_WINDOW };
      }),
    ],
    [
      keepAliveSession.path,
      calls.unary('KeepAliveSession', keepAliveSession, async ({ keyspace, session }, timeoutMs) => {
        checkKeyspace(keyspace, true);
        await kv.keepSession(session, { timeoutMs });
        return { idleMs: SESSION_IDLE_MS };
      }),
    ],
    [
      closeSession.path,
      calls.unary('CloseSession', closeSession, async ({ keyspace, session }, timeoutMs) => {
        checkKeyspace(keyspace, true);
        await kv.closeSession(session, { timeoutMs });
        return {};
      }),
    ],
  ];
}

/** The rows of a list; `onOpened` runs before the first one. */
async function* streamed(
  opened: Promise<Rows>,
  onOpened: (revision: number) => void,
): AsyncGenerator<Init<GetResponse>> {
  const { revision, rows } = await opened;
  onOpened(revision);
  yield* rows;
}

type Reads = Pick<KvService, 'get'>;
type Writes = Pick<KvService, 'put' | 'delete' | 'increment' | 'keepLease'>;

/** Fails with KEY_NOT_FOUND if the key does not exist; the error has the revision of the read. */
export function getKey(
  kv: Reads,
  request: GetRequest,
  timeoutMs: number | undefined,
  budget?: GetOptions['budget'],
): Promise<Init<GetResponse>> {
  const { consistency = 'linearizable', maxStalenessMs, revision } = readOptions(request, timeoutMs);
  return kv.get(request.key.slice(), { consistency, maxStalenessMs, revision, timeoutMs, budget }).then(getResponse);
}

export function setKey(kv: Writes, request: SetRequest, timeoutMs: number | undefined): Promise<Init<SetResponse>> {
  const options = writeOptions(request, timeoutMs);
  const { ttlMs, lease } = lifetimeOf(request);
  if (ttlMs === undefined && lease === undefined) return kv.put(request.key, request.value, options).then(setResponse);
  // Copied field by field, because an object spread would take half the time of the whole call.
  const { ifModRevision, ifAbsent, session } = options;
  const all = { ifModRevision, ifAbsent, session, timeoutMs, ttlMs, lease };
  return kv.put(request.key, request.value, all).then(setResponse);
}

export function deleteKey(
  kv: Writes,
  request: DeleteRequest,
  timeoutMs: number | undefined,
): Promise<Init<DeleteResponse>> {
  return kv.delete(request.key, writeOptions(request, timeoutMs)).then(deleteResponse);
}

/** All operations start in this turn, so that writes share log entries and reads share one leadership check. */
export async function runBatch(
  kv: Reads & Writes,
  { operations }: BatchRequest,
  timeoutMs: number | undefined,
  publicError: (cause: unknown) => KvorumError,
): Promise<Init<BatchResponse>> {
  if (operations.length === 0 || operations.length > BATCH_OPERATIONS_MAX) {
    const allowed = `1 to ${BATCH_OPERATIONS_MAX} operations`;
    const message = `the batch has ${operations.length} operations; allowed: ${allowed}`;
    throw new KvorumError('INVALID_ARGUMENT', message, { field: 'operations', allowed, mayHaveHappened: false });
  }
  const failed = (cause: unknown): Init<BatchResult> => failedResult(publicError(cause));
  const budget = { bytesLeft: BATCH_ANSWER_BYTES_MAX };
  const run = (operation: BatchOperation): Promise<Init<BatchResult>> => {
    try {
      return start(kv, operation, timeoutMs, budget).catch(failed);
    } catch (cause) {
      return Promise.resolve(failed(cause));
    }
  };
  return { results: await Promise.all(operations.map(run)) };
}

function start(
  kv: Reads & Writes,
  operation: BatchOperation,
  timeoutMs: number | undefined,
  budget: GetOptions['budget'],
): Promise<Init<BatchResult>> {
  if (operation.set !== undefined) return setKey(kv, operation.set, timeoutMs).then((set) => ({ set }));
  if (operation.get !== undefined) return getKey(kv, operation.get, timeoutMs, budget).then((get) => ({ get }));
  if (operation.delete !== undefined) {
    return deleteKey(kv, operation.delete, timeoutMs).then((deleted) => ({ delete: deleted }));
  }
  if (operation.increment !== undefined) {
    return incrementKey(kv, operation.increment, timeoutMs).then((increment) => ({ increment }));
  }
  if (operation.keepAliveLease !== undefined) {
    return keepLease(kv, operation.keepAliveLease, timeoutMs).then((keepAliveLease) => ({ keepAliveLease }));
  }
  throw refused('operation', 'empty operation', 'one of get, set, delete, increment and keep_alive_lease');
}

function failedResult(error: KvorumError): Init<BatchResult> {
  const { code, message } = grpcStatus(error);
  return { code, message, error: errorDetail(error) };
}

function getResponse({ kv, revision, ttlMs = 0 }: GetResult): Init<GetResponse> {
  if (kv === undefined) throw keyNotFound(revision);
  const { key, value, createRevision, modRevision, version } = kv;
  return { key, value, createRevision, modRevision, version, revision, ttlMs };
}

/** The key did not exist at `revision`. */
export function keyNotFound(revision: number): KvorumError {
  return new KvorumError('KEY_NOT_FOUND', 'key not found', { currentRevision: revision });
}

function setResponse({ revision, createRevision, version }: PutResult): Init<SetResponse> {
  return { ok: true, revision, createRevision, version };
}

function deleteResponse({ revision, deleted }: DeleteResult): Init<DeleteResponse> {
  return { ok: true, revision, deleted };
}
