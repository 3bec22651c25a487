/** The advice of `health` after the removal of a node that a shard still needs, and what it does. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, keyIn, text } from '../../forwarding/testing/sharded-rig.js';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';

test('health advises no recovery at any moment of the start of a node that a shard needs', async (t) => {
  const world = new PlacedCluster({ nodes: 4 });
  t.after(() => world.end());
  await world.start();
  await world.create('s', 1, { shards: 16 });
  const { cluster } = world.node(1);
  world.machine(4).kill();
  await world.pass(2_000);
  world.machine(4).start();
  let hasAnswered = false;
  const advice = new Set<string | undefined>();
  for (let isDown = true; isDown; await world.pass(1)) {
    const { nodes, problems } = await world.drive(cluster.health());
    const stopped = problems.find(({ code }) => code === 'KEYSPACE_DOWN');
    hasAnswered ||= nodes.every(({ error }) => error === undefined || error === 'it is starting');
    if (hasAnswered && stopped !== undefined)
      advice.add(/Wait for node 4(?= \S+ to start$)/.exec(stopped.message)?.[0]);
    isDown = stopped !== undefined;
  }
  assert.deepEqual([...advice], ['Wait for node 4']);
});

test('health advises starting that node, which brings its keys back and completes the removal', async (t) => {
  const world = new PlacedCluster({ nodes: 4 });
  t.after(() => world.end());
  await world.start();
  await world.create('s', 1, { shards: 4 });
  const [{ cluster }, kv] = [world.node(1), world.node(1).keyspace('s')];
  const keys = [0, 1, 2, 3].map((shard) => keyIn(shard, 4));
  await world.drive(Promise.all(keys.map((key) => kv.put(key, bytes('kept')))));
  world.machine(4).kill();
  await world.pass(2_000);
  await world.drive(cluster.setWantedVoters(3));
  await assert.rejects(world.drive(cluster.remove(4)), /the change is saved/);
  const { problems } = await world.drive(cluster.health());
  const { message = '' } = problems.find(({ code }) => code === 'KEYSPACE_DOWN') ?? {};
  assert.match(message, /\. Start node 4 \S+: a removal waits until the replicas have moved\. If it is lost/);
  const life = world.machine(4).start();
  await world.until(() => life.failure !== undefined, 'the end of node 4');
  assert.match(life.failure?.message ?? '', /an operator has removed this node/);
  for (const key of keys) assert.equal(text((await world.drive(kv.get(key))).kv?.value), 'kept');
});
