/**
 * Marks a node with `leaveOnStop` as leaving, as changes of its row. The mark is special, so that the node can undo it
 * if it could not leave in time; a removal by an operator or the cluster stands. Pure.
 */
import type { NodeChange } from './changes.js';
import type { NodeRow } from './registry.js';

/** Nothing if the node is leaving already. */
export function wishToLeaveOnStop({ state }: NodeRow): NodeChange {
  return state === 'active' ? { state: 'leaving', leaveOnStop: true } : {};
}

/** Nothing if there is no such mark. */
export function takeBackLeaveOnStop(row: NodeRow): NodeChange {
  return row.leaveOnStop === true ? takeBackLeave(row) : {};
}

/** Of any kind. Nothing unless the node is leaving. */
export function takeBackLeave({ state }: NodeRow): NodeChange {
  return state === 'leaving' ? { state: 'active', leaveOnStop: undefined } : {};
}
