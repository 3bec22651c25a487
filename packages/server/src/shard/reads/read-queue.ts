/**
 * Linearizable reads of one replica, in batches: one ReadIndex attempt at a time confirms every read that was queued
 * before it. Each attempt has its own context; the Raft core ignores answers to an earlier run of this node.
 */
import { LeaderLease, type LeaderLeaseOptions, type LeaseHold } from './leader-lease.js';
import { type Failure, definite } from '../outcome.js';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { Clock } from '../../env/env.js';
import type { ShardMetrics } from '../../env/node-metrics.js';
import type { Outbox } from '../outbox.js';

/** Readiness checks that can wait when the limit of reads is reached. */
export const CHECKS_MAX = 16;

/** A read can start. If it has a lease hold, its result is valid only if the lease is still held afterwards. */
export type OnReadReady = (failure: Failure | undefined, hold?: LeaseHold) => void;

/** A read that waits until this replica can answer it. */
export class PendingRead {
  readonly deadlineMs: number;
  /** False: a round of heartbeats is required. */
  readonly mayUseLease: boolean;
  /** A readiness check: accepted even if other reads are refused. */
  readonly isCheck: boolean;
  #onReady: OnReadReady | undefined;

  /** @param onReady called once: with nothing or a hold when the replica's state can be read, or with the failure */
  constructor(deadlineMs: number, onReady: OnReadReady, mayUseLease = false, isCheck = false) {
    this.deadlineMs = deadlineMs;
    this.#onReady = onReady;
    this.mayUseLease = mayUseLease;
    this.isCheck = isCheck;
  }

  get isDone(): boolean {
    return this.#onReady === undefined;
  }

  settle(failure: Failure | undefined, hold?: LeaseHold): void {
    const onReady = this.#onReady;
    this.#onReady = undefined;
    onReady?.(failure, hold);
  }

  /** Ends it if it has timed out. */
  expire(nowMs: number): void {
    if (!this.isDone && nowMs >= this.deadlineMs) this.settle(definite('timeout'));
  }
}

interface Attempt {
  readonly context: number;
  readonly reads: PendingRead[];
  readonly begunMs: number;
  ageTicks: number;
}

interface Confirmed {
  readonly index: number;
  readonly reads: readonly PendingRead[];
  readonly hold?: LeaseHold;
}

/** One per replica. Every read gets exactly one result. */
export class ReadQueue {
  #waiting: PendingRead[] = [];
  #attempt: Attempt | undefined;
  /**
   * Almost ordered by index: attempts are confirmed in order, and their indexes never decrease. One that a lease
   * overtook waits a little longer than necessary.
   */
  readonly #confirmed: Confirmed[] = [];
  #lastContext = 0;
  #ended: Failure | undefined;
  #confirmedCount = 0;
  readonly #retryTicks: number;
  /** Changes with the replica's share of the node's limit. */
  readsMax: number;

  /**
   * @param retryTicks ticks after which an attempt without answer is replaced by a new one
   * @param readsMax reads that can wait; further ones are refused at once
   */
  constructor(retryTicks: number, readsMax: number) {
    this.#retryTicks = retryTicks;
    this.readsMax = readsMax;
  }

  /** Reads that wait. */
  get length(): number {
    return this.#waiting.length + (this.#attempt?.reads.length ?? 0) + this.#confirmedCount;
  }

  add(read: PendingRead): void {
    if (this.#ended !== undefined) {
      read.settle(this.#ended);
      return;
    }
    const readsMax = read.isCheck ? this.readsMax + CHECKS_MAX : this.readsMax;
    if (this.length >= readsMax) {
      read.settle(definite('overloaded'));
      return;
    }
    this.#waiting.push(read);
  }

  get hasWork(): boolean {
    return this.#waiting.length > 0 && this.#attempt === undefined;
  }

  /**
   * Starts an attempt for all waiting reads. Returns its context for ReadIndex, or undefined if there is nothing to ask
   * or an attempt is running.
   *
   * @param evenIfNone start an attempt without reads, to get a lease
   */
  begin(nowMs = 0, evenIfNone = false): number | undefined {
    if (this.#attempt !== undefined || (!this.hasWork && !evenIfNone)) return undefined;
    const reads = this.#waiting.filter((read) => !read.isDone);
    this.#waiting = [];
    if (reads.length === 0 && !evenIfNone) return undefined;
    this.#lastContext += 1;
    this.#attempt = { context: this.#lastContext, reads, begunMs: nowMs, ageTicks: 0 };
    return this.#lastContext;
  }

  get hasWaitingForLease(): boolean {
    return this.#waiting.some(({ mayUseLease }) => mayUseLease);
  }

  /**
   * Waiting reads that can use a lease need no attempt while it is held; `index` is their read index. Returns their
   * number.
   */
  takeUnderLease(index: number, hold: LeaseHold): number {
    const reads = this.#waiting.filter((read) => read.mayUseLease && !read.isDone);
    this.#waiting = this.#waiting.filter((read) => !read.mayUseLease);
    if (reads.length === 0) return 0;
    this.#confirmed.push({ index, reads, hold });
    this.#confirmedCount += reads.length;
    return reads.length;
  }

  /**
   * ReadIndex has answered: reads of that attempt can start once `index` is applied. Answers to other attempts are
   * ignored. Returns when the attempt was started.
   */
  confirm(context: number, index: number): number | undefined {
    const attempt = this.#attempt;
    if (attempt === undefined || attempt.context !== context) return undefined;
    this.#attempt = undefined;
    this.#confirmed.push({ index, reads: attempt.reads });
    this.#confirmedCount += attempt.reads.length;
    return attempt.begunMs;
  }

  /** Starts the confirmed reads that `appliedIndex` allows. */
  settleUpTo(appliedIndex: number): void {
    while (this.#confirmed.length > 0) {
      const first = this.#confirmed[0];
      if (first === undefined || first.index > appliedIndex) return;
      this.#confirmed.shift();
      this.#confirmedCount -= first.reads.length;
      for (const read of first.reads) read.settle(undefined, first.hold);
    }
  }

  /**
   * Once per tick: ends reads that have timed out, and gives up an attempt that is too old; its reads wait for the next
   * one.
   */
  tick(nowMs: number): void {
    this.#expire(nowMs);
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    attempt.ageTicks += 1;
    if (attempt.ageTicks >= this.#retryTicks) this.giveUp();
  }

  /** The attempt cannot be answered any more (refused, leader changed): its reads wait for the next one. */
  giveUp(): void {
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    this.#attempt = undefined;
    this.#waiting = attempt.reads.concat(this.#waiting);
  }

  #expire(nowMs: number): void {
    for (const read of this.#waiting) read.expire(nowMs);
    this.#waiting = this.#waiting.filter((read) => !read.isDone);
    for (const read of this.#attempt?.reads ?? []) read.expire(nowMs);
    for (const { reads } of this.#confirmed) for (const read of reads) read.expire(nowMs);
  }

  /** The node stops. Later reads fail at once. */
  abandon(failure: Failure): void {
    this.#ended = failure;
    this.giveUp();
    const reads = this.#waiting;
    this.#waiting = [];
    for (const read of reads) read.settle(failure);
    for (const { reads: confirmed } of this.#confirmed.splice(0)) {
      for (const read of confirmed) read.settle(failure);
    }
  }
}

/** The parts of the replica that reads need. */
export interface ReadRoundsDeps {
  readonly clock: Clock;
  readonly raw: RawNode;
  readonly reads: ReadQueue;
  readonly outbox: Pick<Outbox, 'send'>;
  readonly metrics: Pick<ShardMetrics, 'readIndexRounds' | 'leaseReads'>;
}

/**
 * Starts waiting reads, under the leader lease if there is one, otherwise by a round of heartbeats (ReadIndex). Under
 * the lease, it also answers other members. One per replica.
 */
export class ReadRounds {
  readonly lease: LeaderLease | undefined;
  readonly #deps: ReadRoundsDeps;

  constructor(deps: ReadRoundsDeps, options: LeaderLeaseOptions | undefined) {
    this.#deps = deps;
    if (options !== undefined) this.lease = new LeaderLease(deps.clock, deps.raw, options);
  }

  /** Starts what can start now; requires a known leader. */
  begin(): void {
    const { reads, raw, metrics } = this.#deps;
    const context = this.#nextContext();
    if (context === undefined) return;
    metrics.readIndexRounds += 1;
    if (raw.readIndex(context) !== 'accepted') reads.giveUp();
  }

  /** ReadIndex has answered an attempt, perhaps with a quorum's promise. */
  confirm(context: number, index: number, promiseMs = 0): void {
    const begunMs = this.#deps.reads.confirm(context, index);
    if (begunMs !== undefined) this.lease?.grant(begunMs, promiseMs);
  }

  /**
   * Answers another member's request for a read index under the lease, if that is still held after the index was read.
   * Returns false if the core should answer.
   */
  answers({ type, from, context, readToken }: Message): boolean {
    if (type !== 'MsgReadIndex' || this.lease === undefined) return false;
    const { raw, outbox, metrics } = this.#deps;
    const index = raw.unconfirmedReadIndex;
    if (this.lease.hold() === undefined || index === undefined || !raw.isMember(from)) return false;
    const answer = newMessage('MsgReadIndexResp', from, raw.id);
    answer.term = raw.term;
    answer.index = index;
    answer.context = context;
    answer.readToken = readToken;
    if (!outbox.send(from, answer)) return false;
    metrics.leaseReads += 1;
    return true;
  }

  /**
   * Starts the waiting reads that a lease allows, then an attempt for the others or for the lease itself. Returns its
   * context, if there is one.
   */
  #nextContext(): number | undefined {
    const { clock, reads } = this.#deps;
    if (this.lease === undefined) return reads.begin();
    this.#beginUnderLease(this.lease);
    return reads.begin(clock.nowMs(), this.lease.isRenewalDue);
  }

  #beginUnderLease(lease: LeaderLease): void {
    const { raw, reads, metrics } = this.#deps;
    if (!reads.hasWaitingForLease) return;
    const index = raw.unconfirmedReadIndex;
    const hold = index === undefined ? undefined : lease.hold();
    if (index !== undefined && hold !== undefined) metrics.leaseReads += reads.takeUnderLease(index, hold);
  }
}
