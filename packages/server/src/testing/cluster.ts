/**
 * Clusters of real nodes in one process, for tests: real sockets on free ports, disk in a temporary directory or in
 * memory.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from '../node/server.js';
import { type StartOptions, startServer } from '../node/start.js';
import type { StartDeps } from '../node/start-deps.js';
import { freePorts } from './free-ports.js';

export interface TestCluster {
  readonly nodes: Map<number, Server>;
  /** The leader of the default keyspace once one is known to all running nodes. */
  leader(): Promise<Server>;
  followers(): Promise<Server[]>;
  /** Dependencies of the nodes started from now on. */
  depsOf: (id: number) => StartDeps;
  /** Starts a node that is not running. */
  start(id: number): Promise<Server>;
  /** Closes one node. */
  stop(id: number): Promise<void>;
  dataDir(id: number): string;
  close(): Promise<void>;
}

/** Timings with elections within some 100 ms. */
export const fastTimings = { heartbeatMs: 20, electionTimeoutMs: 100 } as const;

export async function startCluster(
  size: number,
  options: StartOptions = {},
  deps: StartDeps | ((id: number) => StartDeps) = {},
  optionsOf: (id: number) => StartOptions = () => ({}),
): Promise<TestCluster> {
  const root = await mkdtemp(join(tmpdir(), 'kvorum-test-'));
  const ports = await freePorts(size);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const nodes = new Map<number, Server>();
  const dataDir = (id: number): string => join(root, `node-${id}`);
  const start = async (id: number): Promise<Server> => {
    const node = await startServer(
      {
        nodeId: id,
        peers,
        dataDir: dataDir(id),
        clientAddress: 'off',
        diskReserveBytes: 0,
        walSegmentBytes: 1 << 20,
        ...fastTimings,
        ...options,
        ...optionsOf(id),
      },
      cluster.depsOf(id),
    );
    nodes.set(id, node);
    return node;
  };
  const electionsMs = 10_000 + 6 * Number(options.electionTimeoutMs ?? fastTimings.electionTimeoutMs);
  const cluster: TestCluster = {
    depsOf: (id) => (typeof deps === 'function' ? deps(id) : deps),
    nodes,
    dataDir,
    start,
    async stop(id) {
      const node = nodes.get(id);
      nodes.delete(id);
      await node?.close();
    },
    leader: () => waitFor(() => agreedLeader(nodes), 'a leader that all nodes know', { timeoutMs: electionsMs }),
    async followers() {
      const leader = await cluster.leader();
      return [...nodes.values()].filter((node) => node !== leader);
    },
    async close() {
      await Promise.all([...nodes.values()].map((node) => node.close()));
      await rm(root, { recursive: true, force: true });
    },
  };
  await Promise.all(ports.map((_, i) => start(i + 1)));
  return cluster;
}

function agreedLeader(nodes: ReadonlyMap<number, Server>): Server | undefined {
  const leaders = new Set([...nodes.values()].map((node) => defaultShardOf(node).leader));
  const [leader] = leaders;
  if (leaders.size !== 1 || leader === undefined) return undefined;
  const node = nodes.get(leader);
  return node !== undefined && defaultShardOf(node).role === 'leader' ? node : undefined;
}

/** The default keyspace's shard in a node's status. */
export function defaultShardOf(node: Server) {
  const shard = node.status().shards.find(({ keyspace }) => keyspace === 'default');
  if (shard === undefined) throw new Error('no default shard');
  return shard;
}
