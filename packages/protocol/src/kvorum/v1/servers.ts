// Generated from kvorum/v1/servers.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export const ServerRole = {
  /** Unknown to this node. */
  ROLE_UNKNOWN: 0,
  LEADER: 1,
  /** Votes, and is not the leader. */
  FOLLOWER: 2,
  /** Has all data and serves requests, but does not vote. In other keyspaces than `default`, it forwards them. */
  LEARNER: 3,
  /** Has no replica of the keyspace, and forwards its requests to a node that has one. */
  NO_REPLICA: 4,
} as const;

export interface GetServersRequest {
  /** The keyspace whose leader and replicas are returned; empty means `default`. */
  readonly keyspace: string;
  /**
   * For GetShards: the caller expects ranges to split. Otherwise it gets the ranges that the keyspace was created or
   * restored with, each with the id, leader and replicas of its first shard.
   */
  readonly followsSplits: boolean;
}

const emptyGetServersRequest: GetServersRequest = {
  keyspace: '',
  followsSplits: false,
};

export function encodeGetServersRequest(message: Init<GetServersRequest>): Uint8Array {
  return sharedWriter.encode(message, writeGetServersRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetServersRequest(writer: ProtoWriter, message: Init<GetServersRequest>): void {
  if (message.followsSplits) writer.bool(32, message.followsSplits);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeGetServersRequest(bytes: Uint8Array): GetServersRequest {
  return readGetServersRequest(new ProtoReader(bytes));
}

export function readGetServersRequest(reader: ProtoReader, base: GetServersRequest = emptyGetServersRequest): GetServersRequest {
  let keyspace = base.keyspace;
  let followsSplits = base.followsSplits;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 32: followsSplits = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, followsSplits };
}

export interface GetServersResponse {
  readonly servers: readonly Server[];
  /** A random id, chosen when the cluster was created. */
  readonly clusterId: bigint;
  /** The term of the leader in this answer. If two answers differ, the one with the higher term is newer. */
  readonly term: number;
  /**
   * The feature level that all nodes of the cluster support; 0 if unknown. Below 3, a node may not support leases and
   * expiring keys, and may write such a key without expiry.
   */
  readonly featureLevel: number;
  /**
   * A random id that changes when the cluster is restored, recovered or emptied; 0 if this node knows none yet. Send it
   * as the metadata `kvorum-history-id`: another history then refuses the call with the code HISTORY_CHANGED. Each
   * keyspace has its own id; one that is dropped and created again gets a new one.
   */
  readonly historyId: number;
  /** Whether the keyspace evicts keys when it is full, so that a key can end before its time to live. */
  readonly isCache: boolean;
}

const emptyGetServersResponse: GetServersResponse = {
  servers: [],
  clusterId: 0n,
  term: 0,
  featureLevel: 0,
  historyId: 0,
  isCache: false,
};

export function encodeGetServersResponse(message: Init<GetServersResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGetServersResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetServersResponse(writer: ProtoWriter, message: Init<GetServersResponse>): void {
  if (message.isCache) writer.bool(64, message.isCache);
  if (message.historyId) writer.uint64Number(40, message.historyId);
  if (message.featureLevel) writer.uint32(32, message.featureLevel);
  if (message.term) writer.uint64Number(24, message.term);
  if (message.clusterId) writer.fixed64(17, message.clusterId);
  if (message.servers) writer.messages(10, message.servers, writeServer);
}

export function decodeGetServersResponse(bytes: Uint8Array): GetServersResponse {
  return readGetServersResponse(new ProtoReader(bytes));
}

export function readGetServersResponse(reader: ProtoReader, base: GetServersResponse = emptyGetServersResponse): GetServersResponse {
  const servers: Server[] = base === emptyGetServersResponse ? [] : (base.servers as Server[]);
  let clusterId = base.clusterId;
  let term = base.term;
  let featureLevel = base.featureLevel;
  let historyId = base.historyId;
  let isCache = base.isCache;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: servers.push(reader.item().message(readServer)); break;
      case 17: clusterId = reader.fixed64(); break;
      case 24: term = reader.uint64Number(); break;
      case 32: featureLevel = reader.uint32(); break;
      case 40: historyId = reader.uint64Number(); break;
      case 64: isCache = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { servers, clusterId, term, featureLevel, historyId, isCache };
}

/** The fields that GetServersResponse also has mean the same. */
export interface GetShardsResponse {
  readonly servers: readonly Server[];
  readonly clusterId: bigint;
  readonly featureLevel: number;
  readonly historyId: number;
  /** Whether keys have slots. If not, there is one shard, and requests can combine any keys. */
  readonly isSharded: boolean;
  /** In the order of their slots. */
  readonly shards: readonly Shard[];
  readonly isCache: boolean;
}

const emptyGetShardsResponse: GetShardsResponse = {
  servers: [],
  clusterId: 0n,
  featureLevel: 0,
  historyId: 0,
  isSharded: false,
  shards: [],
  isCache: false,
};

export function encodeGetShardsResponse(message: Init<GetShardsResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGetShardsResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetShardsResponse(writer: ProtoWriter, message: Init<GetShardsResponse>): void {
  if (message.isCache) writer.bool(64, message.isCache);
  if (message.shards) writer.messages(58, message.shards, writeShard);
  if (message.isSharded) writer.bool(48, message.isSharded);
  if (message.historyId) writer.uint64Number(40, message.historyId);
  if (message.featureLevel) writer.uint32(32, message.featureLevel);
  if (message.clusterId) writer.fixed64(17, message.clusterId);
  if (message.servers) writer.messages(10, message.servers, writeServer);
}

export function decodeGetShardsResponse(bytes: Uint8Array): GetShardsResponse {
  return readGetShardsResponse(new ProtoReader(bytes));
}

export function readGetShardsResponse(reader: ProtoReader, base: GetShardsResponse = emptyGetShardsResponse): GetShardsResponse {
  const servers: Server[] = base === emptyGetShardsResponse ? [] : (base.servers as Server[]);
  let clusterId = base.clusterId;
  let featureLevel = base.featureLevel;
  let historyId = base.historyId;
  let isSharded = base.isSharded;
  const shards: Shard[] = base === emptyGetShardsResponse ? [] : (base.shards as Shard[]);
  let isCache = base.isCache;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: servers.push(reader.item().message(readServer)); break;
      case 17: clusterId = reader.fixed64(); break;
      case 32: featureLevel = reader.uint32(); break;
      case 40: historyId = reader.uint64Number(); break;
      case 48: isSharded = reader.bool(); break;
      case 58: shards.push(reader.item().message(readShard)); break;
      case 64: isCache = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { servers, clusterId, featureLevel, historyId, isSharded, shards, isCache };
}

/** A key's slot is the CRC16 of its {tag}, or else of the whole key, modulo 16,384, as in Redis Cluster. */
export interface Shard {
  /** Changes when the shard is recovered or split. */
  readonly id: number;
  readonly firstSlot: number;
  /** The term of `leader`; 0 if no replica has answered. */
  readonly term: number;
  /** The slot after its last one. */
  readonly endSlot: number;
  /** The id of a server; empty if unknown. */
  readonly leader: string;
  /** The ids of the servers that answer without forwarding. */
  readonly replicas: readonly string[];
}

const emptyShard: Shard = {
  id: 0,
  firstSlot: 0,
  term: 0,
  endSlot: 0,
  leader: '',
  replicas: [],
};

export function encodeShard(message: Init<Shard>): Uint8Array {
  return sharedWriter.encode(message, writeShard);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeShard(writer: ProtoWriter, message: Init<Shard>): void {
  if (message.replicas) writer.list(50, message.replicas);
  if (message.leader) writer.string(42, message.leader);
  if (message.endSlot) writer.uint32(32, message.endSlot);
  if (message.term) writer.uint64Number(24, message.term);
  if (message.firstSlot) writer.uint32(16, message.firstSlot);
  if (message.id) writer.uint64Number(8, message.id);
}

export function decodeShard(bytes: Uint8Array): Shard {
  return readShard(new ProtoReader(bytes));
}

export function readShard(reader: ProtoReader, base: Shard = emptyShard): Shard {
  let id = base.id;
  let firstSlot = base.firstSlot;
  let term = base.term;
  let endSlot = base.endSlot;
  let leader = base.leader;
  const replicas: string[] = base === emptyShard ? [] : (base.replicas as string[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: id = reader.uint64Number(); break;
      case 16: firstSlot = reader.uint32(); break;
      case 24: term = reader.uint64Number(); break;
      case 32: endSlot = reader.uint32(); break;
      case 42: leader = reader.string(); break;
      case 50: replicas.push(reader.item().string()); break;
      default: reader.skip(tag);
    }
  }
  return { id, firstSlot, term, endSlot, leader, replicas };
}

export interface Server {
  /** The node's id, in decimal digits. */
  readonly id: string;
  /** The node's address for clients, host:port; empty if unknown. */
  readonly rpcAddr: string;
  /** True for at most one node. */
  readonly isLeader: boolean;
  readonly role: number;
  /** The configured zone; may be empty. */
  readonly zone: string;
  /** The node's version of kvorum; empty if unknown. */
  readonly version: string;
  /** Whether the node that answered is connected to this one, or is this one. */
  readonly isConnected: boolean;
}

const emptyServer: Server = {
  id: '',
  rpcAddr: '',
  isLeader: false,
  role: 0,
  zone: '',
  version: '',
  isConnected: false,
};

export function encodeServer(message: Init<Server>): Uint8Array {
  return sharedWriter.encode(message, writeServer);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeServer(writer: ProtoWriter, message: Init<Server>): void {
  if (message.isConnected) writer.bool(56, message.isConnected);
  if (message.version) writer.string(50, message.version);
  if (message.zone) writer.string(42, message.zone);
  if (message.role) writer.int32(32, message.role);
  if (message.isLeader) writer.bool(24, message.isLeader);
  if (message.rpcAddr) writer.string(18, message.rpcAddr);
  if (message.id) writer.string(10, message.id);
}

export function decodeServer(bytes: Uint8Array): Server {
  return readServer(new ProtoReader(bytes));
}

export function readServer(reader: ProtoReader, base: Server = emptyServer): Server {
  let id = base.id;
  let rpcAddr = base.rpcAddr;
  let isLeader = base.isLeader;
  let role = base.role;
  let zone = base.zone;
  let version = base.version;
  let isConnected = base.isConnected;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: id = reader.string(); break;
      case 18: rpcAddr = reader.string(); break;
      case 24: isLeader = reader.bool(); break;
      case 32: role = reader.int32(); break;
      case 42: zone = reader.string(); break;
      case 50: version = reader.string(); break;
      case 56: isConnected = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { id, rpcAddr, isLeader, role, zone, version, isConnected };
}
