/** Warnings for the bounded resources that clients can fill, also after they have died. Pure. */
import { SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import type { Shares } from '@kvorum/core/kv/shares.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Warning } from '../env/warnings.js';
import { inKeyspaces } from '../cluster/health/words.js';
import type { Rights } from '../rights/rights.js';
import { largestUser, warnWithUser } from './largest-user.js';

/** A resource is nearly full from this part of its limit on. */
const NEARLY_FULL = 0.9;

interface Used {
  readonly shares: Shares;
  /** Default for both: those of `shares`. */
  readonly count?: number;
  readonly max?: number;
}

export type Usage = Readonly<Partial<Record<keyof typeof resources, Used>>>;

export function nearlyFullWarnings(usage: Usage, rights: Rights): readonly Warning[] {
  const byKey: Readonly<Partial<Record<string, Used>>> = usage;
  return Object.entries(resources).flatMap(([key, { code, name, advice }]) => {
    const used = byKey[key];
    if (used === undefined) return [];
    const { shares, count = shares.total, max = shares.limit } = used;
    if (count < max * NEARLY_FULL) return [];
    // Most connections may have no user.
    const largest = shares.total > max / 2 ? largestUser(rights, shares) : '';
    return warnWithUser(code, `${count} of ${max} ${name} are in use. At the limit, ${advice}`, largest);
  });
}

type Counts = Pick<StateMachine, 'sessionCount' | 'leaseCount' | 'leaseShares'>;

interface CountedShard {
  /** Of its keyspace. */
  readonly name: string;
  readonly machine: Counts | undefined;
}

/** The same for what each shard has a limit of: one sentence for each resource, with the count of the fullest shard. */
export function fullShardWarnings(shards: readonly CountedShard[], rights: Rights): readonly Warning[] {
  return shardResources.flatMap(({ usedIn, code, name, advice }) => {
    const full = shards
      .flatMap(({ name, machine }) => (machine === undefined ? [] : { name, ...usedIn(machine) }))
      .filter(({ count, max }) => count >= max * NEARLY_FULL)
      .sort((a, b) => b.count - a.count);
    const [fullest] = full;
    if (fullest === undefined) return [];
    const flag = fullest.name === 'default' ? '' : ` --keyspace ${fullest.name}`;
    const { count, max, shares } = fullest;
    const largest = shares && largestUser(rights, shares, (owner) => `kvorum lease revoke --owner ${owner}${flag}`);
    return warnWithUser(
      code,
      `${count} of ${max} ${name} are in use${inKeyspaces(full)}. At the limit, ${advice(flag)}`,
      largest,
    );
  });
}

const shardResources = [
  {
    usedIn: ({ sessionCount }: Counts) => ({ count: sessionCount, max: SESSIONS_MAX, shares: undefined }),
    code: 'MANY_SESSIONS',
    name: 'client sessions',
    advice: () =>
      'each new client ends the session that was idle longest. Use one client for many requests, and call close() before a program ends',
  },
  {
    usedIn: ({ leaseCount, leaseShares: shares }: Counts) => ({ count: leaseCount, max: shares.limit, shares }),
    code: 'MANY_LEASES',
    name: 'leases',
    advice: (flag: string) =>
      `new leases and locks are refused. Revoke those that are not needed; to see them: kvorum lease ls${flag}`,
  },
] as const;

const resources = {
  connections: {
    code: 'MANY_CONNECTIONS',
    name: 'client connections',
    advice: 'new connections are closed. Close clients that are not needed, or raise maxConnections',
  },
  watches: {
    code: 'MANY_WATCHES',
    name: 'watches',
    advice: 'new watches are refused. Close those that are not needed, or watch a prefix instead of many keys',
  },
  httpWatches: {
    code: 'MANY_WATCHES',
    name: 'watches over HTTP',
    advice: 'new ones are refused. Close those that are not needed, or watch over gRPC',
  },
  dashboards: {
    code: 'MANY_CONNECTIONS',
    name: 'dashboard connections',
    advice: 'further dashboards stay empty. Close browser tabs that are not needed',
  },
} as const;
