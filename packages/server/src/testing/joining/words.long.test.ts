/** Messages of complete nodes: why a node finds no cluster, and what is wrong with a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messagesOf } from '../warnings.js';
import type { StartOptions } from '../../node/start.js';
import { inWorld, JoiningWorld, votersOf } from './joining-world.js';

test('a node that cannot join says why', async () => {
  const key = Buffer.alloc(32, 1).toString('base64');
  const cases: readonly (readonly [string, StartOptions, RegExp])[] = [
    ['a port where nobody listens', { join: '10.0.0.1:7' }, /10\.0\.0\.1:7 refuses connections$/],
    ['the peer port', { join: '10.0.0.1:2380' }, /10\.0\.0\.1:2380 .*check that this is the gossip port/],
    ['another name', { join: '10.0.0.1', clusterName: 'blue' }, /the cluster there is named kvorum/],
    ['the message has another gossip label', { join: '10.0.0.1', gossipLabel: 'blue' }, /10\.0\.0\.1:7946 .*label/],
    ['keys that the others do not have', { join: '10.0.0.1', gossipKeys: [key] }, /10\.0\.0\.1:7946 .*keys/],
  ];
  for (const [what, options, reason] of cases) {
    const world = new JoiningWorld();
    try {
      await world.cluster(1);
      world.machine(2).start(options);
      const isSaid = () => world.lines.some((line) => line.includes('looking for cluster') && reason.test(line));
      await world.until(isSaid, what);
      // The same message is not repeated all the time.
      await world.pass(5_000);
      assert.ok(world.lines.filter((line) => line.includes('looking for cluster')).length <= 3, world.lines.join('\n'));
    } finally {
      world.end();
    }
  }
});

test('a node that others cannot reach says so before it looks for them', async () => {
  const world = new JoiningWorld();
  try {
    world
      .machine(1)
      .start({ join: '10.0.0.2', bootstrapExpect: 2, advertisePeerAddress: '10.0.0.1:2380', ...loopback });
    await world.until(() => world.lines.some((line) => line.includes('looking for cluster')), 'the search');
    assert.match(world.lines[0] ?? '', /this node listens only on 127\.0\.0\.1:2380\. Set peerAddress/);
  } finally {
    world.end();
  }
});

const loopback = { peerAddress: '127.0.0.1:2380', gossipAddress: '127.0.0.1:7946' };

test('a cluster is not healthy before it has its wanted voters, from its first moment on', async () => {
  const world = new JoiningWorld();
  try {
    const first = await world.start(1, { bootstrap: true });
    for (let look = 0; look < 20; look += 1) {
      assert.notEqual((await world.drive(first.cluster.health())).status, 'ok');
      await world.pass(50);
    }
    for (const number of [2, 3]) await world.start(number, { join: '10.0.0.1' });
    let status = '';
    while (status !== 'ok') ({ status } = await world.drive(first.cluster.health()));
    assert.equal(votersOf(first).length, 3);
    assert.ok(!world.lines.some((line) => line.includes('refused')), 'a node that joins is no cause for a warning');
  } finally {
    world.end();
  }
});

test('a wiped voter does not count, even if a new node answers at its address', async () => {
  const world = new JoiningWorld();
  try {
    const [first] = await world.cluster(3, { deadNodeGraceMs: 600_000 });
    assert.ok(first !== undefined);
    world.machine(2).wipe();
    const again = await world.start(2, { join: '10.0.0.1', deadNodeGraceMs: 600_000 });
    await world.drive(again.ready(20_000));
    const health = await world.drive(first.cluster.health());
    assert.equal(health.toleratedFailures, 0);
    const expectedText =
      /^node 2 \(10\.0\.0\.2:2380\) is gone: its address is now used by node 4\. The cluster is replacing node 2; .* kvorum remove 2$/;
    assert.match(messagesOf(health, 'NODE_GONE'), expectedText);
    await world.drive(first.cluster.remove(2));
    assert.equal(votersOf(first).join(), '1,3,4');
    assert.ok(!world.lines.some((line) => line.includes('correct it on node')), 'nothing is to be corrected');
  } finally {
    world.end();
  }
});

test('log lines about changed members also have fields to filter by', async () => {
  const world = new JoiningWorld();
  try {
    const first = await world.start(1, { bootstrap: true });
    await world.start(2, { join: '10.0.0.1' });
    await world.drive(first.cluster.remove(2));
    const fieldsOf = (text: string) => world.fields[world.lines.findIndex((line) => line.endsWith(text))];
    await world.until(() => fieldsOf('because an operator removed it') !== undefined, 'the end of the removal');
    assert.deepEqual(fieldsOf('because an operator removed it'), { nodeId: 2, why: 'operator' });
    const { changes, reason, shard } = fieldsOf('made node 2 a learner') ?? {};
    assert.deepEqual([changes, typeof reason, typeof shard], ['addLearner 2', 'string', 'number']);
  } finally {
    world.end();
  }
});

test('nodes that join together, and one that is removed, cause no warning on the others', () =>
  inWorld(async (world) => {
    const first = await world.start(1, { bootstrap: true });
    const lives = [2, 3, 4].map((number) => world.machine(number).start({ join: '10.0.0.1' }));
    await world.until(() => votersOf(first).length === 3 && lives.every(({ node }) => node !== undefined), 'all nodes');
    await world.pass(3_000);
    const fourth = lives[2]?.node?.status().nodeId ?? 0;
    await world.drive(first.cluster.leave(fourth));
    world.machine(4).kill();
    await world.pass(30_000);
    assert.deepEqual(
      world.alarms.filter((line) => !line.startsWith('10.0.0.4') && !line.includes('without encryption')),
      [],
    );
  }));
