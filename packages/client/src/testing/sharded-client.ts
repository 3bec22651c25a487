/** A client of a sharded keyspace on real nodes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { slotOf } from '@kvorum/protocol';
import type { Channel, ClientDeps } from '../base/deps.js';
import type { Client } from '../client.js';
import { realCluster } from './real-cluster.js';

export const PATIENCE_MS = 60_000;
export const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${1_000 + at}`);
const lost = (): Error => Object.assign(new Error('lost'), { code: 14, delivery: 'unknown' });

/** A cluster with the keyspace `app`, and a client whose calls a test can count and whose answers it can lose. */
export async function setUp(t: TestContext, size: number, settings: { shards: number; replicas: number }) {
  const { cluster, nodeOf, connectTo } = await realCluster(t, size, { heartbeatMs: 100, electionTimeoutMs: 1_000 });
  const { shards } = await nodeOf(1).cluster.keyspaces.create('app', { ...settings, timeoutMs: PATIENCE_MS });
  const shardOf = (key: string) =>
    shards[Math.floor((slotOf(Buffer.from(key)) * shards.length) / 16_384)] ?? assert.fail(key);
  const tap = { calls: [] as string[], timers: 0, isLost: (_method: string): boolean => false };
  const tapped = (deps: ClientDeps): Partial<ClientDeps> => {
    const begin = (path: string): string => {
      tap.calls.push(path.slice(path.lastIndexOf('/') + 1));
      return tap.calls.at(-1) ?? '';
    };
    const open = (address: string): Channel => {
      const channel = deps.connections.open(address);
      return {
        async unary(path, request, attempt) {
          const method = begin(path);
          const answer = await channel.unary(path, request, attempt);
          if (tap.isLost(method)) throw lost();
          return answer;
        },
        async *stream(path, request, attempt) {
          const method = begin(path);
          for await (const message of channel.stream(path, request, attempt)) {
            if (tap.isLost(method)) throw lost();
            yield message;
          }
        },
        share: () => channel.share?.(),
        close: () => channel.close(),
      };
    };
    const schedule: typeof deps.clock.schedule = (delayMs, run) => {
      if (delayMs > PATIENCE_MS) tap.timers += 1;
      return deps.clock.schedule(delayMs, run);
    };
    return { clock: { ...deps.clock, schedule }, connections: { open } };
  };
  const options = { timeoutMs: PATIENCE_MS, attemptTimeoutMs: PATIENCE_MS / 2, refreshMs: 500 };
  const connect = (): Client => connectTo(nodeOf(1).clientAddress ?? '', options, tapped);
  const count = (method: string): number => tap.calls.filter((each) => each === method).length;
  return { cluster, nodeOf, shardOf, tap, count, connect };
}
