/** Warnings for the bounded resources that clients can fill, also after they have died. Pure. */
import { LEASES_MAX } from '@kvorum/core/kv/leases.js';
import { SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import { LIVE_STREAMS_MAX, WATCH_STREAMS_MAX } from '../api/http/limits.js';
import { inKeyspaces } from '../cluster/health/words.js';
import { WATCHES_MAX } from '../service/watch/limits.js';

/** A resource is nearly full from this part of its limit on. */
const NEARLY_FULL = 0.9;

/** How many of each are in use. */
export type Usage = Readonly<Record<keyof ReturnType<typeof resourcesOf>, number>>;

/** @param connectionsMax the node's option `maxConnections` */
export function nearlyFullWarnings(usage: Partial<Usage>, connectionsMax: number): readonly string[] {
  const used: Readonly<Partial<Record<string, number>>> = usage;
  return Object.entries(resourcesOf(connectionsMax)).flatMap(([key, { name, max, advice }]) => {
    const count = used[key] ?? 0;
    return count >= max * NEARLY_FULL ? [`${count} of ${max} ${name} are in use. At the limit, ${advice}`] : [];
  });
}

interface CountedShard {
  /** Of its keyspace. */
  readonly name: string;
  readonly machine: { readonly sessionCount: number; readonly leaseCount: number } | undefined;
}

/** The same for what each shard has a limit of: one sentence for each resource, with the count of the fullest shard. */
export function fullShardWarnings(shards: readonly CountedShard[]): readonly string[] {
  return shardResources.flatMap(({ field, name, max, advice }) => {
    const countOf = ({ machine }: CountedShard): number => machine?.[field] ?? 0;
    const full = shards.filter((shard) => countOf(shard) >= max * NEARLY_FULL).sort((a, b) => countOf(b) - countOf(a));
    const [fullest] = full;
    if (fullest === undefined) return [];
    const flag = fullest.name === 'default' ? '' : ` --keyspace ${fullest.name}`;
    return `${countOf(fullest)} of ${max} ${name} are in use${inKeyspaces(full)}. At the limit, ${advice(flag)}`;
  });
}

const shardResources = [
  {
    field: 'sessionCount',
    name: 'client sessions',
    max: SESSIONS_MAX,
    advice: () =>
      'each new client ends the session that was idle longest. Use one client for many requests, and call close() before a program ends',
  },
  {
    field: 'leaseCount',
    name: 'leases',
    max: LEASES_MAX,
    advice: (flag: string) =>
      `new leases and locks are refused. Revoke those that are not needed; to see them: kvorum lease ls${flag}`,
  },
] as const;

function resourcesOf(connectionsMax: number) {
  return {
    connections: {
      name: 'client connections',
      max: connectionsMax,
      advice: 'new connections are closed. Close clients that are not needed, or raise maxConnections',
    },
    watches: {
      name: 'watches',
      max: WATCHES_MAX,
      advice: 'new watches are refused. Close those that are not needed, or watch a prefix instead of many keys',
    },
    httpWatches: {
      name: 'watches over HTTP',
      max: WATCH_STREAMS_MAX,
      advice: 'new ones are refused. Close those that are not needed, or watch over gRPC',
    },
    dashboards: {
      name: 'dashboard connections',
      max: LIVE_STREAMS_MAX,
      advice: 'further dashboards stay empty. Close browser tabs that are not needed',
    },
  };
}
