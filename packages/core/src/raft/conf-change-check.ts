/**
 * Checks whether a configuration change may enter the leader's log, and computes the resulting membership. Changes
 * nothing.
 */
import { changeMembership } from './confchange/changer.js';
import { asV2, type ConfChange } from './confchange/conf-change.js';
import type { RaftState } from './raft-state.js';
import type { ConfState } from './snapshot.js';
import { confStateOfConfig } from './tracker/tracker.js';

/**
 * pending: another change may not be applied yet; there is only one at a time (thesis 4.1). joint: the joint
 * configuration must be left first. notJoint: there is no joint configuration to leave. invalid: the resulting
 * membership is not allowed, for example without voters.
 */
export interface ConfChangeProblem {
  readonly kind: 'pending' | 'joint' | 'notJoint' | 'invalid';
  readonly text: string;
}

/** The membership after a change, starting from what this replica has applied, or why the change is refused. */
export type ConfChangePreview =
  { readonly problem: ConfChangeProblem } | { readonly problem: null; readonly confState: ConfState };

/** Why `change` may not enter the log now; null if it may. */
export function confChangeProblem(state: RaftState, change: ConfChange): ConfChangeProblem | null {
  const { pendingConfIndex, raftLog } = state;
  if (pendingConfIndex > raftLog.applied) {
    const text = `possible unapplied conf change at index ${pendingConfIndex} (applied to ${raftLog.applied})`;
    return { kind: 'pending', text };
  }
  const isJoint = state.tracker.config.voters.outgoing.length > 0;
  const wantsLeave = asV2(change).changes.length === 0;
  if (isJoint && !wantsLeave) return { kind: 'joint', text: 'must transition out of joint config first' };
  if (!isJoint && wantsLeave) return { kind: 'notJoint', text: 'not in joint state; refusing empty conf change' };
  return null;
}

/** The membership after `change`, if it entered the log now. */
export function previewConfChange(state: RaftState, change: ConfChange): ConfChangePreview {
  const problem = confChangeProblem(state, change);
  if (problem !== null) return { problem };
  const result = changeMembership(state.tracker, state.raftLog.lastIndex, asV2(change));
  if (result.error !== null) return { problem: { kind: 'invalid', text: result.error } };
  return { problem: null, confState: confStateOfConfig(result.config) };
}
