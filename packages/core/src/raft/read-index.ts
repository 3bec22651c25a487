/**
 * Linearizable reads without log entries (thesis 6.4): the leader notes its commit index, confirms that it still leads,
 * and answers with that index. It must have committed an entry of its own term first, since only then does it know what
 * is committed.
 */
import { noteAwaited } from './commit-notices.js';
import { describeId } from './format/ids.js';
import { type Message, newMessage } from './message.js';
import { jointVoteResult } from './quorum/joint.js';
import type { RaftState } from './raft-state.js';
import type { ReadRequest } from './read-index-queue.js';
import { broadcastHeartbeat } from './replication.js';
import { type LogIndex, NO_NODE } from './types.js';

/** accepted: a ReadState follows, unless the leader changes. After the other results there will be none. */
export type ReadIndexResult = 'accepted' | 'noLeader' | 'tooManyReads';

/** A read request from this node's own host. */
export function requestOwnRead(state: RaftState, context: number): ReadIndexResult {
  if (state.role === 'leader') return enqueue(state, { from: state.id, context, readToken: state.nonce });
  if (state.leaderId === NO_NODE) {
    state.log.info?.(`${describeId(state.id)} no leader at term ${state.term}; dropping index reading msg`);
    return 'noLeader';
  }
  const message = newMessage('MsgReadIndex', state.leaderId);
  message.context = context;
  message.readToken = state.nonce;
  state.send(message);
  return 'accepted';
}

/** A read request from a member to this node, the leader. */
export function handleReadRequest(state: RaftState, message: Message): void {
  if (state.tracker.get(message.from) === undefined) return;
  enqueue(state, { from: message.from, context: message.context, readToken: message.readToken });
}

/** The leader's answer to this node's request. Answers to requests from before a restart are ignored. */
export function handleReadResponse(state: RaftState, message: Message): void {
  if (message.readToken !== state.nonce) return;
  state.readStates.push({ index: message.index, context: message.context });
}

/** A member has confirmed this leader in round `message.readToken`. 0 and older rounds don't count. */
export function acknowledgeReads(state: RaftState, message: Message): void {
  if (!state.readIndexQueue.acknowledge(message.from, message.readToken, message.context)) return;
  confirmReads(state);
}

/**
 * Continues with reads after a commit or a membership change: confirms the current round if possible, and starts the
 * next.
 */
export function advanceReads(state: RaftState): void {
  if (state.readIndexQueue.length === 0 || !state.hasCommittedInTerm) return;
  confirmReads(state);
  const { readIndexQueue } = state;
  if (!readIndexQueue.hasWaiting) return;
  if (needsNoRound(state)) {
    answer(state, readIndexQueue.takeWaiting(), state.raftLog.committed, 0);
    return;
  }
  if (readIndexQueue.token !== 0) return;
  readIndexQueue.startRound(state.raftLog.committed, state.id);
  broadcastHeartbeat(state);
}

function enqueue(state: RaftState, request: ReadRequest): ReadIndexResult {
  if (state.readIndexQueue.length >= state.config.pendingReadsMax) return 'tooManyReads';
  state.readIndexQueue.push(request);
  advanceReads(state);
  return 'accepted';
}

/** Whether no confirmation is needed: this node alone is a quorum, or uses lease-based reads. */
function needsNoRound(state: RaftState): boolean {
  return state.config.readOnly === 'leaseBased' || isOnlyVoter(state);
}

export function isOnlyVoter(state: RaftState): boolean {
  return state.tracker.isSingleton && state.tracker.voterIds[0] === state.id;
}

function confirmReads(state: RaftState): void {
  const { readIndexQueue } = state;
  if (readIndexQueue.token === 0) return;
  if (!needsNoRound(state) && jointVoteResult(state.tracker.config.voters, readIndexQueue) !== 'won') return;
  const { index, requests, promiseMs } = readIndexQueue.confirm();
  answer(state, requests, index, promiseMs);
  // Reads that came after the round had started need a new one.
  advanceReads(state);
}

function answer(state: RaftState, requests: readonly ReadRequest[], index: LogIndex, promiseMs: number): void {
  for (const { from, context, readToken } of requests) {
    if (from === state.id) {
      state.readStates.push(
        Number.isFinite(promiseMs) && promiseMs > 0 ? { index, context, promiseMs } : { index, context },
      );
      continue;
    }
    const response = newMessage('MsgReadIndexResp', from);
    response.index = index;
    response.context = context;
    response.readToken = readToken;
    state.send(response);
    noteAwaited(state, from, index);
  }
}
