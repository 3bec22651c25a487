/**
 * What the leader sends: entries, commit indexes, snapshots and heartbeats. Progress decides how fast each follower
 * gets them.
 */
import { AssertionError } from '../base/assert.js';
import { payloadBytes, NO_ENTRIES } from './entry.js';
import { describeId } from './format/ids.js';
import { describeProgress } from './format/membership.js';
import { newMessage } from './message.js';
import type { RaftState } from './raft-state.js';
import type { Progress } from './tracker/progress.js';
import type { NodeId } from './types.js';

/** Advances the commit index to what a quorum has acknowledged, if that entry is of this term. */
export function maybeCommit(state: RaftState): boolean {
  return state.raftLog.maybeCommit(state.tracker.committed(), state.term);
}

/** Sends every other member its missing entries, or at least the commit index. */
export function broadcastAppend(state: RaftState): void {
  for (const id of state.tracker.ids) {
    if (id !== state.id) sendAppend(state, id);
  }
}

/** Sends other members their missing entries, but no messages that only have a commit index. */
export function broadcastMissing(state: RaftState): void {
  for (const id of state.tracker.ids) {
    if (id !== state.id) maybeSendAppend(state, id, false);
  }
}

/** Sends one MsgApp, even an empty one, unless the member's Progress is paused. */
export function sendAppend(state: RaftState, to: NodeId): void {
  maybeSendAppend(state, to, true);
}

/**
 * Sends one MsgApp or MsgSnap if the member's Progress allows it. Without `evenIfEmpty` only if there are entries to
 * send.
 */
export function maybeSendAppend(state: RaftState, to: NodeId, evenIfEmpty: boolean): boolean {
  const progress = state.tracker.get(to);
  if (progress === undefined || progress.isPaused) return false;
  const { raftLog } = state;
  const prevIndex = progress.next - 1;
  const prevTerm = raftLog.term(prevIndex);
  if (prevTerm === undefined) return maybeSendSnapshot(state, to, progress);

  const entries = progress.isWindowFull ? NO_ENTRIES : raftLog.entriesFrom(progress.next, state.config.messageBytesMax);
  if (entries === 'notYet') {
    progress.isAwaitingStorage = true;
    return false;
  }
  if (entries === 'compacted') return maybeSendSnapshot(state, to, progress);
  if (entries.length === 0 && !evenIfEmpty) return false;

  const message = newMessage('MsgApp', to);
  message.index = prevIndex;
  message.logTerm = prevTerm;
  message.entries = entries;
  message.commit = raftLog.committed;
  state.send(message);
  progress.noteSent(entries.length, payloadBytes(entries));
  progress.sentCommit = raftLog.committed;
  progress.isCommitDeferred = false;
  return true;
}

/** Sends a snapshot instead of the missing entries, unless one is on its way. */
export function sendSnapshot(state: RaftState, to: NodeId): void {
  const progress = state.role === 'leader' && to !== state.id ? state.tracker.get(to) : undefined;
  if (progress === undefined || progress.state === 'snapshot') return;
  const snapshot = state.raftLog.snapshot();
  if (snapshot !== 'notYet' && snapshot.index > progress.match) maybeSendSnapshot(state, to, progress);
}

/** Sends every other member a heartbeat, with the current read round, if any. */
export function broadcastHeartbeat(state: RaftState): void {
  for (const id of state.tracker.ids) {
    if (id !== state.id) sendHeartbeat(state, id);
  }
}

/** The storage has loaded entries: sends them to the followers that waited for them. */
export function resumeAwaiting(state: RaftState): void {
  for (const id of state.tracker.ids) {
    const progress = state.tracker.get(id);
    if (progress === undefined || !progress.isAwaitingStorage) continue;
    progress.isAwaitingStorage = false;
    while (maybeSendAppend(state, id, false)) {
      // Send as many messages as the window allows.
    }
  }
}

function sendHeartbeat(state: RaftState, to: NodeId): void {
  const progress = state.tracker.get(to);
  if (progress === undefined) return;
  const message = newMessage('MsgHeartbeat', to);
  // Capped at the follower's match index: beyond it, the follower's entries may differ from the leader's.
  message.commit = Math.min(progress.match, state.raftLog.committed);
  message.readToken = state.readIndexQueue.token;
  state.send(message);
  progress.sentCommit = message.commit;
}

function maybeSendSnapshot(state: RaftState, to: NodeId, progress: Progress): boolean {
  const { log, raftLog } = state;
  if (!progress.isRecentlyActive) {
    log.debug?.(`ignore sending snapshot to ${describeId(to)} since it is not recently active`);
    return false;
  }
  const snapshot = raftLog.snapshot();
  if (snapshot === 'notYet') {
    progress.isAwaitingStorage = true;
    log.debug?.(
      `${describeId(state.id)} failed to send snapshot to ${describeId(to)} because snapshot is temporarily unavailable`,
    );
    return false;
  }
  if (snapshot.index === 0) throw new AssertionError('the storage compacted its log and has no snapshot');
  const header = `${describeId(state.id)} [firstindex: ${raftLog.firstIndex}, commit: ${raftLog.committed}]`;
  log.debug?.(
    `${header} sent snapshot[index: ${snapshot.index}, term: ${snapshot.term}] to ${describeId(to)} [${describeProgress(progress)}]`,
  );
  progress.becomeSnapshot(snapshot.index);
  log.debug?.(
    `${describeId(state.id)} paused sending replication messages to ${describeId(to)} [${describeProgress(progress)}]`,
  );
  const message = newMessage('MsgSnap', to);
  message.snapshot = snapshot;
  state.send(message);
  return true;
}
