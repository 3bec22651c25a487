/**
 * The methods of kvorum.v1.KV. Byte fields of a unary request are only valid until the first `await`, so fields that
 * are needed later are copied.
 */
import type { GetAnswer } from '@kvorum/client/internal/base/key-value.js';
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { SESSION_IDLE_MS, SESSION_WINDOW } from '@kvorum/core/kv/session-codec.js';
import { type Init, KvorumError, errorDetail, grpcStatus } from '@kvorum/protocol';
import type {
  BatchOperation,
  BatchRequest,
  BatchResponse,
  BatchResult,
  StreamBatchResponse,
} from '@kvorum/protocol/kvorum/v1/batch.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { OpenSessionRequest } from '@kvorum/protocol/kvorum/v1/session.js';
import type { KeepAliveLeaseRequest, KeepAliveLeaseResponse } from '@kvorum/protocol/kvorum/v1/lease.js';
import type { GetRequest, GetResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import type * as write from '@kvorum/protocol/kvorum/v1/write.js';
import { settledParts, startBatch } from '../../service/batch.js';
import type { DeleteResult, GetOptions, GetResult, PutResult } from '../../service/kv-service.js';
import { PAGE_BYTES_MAX } from '../../service/list-pages.js';
import { operations } from '../../service/operations/operations.js';
import { conflict, refused } from '../../service/refused.js';
import { BATCH_OPERATIONS_MAX } from '../../service/request-checks.js';
import { kvError, kvStatus } from './kv-errors.js';
import type { SessionPlace } from '../../service/operations/session-operations.js';
import { getLease, listLeases } from './leases.js';
import { BATCH_ANSWER_BYTES_MAX, BATCH_PAGES_BYTES, BATCH_PART_MS } from './limits.js';
import { countKeys, listKeys } from './list.js';
import { type BatchLimits, listPage } from './list-page.js';
import { Converted, type MethodCall, serviceRows } from './method-row.js';
import { lifetimeOf, readOptions, sessionOf, writeOptions } from './requests.js';
import { getServers, getShards } from './servers.js';
import { runTxn } from './txn.js';
import { watchKeys } from './watch.js';

export const kvRows = serviceRows(kvMethods, kvStatus, {
  get: { access: 'read', answer: getKey, isMiss: ({ version }) => version === 0 },
  set: { access: 'write', answer: setKey },
  delete: { access: 'write', answer: deleteKey },
  list: { access: 'read', answer: listKeys },
  batch: { access: 'write', hasItems: true, answer: batch },
  watch: { access: 'read', isGated: false, answer: watchKeys },
  getServers: { access: 'user', isDiscovery: true, answer: ({ keyspace }, call) => getServers(keyspace, call) },
  streamBatch: { access: 'write', hasItems: true, answer: streamBatch },
  getShards: { access: 'user', isDiscovery: true, answer: getShards },
  openSession: {
    access: 'user',
    isGated: true,
    answer: async (request, call) => {
      const { id, ...opened } = await call.execute(operations.openSession, request.keyspace, placeOf(request));
      return { session: id, window: SESSION_WINDOW, ...opened };
    },
  },
  keepAliveSession: {
    access: 'user',
    audit: 'never',
    answer: (request, call) =>
      call
        .execute(operations.keepSession, request.keyspace, { id: request.session, ...placeOf(request) })
        .then(() => ({ idleMs: SESSION_IDLE_MS })),
  },
  closeSession: {
    access: 'user',
    answer: (request, call) =>
      call
        .execute(operations.closeSession, request.keyspace, { id: request.session, ...placeOf(request) })
        .then(() => ({})),
  },
  increment: { access: 'write', answer: incrementKey },
  expire: { access: 'write', answer: expireKey },
  txn: { access: 'write', answer: runTxn },
  listPage: { access: 'read', answer: listPage },
  count: { access: 'read', answer: countKeys },
  // It does not enter the gate: in the client, keep-alives would queue behind grants that wait there.
  grantLease: {
    access: 'user',
    audit: 'writes',
    answer: async ({ keyspace, ttlMs, lease, key }, call) => {
      const granted = await call.execute(operations.grantLease, keyspace, { ttlMs, id: lease, key: slotKey(key) });
      return { lease: granted.id, ttlMs: granted.ttlMs };
    },
  },
  keepAliveLease: { access: 'user', audit: 'never', answer: keepLease },
  revokeLease: {
    access: 'user',
    audit: 'writes',
    answer: ({ keyspace, lease }, call) => call.execute(operations.revokeLease, keyspace, { id: lease }),
  },
  getLease: { access: 'user', isGated: true, answer: getLease },
  listLeases: { access: 'user', isGated: true, answer: listLeases },
  waitUnclaimed: {
    access: 'read',
    isGated: false,
    async *answer({ keyspace, prefix, marks }, call) {
      const wait = await call.execute(operations.waitUnclaimed, keyspace, { prefix, marks });
      call.onClose(wait.close);
      const first = await wait.answers[Symbol.asyncIterator]().next();
      yield { found: first.value === true };
    },
  },
});

/** Without `allow_missing`, a missing key fails with KEY_NOT_FOUND; the error has the revision of the read. */
function getKey(request: GetRequest, call: MethodCall, budget?: GetOptions['budget']): Converted<Init<GetResponse>> {
  const { consistency = 'linearizable', maxStalenessMs, revision } = readOptions(request);
  const options = { consistency, maxStalenessMs, revision, budget };
  const { allowMissing } = request;
  const { isBusy } = call;
  const respond = (result: GetResult): GetAnswer => {
    if (result.kv === undefined && !allowMissing) throw keyNotFound(result.revision);
    return getResponse(result, isBusy);
  };
  const key = request.key.slice();
  return Converted.of(call.execute(operations.get, request.keyspace, { key, options }), respond);
}

function setKey(request: write.SetRequest, call: MethodCall): Converted<Init<write.SetResponse>> {
  const { keyspace, key, value } = request;
  const { ifModRevision, ifAbsent, session } = writeOptions(request);
  const { ttlMs, lease } = lifetimeOf(request);
  // Copied field by field, because an object spread would take half the time of the whole call.
  const options = { ifModRevision, ifAbsent, session, ttlMs, lease };
  return Converted.of(call.execute(operations.put, keyspace, { key, value, options }), setResponse);
}

function deleteKey(request: write.DeleteRequest, call: MethodCall): Promise<Init<write.DeleteResponse>> {
  const { keyspace, key } = request;
  return call.execute(operations.delete, keyspace, { key, options: writeOptions(request) }).then(deleteResponse);
}

function incrementKey(request: write.IncrementRequest, call: MethodCall): Promise<Init<write.IncrementResponse>> {
  const { keyspace, key, by, ttlMs, min, max } = request;
  const ownMs = ttlMs === 0 ? undefined : ttlMs;
  const options = { by: by === 0 ? 1 : by, min, max, ttlMs: ownMs, session: sessionOf(request) };
  return call.execute(operations.increment, keyspace, { key, options });
}

/** A `ttl_ms` of 0 is refused: a forgotten field must not make the key permanent. */
function expireKey(request: write.ExpireRequest, call: MethodCall): Promise<Init<write.ExpireResponse>> {
  const { keyspace, key, ttlMs, never } = request;
  if (never && ttlMs !== 0) throw conflict('never', 'ttl_ms and never');
  if (!never && ttlMs === 0) throw refused('ttl_ms', 'neither ttl_ms nor never is set', 'one of them');
  const options = { session: sessionOf(request) };
  return call.execute(operations.expire, keyspace, { key, ttlMs: never ? 'never' : ttlMs, options });
}

function slotKey(key: Uint8Array): Uint8Array | undefined {
  return key.length === 0 ? undefined : key.slice();
}

function keepLease({ keyspace, lease }: KeepAliveLeaseRequest, call: MethodCall): Promise<KeepAliveLeaseResponse> {
  return call.execute(operations.keepLease, keyspace, { id: lease });
}

async function batch(request: BatchRequest, call: MethodCall): Promise<Init<BatchResponse>> {
  const results = await Promise.all(startItems(request, call));
  return { results, syncMicros: Math.min(Math.ceil(1_000 * call.lastSyncMs), 2 ** 32 - 1) };
}

async function* streamBatch(request: BatchRequest, call: MethodCall): AsyncGenerator<Init<StreamBatchResponse>> {
  yield* settledParts(call.clock, startItems(request, call), BATCH_PART_MS);
}

/** Each operation has its own keyspace and its own result. */
function startItems({ operations: items }: BatchRequest, call: MethodCall): Promise<Init<BatchResult>>[] {
  if (items.length === 0 || items.length > BATCH_OPERATIONS_MAX) {
    const allowed = `1 to ${BATCH_OPERATIONS_MAX} operations`;
    const message = `the batch has ${items.length} operations; allowed: ${allowed}`;
    throw new KvorumError('INVALID_ARGUMENT', message, { field: 'operations', allowed, mayHaveHappened: false });
  }
  call.countItems(items.length);
  const pageBytes = Math.min(Math.floor(BATCH_PAGES_BYTES / items.length), PAGE_BYTES_MAX);
  const limits = { budget: { bytesLeft: BATCH_ANSWER_BYTES_MAX }, pageBytes };
  const failed = (cause: unknown): Init<BatchResult> => failedResult(kvError(call.publicError(cause), call.info));
  return startBatch(items, (item) => startItem(item, call, limits), failed);
}

function startItem(item: BatchOperation, call: MethodCall, limits: BatchLimits): Promise<Init<BatchResult>> {
  const { budget } = limits;
  if (item.set !== undefined) return setKey(item.set, call).map((set) => ({ set }));
  if (item.get !== undefined) return getKey(item.get, call, budget).map((get) => ({ get }));
  if (item.delete !== undefined) return deleteKey(item.delete, call).then((deleted) => ({ delete: deleted }));
  if (item.increment !== undefined) return incrementKey(item.increment, call).then((increment) => ({ increment }));
  if (item.txn !== undefined) return runTxn(item.txn, call, budget).then((txn) => ({ txn }));
  if (item.expire !== undefined) return expireKey(item.expire, call).then((expire) => ({ expire }));
  if (item.listPage !== undefined) return listPage(item.listPage, call, limits).then((page) => ({ listPage: page }));
  if (item.count !== undefined) return countKeys(item.count, call).then((count) => ({ count }));
  if (item.keepAliveLease !== undefined)
    return keepLease(item.keepAliveLease, call).then((keepAliveLease) => ({ keepAliveLease }));
  throw refused(
    'operation',
    'empty operation',
    'one of get, set, delete, increment, expire, txn, list_page, count and keep_alive_lease',
  );
}

function failedResult(error: KvorumError): Init<BatchResult> {
  const { code, message } = grpcStatus(error);
  return { code, message, error: errorDetail(error) };
}

const noRow = { key: EMPTY_BYTES, value: EMPTY_BYTES, createRevision: 0, modRevision: 0, version: 0 };

/** A missing key has all fields, too, because the client of an embedded node gets them without encoding. */
export function getResponse({ kv, revision, ttlMs = 0 }: GetResult, isBusy = false): GetAnswer {
  const { key, value, createRevision, modRevision, version } = kv ?? noRow;
  return { key, value, createRevision, modRevision, version, revision, ttlMs, isBusy };
}

/** The key did not exist at `revision`. */
export function keyNotFound(revision: number): KvorumError {
  return new KvorumError('KEY_NOT_FOUND', 'key not found', { currentRevision: revision });
}

function setResponse({ revision, createRevision, version }: PutResult): Init<write.SetResponse> {
  return { ok: true, revision, createRevision, version };
}

function deleteResponse({ revision, deleted }: DeleteResult): Init<write.DeleteResponse> {
  return { ok: true, revision, deleted };
}

function placeOf({ key, firstSlot, endSlot }: OpenSessionRequest): SessionPlace {
  return { key: slotKey(key), slots: firstSlot === 0 && endSlot === 0 ? undefined : [firstSlot, endSlot] };
}
