/** The measurements of `npm run sim -- --gossip` with fewer members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GossipWorld } from './gossip-world.js';
import { healingMs, lie, lies, wrongEntries } from './lies.js';
import { measureJoins } from './measure-joins.js';
import { measureStalls } from './measure-stalls.js';
import { measureTraffic } from './measure-traffic.js';

test('a new node is known everywhere within 15 gossip intervals', () => {
  const { missed, p99 } = measureJoins(GossipWorld.settled(1, 200), 5);
  assert.ok(p99 <= 15, `${p99}`);
  assert.equal(missed, 0);
});

test('a member of a cluster of 200 sends as much as one of 32, apart from lists, and these as calculated', () => {
  const [few, many] = [32, 200].map((size) => measureTraffic(GossipWorld.settled(2, size)));
  assert.ok(few !== undefined && many !== undefined);
  assert.ok(many.packetBytes <= 1.2 * few.packetBytes, `${many.packetBytes} ${few.packetBytes}`);
  for (const { listBytes, listBytesExpected } of [few, many]) {
    assert.ok(Math.abs(listBytes / listBytesExpected - 1) < 0.1, `${listBytes} ${listBytesExpected}`);
  }
});

test('no member is declared dead because one pauses for 5 s', () => {
  const world = GossipWorld.settled(3, 32);
  const { falseDeaths, stalledDeaths } = measureStalls(world, 100, 5_000);
  assert.deepEqual([falseDeaths, stalledDeaths], [0, 0]);
  assert.deepEqual(wrongEntries(world), []);
});

test('a node that pauses for 30 s is dead for everybody, and alive again soon after', () => {
  const world = GossipWorld.settled(4, 8);
  const [stalled, ...others] = world.nodes;
  assert.ok(stalled !== undefined);
  stalled.stall(30_000);
  world.run(29_000);
  const states = others.map(({ swim }) => swim.members().find(({ node }) => node === stalled.name)?.state);
  assert.deepEqual(new Set(states), new Set(['dead']));
  assert.ok((healingMs(world) ?? Number.POSITIVE_INFINITY) <= 6_000);
});

for (const [name, kind] of Object.entries(lies)) {
  test(`member lists recover from lies: ${name}`, () => {
    const world = GossipWorld.settled(5, 16);
    lie(world, 5, [kind], 60);
    assert.ok(healingMs(world) !== undefined, wrongEntries(world).join('\n'));
  });
}

test('the same seed gives the same run', () => {
  const run = (seed: number): string => {
    const world = GossipWorld.settled(seed, 16);
    lie(world, seed, Object.values(lies), 50);
    return JSON.stringify(world.nodes.map(({ sentBytes, swim }) => [sentBytes, swim.members()]));
  };
  assert.equal(run(6), run(6));
  assert.notEqual(run(6), run(7));
});
