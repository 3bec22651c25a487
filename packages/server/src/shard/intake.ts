/** Which entries a follower takes while its node is full. To Raft, the others are lost messages, so none is skipped. */
import { entryNeedsRoom } from '@kvorum/core/kv/entry-codec.js';
import type { Message } from '@kvorum/core/raft/message.js';

/**
 * - `nothing`: its shard can do without it. It still votes and knows its leader.
 * - `essential`: its shard needs it, but there is no room to catch up with puts. It confirms reads, and takes entries
 *   that add no data, or that cannot be committed without it: the leader then refuses further puts.
 */
export type IntakeLimit = 'everything' | 'essential' | 'nothing';

/** One per replica. */
export class Intake {
  limit: IntakeLimit = 'everything';
  /** Of the last entry that did not fit. */
  #refusedIndex = 0;

  /** @param lastIndex of the replica's log */
  isPaused(lastIndex: number): boolean {
    return this.limit === 'nothing' || (this.limit === 'essential' && lastIndex < this.#refusedIndex);
  }

  takes({ type, commit, entries }: Message, lastIndex: number): boolean {
    if (type === 'MsgTimeoutNow') return !this.isPaused(lastIndex);
    if (type !== 'MsgApp' || this.limit === 'everything') return true;
    if (this.limit === 'nothing') return false;
    const missed = entries.filter(({ index }) => index > lastIndex && index <= commit);
    const put = missed.find((entry) => entry.type === 'normal' && entryNeedsRoom(entry.data));
    if (put !== undefined) this.#refusedIndex = put.index;
    return put === undefined;
  }
}
