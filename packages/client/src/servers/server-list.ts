/** The servers of a cluster, as GetServers returns them. */
import { type GetServersResponse, type Server, ServerRole, type Shard } from '@kvorum/protocol/kvorum/v1/servers.js';
import type { ServerInfo } from './endpoint.js';

/** The servers in one term. */
export interface ServerList {
  readonly servers: readonly ServerInfo[];
  /** Ids of servers whose address is unknown, because the server that answered has not met them since it started. */
  readonly unmet: readonly string[];
  readonly clusterId: bigint;
  readonly term: number;
  /** 0 if the server knows none. */
  readonly historyId: number;
  /** Only in a sharded keyspace, in which the shards have leaders and terms, and the servers have none. */
  readonly shards?: readonly Shard[];
}

/** The answer to GetServers, with the shards if the keyspace is sharded. */
export type ServersResponse = GetServersResponse & Pick<ServerList, 'shards'>;

export const emptyServerList: ServerList = { servers: [], unmet: [], clusterId: 0n, term: 0, historyId: 0 };

/**
 * Leaves out servers without an address. A connected server without one has none for clients; for others it may just be
 * unknown.
 */
export function serverListOf({ servers, clusterId, term, historyId, shards }: ServersResponse): ServerList {
  const reachable = servers.filter(({ rpcAddr }) => rpcAddr !== '').map(serverInfo);
  const unmet = servers.filter(({ rpcAddr, isConnected }) => rpcAddr === '' && !isConnected).map(({ id }) => id);
  return { servers: reachable, unmet, clusterId, term, historyId, ...(shards && { shards }) };
}

/**
 * Returns the newer of two lists: the one with the higher term. A term has only one leader, so a known leader stays
 * known if a server has not heard of it. Known addresses also stay if a server has only just started. A list from
 * another cluster is ignored, because an address may now belong to someone else.
 */
export function newerList(known: ServerList, received: ServerList): ServerList {
  if (known.servers.length === 0) return received;
  if (isOtherCluster(known, received) || received.term < known.term || received.servers.length === 0) return known;
  const answer = withKnownAddresses(known, received);
  if (answer.term > known.term || hasLeader(answer)) return answer;
  const leader = known.servers.find(({ isLeader }) => isLeader);
  if (leader === undefined) return answer;
  return { ...answer, servers: answer.servers.map((server) => (server.id === leader.id ? asLeader(server) : server)) };
}

/** The list with another leader, as named in an error. */
export function withLeader(known: ServerList, address: string): ServerList {
  const leader = known.servers.find((server) => server.address === address);
  if (leader === undefined || leader.isLeader) return known;
  const servers = known.servers.map((server) => (server === leader ? asLeader(server) : asFollower(server)));
  return { ...known, servers };
}

function withKnownAddresses(known: ServerList, received: ServerList): ServerList {
  const kept = known.servers.filter(({ id }) => received.unmet.includes(id));
  if (kept.length === 0) return received;
  return {
    ...received,
    servers: [...received.servers, ...kept.map((server) => ({ ...asFollower(server), isConnected: false }))],
    unmet: received.unmet.filter((id) => kept.every((server) => server.id !== id)),
  };
}

export function hasLeader({ servers, shards }: ServerList): boolean {
  return shards?.some(({ leader }) => leader !== '') ?? servers.some(({ isLeader }) => isLeader);
}

export function isOtherCluster(known: ServerList, answer: ServerList): boolean {
  return known.clusterId !== 0n && answer.clusterId !== 0n && known.clusterId !== answer.clusterId;
}

function asLeader(server: ServerInfo): ServerInfo {
  return { ...server, isLeader: true, role: 'leader' };
}

function asFollower(server: ServerInfo): ServerInfo {
  return server.isLeader ? { ...server, isLeader: false, role: 'follower' } : server;
}

function serverInfo({ id, rpcAddr, isLeader, role, zone, version, isConnected }: Server): ServerInfo {
  return { id, address: rpcAddr, isLeader, role: roleOf(role), zone, version, isConnected };
}

function roleOf(role: number): ServerInfo['role'] {
  if (role === ServerRole.LEADER) return 'leader';
  if (role === ServerRole.FOLLOWER) return 'follower';
  if (role === ServerRole.NO_REPLICA) return 'none';
  return role === ServerRole.LEARNER ? 'learner' : 'unknown';
}
