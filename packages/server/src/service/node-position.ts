/** A node's position for those who have only its status, and how long that may lack a leader. */
import { DEFAULT_KEYSPACE } from './execute.js';
import type { NodePosition, NodeStatus } from './kv-service.js';

/** A node expects a leader for this many election timeouts. That is enough for an election with one split vote. */
export const LEADER_EXPECTED_TIMEOUTS = 3;

export function positionOf({ clusterId, nodeId, shards }: NodeStatus): NodePosition {
  const shard = shards.find(({ keyspace }) => keyspace === DEFAULT_KEYSPACE);
  return { clusterId, nodeId, leader: shard?.leader, term: shard?.term ?? 0, revision: shard?.revision ?? 0 };
}
