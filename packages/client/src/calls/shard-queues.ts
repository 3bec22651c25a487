/**
 * The waiting calls of a sharded keyspace. Each shard has its own queues, session and limit of messages in flight, so a
 * shard without a quorum holds up only its own calls. Shards that choose the same server share their messages.
 *
 * The callers of one answer spread their next writes over all servers. So messages would get ever smaller, and each
 * costs syncs on all replicas. Therefore a busy server gets only one small message of writes at a time. The next
 * message waits for at most twice the time of the last answer, since the first message may be for a stalled shard.
 */
import { slotOf, slotOfLease } from '@kvorum/protocol';
import type { ClientClock, Scheduled } from '../base/deps.js';
import { type Endpoint, isNumbered, Lane, type LaneCounts, type LaneIndex, noCounts } from '../servers/endpoint.js';
import type { Servers } from '../servers/servers.js';
import type { Shard, ShardMap } from '../servers/shard-map.js';
import type { ParentSessions, SessionKeeper } from '../session/session-keeper.js';
import { Batch, type LaneQueues, laneQueues } from './call-queue.js';
import type { KeyOrder } from './key-order.js';
import type { Operation } from './operation.js';

/** After this time, a message no longer counts towards its server's limit: it may be waiting for a stalled shard. */
const COUNTED_MS = 50;
/** A message with fewer calls is small. */
const SMALL_CALLS = 16;
/**
 * A server is busy if its last answer took this many times as long as its quickest. Distance slows all answers alike,
 * and a slow disk makes a write wait for at most two syncs.
 */
const BUSY_FACTOR = 2;
/** The quickest time rises by this factor with each answer, so that an exception is forgotten. */
const QUICKEST_GROWTH = 1.002;
/** Differences below this are noise. */
const ANSWER_MS_MIN = 1;

/** The calls of one shard. */
export interface ShardCalls {
  readonly shard: Shard;
  readonly sessions: SessionKeeper | undefined;
  readonly queues: LaneQueues;
  /** The number of messages in which a call of this shard has no result yet. */
  readonly inFlight: LaneCounts;
}

/** The calls of one message, from any number of shards. */
export class ShardBatch extends Batch {
  readonly endpoint: Endpoint;
  readonly lane: LaneIndex;
  readonly sentMs: number;
  /** The shards that still wait for a result. */
  readonly shards = new Set<ShardCalls>();
  /** Whether the message is answered, at least in part. */
  isAnswered = false;

  constructor(endpoint: Endpoint, lane: LaneIndex, sentMs: number) {
    super();
    this.endpoint = endpoint;
    this.lane = lane;
    this.sentMs = sentMs;
  }
}

interface ServerState {
  /** The unanswered messages, the oldest first. */
  readonly sent: Set<ShardBatch>;
  quickestMs: number;
  /** The longest that a small message holds up the next one; 0 unless the server is busy. */
  holdMs: number;
}

interface LaneState {
  /** The shards with waiting calls, the longest waiting first. */
  readonly waiting: Set<ShardCalls>;
  readonly servers: WeakMap<Endpoint, ServerState>;
}

export interface ShardQueuesDeps {
  readonly clock: ClientClock;
  readonly servers: Servers;
  readonly operationsMax: number;
  readonly order: KeyOrder;
  readonly sessionsOf: (shard: Shard, parent: ParentSessions | undefined) => SessionKeeper | undefined;
  /** Called when a server may have room again. */
  readonly onRoom: () => void;
}

export class ShardQueues {
  readonly #deps: ShardQueuesDeps;
  readonly #byShard = new Map<Shard, ShardCalls>();
  readonly #lanes: LaneState[] = [];
  #timer: Scheduled | undefined = undefined;
  #wakeMs = Infinity;

  constructor(deps: ShardQueuesDeps) {
    this.#deps = deps;
  }

  /** Undefined if the keyspace is not known to be sharded, or the call has no slot. */
  callsOf(operation: Operation): ShardCalls | undefined {
    const { servers, operationsMax, order, sessionsOf } = this.#deps;
    if (servers.shards === undefined) return undefined;
    const shard = shardOf(operation, servers.shards);
    if (shard === undefined) return undefined;
    let calls = this.#byShard.get(shard);
    if (calls === undefined) {
      const sessions = sessionsOf(shard, this.#parentOf(shard));
      calls = { shard, sessions, queues: laneQueues(operationsMax, sessions, order), inFlight: noCounts() };
      this.#byShard.set(shard, calls);
    }
    return calls;
  }

  /** Call this with each call that is put into a queue of `calls`. */
  markWaiting(calls: ShardCalls, lane: LaneIndex): void {
    (this.#lanes[lane] ??= { waiting: new Set(), servers: new WeakMap() }).waiting.add(calls);
  }

  /**
   * The messages that can be sent now.
   * @param inFlightMax the limit for each server, and for each shard
   */
  take(lane: LaneIndex, inFlightMax: number): ShardBatch[] {
    const state = this.#lanes[lane];
    const batches: ShardBatch[] = [];
    if (state === undefined || state.waiting.size === 0) return batches;
    const nowMs = this.#deps.clock.nowMs();
    const unfilled = new Map<Endpoint, ShardBatch>();
    const hasRoom = (endpoint: Endpoint): boolean =>
      unfilled.has(endpoint) || this.#hasRoom(state.servers.get(endpoint), inFlightMax, nowMs);
    for (const calls of [...state.waiting]) {
      const queue = calls.queues[lane];
      if (isNumbered(lane)) calls.sessions?.use(nowMs);
      const inFlightBefore = calls.inFlight[lane];
      while (queue.length > 0 && calls.inFlight[lane] < inFlightMax) {
        const endpoint = this.#deps.servers.pickFor(calls.shard, lane, hasRoom);
        if (endpoint === undefined) break;
        const batch = unfilled.get(endpoint) ?? new ShardBatch(endpoint, lane, nowMs);
        const before = batch.operations.length;
        queue.fill(batch, Number.POSITIVE_INFINITY);
        if (batch.operations.length === 0) break;
        if (before === 0) {
          batches.push(batch);
          unfilled.set(endpoint, batch);
          const server = state.servers.get(endpoint) ?? { sent: new Set(), quickestMs: Infinity, holdMs: 0 };
          server.sent.add(batch);
          state.servers.set(endpoint, server);
        }
        if (batch.operations.length > before) {
          batch.shards.add(calls);
          calls.inFlight[lane] += 1;
        }
        if (!batch.isFull) break;
        unfilled.delete(endpoint);
      }
      if (queue.length === 0 || calls.inFlight[lane] > inFlightBefore) state.waiting.delete(calls);
      if (queue.length > 0) state.waiting.add(calls);
    }
    return batches;
  }

  /** Records an answer or a failure. @param open the calls of the message that still have no result */
  answered(batch: ShardBatch, open: readonly Operation[]): void {
    const { endpoint, lane, shards } = batch;
    const server = this.#lanes[lane]?.servers.get(endpoint);
    server?.sent.delete(batch);
    if (server !== undefined && lane === Lane.write && !batch.isAnswered && endpoint.failuresInRow === 0) {
      const tookMs = Math.max(ANSWER_MS_MIN, this.#deps.clock.nowMs() - batch.sentMs);
      server.quickestMs = Math.min(tookMs, server.quickestMs * QUICKEST_GROWTH);
      server.holdMs = tookMs > BUSY_FACTOR * server.quickestMs ? Math.min(2 * tookMs, COUNTED_MS) : 0;
    }
    batch.isAnswered = true;
    const left = new Set(open.map(({ shardCalls }) => shardCalls));
    for (const calls of shards) {
      if (left.has(calls)) continue;
      shards.delete(calls);
      calls.inFlight[lane] -= 1;
    }
  }

  /** Forgets the shards and their sessions. Reads that wait in their queues are still sent. */
  leaveHistory(): void {
    for (const { sessions } of this.#byShard.values()) sessions?.forget();
    this.#byShard.clear();
  }

  /** Closes the sessions. Never rejects. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all([...this.#byShard.values()].flatMap(({ sessions }) => sessions?.close() ?? []));
  }

  /** The last shard with calls that had these slots before a split. */
  #parentOf({ slots: { firstSlot } }: Shard): ParentSessions | undefined {
    const hasSlot = ({ shard: { slots } }: ShardCalls): boolean =>
      slots.firstSlot <= firstSlot && firstSlot < slots.endSlot;
    const { sessions: keeper, queues } = [...this.#byShard.values()].findLast(hasSlot) ?? {};
    return (
      keeper && queues && { keeper, hasQueued: () => queues[Lane.write].length + queues[Lane.singleWrite].length > 0 }
    );
  }

  #hasRoom(server: ServerState | undefined, inFlightMax: number, nowMs: number): boolean {
    if (server === undefined) return true;
    const { sent, holdMs } = server;
    for (const oldest of sent) {
      if (oldest.sentMs + COUNTED_MS > nowMs) break;
      sent.delete(oldest);
    }
    const small = holdMs > 0 ? [...sent].findLast(isSmall) : undefined;
    const heldUntilMs = small === undefined ? nowMs : small.sentMs + holdMs;
    if (sent.size < inFlightMax && heldUntilMs <= nowMs) return true;
    this.#wakeBy(sent.size < inFlightMax ? heldUntilMs : nowMs + COUNTED_MS, nowMs);
    return false;
  }

  #wakeBy(atMs: number, nowMs: number): void {
    if (atMs >= this.#wakeMs) return;
    this.#wakeMs = atMs;
    this.#timer?.cancel();
    this.#timer = this.#deps.clock.schedule(Math.ceil(atMs - nowMs), () => {
      this.#wakeMs = Infinity;
      this.#deps.onRoom();
    });
  }
}

function isSmall({ isFull, operations }: ShardBatch): boolean {
  return !isFull && operations.length < SMALL_CALLS;
}

function shardOf(operation: Operation, shards: ShardMap): Shard | undefined {
  if (operation.kind === 'list') return shards.ofKeys(operation.list.request);
  if (operation.kind === 'single')
    return operation.target === undefined ? undefined : shards.ofSlot(slotOfLease(operation.target));
  return shards.ofSlot(slotOf(operation.kind === 'get' ? operation.key : operation.request.key));
}
