/** HTTP requests for the cluster. The schemas have only the fields that commands show. */
import { z } from 'zod';
import type { Terminal } from '../terminal.js';
import { askAny } from './ask-any.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from './json-answer.js';
import type { HttpMethod } from './request.js';

const clusterMember = z.object({
  nodeId: z.number(),
  peerAddress: z.string(),
  clientAddress: z.string(),
  zone: z.string(),
  version: z.string(),
  state: z.string(),
  membership: z.string(),
  pin: z.string().optional(),
  isLeader: z.boolean(),
  isConnected: z.boolean(),
  gossip: z.string().optional(),
  roundTripsMs: z.record(z.string(), z.number()).optional(),
});

const clusterView = z.object({
  name: z.string(),
  wantedVoters: z.number(),
  hasAutoVoters: z.boolean().optional(),
  members: z.array(clusterMember),
  removed: z.array(z.object({ nodeId: z.number(), why: z.string() })),
});

const nodeHealth = z.object({
  nodeId: z.number(),
  isReady: z.boolean(),
  role: z.string(),
  lagEntries: z.number().optional(),
  syncMs: z.object({ p50: z.number(), p99: z.number() }).optional(),
  gossipHealthScore: z.number().optional(),
  error: z.string().optional(),
});

const nodeIds = z.array(z.number());
const dataSize = { keys: z.number(), bytes: z.number(), historyBytes: z.number(), countedBytes: z.number().optional() };

export const splitInfo = z.object({ state: z.string(), count: z.number(), reason: z.string().nullable() });

export const shardInfo = z.object({
  ...{ id: z.number(), firstSlot: z.number(), endSlot: z.number() },
  ...{ leader: z.number().nullable(), hasMajority: z.boolean(), ...dataSize },
  ...{ replicas: nodeIds, planned: nodeIds, missing: nodeIds, corrupt: nodeIds },
  ...{ unevictableBytes: z.number().optional(), isSizeUnknown: z.boolean().optional() },
  split: splitInfo.optional(),
});

export const keyspaceInfo = z.object({
  name: z.string(),
  state: z.string(),
  isSharded: z.boolean(),
  wantedReplicas: z.number(),
  quota: z.object({ maxBytes: z.number(), whenFull: z.string() }).optional(),
  cache: z.object({ hits: z.number(), misses: z.number(), evictions: z.number() }).optional(),
  splitAtBytes: z.number().optional(),
  movesLeft: z.number(),
  ...dataSize,
  shards: z.array(shardInfo),
});

const clusterHealth = z.object({
  status: z.enum(['ok', 'degraded', 'down']),
  summary: z.string(),
  nodes: z.array(nodeHealth),
  warnings: z.array(z.string()),
  problems: z.array(z.object({ code: z.string() })),
  suggestions: z.array(z.string()),
  keyspaces: z.array(keyspaceInfo),
});

const clusterHistory = z.object({
  nodes: z.array(
    z.object({
      nodeId: z.number(),
      startedMs: z.number(),
      samples: z.array(
        z.object({
          requestsPerS: z.number(),
          writesPerS: z.number(),
          requestP99Ms: z.number(),
          memoryBytes: z.number(),
        }),
      ),
      lines: z.array(
        z.object({
          atMs: z.number(),
          level: z.string(),
          message: z.string(),
          fields: z.record(z.string(), z.string()),
        }),
      ),
    }),
  ),
});

const clusterSettings = z.record(z.string(), z.string());

export type SeenMember = z.infer<typeof clusterMember>;
export type SeenCluster = z.infer<typeof clusterView>;
export type SeenHealth = z.infer<typeof clusterHealth>;
export type SeenKeyspace = z.infer<typeof keyspaceInfo>;
export type SeenHistory = z.infer<typeof clusterHistory>;

/** How much longer the command waits than the node, in milliseconds. */
const GRACE_MS = 2_000;
const READ_MS = 5_000;
/** The same as the node's default. */
export const CHANGE_MS = 30_000;

export async function fetchMembers(terminal: Terminal, flags: ConnectionFlags): Promise<ShownAnswer<SeenCluster>> {
  return askCluster(terminal, flags, 'GET', '/cluster/members', clusterView);
}

export async function fetchHealth(terminal: Terminal, flags: ConnectionFlags): Promise<ShownAnswer<SeenHealth>> {
  const query = flags.timeout === undefined ? '' : `?timeout=${flags.timeout}`;
  return askCluster(terminal, flags, 'GET', `/cluster/health${query}`, clusterHealth);
}

/** Fetches each node's history for the last hour. */
export async function fetchHistory(terminal: Terminal, flags: ConnectionFlags): Promise<SeenHistory> {
  return (await askCluster(terminal, flags, 'GET', '/cluster/history', clusterHistory)).shown;
}

/** Fetches the settings by name, formatted for people. */
export async function fetchSettings(
  terminal: Terminal,
  flags: ConnectionFlags,
): Promise<ShownAnswer<Readonly<Record<string, string>>>> {
  return askCluster(terminal, flags, 'GET', '/cluster/settings', clusterSettings);
}

/** Makes a change and waits until it is done. Resolves with the answer. */
export async function changeCluster(
  terminal: Terminal,
  flags: ConnectionFlags,
  verb: string,
  query: Readonly<Record<string, number | string | undefined>>,
): Promise<unknown> {
  return (await askCluster(terminal, flags, 'PUT', withQuery(`/cluster/${verb}`, query), z.looseObject({}))).raw;
}

/** Leaves out undefined values. */
export function withQuery(
  path: string,
  query: Readonly<Record<string, boolean | number | string | undefined>>,
): string {
  const given = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return given.length === 0 ? path : `${path}?${given.join('&')}`;
}

/** Asks the first endpoint that answers. Any method but GET is a change, and gets the time for one. */
export async function askCluster<T>(
  terminal: Terminal,
  flags: ConnectionFlags,
  method: HttpMethod,
  target: string,
  schema: z.ZodType<T>,
): Promise<ShownAnswer<T>> {
  const waitMs = (flags.timeout ?? (method === 'GET' ? READ_MS : CHANGE_MS)) + GRACE_MS;
  const answer = await askAny(readEndpoints(flags, terminal.env), { method, target, waitMs });
  return readShown(answer, schema, unexpectedAnswer(target));
}
