/**
 * When a leader tells its followers a new commit index. A notice and its answer cost as many messages as the write
 * itself, and the next entries carry the index for free. So while writes follow each other closely, notices wait for a
 * moment. Otherwise they can wait for a frame of another shard (`transport/shared-frames.ts`). Those for which a
 * follower's own write or linearizable read waits leave at once.
 */
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { Clock, Timer } from '../env/env.js';

/** How long a notice waits for the next entries, and so the most that it delays a follower's watches. */
export const NOTICE_DELAY_MS = 5;

/**
 * Notices wait only after this many writes in a row came that soon. A client that waits for a follower's watch before
 * it writes again is therefore seldom delayed.
 */
export const CLOSE_WRITES_MIN = 8;

/** The replica that sends the notices. */
export interface NotifyingReplica {
  readonly raw: Pick<RawNode, 'hasCommitNotices' | 'sendCommitNotices'>;
  schedule(): void;
}

/** One per replica; only has work while it leads. */
export class CommitNotifier {
  /** When the first notice since the last entries came up. */
  #sinceMs: number | undefined;
  #closeWrites = 0;
  /** Not cancelled by new entries: one timer serves several writes. */
  #timer: Timer | undefined;
  readonly #replica: NotifyingReplica;
  readonly #clock: Pick<Clock, 'nowMs' | 'setTimer'>;

  constructor(replica: NotifyingReplica, clock: Pick<Clock, 'nowMs' | 'setTimer'>) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** New entries were appended, and sent with the commit index. */
  appended(): void {
    if (this.#sinceMs === undefined) return;
    const isClose = this.#clock.nowMs() - this.#sinceMs < NOTICE_DELAY_MS;
    this.#closeWrites = isClose ? this.#closeWrites + 1 : 0;
    this.#sinceMs = undefined;
  }

  /** Call it in each turn, after the proposals. True if it has sent notices that have not waited. */
  turn(): boolean {
    const { raw } = this.#replica;
    if (!raw.hasCommitNotices) return false;
    const nowMs = this.#clock.nowMs();
    this.#sinceMs ??= nowMs;
    const leftMs = this.#sinceMs + NOTICE_DELAY_MS - nowMs;
    if (this.#closeWrites < CLOSE_WRITES_MIN || leftMs <= 0) raw.sendCommitNotices();
    else this.#timer ??= this.#clock.setTimer(Math.ceil(leftMs), this.#onTimer);
    return this.#closeWrites < CLOSE_WRITES_MIN;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    if (this.#replica.raw.hasCommitNotices) this.#replica.schedule();
  };
}
