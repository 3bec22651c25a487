/** Further cases of `sharded-cluster.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { failure } from './testing/client-error.js';
import { keysOf, PATIENCE_MS, setUp } from './testing/sharded-client.js';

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
    await waitFor(() => (rounds >= 4 ? true : undefined), 'the first rounds', { timeoutMs: PATIENCE_MS });
    await nodeOf(1).cluster.setWantedVoters(3);
    await nodeOf(1).cluster.demote(4, PATIENCE_MS);
    const holds = (): boolean =>
      nodeOf(4)
        .status()
        .shards.some(({ keyspace }) => keyspace === 'app');
    await waitFor(() => (holds() ? undefined : true), 'the end of the moves', { timeoutMs: PATIENCE_MS });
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
