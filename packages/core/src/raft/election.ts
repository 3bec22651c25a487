/** Elections: starting them, granting votes and counting them. */
import type { RaftState } from './raft-state.js';
import { describeId } from './format/ids.js';
import { type Message, newMessage } from './message.js';
import { broadcastAppend } from './replication.js';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.js';
import { type LogIndex, NO_NODE, type Term } from './types.js';

/**
 * The kind of election: pre-vote, real, or requested by the leader, which works even while followers still hear from
 * it.
 */
export type CampaignKind = 'preElection' | 'election' | 'transfer';

/** Most bytes of unapplied entries that are read at a time before an election. */
const SCAN_BYTES = 1024 * 1024;

/** Starts an election, unless this node is the leader, can't become one, or has an unapplied configuration change. */
export function startElection(state: RaftState, kind: CampaignKind): void {
  const id = describeId(state.id);
  if (state.role === 'leader') {
    state.log.debug?.(`${id} ignoring MsgHup because already leader`);
    return;
  }
  if (!state.isPromotable) {
    state.log.warn?.(`${id} is unpromotable and can not campaign`);
    return;
  }
  if (hasUnappliedConfChanges(state)) {
    state.log.warn?.(
      `${id} cannot campaign at term ${state.term} since there are still pending configuration changes to apply`,
    );
    return;
  }
  state.log.info?.(`${id} is starting a new election at term ${state.term}`);
  campaign(state, kind);
}

/** Answers MsgVote and MsgPreVote. A granted vote is sent only after it was synced. */
export function answerVoteRequest(state: RaftState, request: Message): void {
  const isPreVote = request.type === 'MsgPreVote';
  const canVote =
    state.vote === request.from ||
    (state.vote === NO_NODE && state.leaderId === NO_NODE) ||
    (isPreVote && request.term > state.term);
  const isGranted = canVote && state.raftLog.isUpToDate(request.index, request.logTerm);
  state.log.info?.(`${describeVote(state, isGranted ? 'cast' : 'rejected', request)} at term ${state.term}`);
  const response = newMessage(isPreVote ? 'MsgPreVoteResp' : 'MsgVoteResp', request.from);
  // A granted pre-vote has the requested term, which this node doesn't enter. A refusal has the node's own term.
  response.term = isGranted ? request.term : state.term;
  response.reject = !isGranted;
  if (!isGranted && state.config.commitByVote) {
    if (state.role !== 'leader') learnCommit(state, request.commit, request.context);
    response.commit = state.raftLog.committed;
    response.logTerm = state.raftLog.termOrZero(response.commit);
  }
  state.send(response);
  if (!isGranted || isPreVote) return;
  state.electionElapsed = 0;
  state.vote = request.from;
}

/** Counts a vote and acts on the result. */
export function countVote(state: RaftState, response: Message): void {
  const id = describeId(state.id);
  if (response.reject && !learnCommit(state, response.commit, response.logTerm)) return;
  const verb = response.reject ? `${response.type} rejection` : response.type;
  state.log.info?.(`${id} received ${verb} from ${describeId(response.from)} at term ${state.term}`);
  state.tracker.recordVote(response.from, !response.reject);
  const { granted, rejected, result } = state.tracker.tally();
  state.log.info?.(`${id} has received ${granted} ${response.type} votes and ${rejected} vote rejections`);
  switch (result) {
    case 'pending':
      return;
    case 'lost':
      // Keep the term: a lost pre-vote has not shown a newer one.
      becomeFollower(state, state.term, NO_NODE);
      return;
    case 'won':
      if (state.role === 'preCandidate') {
        campaign(state, 'election');
        return;
      }
      // The votes of others may be enough, but this node may only lead a term that it has stored. If it led, crashed
      // and forgot the term, it could be elected again in the same term and write other entries at the same indexes.
      if (isOwnVotePending(state)) return;
      becomeLeader(state);
      broadcastAppend(state);
  }
}

/** The common part of log lines about a vote request: this node's state, what it did, and the request. */
export function describeVote(state: RaftState, verb: string, request: Message): string {
  const { raftLog } = state;
  return (
    `${describeId(state.id)} [logterm: ${raftLog.lastTerm}, index: ${raftLog.lastIndex}, vote: ${describeId(state.vote)}] ` +
    `${verb} ${request.type} ${verb === 'cast' ? 'for' : 'from'} ${describeId(request.from)} ` +
    `[logterm: ${request.logTerm}, index: ${request.index}]`
  );
}

function campaign(state: RaftState, kind: CampaignKind): void {
  const isPreVote = kind === 'preElection';
  if (isPreVote) becomePreCandidate(state);
  else becomeCandidate(state);
  const term = isPreVote ? state.term + 1 : state.term;
  const type = isPreVote ? 'MsgPreVote' : 'MsgVote';
  const { lastIndex, lastTerm } = state.raftLog;
  for (const id of state.tracker.voterIds) {
    if (id === state.id) {
      // The node's own vote is sent through the storage, too: it counts only once it is synced.
      const ownVote = newMessage(isPreVote ? 'MsgPreVoteResp' : 'MsgVoteResp', id);
      ownVote.term = term;
      state.send(ownVote);
      continue;
    }
    state.log.info?.(
      `${describeId(state.id)} [logterm: ${lastTerm}, index: ${lastIndex}] sent ${type} request to ${describeId(id)} at term ${state.term}`,
    );
    const request = newMessage(type, id);
    request.term = term;
    request.index = lastIndex;
    request.logTerm = lastTerm;
    request.isTransfer = kind === 'transfer';
    if (state.config.commitByVote) {
      request.commit = state.raftLog.committed;
      request.context = state.raftLog.termOrZero(request.commit);
    }
    state.send(request);
  }
}

/**
 * Commits what a vote request or refusal reports as committed, if this node has the same entry: then it has all earlier
 * ones, too (log matching). False if that ends this node's campaign: after a configuration change it would count votes
 * in the old configuration, so it must apply the new one first.
 */
function learnCommit(state: RaftState, commit: LogIndex, logTerm: Term): boolean {
  const { raftLog } = state;
  if (logTerm === 0 || commit <= raftLog.committed || !raftLog.matchTerm(commit, logTerm)) return true;
  raftLog.commitTo(commit);
  if (state.role === 'follower' || !hasUnappliedConfChanges(state)) return true;
  becomeFollower(state, state.term, NO_NODE);
  return false;
}

/** Whether this candidate's term and vote are not stored yet. */
function isOwnVotePending(state: RaftState): boolean {
  return state.tracker.voterIds.includes(state.id) && state.tracker.vote(state.id) === undefined;
}

/**
 * Whether a committed but unapplied entry changes the configuration, or can't be read now. Such a node might count
 * votes in the wrong configuration.
 */
function hasUnappliedConfChanges(state: RaftState): boolean {
  const { raftLog } = state;
  let at = raftLog.applied + 1;
  // While a snapshot is being installed this node can't start elections, so nothing in this range is compacted.
  while (at <= raftLog.committed) {
    const entries = raftLog.slice(at, raftLog.committed + 1, SCAN_BYTES);
    if (typeof entries === 'string') return true;
    if (entries.some((entry) => entry.type !== 'normal')) return true;
    at += entries.length;
  }
  return false;
}
