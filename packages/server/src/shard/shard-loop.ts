/**
 * The one loop of a node. In a turn, every replica with work processes what has arrived; everything that must be
 * durable goes to the log as one batch; messages are sent; committed entries are applied; and waiting requests are
 * answered. Input between turns goes to a replica by `inbox` or `requests`. Nothing else uses a Raft core.
 *
 * An exception in a turn is a bug or damaged data: the node stops, and the data stays.
 */
import { logEvents } from './log-events.js';
import type { Clock, Log, Timer } from '../env/env.js';
import { LOG_AGAIN_MS } from '../env/log-limiter.js';
import type { ShardMetrics } from '../env/node-metrics.js';
import { waitUntil } from '../env/wait-until.js';
import type { Refusal } from '../transport/handshake-codec.js';
import type { NodeLog, ShardAppend } from './log/node-log.js';
import { PeerInbox, type ReceiveSnapshot } from './peer-inbox.js';
import { ReadsAtOnce } from './reads/reads-at-once.js';
import type { Replica } from './replica.js';
import { ShardRequests } from './shard-requests.js';
import { StalledDisk } from './stalled-disk.js';
import type { IncomingSnapshot } from '../transport/transport.js';

/** What the loop needs from the node. */
export interface ShardLoopDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly nodeLog: NodeLog;
  readonly metrics: ShardMetrics;
  /** Called with the delay of a late tick. */
  readonly onLoopDelay?: ((ms: number) => void) | undefined;
  /** Called between turns, with each tick of an active loop. */
  readonly onTick?: (() => void) | undefined;
  /** Sends everything that is queued for other nodes. */
  readonly flushTransport: () => void;
  readonly onRefusedBy: (peer: number, refusal: Refusal) => void;
  /** Refuses a snapshot, or passes it to `receive`. Default: all are received. */
  readonly admitSnapshot?: (snapshot: IncomingSnapshot, receive: ReceiveSnapshot) => Promise<boolean>;
  /** Of this node, or of another one by its own report. Default: no disk hangs. */
  readonly hasHungDisk?: (nodeId: number) => boolean;
  /** The voters that a leader should prefer as its successor. Default: none. */
  readonly nearSuccessors?: (voters: readonly number[]) => readonly number[];
  /** The node has to stop because of `error`. Called at most once. */
  readonly onFailed: (error: unknown) => void;
}

/** Times in milliseconds. */
export interface ShardLoopOptions {
  readonly tickMs: number;
  readonly electionTimeoutMs: number;
}

/** Time limit for applying in one turn. */
const APPLY_MS_MAX = 5;
/** Rounds within one turn: a chain of Readys is processed at once, but a turn still ends. */
const ROUNDS_MAX = 16;
/** Consecutive late ticks that restart election timers. */
const STALLS_FORGIVEN_MAX = 3;

/** One per node. Idle until `activate`, then active until `end`; input at other times is refused or dropped. */
export class ShardLoop {
  /** Messages from other nodes. */
  readonly inbox: PeerInbox;
  readonly readsAtOnce: ReadsAtOnce;
  /** Whether this node has known a leader of any shard since its start. */
  hasHadLeader = false;
  /** When a shard last lost or got a leader, and when a connection to another node was last lost or made. */
  readonly outages = { electionMs: Number.NEGATIVE_INFINITY, connectionMs: Number.NEGATIVE_INFINITY };
  /** Set by {@link handOver}: this node should not become a leader any more. */
  isStopping = false;
  readonly #replicas = new Map<number, Replica>();
  #withWork = new Set<Replica>();
  readonly #addedListeners = new Set<(replica: Replica) => void>();
  readonly #removedListeners = new Set<(replica: Replica) => void>();
  #turnEndWaiters: (() => void)[] = [];
  #isScheduled = false;
  #isInTurn = false;
  #state: 'idle' | 'active' | 'ended' = 'idle';
  #endReason: 'stopping' | 'failed' | undefined;
  readonly #timer: Timer;
  #ticks = 0;
  #lastTickMs: number;
  #stallsInARow = 0;
  /** The last stall that was logged. */
  #loggedStall = { atMs: Number.NEGATIVE_INFINITY, lateMs: 0 };
  readonly #stalledDisk: StalledDisk;
  readonly #deps: ShardLoopDeps;
  readonly #options: ShardLoopOptions;

  constructor(deps: ShardLoopDeps, options: ShardLoopOptions) {
    this.#deps = deps;
    this.#options = options;
    this.inbox = new PeerInbox(this, deps);
    this.readsAtOnce = new ReadsAtOnce(deps.clock);
    this.#stalledDisk = new StalledDisk(deps.nodeLog, options);
    this.#lastTickMs = deps.clock.nowMs();
    this.#timer = deps.clock.setInterval(options.tickMs, () => this.#tick());
  }

  /** Not during a turn. */
  add(replica: Replica): void {
    this.#replicas.set(replica.shard, replica);
    if (this.#state === 'active') this.#begin(replica);
    for (const listener of this.#addedListeners) listener(replica);
  }

  /**
   * Not during a turn. The replica's requests end at once. Its appends may still become durable, but nobody hears of it.
   * `closeUsers` runs when it refuses everything, before the listeners.
   */
  remove(replica: Replica, closeUsers: () => void): void {
    this.#replicas.delete(replica.shard);
    replica.remove();
    closeUsers();
    const { metrics } = this.#deps;
    metrics.leaderChangesOfRemoved += metrics.leaderChanges.get(replica.shard) ?? 0;
    metrics.leaderChanges.delete(replica.shard);
    for (const listener of this.#removedListeners) listener(replica);
  }

  /** Calls `listener` with each replica that is added from now on. Returns a function that unsubscribes. */
  onAdded(listener: (replica: Replica) => void): () => void {
    this.#addedListeners.add(listener);
    return () => this.#addedListeners.delete(listener);
  }

  /** The same for removed ones. */
  onRemoved(listener: (replica: Replica) => void): () => void {
    this.#removedListeners.add(listener);
    return () => this.#removedListeners.delete(listener);
  }

  shard(id: number): Replica | undefined {
    return this.#replicas.get(id);
  }

  hasHungDisk(nodeId: number): boolean {
    return this.#deps.hasHungDisk?.(nodeId) === true;
  }

  nearSuccessors(voters: readonly number[]): readonly number[] {
    return this.#deps.nearSuccessors?.(voters) ?? [];
  }

  /** Requests of this node's clients to a shard: to its present replica, or else to the first one that they find. */
  requests(shard: number, replica = this.shard(shard)): ShardRequests {
    return new ShardRequests(shard, replica, this, this.#deps, this.#options.tickMs);
  }

  get all(): IterableIterator<Replica> {
    return this.#replicas.values();
  }

  /** Idle until the node takes part; ended for good. */
  get state(): 'idle' | 'active' | 'ended' {
    return this.#state;
  }

  /** Why it ended. */
  get endReason(): 'stopping' | 'failed' | undefined {
    return this.#endReason;
  }

  /** From now on this node ticks, votes and acknowledges: all configured nodes are known. */
  activate(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'active';
    // The time before does not count as a blocked loop.
    this.#lastTickMs = this.#deps.clock.nowMs();
    for (const replica of this.all) this.#begin(replica);
  }

  /** The replica has work, so there will be a turn. */
  schedule(replica: Replica): void {
    this.#withWork.add(replica);
    if (this.#isScheduled || this.#isInTurn || this.#state !== 'active') return;
    this.#isScheduled = true;
    this.#deps.clock.defer(() => this.guard(() => this.#turn()));
  }

  /** Runs code that uses a replica: an exception is a bug or damage, and stops the node. */
  guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (this.#state === 'ended') return;
      this.#deps.onFailed(error);
    }
  }

  /** Resolves at the end of the next turn. */
  turnEnd(): Promise<void> {
    return new Promise((resolve) => this.#turnEndWaiters.push(resolve));
  }

  connectionChanged(): void {
    this.outages.connectionMs = this.#deps.clock.nowMs();
  }

  /** A shard's leader, or this node's role in it, changed. */
  roleChanged({ shard, leader, role, raw }: Replica): void {
    this.outages.electionMs = this.#deps.clock.nowMs();
    if (leader !== undefined) {
      this.hasHadLeader = true;
      const { leaderChanges } = this.#deps.metrics;
      leaderChanges.set(shard, (leaderChanges.get(shard) ?? 0) + 1);
    }
    this.#deps.log.info('role changed', {
      event: logEvents.roleChanged,
      shard,
      role: role.current,
      leader,
      term: raw.term,
    });
  }

  /**
   * Transfers leadership of all shards to other nodes, for up to `timeoutMs`, so that clients hardly notice a planned
   * stop.
   */
  async handOver(timeoutMs: number): Promise<void> {
    const { clock } = this.#deps;
    this.isStopping = true;
    const untilMs = clock.nowMs() + timeoutMs;
    if (this.#state !== 'active' || ![...this.all].some(({ isLeader }) => isLeader)) return;
    // A shard with one voter has no successor to wait for.
    const asked: Replica[] = [];
    this.#forEach((replica) => {
      if (replica.handOver()) asked.push(replica);
      this.schedule(replica);
    });
    // A leader steps down before its successor has won. The successor may need its vote, and open requests need a leader.
    // Without a quorum, no successor can win.
    const isPending = ({ role }: Replica) =>
      role.isServing && (role.isLeader || role.leader === undefined) && role.reachesQuorum();
    const isDone = () => this.#state !== 'active' || !asked.some(isPending);
    if (asked.length > 0) await waitUntil(clock, untilMs, isDone, this.#options.tickMs / 4);
  }

  /** Stops the loop; waiting requests are answered. After that, close the replicas. */
  end(reason: 'stopping' | 'failed'): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#endReason = reason;
    this.#timer.cancel();
    for (const replica of this.all) replica.end(reason);
    this.#releaseTurnEnd();
  }

  /** Hard states whose commit index is not saved yet; append them before the log is closed. */
  unwritten(): ShardAppend[] {
    return [...this.all].flatMap(({ shard, appender }) => {
      const hardState = appender.takeUnwritten();
      return hardState === undefined ? [] : [{ shard, hardState, entries: [] }];
    });
  }

  #begin(replica: Replica): void {
    replica.role.campaignIfAlone();
    replica.firstElection.ask();
    this.schedule(replica);
  }

  #turn(): void {
    this.#isScheduled = false;
    if (this.#state !== 'active') return;
    this.#isInTurn = true;
    const applyUntilMs = this.#deps.clock.nowMs() + APPLY_MS_MAX;
    for (let round = 0; round < ROUNDS_MAX && this.#withWork.size > 0; round += 1) {
      const working = [...this.#withWork];
      // Not `clear()`: V8 would put the new table into the old generation, where it stays until a full collection.
      this.#withWork = new Set();
      this.#append(working);
      // Messages leave before this node's own disk has written.
      this.#deps.flushTransport();
      for (const replica of working) if (replica.apply(applyUntilMs)) this.#withWork.add(replica);
      // Otherwise the slices of a large command would take all rounds.
      if (this.#deps.clock.nowMs() >= applyUntilMs) break;
    }
    this.#deps.flushTransport();
    this.#isInTurn = false;
    this.#releaseTurnEnd();
    const next = this.#withWork.values().next();
    if (!next.done) this.schedule(next.value);
  }

  /** Collects the output of all replicas, and gives the log one batch. */
  #append(working: readonly Replica[]): void {
    const updates: ShardAppend[] = [];
    const sources: Replica[] = [];
    for (const replica of working) {
      for (const { hardState, entries } of replica.turn()) {
        updates.push({ shard: replica.shard, hardState, entries });
        sources.push(replica);
      }
    }
    if (updates.length === 0) return;
    this.#deps.nodeLog.append(updates, () => this.guard(() => this.#synced(sources)));
  }

  #synced(sources: readonly Replica[]): void {
    if (this.#state !== 'active') return;
    for (const replica of sources) {
      replica.appender.synced();
      this.schedule(replica);
    }
  }

  /**
   * A late tick means that the loop was blocked: waiting input is read first, then election timers restart instead of
   * firing.
   */
  #tick(): void {
    const { clock, onLoopDelay } = this.#deps;
    const { tickMs } = this.#options;
    const nowMs = clock.nowMs();
    const lateMs = nowMs - this.#lastTickMs - tickMs;
    this.#lastTickMs = nowMs;
    onLoopDelay?.(lateMs);
    this.#forEach((replica) => replica.expire(nowMs));
    if (this.#state !== 'active') return;
    const isStall = lateMs > 2 * tickMs;
    this.#stallsInARow = isStall ? this.#stallsInARow + 1 : 0;
    // A machine that is always late must still hold elections, so only the first late ticks in a row restart the
    // timers.
    if (isStall && this.#stallsInARow <= STALLS_FORGIVEN_MAX) this.#recoverFromStall(lateMs);
    else this.#tickReplicas();
    this.guard(() => this.#stalledDisk.tick(nowMs, this.all));
    this.guard(() => this.#deps.onTick?.());
  }

  #recoverFromStall(lateMs: number): void {
    const nowMs = this.#deps.clock.nowMs();
    // On a busy machine this happens all the time.
    if (nowMs - this.#loggedStall.atMs >= LOG_AGAIN_MS || lateMs >= 2 * this.#loggedStall.lateMs) {
      this.#loggedStall = { atMs: nowMs, lateMs };
      this.#deps.log.warn(
        'this process was blocked or suspended for a moment; if this happens often, check its CPU and memory',
        { ms: Math.round(lateMs) },
      );
    }
    this.#deps.clock.defer(() => {
      if (this.#state !== 'active') return;
      this.#forEach((replica) => replica.restartElectionTimer());
      this.#tickReplicas();
    });
  }

  #tickReplicas(): void {
    this.#ticks += 1;
    this.#forEach((replica) => {
      // A leader's turn comes first, so that the messages of tick and turn leave in one frame.
      if (replica.isLeader) this.schedule(replica);
      replica.tick(this.#ticks);
      if (replica.hasWork || replica.proposer.queuedCommands > 0) this.schedule(replica);
    });
  }

  #forEach(run: (replica: Replica) => void): void {
    this.guard(() => {
      for (const replica of this.all) run(replica);
    });
  }

  #releaseTurnEnd(): void {
    const waiters = this.#turnEndWaiters;
    this.#turnEndWaiters = [];
    for (const release of waiters) release();
  }
}
