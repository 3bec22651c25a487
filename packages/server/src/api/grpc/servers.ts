/** GetServers and GetShards: the nodes as this one knows them, with their roles in one keyspace. */
import { type Init, slotCount } from '@kvorum/protocol';
import {
  type GetServersRequest,
  type GetServersResponse,
  type GetShardsResponse,
  type Server,
  ServerRole,
} from '@kvorum/protocol/kvorum/v1/servers.js';
import { originalSlotsOf } from '../../registry/placement.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { MemberStatus, NodeStatus, ShardStatus } from '../../service/kv-service.js';
import { type KeyspaceView, operations, type ShardView } from '../../service/operations/operations.js';
import type { MethodCall } from './method-row.js';

/** Fails on a node without a cluster, because another one may know more. */
export async function getServers(keyspace: string, call: MethodCall): Promise<Init<GetServersResponse>> {
  const view = await call.execute(operations.findKeyspace, keyspace, {});
  return serversOf(view, call.info.status());
}

export async function getShards(
  { keyspace, followsSplits }: GetServersRequest,
  call: MethodCall,
): Promise<Init<GetShardsResponse>> {
  const view = await call.execute(operations.findKeyspace, keyspace, {});
  const status = call.info.status();
  const { servers, clusterId, featureLevel, historyId, isCache } = serversOf(view, status);
  const all = view?.shards ?? [defaultShard(status)];
  const shards = (followsSplits ? all : originalShards(all)).map(({ id, slots, term, leader, voters }) => ({
    id,
    firstSlot: slots[0],
    endSlot: slots[1],
    term,
    leader: String(leader ?? ''),
    replicas: [...new Set(voters)].map(String),
  }));
  return { servers, clusterId, featureLevel, historyId, isCache, isSharded: view?.isSharded === true, shards };
}

/** Such a caller opens a session for each range that it sees, and each is opened in a whole original range. */
function originalShards(shards: readonly ShardView[]): readonly ShardView[] {
  return shards
    .filter((shard) => shard.slots[0] === originalSlotsOf(shard)[0])
    .map((shard) => ({ ...shard, slots: originalSlotsOf(shard) }));
}

/** Learners of `default` answer without forwarding, too. */
function defaultShard(status: NodeStatus): ShardView {
  const { shard: id = 0, term = 0, leader } = ownShard(status) ?? {};
  const voters = status.members.filter(({ membership }) => membership !== 'none').map(({ nodeId }) => nodeId);
  return { id, slots: [0, slotCount], term, leader, voters };
}

function ownShard({ shards }: NodeStatus): ShardStatus | undefined {
  return shards.find(({ keyspace }) => keyspace === DEFAULT_KEYSPACE);
}

function serversOf(view: KeyspaceView | undefined, status: NodeStatus): Init<GetServersResponse> {
  const own = ownShard(status);
  const shard = view ?? own;
  return {
    servers: status.members.map((member) =>
      serverOf(member, view === undefined ? roleOf(member, own) : roleIn(view, member)),
    ),
    clusterId: BigInt(`0x${status.clusterId}`),
    term: shard?.term ?? 0,
    historyId: shard?.historyId ?? 0,
    featureLevel: shard?.featureLevel ?? 0,
    isCache: view?.isCache === true,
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
