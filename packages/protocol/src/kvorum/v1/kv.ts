// Generated from kvorum/v1/kv.proto by `npm run protos`: edit that file, not this one.
import type { MethodShape } from '../../wire/message.js';
import { type BatchRequest, decodeBatchRequest, encodeBatchRequest, type BatchResponse, decodeBatchResponse, encodeBatchResponse, type StreamBatchResponse, decodeStreamBatchResponse, encodeStreamBatchResponse } from './batch.js';
import { type GetRequest, decodeGetRequest, encodeGetRequest, type GetResponse, decodeGetResponse, encodeGetResponse, type ListRequest, decodeListRequest, encodeListRequest, type ListPageResponse, decodeListPageResponse, encodeListPageResponse, type CountRequest, decodeCountRequest, encodeCountRequest, type CountResponse, decodeCountResponse, encodeCountResponse } from './read.js';
import { type GetServersRequest, decodeGetServersRequest, encodeGetServersRequest, type GetServersResponse, decodeGetServersResponse, encodeGetServersResponse, type GetShardsResponse, decodeGetShardsResponse, encodeGetShardsResponse } from './servers.js';
import { type GrantLeaseRequest, decodeGrantLeaseRequest, encodeGrantLeaseRequest, type GrantLeaseResponse, decodeGrantLeaseResponse, encodeGrantLeaseResponse, type KeepAliveLeaseRequest, decodeKeepAliveLeaseRequest, encodeKeepAliveLeaseRequest, type KeepAliveLeaseResponse, decodeKeepAliveLeaseResponse, encodeKeepAliveLeaseResponse, type RevokeLeaseRequest, decodeRevokeLeaseRequest, encodeRevokeLeaseRequest, type RevokeLeaseResponse, decodeRevokeLeaseResponse, encodeRevokeLeaseResponse, type GetLeaseRequest, decodeGetLeaseRequest, encodeGetLeaseRequest, type GetLeaseResponse, decodeGetLeaseResponse, encodeGetLeaseResponse, type ListLeasesRequest, decodeListLeasesRequest, encodeListLeasesRequest, type ListLeasesResponse, decodeListLeasesResponse, encodeListLeasesResponse } from './lease.js';
import { type OpenSessionRequest, decodeOpenSessionRequest, encodeOpenSessionRequest, type OpenSessionResponse, decodeOpenSessionResponse, encodeOpenSessionResponse, type KeepAliveSessionRequest, decodeKeepAliveSessionRequest, encodeKeepAliveSessionRequest, type KeepAliveSessionResponse, decodeKeepAliveSessionResponse, encodeKeepAliveSessionResponse, type CloseSessionRequest, decodeCloseSessionRequest, encodeCloseSessionRequest, type CloseSessionResponse, decodeCloseSessionResponse, encodeCloseSessionResponse } from './session.js';
import { type SetRequest, decodeSetRequest, encodeSetRequest, type SetResponse, decodeSetResponse, encodeSetResponse, type DeleteRequest, decodeDeleteRequest, encodeDeleteRequest, type DeleteResponse, decodeDeleteResponse, encodeDeleteResponse, type IncrementRequest, decodeIncrementRequest, encodeIncrementRequest, type IncrementResponse, decodeIncrementResponse, encodeIncrementResponse, type ExpireRequest, decodeExpireRequest, encodeExpireRequest, type ExpireResponse, decodeExpireResponse, encodeExpireResponse } from './write.js';
import { type TxnRequest, decodeTxnRequest, encodeTxnRequest, type TxnResponse, decodeTxnResponse, encodeTxnResponse } from './txn.js';
import { type WaitUnclaimedRequest, decodeWaitUnclaimedRequest, encodeWaitUnclaimedRequest, type WaitUnclaimedResponse, decodeWaitUnclaimedResponse, encodeWaitUnclaimedResponse } from './claim.js';
import { type WatchRequest, decodeWatchRequest, encodeWatchRequest, type WatchResponse, decodeWatchResponse, encodeWatchResponse } from './watch.js';

/**
 * Errors have details in `grpc-status-details-bin`: a google.rpc.Status with one kvorum.v1.ErrorDetail. NOT_FOUND: the
 * key or the keyspace does not exist. FAILED_PRECONDITION: a condition was not met, and nothing was written.
 * UNAVAILABLE and DEADLINE_EXCEEDED say whether a write may have happened. INVALID_ARGUMENT names the field.
 */
export const kvMethods = {
  /** Reads a key. NOT_FOUND if it does not exist. */
  get: {
    path: '/kvorum.v1.KV/Get',
    kind: 'unary',
    request: { encode: encodeGetRequest, decode: decodeGetRequest },
    response: { encode: encodeGetResponse, decode: decodeGetResponse },
  } satisfies MethodShape<GetRequest, GetResponse>,
  /** Writes a key. Returns once a majority has the write on disk. */
  set: {
    path: '/kvorum.v1.KV/Set',
    kind: 'unary',
    request: { encode: encodeSetRequest, decode: decodeSetRequest },
    response: { encode: encodeSetResponse, decode: decodeSetResponse },
  } satisfies MethodShape<SetRequest, SetResponse>,
  /** Deletes a key. No error if it does not exist. */
  delete: {
    path: '/kvorum.v1.KV/Delete',
    kind: 'unary',
    request: { encode: encodeDeleteRequest, decode: decodeDeleteRequest },
    response: { encode: encodeDeleteResponse, decode: decodeDeleteResponse },
  } satisfies MethodShape<DeleteRequest, DeleteResponse>,
  /** Adds to a number. Creates the key if it does not exist. */
  increment: {
    path: '/kvorum.v1.KV/Increment',
    kind: 'unary',
    request: { encode: encodeIncrementRequest, decode: decodeIncrementRequest },
    response: { encode: encodeIncrementResponse, decode: decodeIncrementResponse },
  } satisfies MethodShape<IncrementRequest, IncrementResponse>,
  /** Sets or removes the time to live of a key, which keeps its value. No error if it does not exist. */
  expire: {
    path: '/kvorum.v1.KV/Expire',
    kind: 'unary',
    request: { encode: encodeExpireRequest, decode: decodeExpireRequest },
    response: { encode: encodeExpireResponse, decode: decodeExpireResponse },
  } satisfies MethodShape<ExpireRequest, ExpireResponse>,
  /** Compares keys, then reads and writes atomically, at one revision. */
  txn: {
    path: '/kvorum.v1.KV/Txn',
    kind: 'unary',
    request: { encode: encodeTxnRequest, decode: decodeTxnRequest },
    response: { encode: encodeTxnResponse, decode: decodeTxnResponse },
  } satisfies MethodShape<TxnRequest, TxnResponse>,
  /**
   * Lists keys in order, one per message, all at one revision. An empty request lists all keys. The response header
   * `kvorum-revision` has the revision.
   */
  list: {
    path: '/kvorum.v1.KV/List',
    kind: 'serverStream',
    request: { encode: encodeListRequest, decode: decodeListRequest },
    response: { encode: encodeGetResponse, decode: decodeGetResponse },
  } satisfies MethodShape<ListRequest, GetResponse>,
  /** One page of a list. Much faster than List, and the first page can be part of a batch. */
  listPage: {
    path: '/kvorum.v1.KV/ListPage',
    kind: 'unary',
    request: { encode: encodeListRequest, decode: decodeListRequest },
    response: { encode: encodeListPageResponse, decode: decodeListPageResponse },
  } satisfies MethodShape<ListRequest, ListPageResponse>,
  /** Counts keys without sending them. */
  count: {
    path: '/kvorum.v1.KV/Count',
    kind: 'unary',
    request: { encode: encodeCountRequest, decode: decodeCountRequest },
    response: { encode: encodeCountResponse, decode: decodeCountResponse },
  } satisfies MethodShape<CountRequest, CountResponse>,
  /** Runs many operations, each with its own result. Not atomic. */
  batch: {
    path: '/kvorum.v1.KV/Batch',
    kind: 'unary',
    request: { encode: encodeBatchRequest, decode: decodeBatchRequest },
    response: { encode: encodeBatchResponse, decode: decodeBatchResponse },
  } satisfies MethodShape<BatchRequest, BatchResponse>,
  /** The same as Batch, but slow operations do not delay the results of the others. */
  streamBatch: {
    path: '/kvorum.v1.KV/StreamBatch',
    kind: 'serverStream',
    request: { encode: encodeBatchRequest, decode: decodeBatchRequest },
    response: { encode: encodeStreamBatchResponse, decode: decodeStreamBatchResponse },
  } satisfies MethodShape<BatchRequest, StreamBatchResponse>,
  /** Streams changes, from now or from an older revision: each exactly once and in order. */
  watch: {
    path: '/kvorum.v1.KV/Watch',
    kind: 'serverStream',
    request: { encode: encodeWatchRequest, decode: decodeWatchRequest },
    response: { encode: encodeWatchResponse, decode: decodeWatchResponse },
  } satisfies MethodShape<WatchRequest, WatchResponse>,
  /** The nodes of the cluster, as this node knows them. */
  getServers: {
    path: '/kvorum.v1.KV/GetServers',
    kind: 'unary',
    request: { encode: encodeGetServersRequest, decode: decodeGetServersRequest },
    response: { encode: encodeGetServersResponse, decode: decodeGetServersResponse },
  } satisfies MethodShape<GetServersRequest, GetServersResponse>,
  /** The shards of a keyspace, with their slots, replicas and leaders. */
  getShards: {
    path: '/kvorum.v1.KV/GetShards',
    kind: 'unary',
    request: { encode: encodeGetServersRequest, decode: decodeGetServersRequest },
    response: { encode: encodeGetShardsResponse, decode: decodeGetShardsResponse },
  } satisfies MethodShape<GetServersRequest, GetShardsResponse>,
  /** Opens a session. Within it, a write that is sent again happens once. */
  openSession: {
    path: '/kvorum.v1.KV/OpenSession',
    kind: 'unary',
    request: { encode: encodeOpenSessionRequest, decode: decodeOpenSessionRequest },
    response: { encode: encodeOpenSessionResponse, decode: decodeOpenSessionResponse },
  } satisfies MethodShape<OpenSessionRequest, OpenSessionResponse>,
  /** Keeps an idle session open. Writes also do that. */
  keepAliveSession: {
    path: '/kvorum.v1.KV/KeepAliveSession',
    kind: 'unary',
    request: { encode: encodeKeepAliveSessionRequest, decode: decodeKeepAliveSessionRequest },
    response: { encode: encodeKeepAliveSessionResponse, decode: decodeKeepAliveSessionResponse },
  } satisfies MethodShape<KeepAliveSessionRequest, KeepAliveSessionResponse>,
  /** Closes a session and deletes its results. */
  closeSession: {
    path: '/kvorum.v1.KV/CloseSession',
    kind: 'unary',
    request: { encode: encodeCloseSessionRequest, decode: decodeCloseSessionRequest },
    response: { encode: encodeCloseSessionResponse, decode: decodeCloseSessionResponse },
  } satisfies MethodShape<CloseSessionRequest, CloseSessionResponse>,
  /** Creates a lease. Keys with a lease are deleted together when it ends. */
  grantLease: {
    path: '/kvorum.v1.KV/GrantLease',
    kind: 'unary',
    request: { encode: encodeGrantLeaseRequest, decode: decodeGrantLeaseRequest },
    response: { encode: encodeGrantLeaseResponse, decode: decodeGrantLeaseResponse },
  } satisfies MethodShape<GrantLeaseRequest, GrantLeaseResponse>,
  /** Renews a lease for its full time. */
  keepAliveLease: {
    path: '/kvorum.v1.KV/KeepAliveLease',
    kind: 'unary',
    request: { encode: encodeKeepAliveLeaseRequest, decode: decodeKeepAliveLeaseRequest },
    response: { encode: encodeKeepAliveLeaseResponse, decode: decodeKeepAliveLeaseResponse },
  } satisfies MethodShape<KeepAliveLeaseRequest, KeepAliveLeaseResponse>,
  /** Ends a lease and deletes its keys. */
  revokeLease: {
    path: '/kvorum.v1.KV/RevokeLease',
    kind: 'unary',
    request: { encode: encodeRevokeLeaseRequest, decode: decodeRevokeLeaseRequest },
    response: { encode: encodeRevokeLeaseResponse, decode: decodeRevokeLeaseResponse },
  } satisfies MethodShape<RevokeLeaseRequest, RevokeLeaseResponse>,
  /** The remaining time of a lease, and its keys. */
  getLease: {
    path: '/kvorum.v1.KV/GetLease',
    kind: 'unary',
    request: { encode: encodeGetLeaseRequest, decode: decodeGetLeaseRequest },
    response: { encode: encodeGetLeaseResponse, decode: decodeGetLeaseResponse },
  } satisfies MethodShape<GetLeaseRequest, GetLeaseResponse>,
  listLeases: {
    path: '/kvorum.v1.KV/ListLeases',
    kind: 'unary',
    request: { encode: encodeListLeasesRequest, decode: decodeListLeasesRequest },
    response: { encode: encodeListLeasesResponse, decode: decodeListLeasesResponse },
  } satisfies MethodShape<ListLeasesRequest, ListLeasesResponse>,
  /** Waits until a prefix has an unclaimed key, and sends one message. Each new or freed key wakes one caller. */
  waitUnclaimed: {
    path: '/kvorum.v1.KV/WaitUnclaimed',
    kind: 'serverStream',
    request: { encode: encodeWaitUnclaimedRequest, decode: decodeWaitUnclaimedRequest },
    response: { encode: encodeWaitUnclaimedResponse, decode: decodeWaitUnclaimedResponse },
  } satisfies MethodShape<WaitUnclaimedRequest, WaitUnclaimedResponse>,
} as const;
