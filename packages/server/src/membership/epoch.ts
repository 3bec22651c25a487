/**
 * Numbers of a cluster's epochs. Pure.
 *
 * Two survivors may each be recovered by mistake. The results have the same cluster id and node ids, so the epoch must
 * differ to keep their logs apart. That is why its last digits are the id of the node that began it.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { nodeIdMax } from '../options/option-table.js';

/** Above every node id, and easy to read: 200,004 is the second recovery, by node 4. */
const RECOVERY_STEP = 100_000;

/** The epoch that node `nodeId` begins after `newest`, which is 1 for a cluster that was never recovered. */
export function nextEpoch(newest: number, nodeId: number): number {
  assert(nodeId <= nodeIdMax && nodeIdMax < RECOVERY_STEP, 'the last digits have room for each node id');
  return (recoveriesUntil(newest) + 1) * RECOVERY_STEP + nodeId;
}

/** Whether both epochs follow the same one: there are two clusters now. */
export function areRivals(one: number, other: number): boolean {
  return one !== other && recoveriesUntil(one) === recoveriesUntil(other);
}

function recoveriesUntil(epoch: number): number {
  return Math.floor(epoch / RECOVERY_STEP);
}
