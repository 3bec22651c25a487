/**
 * How often a leader sends heartbeats: with every tick while the log grows or clients read with `maxStaleness` on the
 * leader; less often after a while without activity, because heartbeats and their answers are most of an idle cluster's
 * work. Followers then know less exactly how old their data is (docs/consistency.md). Three heartbeats still fit into
 * an election timeout, and their answers into a quorum check.
 */

/** Ticks without activity after which a leader sends fewer heartbeats. */
export const QUIET_AFTER_TICKS_DEFAULT = 100;

const HEARTBEATS_PER_ELECTION_TIMEOUT = 3;

export interface IdleHeartbeatsOptions {
  readonly electionTicks: number;
  readonly quietAfterTicks: number;
}

/** One per replica; only used while it leads. */
export class IdleHeartbeats {
  readonly #quietEveryTicks: number;
  readonly #quietAfterTicks: number;
  #lastIndex = 0;
  #uneventfulTicks = 0;

  constructor({ electionTicks, quietAfterTicks }: IdleHeartbeatsOptions) {
    this.#quietEveryTicks = Math.max(1, Math.floor(electionTicks / HEARTBEATS_PER_ELECTION_TIMEOUT));
    this.#quietAfterTicks = quietAfterTicks;
  }

  /** Something has happened, so that frequent heartbeats are useful. */
  noteActivity(): void {
    this.#uneventfulTicks = 0;
  }

  /**
   * Call it with every tick: returns whether to send a heartbeat.
   * @param number of the tick, the same for all shards of the node, so that their heartbeats share a frame
   * @param lastIndex of the log
   */
  tick(number: number, lastIndex: number): boolean {
    if (lastIndex !== this.#lastIndex) this.noteActivity();
    this.#lastIndex = lastIndex;
    this.#uneventfulTicks += 1;
    return this.#uneventfulTicks <= this.#quietAfterTicks || number % this.#quietEveryTicks === 0;
  }
}
