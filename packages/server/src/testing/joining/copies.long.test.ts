/** Copies of data directories beside their cluster, and the ordinary events that look like them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inWorld } from './joining-world.js';
import {
  assertRefused,
  assertWhole,
  CLONE,
  cloneOf,
  hosts,
  inCluster,
  nodeOn,
  numbers,
  runRefusedClone,
  start,
} from './clones.js';

test('copies of all disks do not start beside their cluster, nor later while it is down', () =>
  inCluster(async (world) => {
    const clones = numbers.map((number) => cloneOf(world, number, `10.0.9.${number}`));
    const options = { join: clones.map(({ host }) => host).join(',') };
    for (const [at, clone] of clones.entries())
      await assertRefused(world, clone, new RegExp(`^node ${at + 1} already runs at ${hosts[at]}:2380`), options);
    await assertWhole(world);
    for (const number of numbers) world.machine(number).kill();
    for (const clone of clones) {
      clone.cut();
      await assertRefused(world, clone, /is a copy: .* delete the file data\/COPY/, options);
    }
    // The advice, for originals that are lost.
    for (const clone of clones) {
      await clone.disk.afterProcess().remove('data/COPY');
      assert.equal(await start(world, clone, options), undefined);
    }
    await assertWhole(world, clones);
  }));

test('a clone that gives the address of its original does not start', () =>
  inCluster(async (world) => {
    await assertRefused(world, cloneOf(world, 1), /node 1 already runs/, { advertisePeerAddress: '10.0.0.1:2380' });
    await assertWhole(world);
  }));

test('the directory that a move left behind does not start while the node runs, and is not marked', () =>
  inCluster(async (world) => {
    const left = world.machine(3);
    await left.stop();
    const moved = cloneOf(world, 3);
    assert.equal(await start(world, moved), undefined);
    await assertWhole(world, [world.machine(1), world.machine(2), moved]);
    await world.pass(2_000);
    await assertRefused(world, left, /node 3 already runs at 10.0.9.9:2380/);
    assert.equal(await left.disk.exists('data/COPY'), false);
  }));

test('peers refuse a clone of node 2 with the same address that does not reach its original', () =>
  inCluster(async (world) => assert.ok((await runRefusedClone(world, 2, true)).includes('SECOND_PROCESS'))));

test('a clone of a node with fixed peers does not start', () =>
  inWorld(async (world) => {
    const peers = Object.fromEntries(numbers.map((number) => [number, `10.0.0.${number}:2380`]));
    const optionsOf = (nodeId: number) => ({ nodeId, peers, join: undefined, gossipAddress: 'off' });
    await Promise.all(numbers.map((number) => start(world, world.machine(number), optionsOf(number))));
    await world.drive(nodeOn(world.machine(1)).ready(30_000));
    await world.drive(nodeOn(world.machine(1)).put('before', 'value'));
    await world.pass(1_000);
    await assertRefused(world, cloneOf(world, 2), /node 2 already runs/, optionsOf(2));
    const moved = { ...optionsOf(2), peers: { ...peers, 2: `${CLONE}:2380` } };
    await assertRefused(world, cloneOf(world, 2), /node 2 already runs .* data\/COPY/, moved);
    await assertWhole(world);
  }));
