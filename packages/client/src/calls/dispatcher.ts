/**
 * Sends calls in batches and delivers the responses. Calls made in the same event loop turn share messages, and each
 * message goes to the best server at that moment. Only a few messages per server are in flight at a time, so more load
 * makes messages larger, not more frequent. Retries go through the same queue. A write is never retried if the servers
 * could apply it twice. In a sharded keyspace, calls wait in `ShardQueues` instead.
 *
 * Longer than 600 lines because a call can leave in a batch, in a stream or without a message, and answering, retrying
 * and ending it change the same queues and timers in each case.
 */
import type { BatchResult } from '@kvorum/protocol/kvorum/v1/batch.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { AbortListeners } from '../base/abort-listeners.js';
import { attemptTimes, hasTimeForAnother } from '../base/attempt-times.js';
import type { AttemptOptions, ClientDeps } from '../base/deps.js';
import { backoffMs } from '../base/backoff.js';
import { StackLimit } from '../base/caller-line.js';
import type { Closer } from '../base/closer.js';
import { ClientError } from '../base/errors.js';
import { type Endpoint, isNumbered, Lane, type LaneIndex, readLanes } from '../servers/endpoint.js';
import {
  type Failure,
  failureOf,
  isAnswerFull,
  isOutOfOrder,
  isTooLarge,
  isTooSlow,
  isTooStale,
  isUnauthenticated,
  moreInformative,
  withServer,
} from '../servers/failure.js';
import { REVISION_IS_VOID } from '../servers/history.js';
import type { Servers } from '../servers/servers.js';
import type { Shard } from '../servers/shard-map.js';
import { type ParentSessions, SessionKeeper } from '../session/session-keeper.js';
import { batchOf, deliver, deliverResult, partOf } from './answers.js';
import { cancelledError, errorOf, isInDoubt, timeoutError } from './call-errors.js';
import { Deadlines } from './deadlines.js';
import { type CallQueue, type LaneQueues, laneQueues } from './call-queue.js';
import { KeyOrder } from './key-order.js';
import { getRequest, messageOf } from './messages.js';
import { type GetOperation, isOfHistory, isRead, type Operation, txnMethod } from './operation.js';
import { sendWithProbes } from './probes.js';
import { decideRetry, limitOfAttempt, listFailure, nextForStale } from './retry.js';
import { type ShardBatch, ShardQueues } from './shard-queues.js';
import { sharedRead } from './shared-read.js';
import { StartingWatches } from './starting-watches.js';

/** The maximum number of microtasks that a batch waits while new calls keep arriving. */
const HOPS_MAX = 8;
/** A batch of this size leaves at once, so that the server works on it while this program prepares the next one. */
const AT_ONCE_CALLS_MIN = 16;
/** About the CPU time of a write in a batch, in this program and the server together, on a fast machine. */
const WRITE_MICROS = 20;
/** The limit for messages in flight per server and kind, if batching is off. */
const SINGLES_IN_FLIGHT_MAX = 1_000;
/**
 * The limit for messages in flight per server, for calls that can't be batched. It is smaller than a session's window,
 * so that other writes can proceed.
 */
const UNBATCHED_IN_FLIGHT_MAX = 256;

/** If this many writes are queued, the transaction of a lock is sent alone, and passes them. */
const BEFORE_TXN_MAX = 100;

const WRITE_IN_DOUBT = 'this write may or may not be in its data; read the key before you write it again';
/** A write that was made after a drop looks like a write that was delayed, so both fail. */
const WRITE_NOT_CARRIED_OVER =
  'this write, which may be meant for the old keyspace, is not sent to the new one. Later calls work: read the key, and write it again if that is still right';

export interface DispatcherOptions {
  readonly session: boolean;
  readonly keyspace: string;
  readonly attemptTimeoutMs: number;
  readonly extendsAttempts?: boolean;
  readonly maxBatchOperations: number;
  readonly maxBatchesInFlight: number;
  /**
   * Waits until a server has described a named keyspace, and until all servers have the feature level `level`, if one
   * is given. Resolves with the time that is left. Returns undefined if there is nothing to wait for.
   */
  readonly untilKnown: (
    timeoutMs: number,
    signal: AbortSignal | undefined,
    level?: number,
  ) => Promise<number> | undefined;
}

export class Dispatcher {
  readonly order: KeyOrder;
  readonly startingWatches: StartingWatches;
  readonly #deps: ClientDeps;
  readonly #servers: Servers;
  readonly #options: DispatcherOptions;
  readonly #keyspace: string;
  readonly #inFlightMax: number;
  readonly #deadlines: Deadlines;
  readonly #aborts = new AbortListeners();
  readonly #stacks = new StackLimit();
  readonly #sessions: SessionKeeper | undefined;
  readonly #queues: LaneQueues;
  readonly #shardQueues: ShardQueues;
  readonly #hop = (): void => this.#flushOrWait();
  /** Queues a call that has waited for others. */
  readonly #resume = (operation: Operation): void => {
    if (operation.isSettled) return;
    if (operation.attempts > 0) this.#again(operation);
    else this.#queueFor(operation).pushAgain(operation);
    this.#flushSoon();
  };
  #isFlushing = false;
  #hops = 0;
  #submitted = 0;
  #submittedBefore = 0;
  #isClosed = false;
  /** The time of a sync on the server, as the answer to the last batch has reported it. */
  #syncMicros = Number.POSITIVE_INFINITY;
  /** The number of retries so far. */
  retries = 0;

  constructor(deps: ClientDeps, servers: Servers, options: DispatcherOptions) {
    this.#deps = deps;
    this.#servers = servers;
    this.#options = options;
    this.#keyspace = options.keyspace === 'default' ? '' : options.keyspace;
    this.#inFlightMax = options.maxBatchOperations === 1 ? SINGLES_IN_FLIGHT_MAX : options.maxBatchesInFlight;
    servers.onTried = () => this.#flushSoon();
    this.#deadlines = new Deadlines(deps.clock, (operation) => this.#expire(operation));
    this.#sessions = this.#newSessions(undefined);
    this.order = new KeyOrder({ resume: this.#resume, readFor: (key, gets) => this.#readFor(key, gets) });
    this.startingWatches = new StartingWatches(deps.clock);
    this.#queues = laneQueues(options.maxBatchOperations, this.#sessions, this.order);
    this.#shardQueues = new ShardQueues({
      clock: deps.clock,
      servers,
      operationsMax: options.maxBatchOperations,
      order: this.order,
      sessionsOf: (shard, parent) => this.#newSessions(shard, parent),
      onRoom: () => this.#flushSoon(),
    });
  }

  /**
   * Queues a call. Its promise settles by its deadline at the latest.
   * @param level the feature level that all servers must have before the call is sent
   * @param closer the closer of a `Kv` that can be closed before its client
   */
  submit(operation: Operation, signal: AbortSignal | undefined, level?: number, closer?: Closer): void {
    if (operation.kind === 'write' && operation.closer !== undefined) {
      if (operation.closer.isClosing) return operation.reject(operation.closer.error());
      operation.closer.writeBegan();
    }
    if ((operation.kind === 'get' || operation.kind === 'write') && operation.isOrdered) {
      if (this.#options.session) this.order.enter(operation);
      else if (operation.kind === 'write' && operation.spans !== undefined) operation.lane = Lane.singleWrite;
    } else if (operation.kind === 'write' && operation.method === txnMethod && !this.#hasRoomInBatch) {
      operation.lane = Lane.singleWrite;
    }
    const isAtOnce = operation.kind === 'get' || operation.kind === 'list';
    const known = isAtOnce ? undefined : this.#options.untilKnown(operation.timeoutMs, signal, level);
    if (known === undefined) this.#begin(operation, signal, closer);
    else {
      const begin = (timeoutMs: number): void => this.#begin(Object.assign(operation, { timeoutMs }), signal, closer);
      known.then(begin, (error: ClientError) => this.#reject(operation, error));
    }
  }

  /** Stops the timers and returns true, unless a call or a session is open. Later calls still work. */
  stopIfIdle(): boolean {
    if (!this.#deadlines.isEmpty || this.#sessions?.isIdle === false) return false;
    this.#deadlines.close();
    return true;
  }

  /** Rejects all open calls and closes the sessions. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const operation of this.#deadlines.all())
      this.#reject(operation, cancelledError(operation, undefined, this.#deps));
    this.#deadlines.close();
    await Promise.all([this.#sessions?.close(), this.#shardQueues.close()]);
  }

  /**
   * Ends the open calls that belong to the earlier history. A write may have been applied there, and be in the backup,
   * so it is never sent again. A read of the newest data goes on.
   */
  leaveHistory(): void {
    this.#sessions?.forget();
    this.#shardQueues.leaveHistory();
    const servers = this.#servers;
    const consequence = servers.isNamed ? WRITE_NOT_CARRIED_OVER : WRITE_IN_DOUBT;
    for (const operation of this.#deadlines.all()) {
      if (operation.kind === 'write' || operation.kind === 'single') {
        this.#reject(operation, servers.historyEnded(consequence, { mayHaveHappened: true }));
      } else if (isOfHistory(operation)) this.#reject(operation, servers.historyEnded(REVISION_IS_VOID));
    }
    this.#flushSoon();
  }

  /** Whether a transaction would leave with the next batch. Before the first level, the client knows no shards. */
  get #hasRoomInBatch(): boolean {
    const { featureLevel, shards } = this.#servers;
    return featureLevel > 0 && shards === undefined && this.#queues[Lane.write].weight < BEFORE_TXN_MAX;
  }

  #begin(operation: Operation, signal: AbortSignal | undefined, closer: Closer | undefined): void {
    if (closer?.isClosed === true) return this.#reject(operation, closer.error());
    if (this.#isClosed || signal?.aborted === true)
      return this.#reject(operation, cancelledError(operation, signal, this.#deps));
    this.#deadlines.add(operation);
    if (signal !== undefined || closer !== undefined) this.#listen(operation, signal, closer);
    const isHeld =
      operation.kind === 'write'
        ? operation.isOrdered && this.startingWatches.hold(operation, this.#resume)
        : operation.earlier !== undefined;
    if (isHeld || (operation.kind === 'get' && this.#getDirectly(operation))) return;
    const server = operation.kind === 'list' ? operation.list.server : undefined;
    if (server?.isAnswering === true && this.#servers.endpoints.includes(server))
      return void this.#send(server, operation.lane, [operation]);
    this.#queueFor(operation).push(operation);
    this.#submitted += 1;
    this.#flushSoon();
  }

  /** Gives a get to a node in this process, without a queue or a message. Returns false if the get must be queued. */
  #getDirectly(get: GetOperation): boolean {
    const { lane } = get;
    const { endpoints } = this.#servers;
    const endpoint = endpoints.length === 1 ? endpoints[0] : undefined;
    const channel = endpoint?.channel;
    if (endpoint === undefined || channel?.get === undefined) return false;
    // The rest of a burst waits in the queue. Later gets join it, or they could keep it waiting for ever.
    const queue = this.#queues[lane];
    if (queue.length > 0 || endpoint.inFlight[lane] >= UNBATCHED_IN_FLIGHT_MAX) return false;
    get.isInFlight = true;
    channel.get(getRequest(get, this.#keyspace), this.#beginAttempt(endpoint, lane, [get])).then(
      (response) => {
        endpoint.inFlight[lane] -= 1;
        endpoint.succeeded();
        if (queue.length > 0) this.#flushSoon();
        if (get.isSettled) return;
        get.resolve(response);
        this.#settle(get);
      },
      (cause: unknown) => this.#failed(endpoint, lane, [get], cause),
    );
    return true;
  }

  #readFor(key: Uint8Array, gets: readonly GetOperation[]): void {
    const deadlineMs = gets.reduce((latest, get) => Math.max(latest, get.deadlineMs), 0);
    const read = sharedRead(key, Math.max(1, Math.ceil(deadlineMs - this.#deps.clock.nowMs())), (row) => {
      const isError = row instanceof ClientError;
      for (const get of gets.filter(({ isSettled }) => !isSettled)) {
        // In a new history, the writes around the get have ended.
        if (isError && row.code === 'HISTORY_CHANGED') this.#resume(get);
        else if (!isError) {
          get.resolve(row);
          this.#settle(get);
        } else if (row.code !== 'TIMEOUT') this.#reject(get, new ClientError(row.code, row.message, {}, row));
      }
    });
    this.submit(read, undefined);
  }

  #newSessions(shard: Shard | undefined, parent?: ParentSessions): SessionKeeper | undefined {
    if (!this.#options.session) return undefined;
    const waiter = {
      onSession: () => this.#flushSoon(),
      onNoSession: (failure: Failure) => this.#failWrites(shard, failure),
    };
    return new SessionKeeper(this.#deps, this.#servers, { ...this.#options, shard, parent }, waiter);
  }

  #sessionsOf({ shardCalls }: Operation): SessionKeeper | undefined {
    return shardCalls === undefined ? this.#sessions : shardCalls.sessions;
  }

  /** The queue that the caller puts the call into. */
  #queueFor(operation: Operation): CallQueue {
    const calls = (operation.shardCalls ??= this.#shardQueues.callsOf(operation));
    if (calls === undefined) return this.#queues[operation.lane];
    this.#shardQueues.markWaiting(calls, operation.lane);
    return calls.queues[operation.lane];
  }

  #listen(operation: Operation, signal: AbortSignal | undefined, closer: Closer | undefined): void {
    const end = (error: ClientError): void => {
      this.#reject(operation, error);
      this.#flushSoon();
    };
    const stopForSignal =
      signal && this.#aborts.listen(signal, () => end(cancelledError(operation, signal, this.#deps)));
    const stopForClose = closer?.onClose(() => end(closer.error({ mayHaveHappened: isInDoubt(operation) })));
    operation.stopListening = () => {
      stopForSignal?.();
      stopForClose?.();
    };
  }

  #flushSoon(): void {
    if (this.#isFlushing || this.#isClosed) return;
    this.#isFlushing = true;
    this.#hops = 0;
    this.#submittedBefore = -1;
    // Not `queueMicrotask`, which the fake timers of Jest hold back.
    void Promise.resolve().then(this.#hop);
  }

  /**
   * Callers that got their answers together make their next calls within a few microtasks, so wait while new calls
   * arrive.
   */
  #flushOrWait(): void {
    if (this.#submitted !== this.#submittedBefore && this.#hops < HOPS_MAX) {
      this.#submittedBefore = this.#submitted;
      this.#hops += 1;
      void Promise.resolve().then(this.#hop);
      return;
    }
    this.#isFlushing = false;
    if (this.#isClosed) return;
    this.order.dropAcknowledged();
    // Single writes go first, because batches could fill the session's window.
    this.#pump(Lane.singleWrite);
    this.#pump(Lane.lease);
    this.#pump(Lane.write);
    // Some single writes have waited for the batches, and can go now.
    this.#pump(Lane.singleWrite);
    for (const lane of readLanes) this.#pump(lane);
  }

  #pump(lane: LaneIndex): void {
    const queue = this.#queues[lane];
    const isUnbatched = lane === Lane.singleWrite || lane === Lane.lease || lane === Lane.nextPage;
    const inFlightMax = isUnbatched ? UNBATCHED_IN_FLIGHT_MAX : this.#inFlightMax;
    if (this.#servers.isNamed) {
      // Reads don't wait for the list of servers, but a batch of them must not mix shards that nobody knows yet.
      if (!this.#servers.hasAsked && queue.length > 1) return;
      if (this.#servers.shards !== undefined && !isUnbatched && lane !== Lane.write) this.#sortByShard(queue);
      // Lists of several slots go first, or busy shards would leave them no room.
      if (lane >= Lane.list) this.#sendQueued(lane, inFlightMax);
      for (const batch of this.#shardQueues.take(lane, inFlightMax)) this.#sendForShards(batch);
    }
    this.#sendQueued(lane, inFlightMax);
  }

  #sendQueued(lane: LaneIndex, inFlightMax: number): void {
    const queue = this.#queues[lane];
    if (queue.length === 0) return;
    const share = this.#shareOf(lane);
    while (queue.length > 0) {
      const endpoint = this.#servers.pick(lane, inFlightMax);
      if (endpoint === undefined) return;
      const operations = queue.take(share);
      if (operations.length === 0) return;
      void this.#send(endpoint, lane, operations);
    }
  }

  /**
   * The most calls of a message. A lone node gets the calls in two halves, so that the node and this program work at
   * the same time. In a cluster, or on a slow disk, each half would also wait for the other half's round trip or sync.
   */
  #shareOf(lane: LaneIndex): number {
    const queue = this.#queues[lane];
    const isWrite = isNumbered(lane) || lane === Lane.lease;
    if (isWrite && this.#syncMicros > queue.length * WRITE_MICROS) return queue.share(1);
    const { list, endpoints } = this.#servers;
    const half = Math.ceil(queue.length / 2);
    const isHalved = half >= AT_ONCE_CALLS_MIN && list.length === 1 && this.#inFlightMax > 1;
    return isHalved && endpoints.every(({ inFlight }) => inFlight[lane] === 0)
      ? half
      : queue.share(isWrite ? 1 : this.#servers.equals(lane));
  }

  /**
   * Moves reads that were made before the shards were known to the queues of their shards. Lists of several slots come
   * back to this queue.
   */
  #sortByShard(queue: CallQueue): void {
    const reads: Operation[] = [];
    while (queue.length > 0) reads.push(...queue.take(queue.length));
    for (const read of reads) this.#queueFor(read).push(read);
  }

  /** Resolves when the message has ended. Never rejects. */
  #send(endpoint: Endpoint, lane: LaneIndex, operations: readonly Operation[]): Promise<void> {
    const attempt = this.#beginAttempt(endpoint, lane, operations);
    const message = messageOf(operations, this.#keyspace);
    const isProbed = lane >= Lane.list && this.#options.extendsAttempts === true;
    const answer = isProbed
      ? sendWithProbes({ clock: this.#deps.clock, servers: this.#servers, endpoint, operations, message, attempt })
      : endpoint.channel.unary(message.path, message.bytes, attempt);
    return answer.then(
      (response) => this.#answered(endpoint, lane, operations, response),
      (cause: unknown) => this.#failed(endpoint, lane, operations, cause),
    );
  }

  #sendForShards(batch: ShardBatch): void {
    const { endpoint, lane, operations, shards } = batch;
    void (shards.size > 1 ? this.#stream(batch) : this.#send(endpoint, lane, operations)).then(() => {
      this.#shardQueues.answered(batch, []);
      this.#flushSoon();
    });
  }

  /** Like `#send`, but results come as they are ready, so that no shard waits for another. */
  async #stream(batch: ShardBatch): Promise<void> {
    const { endpoint, lane, operations } = batch;
    const attempt = this.#beginAttempt(endpoint, lane, operations);
    const { bytes } = messageOf(operations, this.#keyspace);
    const byIndex: (Operation | undefined)[] = [...operations];
    let open: readonly Operation[] = operations;
    try {
      for await (const response of endpoint.channel.stream(kvMethods.streamBatch.path, bytes, attempt)) {
        const { indexes, results } = partOf(response, byIndex);
        this.#deliver(
          endpoint,
          indexes.map((at) => byIndex[at]),
          results,
        );
        for (const at of indexes) byIndex[at] = undefined;
        open = byIndex.filter((operation) => operation !== undefined);
        if (results.length > 0)
          for (const { queues } of batch.shards) queues[lane].answerSeen(results.length, response.length);
        this.#shardQueues.answered(batch, open);
        this.#flushSoon();
      }
      if (open.length > 0) throw new Error(`no results for ${open.length} of ${operations.length} operations`);
      endpoint.inFlight[lane] -= 1;
    } catch (cause) {
      this.#failed(endpoint, lane, open, cause);
    }
  }

  #beginAttempt(endpoint: Endpoint, lane: LaneIndex, operations: readonly Operation[]): AttemptOptions {
    let deadlineMs = 0;
    let shortAttempts = 0;
    for (const operation of operations) {
      operation.attempts += 1;
      if (operation.attempts > 1) this.retries += 1;
      if (operation.deadlineMs > deadlineMs) deadlineMs = operation.deadlineMs;
      if (operation.shortAttempts > shortAttempts) shortAttempts = operation.shortAttempts;
      if (operation.kind === 'list')
        Object.assign(operation.list, { server: endpoint, history: this.#servers.history });
    }
    endpoint.sent(lane, operations.length);
    const limitMs = limitOfAttempt(this.#options, lane, operations[0], shortAttempts);
    const leftMs = deadlineMs - this.#deps.clock.nowMs();
    const { timeoutMs, answerMarginMs, extraMs } = attemptTimes(leftMs, limitMs, this.#options.extendsAttempts);
    return {
      timeoutMs,
      answerMarginMs,
      extraMs,
      historyId: this.#servers.history.id,
      // The server reads the next page while the program has the present one.
      sendsAtOnce: operations.length >= AT_ONCE_CALLS_MIN || lane === Lane.nextPage,
    };
  }

  #answered(endpoint: Endpoint, lane: LaneIndex, operations: readonly Operation[], response: Uint8Array): void {
    const [first] = operations;
    try {
      if (operations.length > 1) {
        const { results, syncMicros } = batchOf(response, operations.length);
        this.#syncMicros = syncMicros || Number.POSITIVE_INFINITY;
        this.#deliver(endpoint, operations, results);
      } else {
        if (first?.isSettled === false) {
          deliver(first, response);
          this.#settle(first);
        }
        endpoint.succeeded();
      }
    } catch (cause) {
      this.#failed(endpoint, lane, operations, cause);
      return;
    }
    endpoint.inFlight[lane] -= 1;
    (first?.shardCalls?.queues ?? this.#queues)[lane].answerSeen(operations.length, response.length);
    this.#flushSoon();
  }

  /** Completes or retries calls of a batch. */
  #deliver(endpoint: Endpoint, operations: readonly (Operation | undefined)[], results: readonly BatchResult[]): void {
    let fault: Failure | undefined;
    let again: Operation[] | undefined;
    for (let at = 0; at < results.length; at += 1) {
      const operation = operations[at];
      const result = results[at];
      if (operation === undefined || result === undefined || operation.isSettled) continue;
      operation.isInFlight = false;
      const failure = deliverResult(operation, result);
      // A call whose token has ended within the batch is sent again alone, which gets it a new token.
      if (failure !== undefined && (isAnswerFull(failure) || (isUnauthenticated(failure) && !operation.isAlone))) {
        operation.isMaybeDone ||= !failure.isNotDone;
        this.#againAlone(operation);
        continue;
      }
      if (failure === undefined) this.#settle(operation);
      else if (this.#fail(operation, failure, endpoint)) (again ??= []).push(operation);
      fault ??= failure;
    }
    if (fault === undefined) endpoint.succeeded();
    else this.#servers.failed(endpoint, fault);
    if (again !== undefined) this.#later(again);
  }

  #failed(endpoint: Endpoint, lane: LaneIndex, operations: readonly Operation[], cause: unknown): void {
    endpoint.inFlight[lane] -= 1;
    if (this.#isClosed) return;
    const isSplit = operations.length > 1 && lane !== Lane.write && isTooLarge(cause);
    const failure = failureOf(cause);
    if (!isSplit) this.#servers.failed(endpoint, failure);
    const again: Operation[] = [];
    for (const operation of operations) {
      operation.isInFlight = false;
      if (operation.isSettled) continue;
      if (isSplit) this.#againAlone(operation);
      else if (this.#fail(operation, failure, endpoint)) again.push(operation);
    }
    if (again.length > 0) this.#later(again);
    this.#flushSoon();
  }

  /** Repeats a call outside of a batch. */
  #againAlone(operation: Operation): void {
    operation.isAlone = true;
    this.#queueFor(operation).pushAgain(operation);
  }

  /** Handles a failed attempt. Returns true if the call must be retried after a delay. */
  #fail(operation: Operation, unnamed: Failure, endpoint: Endpoint): boolean {
    if (operation.kind === 'write' && isOutOfOrder(unnamed)) {
      this.order.refused(operation);
      return false;
    }
    const failure = withServer(operation.kind === 'list' ? listFailure(unnamed) : unnamed, endpoint.address);
    operation.shardCalls?.shard.failed(endpoint, failure, this.#deps.clock.nowMs());
    const { session, isMaybeDone, attempts, lane } = operation;
    const isOnce = session !== undefined || lane === Lane.lease;
    const call = { isWrite: !isRead(operation), isOnce, isMaybeDone };
    const decision = decideRetry(call, failure);
    operation.lastFailure = moreInformative(operation.lastFailure, failure);
    if (isTooSlow(failure)) operation.shortAttempts += 1;
    if (!failure.isNotDone) operation.isMaybeDone = true;
    if (failure.error.code === 'SESSION_EXPIRED' && session !== undefined)
      this.#sessionsOf(operation)?.expired(session);
    switch (decision) {
      case 'fail':
        this.#reject(operation, errorOf(call, failure, endpoint.address));
        return false;
      case 'newSession':
        operation.session?.window.release(operation.sequence);
        operation.session = undefined;
        // If the shard has split, its children may have taken over its next session.
        operation.shardCalls = undefined;
        this.#queueFor(operation).pushAgain(operation);
        return false;
      case 'elsewhere':
        if (isTooStale(failure) ? !nextForStale(operation) : attempts > 1) return true;
        this.#again(operation);
        return false;
      case 'again':
        return true;
    }
  }

  /** Retries all calls that failed together after one delay. */
  #later(operations: readonly Operation[]): void {
    const failures = Math.max(...operations.map(({ attempts }) => attempts));
    this.#deps.clock.schedule(backoffMs(failures, this.#deps.random), () => {
      for (const operation of operations) if (!operation.isSettled) this.#again(operation);
      this.#flushSoon();
    });
  }

  /**
   * A write is not sent again shortly before its deadline: it could be cut off, and then nobody would know whether it
   * happened.
   */
  #again(operation: Operation): void {
    const { lane, deadlineMs, timeoutMs } = operation;
    if (!isNumbered(lane) || hasTimeForAnother(deadlineMs - this.#deps.clock.nowMs(), timeoutMs)) {
      this.#queueFor(operation).pushAgain(operation);
    }
  }

  #failWrites(shard: Shard | undefined, failure: Failure): void {
    for (const operation of this.#deadlines.all()) {
      if (!isNumbered(operation.lane) || operation.session !== undefined) continue;
      if (operation.shardCalls?.shard !== shard) continue;
      this.#reject(operation, errorOf({ isWrite: true, isOnce: false, isMaybeDone: false }, failure, undefined));
    }
  }

  #expire(operation: Operation): void {
    const waitedFor = isNumbered(operation.lane) ? this.#sessionsOf(operation)?.lastFailure : undefined;
    operation.lastFailure ??= operation.earlier?.[0]?.lastFailure ?? waitedFor;
    const create = () => timeoutError(operation, operation.lastFailure?.error, this.#servers.dnsProblem);
    this.#reject(operation, this.#stacks.errorAt(operation.deadlineMs, create));
    this.#flushSoon();
  }

  #reject(operation: Operation, error: ClientError): void {
    this.#settle(operation, error);
    operation.reject(error);
  }

  /** Ends a call. Its sequence number is never sent again. */
  #settle(operation: Operation, error?: ClientError): void {
    if (operation.kind === 'write' && !operation.isSettled) operation.closer?.writeEnded();
    operation.isSettled = true;
    this.#deadlines.remove(operation);
    operation.stopListening?.();
    operation.session?.window.release(operation.sequence);
    this.order.end(operation, error);
  }
}
