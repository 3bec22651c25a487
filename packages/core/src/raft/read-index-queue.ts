/**
 * Linearizable reads that wait until the leader is confirmed (thesis 6.4). One round of heartbeats confirms all reads
 * that were queued before it started. Rounds are numbered, and only answers to the current one count: an older answer
 * proves nothing about now.
 */
import type { VoteSource } from './quorum/majority.js';
import type { LogIndex, NodeId } from './types.js';

/** A read: who asked, with which context and nonce. */
export interface ReadRequest {
  readonly from: NodeId;
  readonly context: number;
  readonly readToken: number;
}

/** The reads of a confirmed round, valid at `index`. */
export interface ConfirmedReads {
  readonly index: LogIndex;
  readonly requests: readonly ReadRequest[];
  /** The shortest vote promise of those that confirmed the round, 0 if any promised nothing. */
  readonly promiseMs: number;
}

const NO_REQUESTS: readonly ReadRequest[] = [];

/** Belongs to one leadership and ends with its term, so (term, round number) is never used twice. */
export class ReadIndexQueue implements VoteSource {
  /** Number of the current or last round. */
  #round = 0;
  #inRound: readonly ReadRequest[] = NO_REQUESTS;
  #roundIndex: LogIndex = 0;
  #waiting: ReadRequest[] = [];
  /** The nodes that confirmed the leader in this round, with their vote promises. */
  #acknowledged = new Map<NodeId, number>();

  /** Number of reads that are not confirmed yet. */
  get length(): number {
    return this.#inRound.length + this.#waiting.length;
  }

  /** Number of the current round, 0 for none. Heartbeats contain it. */
  get token(): number {
    return this.#inRound.length === 0 ? 0 : this.#round;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  push(request: ReadRequest): void {
    this.#waiting.push(request);
  }

  /** Starts a round for all waiting reads, at the leader's commit index `index`. Only when no round is running. */
  startRound(index: LogIndex, leaderId: NodeId): void {
    this.#round += 1;
    this.#inRound = this.#waiting;
    this.#roundIndex = index;
    this.#waiting = [];
    // Not `clear()`: V8 would put the new table into the old generation, where it stays until a full collection.
    this.#acknowledged = new Map();
    this.#acknowledged.set(leaderId, Number.POSITIVE_INFINITY);
  }

  /**
   * Records that `from` confirmed the leader in round `token`, and its vote promise. False if that is not the current
   * round.
   */
  acknowledge(from: NodeId, token: number, promiseMs: number): boolean {
    if (token === 0 || this.token === 0) return false;
    if (token !== this.token) return false;
    this.#acknowledged.set(from, promiseMs);
    return true;
  }

  /** {@link VoteSource} for the current round. */
  vote(id: NodeId): boolean | undefined {
    return this.#acknowledged.has(id) ? true : undefined;
  }

  /** Ends the current round as confirmed. */
  confirm(): ConfirmedReads {
    const promiseMs = Math.min(...this.#acknowledged.values());
    const confirmed: ConfirmedReads = { index: this.#roundIndex, requests: this.#inRound, promiseMs };
    this.#inRound = NO_REQUESTS;
    return confirmed;
  }

  /** Takes all waiting reads without a round, for leaders that need no confirmation. */
  takeWaiting(): readonly ReadRequest[] {
    const requests = this.#waiting;
    this.#waiting = [];
    return requests;
  }
}
