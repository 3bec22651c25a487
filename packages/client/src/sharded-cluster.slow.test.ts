/** A client of a sharded keyspace on real nodes: routing, merging, lost answers, moves, and a shard without a quorum. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { slotOf } from '@kvorum/protocol';
import { waitFor } from '@kvorum/server/internal/testing/cluster.js';
import type { Channel, ClientDeps } from './base/deps.js';
import type { Client } from './client.js';
import { failure } from './testing/client-error.js';
import { realCluster } from './testing/real-cluster.js';

const PATIENCE_MS = 60_000;
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${1_000 + at}`);
const lost = (): Error => Object.assign(new Error('lost'), { code: 14, delivery: 'unknown' });

/** A cluster with the keyspace `app`, and a client whose calls a test can count and whose answers it can lose. */
async function setUp(t: TestContext, size: number, settings: { shards: number; replicas: number }) {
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

test('calls go to the node of their shard, in one message per node, with one session per shard', async (t) => {
  const { nodeOf, shardOf, tap, count, connect } = await setUp(t, 3, { shards: 16, replicas: 1 });
  const client = connect();
  const kv = client.keyspace('app');
  const keys = keysOf(200);
  const writeAll = () => kv.setMany(keys.map((key) => [key, key] as const));
  assert.deepEqual(await writeAll(), { written: 200, revision: 0 });
  assert.deepEqual([count('OpenSession'), tap.timers], [16, 0]);
  const expected = [1, 2, 3].map((id) => keys.filter((key) => shardOf(key).replicas.includes(id)).length);
  const writes = (): number[] =>
    [1, 2, 3].map(
      (id) => client.stats().servers.find(({ address }) => address === nodeOf(id).clientAddress)?.writes ?? 0,
    );
  // On a busy machine, the first calls may not wait for the first answer of each node.
  for (let tries = 1; ; tries += 1) {
    const before = writes();
    tap.calls.length = 0;
    await writeAll();
    const sent = writes().map((now, at) => now - (before[at] ?? 0));
    if (String(sent) === String(expected)) break;
    assert.ok(tries < 1_000, `sent ${sent}, expected ${expected}`);
  }
  assert.deepEqual([count('StreamBatch'), count('Batch'), count('Set'), count('OpenSession')], [3, 0, 0, 0]);
  assert.deepEqual(
    (await connect().keyspace('app').getMany(keys)).map(String),
    keys.map((key) => `${key}=${key}`),
  );
  await client.close();
  assert.equal(count('CloseSession'), 16);
});

test('merged lists and watches continue after lost connections without a gap or a repeat', async (t) => {
  const { tap, count, connect } = await setUp(t, 3, { shards: 4, replicas: 1 });
  const kv = connect().keyspace('app');
  const keys = keysOf(60);
  await kv.setMany(keys.map((key) => [key, 'old'] as const));
  let messages = 0;
  tap.isLost = (method) =>
    method === 'List' ? (messages += 1) % 17 === 0 : method === 'Watch' && (messages += 1) % 4 === 0;
  const list = kv.list({ prefix: 'k' });
  const cursor = await list.cursor();
  await kv.setMany(keys.map((key) => [key, 'new'] as const));
  assert.deepEqual(
    (await list.toArray()).map(String),
    keys.map((key) => `${key}=old`),
  );
  assert.deepEqual(
    (await kv.list({ reverse: true, limit: 40 }).toArray()).map((row) => row.keyText()),
    keys.toReversed().slice(0, 40),
  );
  assert.deepEqual(await kv.deletePrefix('k'), { deleted: 60, revision: 0 });
  const seen = new Map(keys.map((key): [string, string[]] => [key, []]));
  // The second watch continues from the cursor of the first.
  let [from, total] = [cursor, 0];
  for (const until of [1, 120]) {
    if (total >= until) break;
    for await (const batch of kv.watch({ prefix: 'k', cursor: from })) {
      for (const event of batch.events) seen.get(event.keyText())?.push(event.type);
      total += batch.events.length;
      from = batch.cursor ?? assert.fail('no cursor');
      if (total >= until) break;
    }
  }
  const events = kv.watch({ prefix: 'k', cursor: from }).events();
  for (const key of keys.slice(0, 8)) {
    await kv.set(key, 'last');
    assert.equal(String((await events.next()).value), `put ${key}=last`);
  }
  assert.deepEqual(
    [...seen.values()],
    keys.map(() => ['put', 'delete']),
  );
  assert.ok(count('List') > 3 && count('Watch') > 3, 'connections were lost');
});

test('writes happen once while answers are lost and shards move', async (t) => {
  const { nodeOf, tap, connect } = await setUp(t, 4, { shards: 4, replicas: 2 });
  const client = connect();
  const kv = client.keyspace('app');
  const keys = keysOf(12);
  const watch = kv.watch({ prefix: 'k' });
  await watch.started();
  let [answers, rounds, isMoving] = [0, 0, true];
  tap.isLost = (method) => /Batch|Increment|Txn/.test(method) && (answers += 1) % 7 === 0;
  const write = async (): Promise<void> => {
    while (isMoving) {
      const [results, txn] = await Promise.all([
        Promise.all(keys.map((key) => kv.increment(key))),
        kv.txn().increment('{t}a').increment('{t}b').commit(),
      ]);
      rounds += 1;
      assert.deepEqual(
        [...results, ...txn.results].map(({ value }) => value),
        Array(14).fill(rounds),
      );
    }
  };
  const move = async (): Promise<void> => {
    await waitFor(() => (rounds >= 4 ? true : undefined), 'the first rounds', PATIENCE_MS);
    await nodeOf(1).cluster.setWantedVoters(3);
    await nodeOf(1).cluster.demote(4, PATIENCE_MS);
    const holds = (): boolean =>
      nodeOf(4)
        .status()
        .shards.some(({ keyspace }) => keyspace === 'app');
    await waitFor(() => (holds() ? undefined : true), 'the end of the moves', PATIENCE_MS);
  };
  await Promise.all([write(), move().finally(() => (isMoving = false))]);
  const last = new Map<string, number>();
  let left = rounds * keys.length;
  for await (const event of watch.events()) {
    last.set(event.keyText(), (last.get(event.keyText()) ?? 0) + 1);
    assert.equal(event.kv?.text(), String(last.get(event.keyText())));
    if ((left -= 1) === 0) break;
  }
  assert.ok(client.stats().retries > 0);
});

test('a shard without a quorum stalls only its own keys, also with a full window and in shared batches', async (t) => {
  const { cluster, shardOf, connect } = await setUp(t, 3, { shards: 8, replicas: 2 });
  const keys = keysOf(100);
  const stalled = keys.filter((key) => shardOf(key).replicas.includes(3));
  const healthy = keys.filter((key) => !stalled.includes(key));
  assert.ok(stalled.length > 0 && healthy.length > 0);
  const warm = connect();
  await warm.keyspace('app').setMany(keys.map((key) => [key, '0'] as const));
  await cluster.stop(3);
  for (const client of [warm, connect()]) {
    const [kv, other] = [client.keyspace('app'), client.keyspace('app')];
    const waiting: Promise<unknown>[] = [];
    let ended = 0;
    const stall = (call: Promise<unknown>): number => waiting.push(failure(call).then(() => (ended += 1)));
    const startedMs = performance.now();
    for (let round = 0; round < 8; round += 1) {
      for (const key of stalled) stall(other.get(key));
      for (let at = 0; at < 200; at += 1) stall(other.increment(stalled[0] ?? ''));
      for (const key of stalled) stall(other.increment(key));
      await Promise.all(healthy.flatMap((key) => [kv.get(key), kv.increment(key)]));
    }
    assert.ok(performance.now() - startedMs < PATIENCE_MS / 3, 'no call waited for the end of a stalled attempt');
    assert.equal(ended, 0);
    await other.close();
    await Promise.all(waiting);
  }
  const rows = await warm.keyspace('app').getMany(healthy);
  assert.deepEqual(new Set(rows.map((row) => row?.text())), new Set(['16']));
  assert.equal((await failure(warm.keyspace('app').count({ timeoutMs: 300 }))).code, 'TIMEOUT');
});
