/**
 * Commit notices: appends without entries, which tell members a new commit index. With `deferCommitNotices` they wait,
 * because the next entries make them needless. That delays when a member applies an entry, never when it is committed.
 */
import type { RaftState } from './raft-state.js';
import { sendAppend } from './replication.js';
import type { Progress } from './tracker/progress.js';
import type { LogIndex, NodeId } from './types.js';

/** The commit index has advanced: tells every other member, now or later. */
export function broadcastCommit(state: RaftState): void {
  for (const id of state.tracker.ids) {
    const progress = state.tracker.get(id);
    if (id !== state.id && progress !== undefined) notifyCommit(state, id, progress);
  }
}

/** Tells one member the commit index, now or later. */
export function notifyCommit(state: RaftState, id: NodeId, progress: Progress): void {
  // Once a configuration change is applied, the member may be removed, or this node may no longer lead.
  const isUrgent = state.pendingConfIndex > state.raftLog.applied || progress.awaitedIndex > progress.sentCommit;
  if (state.config.deferCommitNotices && !isUrgent) progress.isCommitDeferred = true;
  else sendAppend(state, id);
}

/** A request on member `id` waits until it has applied `index`. */
export function noteAwaited(state: RaftState, id: NodeId, index: LogIndex): void {
  const progress = state.tracker.get(id);
  if (state.role !== 'leader' || progress === undefined) return;
  progress.awaitedIndex = Math.max(progress.awaitedIndex, index);
  if (progress.isCommitDeferred) notifyCommit(state, id, progress);
}

/** Whether this node leads, and has deferred a notice. */
export function hasDeferredNotices(state: RaftState): boolean {
  if (state.role !== 'leader') return false;
  for (const id of state.tracker.ids) if (state.tracker.get(id)?.isCommitDeferred === true) return true;
  return false;
}

/** Sends the deferred notices. A member whose Progress is paused gets its own when it next acknowledges entries. */
export function sendDeferredNotices(state: RaftState): void {
  if (state.role !== 'leader') return;
  for (const id of state.tracker.ids) {
    const progress = state.tracker.get(id);
    if (progress?.isCommitDeferred !== true) continue;
    progress.isCommitDeferred = false;
    sendAppend(state, id);
  }
}
