/** How soon, and how evenly, whole nodes get their share. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Server } from '../../node/server.js';
import { inWorld, type JoiningWorld } from './joining-world.js';

async function rebalanced(world: JoiningWorld, node: Server, msMax: number): Promise<void> {
  const untilMs = world.clock.nowMs() + msMax;
  while ((await world.drive(node.cluster.keyspaces.rebalance())).movesLeft > 0) {
    assert.ok(world.clock.nowMs() < untilMs, `moves are left after ${msMax} ms`);
    await world.pass(100);
  }
}

test('small replicas move without waiting for the regular looks of their leaders', () =>
  inWorld(async (world) => {
    const timing = { heartbeatMs: 100, electionTimeoutMs: 1_000 };
    const [node = assert.fail()] = await world.cluster(3, timing);
    await world.drive(node.cluster.keyspaces.create('a', { shards: 16 }));
    await world.start(4, { join: '10.0.0.1', ...timing });
    await world.until(() => world.lines.some((line) => line.includes('moving replicas')), 'the first move');
    await rebalanced(world, node, 2_000);
  }));

test('the children of splits spread, and nodes exchange replicas until their bytes are even', () =>
  inWorld(async (world) => {
    const node = await world.start(1, { bootstrap: true, walSegmentBytes: 4 << 20 });
    await world.start(2, { join: '10.0.0.1', walSegmentBytes: 4 << 20 });
    const { keyspaces } = node.cluster;
    await world.drive(keyspaces.create('a', { shards: 1, replicas: 1 }));
    await world.drive(keyspaces.alter('a', { shards: 4 }));
    await rebalanced(world, node, 5_000);
    const keysOnFirst = async (): Promise<number[]> => {
      const { shards } = await world.drive(keyspaces.describe('a'));
      return shards.flatMap(({ replicas, keys }) => (replicas.includes(1) ? keys : [])).sort((a, b) => a - b);
    };
    // One tag for each shard.
    for (const tag of ['{a}', '{b}', '{c}', '{d}']) {
      const { shard } = await world.drive(keyspaces.locate('a', tag));
      for (let at = 0; at < 5 && shard.replicas.includes(1); at += 1)
        await world.drive(node.keyspace('a').put(Buffer.from(tag + at), new Uint8Array(1 << 20)));
    }
    await world.pass(1_200);
    assert.deepEqual(await keysOnFirst(), [5, 5]);
    await rebalanced(world, node, 5_000);
    assert.deepEqual(await keysOnFirst(), [0, 5]);
    const from = world.lines.length;
    await world.pass(4_000);
    assert.doesNotMatch(world.lines.slice(from).join(), /moving replicas/);
  }));
