/**
 * When each message may leave its node. Storage writes are asynchronous, so a message can tell of state that a crash
 * then takes back: the term, the vote, the end of the log, the commit index, and all that is only in memory. The message
 * and its answer may both arrive after the restart. Each row says why that does no harm.
 *
 * Several rows rely on three facts:
 * - The host stores the entries, term, vote and commit index of one append atomically, and appends in order.
 * - A node leads a term only after it has synced that term (`countVote`). So it never leads it again after a crash, and
 *   ignores all answers to what it sent as the leader.
 * - Only synced copies count for a commit, also the leader's own. So a commit index stays true if its sender forgets it.
 *
 * What the server sends beside Raft is explained at its `RecordKind`.
 */
import type { PeerMessageType } from './message.js';

interface SendRule {
  /**
   * afterSync: when all earlier changes of term, vote and log are synced. withSyncedLog: the same while the log has
   * unsynced entries, otherwise at once.
   */
  readonly leaves: 'atOnce' | 'afterSync' | 'withSyncedLog';
  /** The term that it carries. given: the code that creates it sets one, which need not be the sender's. */
  readonly term: 'current' | 'given' | 'none';
  /** What it tells that a crash of its sender can take back. */
  readonly reveals: string;
  /** Why such a crash and a late answer are harmless. */
  readonly isSafeBecause: string;
}

export const SEND_RULES: Readonly<Record<PeerMessageType, SendRule>> = {
  MsgPreVote: {
    leaves: 'atOnce',
    term: 'given',
    reveals: 'The term and the end of the log. With `commitByVote`, the commit index.',
    isSafeBecause: 'A pre-vote is no promise. A late one at most starts an election, which compares the logs again.',
  },
  MsgPreVoteResp: {
    leaves: 'afterSync',
    term: 'given',
    reveals: 'With `commitByVote`, a refusal has the commit index.',
    isSafeBecause: 'A commit index stays true. The receiver takes it only if its entry there has the same term.',
  },
  MsgVote: {
    leaves: 'withSyncedLog',
    term: 'given',
    reveals: 'The new term and the own vote, but never an unsynced entry. With `commitByVote`, the commit index.',
    isSafeBecause: `After a crash the node may campaign in this term again, and count a vote for its first request. That
      vote was given for a synced log, which has lost no committed entry since: only a leader replaces entries. A request
      that had to wait leaves with its term synced, so there is no second campaign in that term.`,
  },
  MsgVoteResp: {
    leaves: 'afterSync',
    term: 'given',
    reveals: 'With `commitByVote`, a refusal has the commit index.',
    isSafeBecause: 'The vote is synced, so the node gives no other in this term. A commit index stays true.',
  },
  MsgApp: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'Entries (thesis 10.2.1) and the commit index. A commit notice is a MsgApp without entries.',
    isSafeBecause: `The sender never leads this term again, so no other entry gets the same index and term. Its own copy
      counts only once it is synced.`,
  },
  MsgAppResp: {
    leaves: 'afterSync',
    term: 'current',
    reveals: 'The commit index, in the answer to an old append or snapshot.',
    isSafeBecause: `All that it acknowledges is synced, with the term, or was replaced by a later leader. It counts only
      in its own term.`,
  },
  MsgSnap: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'Applied state and its membership.',
    isSafeBecause: 'Applied entries are committed. A receiver ignores a snapshot that is not beyond its commit index.',
  },
  MsgHeartbeat: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'The commit index and the number of the read round.',
    isSafeBecause: `The commit index is at most what the receiver has synced. Round numbers start again only in another
      term, so a late answer confirms no later round.`,
  },
  MsgHeartbeatResp: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'The term, and the promise not to vote (`votePromiseMs`). It acknowledges no entry.',
    isSafeBecause: `It proves that the sender had given no vote in a later term, which stays true. If the sender forgets
      the term, the quorum that elected this leader still refuses earlier ones. A node starts as if it had just promised.`,
  },
  MsgReadIndex: {
    leaves: 'atOnce',
    term: 'none',
    reveals: 'The id of a read, which the host uses again after a restart.',
    isSafeBecause: 'The answer repeats the random nonce of the core that asked, and any other core ignores it.',
  },
  MsgReadIndexResp: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'The commit index. A host with a leader lease also sends this by itself.',
    isSafeBecause: 'The index was current at some time after the read began. Id and nonce match only that read.',
  },
  MsgProp: {
    leaves: 'atOnce',
    term: 'none',
    reveals: 'A proposal that is in no log yet.',
    isSafeBecause: 'It has no answer. A proposal may always be lost, or be committed after its node has crashed.',
  },
  MsgTransferLeader: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'The term.',
    isSafeBecause: 'It goes to the leader of that term, which checks the log of the transferee by itself.',
  },
  MsgTimeoutNow: {
    leaves: 'atOnce',
    term: 'current',
    reveals: 'That a transfer is under way, and that the host has given up its leader lease for this term.',
    isSafeBecause: `It starts an election that overrides promises, but compares logs as usual. It counts only in its
      own term, in which the sender never has a lease again.`,
  },
  MsgNoReplica: {
    leaves: 'atOnce',
    term: 'given',
    reveals: 'That the node has no replica. Only a host sends it, with the term of the message that it answers.',
    isSafeBecause: `It only lowers what the leader counts as acknowledged. The leader then probes, and a replica that
      exists by then answers as usual.`,
  },
};
