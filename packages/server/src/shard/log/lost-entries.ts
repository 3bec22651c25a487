/**
 * Notices that a replica has forgotten entries that it had synced, as after its disk was put back to a snapshot. Raft
 * assumes that this never happens, so the core must not get the message that shows it.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';

export const LOST_ENTRIES =
  'its log lacks entries that it once had; the data directory may be from an older disk snapshot or file backup';

/** One per replica. */
export class LostEntries {
  readonly #raw: Pick<RawNode, 'basicStatus'>;
  /** No leader of a later term has got an acknowledgement, because the term is synced before one is sent. */
  #acknowledgedTerm: number;

  constructor(raw: Pick<RawNode, 'basicStatus'>) {
    this.#raw = raw;
    this.#acknowledgedTerm = raw.basicStatus().term;
  }

  noteSent({ type, reject, term }: Message): void {
    if (type === 'MsgAppResp' && !reject) this.#acknowledgedTerm = Math.max(this.#acknowledgedTerm, term);
  }

  areShownBy(message: Message): boolean {
    if (message.type !== 'MsgHeartbeat' && message.type !== 'MsgAppResp') return false;
    const { term, role, commit, lastIndex } = this.#raw.basicStatus();
    // A follower acknowledges only what is committed or what this leader has sent, and a leader has both.
    if (message.type === 'MsgAppResp')
      return role === 'leader' && message.term === term && !message.reject && message.index > lastIndex;
    // A heartbeat commits only what this replica has acknowledged in its term.
    if (message.term < term || message.commit <= commit) return false;
    return message.commit > lastIndex || message.term > this.#acknowledgedTerm;
  }
}
