/**
 * Notices that a replica has forgotten entries that it had synced, as after its disk was put back to a snapshot. Raft
 * assumes that this never happens, so the core must not get the message that shows it.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import { NO_NODE } from '@kvorum/core/raft/types.js';

/** Why a replica stops, by whose entries are lost. */
export const LOSS_DETAILS = {
  own: 'its log lacks entries that it once had; the data directory may be from an older disk snapshot or file backup',
  majority:
    'it has acknowledged writes that the other nodes have lost; one of them may have started from an older disk snapshot or file backup',
} as const;

/** `unproven`: the leader lacks committed entries, but may only be deposed. The message must be dropped. */
type Loss = keyof typeof LOSS_DETAILS | 'unproven';

/** Enough for the leader to lose its majority, and for the others to elect one of them. */
const IGNORED_TIMEOUTS = 6;
/** What keeps a node in the lead, or brings it back. */
const leadingTypes: ReadonlySet<Message['type']> = new Set(['MsgHeartbeat', 'MsgPreVote', 'MsgVote']);

/** One per replica. */
export class LostEntries {
  readonly #raw: Pick<RawNode, 'basicStatus' | 'termAt'>;
  /** No leader of a later term has got an acknowledgement, because the term is synced before one is sent. */
  #acknowledgedTerm: number;
  /**
   * A leader that lacks committed entries. If most voters drop its appends but answer its heartbeats, it leads for
   * ever and commits nothing. Only for a while, because it may have a majority, and must then send its proof.
   */
  #ignored = { node: NO_NODE, ticksLeft: 0 };
  /** The first entry that the latest leader is known to have appended itself. */
  #leaderStart = { term: 0, index: 0 };
  readonly #electionTicks: number;

  constructor(raw: Pick<RawNode, 'basicStatus' | 'termAt'>, electionTicks: number) {
    this.#raw = raw;
    this.#electionTicks = electionTicks;
    this.#acknowledgedTerm = raw.basicStatus().term;
  }

  tick(): void {
    if (this.#ignored.ticksLeft > 0) this.#ignored.ticksLeft -= 1;
  }

  noteSent({ type, reject, term }: Message): void {
    if (type === 'MsgAppResp' && !reject) this.#acknowledgedTerm = Math.max(this.#acknowledgedTerm, term);
  }

  shownBy(message: Message): Loss | undefined {
    const { type, from } = message;
    if (this.#ignored.ticksLeft > 0 && from === this.#ignored.node && leadingTypes.has(type)) return 'unproven';
    if (type !== 'MsgHeartbeat' && type !== 'MsgApp' && type !== 'MsgAppResp') return undefined;
    const { term, role, commit, lastIndex } = this.#raw.basicStatus();
    if (message.term < term) return undefined;
    if (type === 'MsgApp') {
      this.#noteLeaderStart(message);
      // The core would acknowledge entries up to its commit index without comparing them.
      if (!this.#differs(message, commit, commit)) return undefined;
      // Only a commit in the leader's own term shows a majority for its log. It may have won by a later term alone,
      // with entries from before the others went on without it. Stopping all of those would end the shard.
      const hasMajority = this.#leaderStart.term < message.term || message.commit >= this.#leaderStart.index;
      if (hasMajority && this.#differs(message, Math.min(commit, message.commit), commit)) return 'majority';
      this.#ignored = { node: from, ticksLeft: IGNORED_TIMEOUTS * this.#electionTicks };
      return 'unproven';
    }
    if (type === 'MsgAppResp') {
      const isBeyondLog = role === 'leader' && message.term === term && !message.reject && message.index > lastIndex;
      return isBeyondLog ? 'unproven' : undefined;
    }
    // A heartbeat commits only what this replica has acknowledged in its term.
    if (message.commit <= commit) return undefined;
    return message.commit > lastIndex || message.term > this.#acknowledgedTerm ? 'own' : undefined;
  }

  #noteLeaderStart({ term, index, logTerm, entries }: Message): void {
    const own = logTerm === term ? index : entries.find((entry) => entry.term === term)?.index;
    if (own !== undefined && (term > this.#leaderStart.term || own < this.#leaderStart.index))
      this.#leaderStart = { term, index: own };
  }

  /**
   * Whether an entry that an append names up to `indexMax` is not the one that this replica has committed. An equal last
   * entry proves nothing: a node that has forgotten a term can help to elect a second leader in it.
   */
  #differs({ index, logTerm, entries }: Message, indexMax: number, commit: number): boolean {
    if (index > indexMax) return false;
    const isOther = (at: number, sent: number): boolean => {
      const own = this.#raw.termAt(at);
      // If the entry has left the log, its term was at most that of a later one.
      return own === 0 ? sent > this.#raw.termAt(commit) : sent !== own;
    };
    return (
      isOther(index, logTerm) || entries.some((entry) => entry.index <= indexMax && isOther(entry.index, entry.term))
    );
  }
}
