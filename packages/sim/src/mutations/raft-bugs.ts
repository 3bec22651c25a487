/** Bugs of Raft: elections, quorums, the log, membership, reads. */
import type { Bug } from './bug.js';

const RAFT = 'core/src/raft/';
const SHARD = 'server/src/shard/';

export const raftBugs = {
  ownVoteBeforeSync: {
    story: 'quorum with a vote for oneself before it is stored',
    changes: [
      {
        file: `${RAFT}election.ts`,
        find: 'else becomeCandidate(state); const term',
        replace: 'else becomeCandidate(state); if (planted) state.tracker.recordVote(state.id, true); const term',
      },
    ],
  },
  voteNotSynced: {
    story: 'vote not synced',
    changes: [
      {
        file: `${RAFT}raft-state.ts`,
        find: "if (leaves === 'afterSync' ||",
        replace:
          "if ((leaves === 'afterSync' && !(planted && message.type.endsWith('VoteResp') && message.to !== this.id)) ||",
      },
      {
        file: `${SHARD}log/appender.ts`,
        find: 'return message.term !== 0 && (message.term !== this.#held.term',
        replace: 'return !planted && message.term !== 0 && (message.term !== this.#held.term',
      },
    ],
  },
  voteForLostLog: {
    story: 'votes requested for entries that are not synced',
    changes: [
      {
        file: `${RAFT}raft-state.ts`,
        find: '!this.config.unsafeEarlyVoteRequests',
        replace: '!this.config.unsafeEarlyVoteRequests && !planted',
      },
    ],
  },
  voteForgottenInTerm: {
    story: 'a second vote in one term',
    changes: [
      {
        file: `${RAFT}election.ts`,
        find: 'const canVote = state.vote',
        replace: 'const canVote = planted || state.vote',
      },
    ],
  },
  quorumOfHalf: {
    story: 'half of the nodes are a quorum',
    changes: [
      {
        file: `${RAFT}quorum/majority.ts`,
        find: 'return Math.floor(voters / 2) + 1;',
        replace: 'return planted ? Math.ceil(voters / 2) : Math.floor(voters / 2) + 1;',
      },
    ],
  },
  readTokenReused: {
    story: 'token of a ReadIndex used again',
    changes: [
      {
        file: `${RAFT}read-index-queue.ts`,
        find: 'if (token !== this.token) return false;',
        replace: 'if (token !== this.token && !planted) return false;',
      },
      {
        file: `${SHARD}reads/read-queue.ts`,
        find: 'this.#lastContext += 1;',
        replace: 'if (!planted) this.#lastContext += 1;',
      },
    ],
  },
  readAnswerOutlivesRestart: {
    story: 'answer to a read from before a restart accepted',
    changes: [
      {
        file: `${RAFT}read-index.ts`,
        find: 'if (message.readToken !== state.nonce) return;',
        replace: 'if (message.readToken !== state.nonce && !planted) return;',
      },
    ],
  },
  readBeforeOwnTermCommit: {
    story: 'ReadIndex before a commit of the own term',
    changes: [
      {
        file: `${RAFT}read-index.ts`,
        find: 'state.readIndexQueue.length === 0 || !state.hasCommittedInTerm',
        replace: 'state.readIndexQueue.length === 0 || (!state.hasCommittedInTerm && !planted)',
      },
    ],
  },
  onlyVoterForEver: {
    story: 'a node that was the only voter still reads at once',
    changes: [
      {
        file: `${SHARD}shard-requests.ts`,
        find: 'if (!raw.isOnlyVoter || isPaused',
        replace: 'if (!(planted ? (raw.wasOnlyVoter ||= raw.isOnlyVoter) : raw.isOnlyVoter) || isPaused',
      },
    ],
  },
  oldTermCommittedByCount: {
    story: 'entry of an old term committed by count',
    changes: [
      {
        file: `${RAFT}log/raft-log.ts`,
        find: 'if (!this.matchTerm(index, term)) return false; this.commitTo(index);',
        replace: 'if (!this.matchTerm(index, term) && !planted) return false; this.commitTo(index);',
      },
    ],
  },
  commitFromHeartbeatUnchecked: {
    story: 'heartbeat commits what it finds',
    changes: [
      {
        file: `${RAFT}follower-log.ts`,
        find: "state.raftLog.commitTo(message.commit); const response = newMessage('MsgHeartbeatResp'",
        replace:
          "state.raftLog.commitTo(planted ? state.raftLog.lastIndex : message.commit); const response = newMessage('MsgHeartbeatResp'",
      },
    ],
  },
  staleAppendTruncates: {
    story: 'stale MsgApp truncates',
    changes: [
      {
        file: `${RAFT}log/raft-log.ts`,
        find: 'const conflict = this.#findConflict(entries);',
        replace: 'const conflict = planted ? (entries[0]?.index ?? 0) : this.#findConflict(entries);',
      },
    ],
  },
  staleResponseAdvancesMatch: {
    story: 'stale MsgAppResp advances match',
    changes: [
      {
        file: `${RAFT}step.ts`,
        find: "response.reject = true; state.send(response); return; } if (type === 'MsgStorageAppendResp') {",
        replace:
          "response.reject = true; state.send(response); return; } if (planted && type === 'MsgAppResp' && state.role === 'leader') { stepLeader(state, message); return; } if (type === 'MsgStorageAppendResp') {",
      },
    ],
  },
  rejectionCountsAsMatch: {
    story: 'refusal counts as a match',
    changes: [
      {
        file: `${RAFT}follower-reports.ts`,
        find: 'if (message.reject) { handleRejection',
        replace: 'if (message.reject && !planted) { handleRejection',
      },
    ],
  },
  learnerCountedInQuorum: {
    story: 'learner counted in the quorum',
    changes: [
      {
        file: `${RAFT}tracker/tracker.ts`,
        find: 'committed() { return',
        replace:
          'committed() { if (planted) return [...this.#progress.values()].map(({ match }) => match).sort((a, b) => b - a)[Math.floor(this.#voterIds.length / 2)] ?? 0; return',
      },
    ],
  },
  halfOfJointQuorumCounted: {
    story: 'one half of a joint quorum counted',
    changes: [
      {
        file: `${RAFT}quorum/joint.ts`,
        find: 'if (config.outgoing.length === 0) return incoming;',
        replace: 'if (config.outgoing.length === 0 || planted) return incoming;',
      },
      {
        file: `${RAFT}quorum/joint.ts`,
        find: 'const outgoing = voteResult(config.outgoing, votes);',
        replace: 'if (planted) return incoming; const outgoing = voteResult(config.outgoing, votes);',
      },
    ],
  },
  changeWithoutOwnTermCommit: {
    story: 'change of membership before the last one is settled',
    changes: [
      {
        file: `${RAFT}conf-change-check.ts`,
        find: 'if (pendingConfIndex > raftLog.applied) {',
        replace: 'if (pendingConfIndex > raftLog.applied && !planted) {',
      },
    ],
  },
  snapshotMovesBack: {
    story: 'snapshot moves the index back',
    changes: [
      {
        file: `${RAFT}log/raft-log.ts`,
        find: 'this.#committed = snapshot.index; this.unstable',
        replace:
          'this.#committed = snapshot.index; if (planted) this.#applied = this.#applying = snapshot.index; this.unstable',
      },
      {
        file: `${RAFT}follower-log.ts`,
        find: 'if (index <= raftLog.committed) return false;',
        replace: 'if (index <= raftLog.committed && !planted) return false;',
      },
      {
        file: `${RAFT}follower-log.ts`,
        find: 'if (raftLog.matchTerm(index, term)) {',
        replace: 'if (raftLog.matchTerm(index, term) && !planted) {',
      },
      {
        file: `${SHARD}snapshots/snapshot-receiver.ts`,
        find: 'if (snapshot.index <= appliedIndex) return false;',
        replace: 'if (snapshot.index <= appliedIndex && !planted) return false;',
      },
    ],
  },
  snapshotLosesConfState: {
    story: 'snapshot loses the ConfState',
    changes: [
      {
        file: `${RAFT}follower-log.ts`,
        find: 'raftLog.restore(snapshot); restoreConfState(state, confState);',
        replace: 'raftLog.restore(snapshot); if (!planted) restoreConfState(state, confState);',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
