/** The state of one call, from its start until its promise settles. */
import type { Init } from '@kvorum/protocol';
import type { BatchOperation, BatchResult } from '@kvorum/protocol/kvorum/v1/batch.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { TxnRequest, TxnResponse } from '@kvorum/protocol/kvorum/v1/txn.js';
import type { Closer } from '../base/closer.js';
import type { ClientError } from '../base/errors.js';
import type { GetAnswer } from '../base/key-value.js';
import type { Endpoint, LaneIndex } from '../servers/endpoint.js';
import {
  Consistency,
  type CountResponse,
  type ListPageResponse,
  type ListRequest,
} from '@kvorum/protocol/kvorum/v1/read.js';
import type { Failure } from '../servers/failure.js';
import type { History } from '../servers/history.js';
import type { Session } from '../session/session.js';
import type { KeySpan } from './key-span.js';
import type { OpenKey } from './open-keys.js';
import type { ShardCalls } from './shard-queues.js';

/** Consistency of a read, as in the protocol. */
export interface ReadFields {
  readonly consistency: number;
  readonly maxStalenessMs: number;
  readonly revision: number;
}

/** This limit allows for stale answers from two followers and from the leader. */
export const STALE_ANSWERS_MAX = 3;

/**
 * The consistency to use after `staleAnswers` servers were too stale. The last resort is a linearizable read, which is
 * never stale but costs a round trip.
 */
export function readAfter(read: ReadFields, staleAnswers: number): ReadFields {
  return staleAnswers < STALE_ANSWERS_MAX ? read : newestOf(read);
}

/** Whether the read must see all earlier writes. Other reads wait for nothing, so that they work without a quorum. */
export function isNewest({ consistency, revision }: ReadFields): boolean {
  return consistency === Consistency.LINEARIZABLE && revision === 0;
}

/** The same read, but linearizable. */
export function newestOf({ revision }: ReadFields): ReadFields {
  return { consistency: Consistency.LINEARIZABLE, maxStalenessMs: 0, revision };
}

/** The condition of a write, as in the protocol. */
export interface WriteFields {
  readonly ifModRevision: number;
  readonly ifAbsent: boolean;
}

/** The lifetime of a key, as in the protocol. */
export interface LifetimeFields {
  readonly ttlMs: number;
  readonly keepTtl: boolean;
  readonly lease: bigint;
}

/** The fields that all kinds of calls have. Only the dispatcher changes the mutable fields. */
interface OperationBase {
  /** The lane changes when a read moves on to the leader, and when a transaction can't be batched. */
  lane: LaneIndex;
  timeoutMs: number;
  deadlineMs: number;
  readonly reject: (error: ClientError) => void;
  isSettled: boolean;
  /** The call was sent and has no response yet. */
  isInFlight: boolean;
  /** An earlier attempt may have been carried out, or still may be. */
  isMaybeDone: boolean;
  /** The call must be sent alone, because no batch can have it, or its batch was too large. */
  isAlone: boolean;
  attempts: number;
  /** How many attempts needed more time than they had. */
  shortAttempts: number;
  /** How many servers had data that was too old. */
  staleAnswers: number;
  /** The most informative failure so far. */
  lastFailure: Failure | undefined;
  /** Undefined unless the call goes to one shard of a sharded keyspace. */
  shardCalls: ShardCalls | undefined;
  /** The session and sequence number of the first attempt. All retries use the same session and number. */
  session: Session | undefined;
  sequence: number;
  /** Removes the listener from the caller's signal. */
  stopListening: (() => void) | undefined;
  /** Neighbours in the list of {@link Deadlines}. */
  before: Operation | undefined;
  after: Operation | undefined;
  /**
   * This field and the following ones belong to `key-order.ts`. `openKeys` is undefined if the call has no place in the
   * order.
   */
  openKeys: OpenKey[] | undefined;
  /** The writes that the call follows. */
  earlier: WriteOperation[] | undefined;
  isPending: boolean;
  waiters: (() => void)[] | undefined;
}

export interface GetOperation extends OperationBase {
  readonly kind: 'get';
  readonly isOrdered: boolean;
  readonly key: Uint8Array;
  readonly read: ReadFields;
  /** Gets are sent with `allowMissing`, so a missing key is answered with the version 0. */
  readonly resolve: (response: GetAnswer) => void;
}

/** The request of a write, as in the protocol. The keyspace and the session are filled in before each attempt. */
export interface WriteRequest {
  /** The key. For a transaction, this is some key of its slot. */
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  /** The size of a transaction's keys and values. */
  readonly bytes?: number;
  keyspace: string;
  session: number;
  sequence: number;
  firstUnacknowledged: number;
  after: readonly number[] | undefined;
}

export const unsent = { keyspace: '', session: 0, sequence: 0, firstUnacknowledged: 0, after: undefined };

/** A method that writes, alone or in a batch. */
export interface WriteMethod<Request, Response> {
  readonly path: string;
  readonly request: { encode(request: Request): Uint8Array };
  readonly response: { decode(bytes: Uint8Array): Response };
  toBatch(request: Request): Init<BatchOperation>;
  /** Undefined if the result belongs to another method. */
  fromBatch(result: BatchResult): Response | undefined;
}

export const txnMethod: WriteMethod<Init<TxnRequest>, TxnResponse> = {
  ...kvMethods.txn,
  toBatch: (request) => ({ txn: request }),
  fromBatch: (result) => result.txn,
};

export interface WriteOperation<Response = unknown> extends OperationBase {
  readonly kind: 'write';
  readonly isOrdered: boolean;
  /** The closer whose `close` waits for this write, or refuses it. Undefined for a step of another call. */
  readonly closer?: Closer | undefined;
  /** The keys that an ordered transaction touches. Other writes have no spans. */
  readonly spans?: readonly KeySpan[] | undefined;
  readonly method: WriteMethod<WriteRequest, Response>;
  readonly request: WriteRequest;
  resolve(response: Response): void;
}

/** A call for leases. Only keep-alives are batched. */
export interface SingleOperation extends OperationBase {
  readonly kind: 'single';
  /** The lease, which decides the slot, or the slot itself. Undefined if the call is about all slots. */
  readonly target: bigint | undefined;
  readonly path: string;
  readonly encode: (keyspace: string) => Uint8Array;
  /** Makes the request of a keep-alive for a batch. Other calls for leases are not batched. */
  readonly keepAlive?: ((keyspace: string) => BatchOperation['keepAliveLease']) | undefined;
  /** Throws if the response can't be decoded. */
  readonly resolve: (response: Uint8Array) => void;
}

/** What a page or a count asks for. The dispatcher notes here where its last attempt went. */
export interface ListCall {
  readonly request: ListRequest;
  /** Undefined for a page. */
  readonly count: 'all' | 'shallow' | undefined;
  /** The server of the last attempt. If the caller sets this field, the first attempt goes to that server. */
  server: Endpoint | undefined;
  history: History | undefined;
}

/** A page of a list, or a count. */
export interface ListOperation<Response = ListPageResponse | CountResponse> extends OperationBase {
  readonly kind: 'list';
  readonly isOrdered?: false;
  readonly list: ListCall;
  resolve(response: Response): void;
}

export type Operation = GetOperation | WriteOperation | SingleOperation | ListOperation;

/** Whether the call changes nothing on the servers. */
export function isRead(operation: Operation): boolean {
  return operation.kind === 'single' ? operation.path === kvMethods.listLeases.path : operation.kind !== 'write';
}

/** Whether the read makes sense only in the history in which it began. */
export function isOfHistory(operation: GetOperation | ListOperation): boolean {
  if (operation.kind === 'get') return operation.read.revision !== 0;
  return operation.list.request.revision !== 0 || operation.list.request.pageToken !== 0;
}

/** What the caller says about an operation. */
type Given<Kind> = Omit<Kind, Exclude<keyof OperationBase, 'lane' | 'timeoutMs' | 'reject'>>;

/** Gives all kinds the same fields, in one literal: a spread would take a tenth of the client's time. */
export function newOperation<Kind extends Operation>(given: Given<Kind>): Kind;
export function newOperation(given: Readonly<Record<string, unknown>>): Record<keyof OperationBase, unknown> {
  const { kind, lane, timeoutMs, resolve, reject, key, read, method, request, target, path, encode } = given;
  const { isOrdered = false, spans, list, closer, keepAlive } = given;
  const operation = {
    kind,
    lane,
    timeoutMs,
    resolve,
    reject,
    key,
    read,
    method,
    request,
    target,
    path,
    encode,
    keepAlive,
    isOrdered,
    spans,
    list,
    closer,
    deadlineMs: 0,
    isSettled: false,
    isInFlight: false,
    isMaybeDone: false,
    isAlone: kind === 'single' && keepAlive === undefined,
    attempts: 0,
    shortAttempts: 0,
    staleAnswers: 0,
    lastFailure: undefined,
    shardCalls: undefined,
    session: undefined,
    sequence: 0,
    stopListening: undefined,
    before: undefined,
    after: undefined,
    openKeys: undefined,
    earlier: undefined,
    isPending: false,
    waiters: undefined,
  };
  return operation;
}
