/**
 * When a replica of a placed shard may begin and end. A node can leave a shard and return under the same Raft id. If it
 * forgot what it had acknowledged, a stale member could win its vote, and committed writes would be lost. Pure.
 *
 * 1. No replica, no vote. A node without a replica answers only "no replica", and only to a leader. The leader forgets
 *    what the node had acknowledged and probes it, because the answer may be late. After the same answer to the probe,
 *    it sends a snapshot.
 * 2. A replica begins with state: a snapshot that lists the node and is newer than its tombstone. Only a founder
 *    without any record of the shard starts from the row's origin. No placed shard has an entry 1, so a new member
 *    always needs a snapshot.
 * 3. Deleting needs proof from the shard: a member's applied configuration without this node, at a position that is not
 *    older than the end of this replica's log. The only exception is a shard that has ended.
 * 4. The tombstone comes first (`replica-storage.ts`). It keeps that position, the term and the vote in the write-ahead
 *    log until the shard has ended. The store is removed afterwards; after a crash, the next start removes the rest.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import type { Snapshot } from '@kvorum/core/raft/snapshot.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import type { AppliedMembers } from '../../membership/calls/call-table.js';
import type { ShardRow } from '../../registry/placement.js';
import { memberKind } from '../../shard/configuration/membership.js';
import { isOlder } from '../../shard/log/log-order.js';
import type { LogPosition, Tombstone } from '../../storage/wal/wal.js';

/**
 * Rule 1: no replica, no vote. Only a leader gets an answer, and none that is known to be deposed: the answers would
 * keep it from stepping down.
 */
export function answersNoReplica({ type, term }: Message, tombstone: Tombstone | undefined): boolean {
  if (type !== 'MsgApp' && type !== 'MsgHeartbeat') return false;
  return tombstone === undefined || term >= Math.max(tombstone.term, tombstone.position.term);
}

/** Rule 2, for founders. `hasRecord`: the log has a replica of the shard, or its tombstone. */
export function mayFound(
  { founders, holders }: Pick<ShardRow, 'founders' | 'holders'>,
  nodeId: number,
  hasRecord: boolean,
): boolean {
  return !hasRecord && founders.includes(nodeId) && holders.includes(nodeId);
}

/** Rule 2, for all others: the snapshot includes everything that this node has ever acknowledged. */
export function mayBeginFrom(snapshot: Snapshot, nodeId: number, tombstone: Tombstone | undefined): boolean {
  if (memberKind(snapshot.confState, nodeId) === 'none') return false;
  return tombstone === undefined || isOlder(tombstone.position, snapshot);
}

/** Rule 3. An answer from before the end of this log says nothing: a later entry may have added the node again. */
export function provesRemoval(applied: AppliedMembers, nodeId: number, logEnd: LogPosition): boolean {
  return !applied.members.includes(nodeId) && !isOlder(applied, logEnd);
}

/** Rule 4: a replica that returns has its old term and vote, so it never votes twice in a term. */
export function hardStateAfter(tombstone: Tombstone | undefined): HardState {
  return { term: tombstone?.term ?? 0, vote: tombstone?.vote ?? 0, commit: 0 };
}
