/** A node's position for those who have only its status. */
import { DEFAULT_KEYSPACE } from './execute.js';
import type { NodePosition, NodeStatus } from './kv-service.js';

export function positionOf({ clusterId, nodeId, shards }: NodeStatus): NodePosition {
  const shard = shards.find(({ keyspace }) => keyspace === DEFAULT_KEYSPACE);
  return { clusterId, nodeId, leader: shard?.leader, term: shard?.term ?? 0, revision: shard?.revision ?? 0 };
}
