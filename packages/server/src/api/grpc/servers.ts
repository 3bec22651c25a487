/** GetServers: the nodes as this one knows them, with their roles in one keyspace. */
import type { Init } from '@kvorum/protocol';
import { type GetServersResponse, type Server, ServerRole } from '@kvorum/protocol/kvorum/v1/servers.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { MemberStatus, ShardStatus } from '../../service/kv-service.js';
import { type KeyspaceView, operations } from '../../service/operations.js';
import type { MethodCall } from './method-row.js';

/** Fails on a node without a cluster, because another one may know more. */
export async function getServers(keyspace: string, call: MethodCall): Promise<Init<GetServersResponse>> {
  const view = await call.execute(operations.findKeyspace, keyspace, {});
  const status = call.info.status();
  const own = status.shards.find((each) => each.keyspace === DEFAULT_KEYSPACE);
  const shard = view ?? own;
  return {
    servers: status.members.map((member) =>
      serverOf(member, view === undefined ? roleOf(member, own) : roleIn(view, member)),
    ),
    clusterId: BigInt(`0x${status.clusterId}`),
    term: shard?.term ?? 0,
    historyId: shard?.historyId ?? 0,
    featureLevel: shard?.featureLevel ?? 0,
  };
}

function serverOf(member: MemberStatus, role: number): Init<Server> {
  return {
    id: String(member.nodeId),
    rpcAddr: member.clientAddress ?? '',
    isLeader: role === ServerRole.LEADER,
    role,
    zone: member.zone,
    version: member.version,
    isConnected: member.isConnected,
  };
}

function roleIn({ leader, voters, learners }: KeyspaceView, { nodeId }: MemberStatus): number {
  if (nodeId === leader) return ServerRole.LEADER;
  if (voters.includes(nodeId)) return ServerRole.FOLLOWER;
  return learners.includes(nodeId) ? ServerRole.LEARNER : ServerRole.NO_REPLICA;
}

function roleOf({ isLeader, membership }: MemberStatus, shard: ShardStatus | undefined): number {
  if (isLeader) return ServerRole.LEADER;
  if (shard === undefined || membership === 'none') return ServerRole.ROLE_UNKNOWN;
  return membership === 'learner' ? ServerRole.LEARNER : ServerRole.FOLLOWER;
}
