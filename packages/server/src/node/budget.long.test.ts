import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_FLUSH_POLICY } from '../storage/stores/flush-policy.js';
import { fairLevel, type Resources } from '../shard/node-budget.js';
import { PlacedCluster } from './replicas/testing/placed-cluster.js';

const KIB = 1024;
const MIB = 1024 * KIB;

test('small users keep what they have, and large ones share the rest', () => {
  const cases = [
    [[], 100],
    [[10, 90], 100],
    [[10, 200], 90],
    [[10, 50, 200], 45],
    [[0, 0, 0, 101], 100],
    [[60, 60, 60, 60], 25],
  ] as const;
  for (const [used, level] of cases) assert.equal(fairLevel(used, 100), level, used.join());
});

test('many replicas together stay within the limits of their node, flush no more often than two, and lose nothing', async () => {
  const node = {
    ringBytes: 4 * MIB,
    logWindowBytes: 256 * KIB,
    logRetainBytes: MIB,
    logRetainBytesNode: 2 * MIB,
    walSegmentBytes: MIB,
  };
  let flushes = 0;
  const onHit = (_machine: unknown, name: string): void => void (flushes += Number(name === 'flushAfterCommit'));
  const cluster = await new PlacedCluster({
    nodes: 1,
    node,
    onHit,
    deps: () => ({ flushPolicy: DEFAULT_FLUSH_POLICY }),
  }).start();
  const shards: number[] = [];
  for (let at = 0; at < 12; at += 1) shards.push(await cluster.create(`k${at}`, 1));
  const total = (name: keyof Resources): number =>
    [...cluster.loop(1).all].reduce((sum, replica) => sum + replica.usage()[name], 0);
  const writeToAll = async (bytes: number, thenMs: number): Promise<void> => {
    const results = await cluster.drive(Promise.all(shards.map((shard) => cluster.propose(1, shard, bytes))));
    assert.ok(results.every(({ kind }) => kind === 'outcome'));
    await cluster.pass(thenMs);
  };
  for (let round = 0; round < 20; round += 1) {
    await writeToAll(50 * KIB, 60);
    assert.ok(total('unflushed') + total('cached') <= node.ringBytes, `round ${round}`);
    assert.ok(total('logWindow') <= node.logWindowBytes, `round ${round}`);
    assert.ok(total('log') <= node.logRetainBytesNode + total('unflushed') + 12 * 50 * KIB, `round ${round}`);
  }
  flushes = 0;
  for (let round = 0; round < 24; round += 1) await writeToAll(10, 500);
  assert.ok(flushes >= 12 && flushes <= 3 * 12, `${flushes} flushes in 12 s`);
  for (const at of shards.keys()) {
    let bytes = 0;
    const read = async (): Promise<void> => {
      for await (const page of (await cluster.node(1).keyspace(`k${at}`).list()).pages)
        for (const { value } of page) bytes += value.length;
    };
    await cluster.drive(read());
    assert.equal(bytes, 20 * 50 * KIB + 24 * 10);
  }
});
