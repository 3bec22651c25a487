/** What the leader learns about a follower: acknowledgements, heartbeat answers, and the host's reports on sending. */
import { broadcastCommit, notifyCommit } from './commit-notices.js';
import { describeId } from './format/ids.js';
import { describeProgress } from './format/membership.js';
import type { Message } from './message.js';
import type { RaftState } from './raft-state.js';
import { acknowledgeReads, advanceReads } from './read-index.js';
import { maybeCommit, maybeSendAppend, sendAppend } from './replication.js';
import type { Progress } from './tracker/progress.js';
import { finishTransfer } from './transfer.js';
import type { NodeId } from './types.js';

/**
 * MsgAppResp: counts the acknowledgement, and sends what the window then allows. The leader's own one comes from its
 * storage.
 */
export function handleAppendResponse(state: RaftState, message: Message, progress: Progress): void {
  progress.isRecentlyActive = true;
  if (message.reject) {
    handleRejection(state, message, progress);
    return;
  }
  const { raftLog } = state;
  // A probe that matches is also progress: from now on entries can be replicated to the follower.
  const isMatchingProbe = progress.state === 'probe' && progress.match === message.index;
  if (!progress.maybeUpdate(message.index) && !isMatchingProbe) return;
  if (progress.state === 'probe') {
    progress.becomeReplicate();
  } else if (progress.state === 'replicate') {
    progress.inflights.freeTo(message.index);
  } else if (progress.match + 1 >= raftLog.firstIndex) {
    // The log continues after the snapshot that the follower installed.
    state.log.debug?.(
      `${describeId(state.id)} recovered from needing snapshot, resumed sending replication messages to ` +
        `${describeId(message.from)} [${describeProgress(progress)}]`,
    );
    progress.becomeProbe();
    progress.becomeReplicate();
  }
  if (maybeCommit(state)) {
    advanceReads(state);
    broadcastCommit(state);
  } else if (message.from !== state.id && progress.canBumpCommit(raftLog.committed)) {
    notifyCommit(state, message.from, progress);
  }
  if (message.from === state.id) return;
  while (maybeSendAppend(state, message.from, false)) {
    // Send as many messages as the window allows.
  }
  finishTransfer(state, message);
}

/** MsgHeartbeatResp: the follower is alive and answers a read round. Sends again what may have been lost. */
export function handleHeartbeatResponse(state: RaftState, message: Message, progress: Progress): void {
  progress.isRecentlyActive = true;
  progress.isFlowPaused = false;
  if (progress.match < state.raftLog.lastIndex || progress.state === 'probe') sendAppend(state, message.from);
  acknowledgeReads(state, message);
}

/**
 * MsgNoReplica: whatever the member has acknowledged is gone. The message may be late, so the leader probes first, which
 * a replica answers as usual. If the probe gets this answer too, the member needs everything from index 1 on. Shards that
 * move have no such entry, so it gets a snapshot.
 */
export function handleNoReplica(state: RaftState, message: Message, progress: Progress): void {
  progress.isRecentlyActive = true;
  if (progress.state === 'snapshot') return;
  const answersProbe = progress.state === 'probe' && message.index === progress.next - 1;
  progress.forget(answersProbe ? 1 : progress.next);
  sendAppend(state, message.from);
}

/** The host reports that messages to `id` were lost. */
export function reportUnreachable(state: RaftState, id: NodeId): void {
  const progress = progressOf(state, id);
  if (progress === undefined) return;
  if (progress.state === 'replicate') progress.becomeProbe();
  state.log.debug?.(
    `${describeId(state.id)} failed to send message to ${describeId(id)} because it is unreachable [${describeProgress(progress)}]`,
  );
}

/** The host reports the end of sending a snapshot to `id`. */
export function reportSnapshot(state: RaftState, id: NodeId, isSuccess: boolean): void {
  const progress = progressOf(state, id);
  if (progress === undefined || progress.state !== 'snapshot') return;
  // After a failure, probing starts again from what is known to match.
  if (!isSuccess) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  state.log.debug?.(
    `${describeId(state.id)} snapshot ${isSuccess ? 'succeeded' : 'failed'}, resumed sending replication messages to ` +
      `${describeId(id)} [${describeProgress(progress)}]`,
  );
  // Wait for the follower's acknowledgement, or after a failure for the next heartbeat's answer.
  progress.isFlowPaused = true;
}

function handleRejection(state: RaftState, message: Message, progress: Progress): void {
  const self = describeId(state.id);
  const from = describeId(message.from);
  state.log.debug?.(
    `${self} received MsgAppResp(rejected, hint: (index ${message.rejectHint}, term ${message.logTerm})) from ${from} for index ${message.index}`,
  );
  let next = message.rejectHint;
  if (message.logTerm > 0) next = state.raftLog.findConflictByTerm(next, message.logTerm).index;
  if (!progress.maybeDecreaseTo(message.index, next)) return;
  state.log.debug?.(`${self} decreased progress of ${from} to [${describeProgress(progress)}]`);
  if (progress.state === 'replicate') progress.becomeProbe();
  sendAppend(state, message.from);
}

/** Progress of a member; undefined if this node is not the leader. */
function progressOf(state: RaftState, id: NodeId): Progress | undefined {
  if (state.role !== 'leader') return undefined;
  const progress = state.tracker.get(id);
  if (progress === undefined) state.log.debug?.(`${describeId(state.id)} no progress available for ${describeId(id)}`);
  return progress;
}
