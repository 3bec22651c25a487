import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { RegistryError } from '../registry/registry-error.js';
import { whyNeeded } from './removal-rules.js';
import { FakeCluster } from './testing/fake-cluster.js';
import { EMPTY_REGISTRY } from '../registry/registry.js';
import { newShardRow } from '../placement/keyspace-changes.js';

test('a pin can be removed, and a learner that only its pin keeps from voting is named', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  await assert.rejects(
    cluster
      .service(1)
      .demote(4, 0)
      .then(() => cluster.service(1).leave(3)),
    {
      code: 'MEMBERSHIP_REFUSED',
      message:
        'node 3 must stay a voter, because no learner is ready to take its place. Node 4 is pinned as a learner: first make it a voter (kvorum promote 4), or start another node with --join. Or accept a cluster that survives no failure: kvorum members --voters 1',
    },
  );
  await cluster.service(2).unpin(4);
  assert.equal(cluster.row(4)?.pin, undefined);
  cluster.steps = () => cluster.retire(3);
  await cluster.service(1).leave(3);
  await assert.rejects(cluster.service(1).unpin(9), { code: 'NODE_NOT_FOUND' });
});

test('promote and demote pin the node, and wait until all shards have changed', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  const seats: (readonly [readonly number[], readonly number[]])[] = [
    [[1, 2, 4], [3]],
    [[1, 2, 3], [4]],
  ];
  cluster.steps = () => {
    const [voters, learners] = seats.shift() ?? assert.fail();
    setImmediate(() => (cluster.confState = confStateOf(voters, learners)));
  };
  await cluster.service(2).promote(4);
  assert.equal(cluster.row(4)?.pin, 'voter');
  assert.deepEqual(cluster.confState.voters, [1, 2, 4]);
  await cluster.service(1).demote(4);
  assert.equal(cluster.row(4)?.pin, 'learner');
  assert.deepEqual(cluster.confState.voters, [1, 2, 3]);
});

test('a change that is not done in time stays scheduled, and the error says so', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  await assert.rejects(cluster.service(1).promote(4, 500), {
    code: 'TIMEOUT',
    message:
      'not finished within 500 ms, but the change continues in the background: node 4 will become a voter as soon as it has caught up and its data was compared. Voters are added in pairs to keep their number odd, so you may have to start one more node. To see what is missing: kvorum health',
    details: { mayHaveHappened: true },
  });
  assert.equal(cluster.row(4)?.pin, 'voter');
});

test('a node cannot become a voter while all seats are pinned, unless one belongs to a dead node', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  for (const nodeId of [1, 2, 3]) await cluster.service(1).promote(nodeId);
  await assert.rejects(cluster.service(1).promote(4, 500), {
    code: 'MEMBERSHIP_REFUSED',
    message:
      'node 4 cannot become a voter: all 3 voters (nodes 1, 2, 3) are pinned in that role by kvorum promote. Let the cluster demote one (kvorum unpin 1), or raise the number of voters (kvorum members --voters N)',
  });
  assert.equal(cluster.row(4)?.pin, undefined);
  await cluster.service(1).promote(3);
  cluster.dead.add(3);
  await assert.rejects(cluster.service(1).promote(4, 500), {
    code: 'TIMEOUT',
    message: /but the change continues in the background/,
  });
});

test('leave outlasts its time limit while replicas move, and ends when they no longer can', async () => {
  for (const end of ['moved', 'stopped']) {
    const cluster = new FakeCluster([1, 2, 3], [4]);
    const keyspaces = new Map([['a', { name: 'a', id: 7, replicas: 1, state: 'active', shards: [2] } as const]]);
    const shards = new Map([[2, newShardRow(2, 'a', 'empty', [4])]]);
    cluster.registry = { ...cluster.registry, placement: { ...EMPTY_REGISTRY.placement, keyspaces, shards } };
    const { clock } = cluster.partsOf(1);
    const moving = clock.setInterval(1_000, () => {
      if (clock.nowMs() < 100_000) return;
      moving.cancel();
      if (end === 'moved') cluster.retire(4);
      else cluster.dead.add(4);
    });
    const left = cluster.service(1).leave(4);
    if (end === 'moved') await left;
    else await assert.rejects(left, { message: /^the change is saved, but node 4 keeps .* Start node 4 again/ });
    assert.ok(clock.nowMs() >= 100_000);
  }
});

test('leave outlasts two failed reads of the registry while replicas move, but not three', async () => {
  for (const failures of [2, 3]) {
    const cluster = new FakeCluster([1, 2, 3], [4]);
    const keyspaces = new Map([['a', { name: 'a', id: 1, replicas: 1, state: 'active', shards: [2] } as const]]);
    const shards = new Map([[2, { ...newShardRow(2, 'a', 'empty', [4]), voters: [4] }]]);
    cluster.registry = { ...cluster.registry, placement: { ...EMPTY_REGISTRY.placement, keyspaces, shards } };
    let failed = 0;
    cluster.beforeRead = async () => {
      if (cluster.row(4)?.state !== 'leaving') return;
      failed += 1;
      if (failed <= failures) throw new RegistryError('UNAVAILABLE', 'no quorum');
      cluster.retire(4);
    };
    const left = cluster.service(1).leave(4);
    await (failures === 2 ? left : assert.rejects(left, /no quorum/));
  }
});

test('leave and remove end when the node is removed for good, and can be repeated', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4, 5]);
  for (const [verb, nodeId, state] of [
    ['leave', 3, 'leaving'],
    ['remove', 5, 'lost'],
  ] as const) {
    cluster.steps = () => {
      assert.equal(cluster.row(nodeId)?.state, state);
      setImmediate(() => cluster.retire(nodeId));
    };
    await cluster.service(1)[verb](nodeId);
    cluster.steps = () => assert.fail('nothing is left to write');
    await cluster.service(1)[verb](nodeId);
  }
});

test('a repeated removal succeeds, at whichever of its steps the first one ends', async () => {
  for (let steps = 0; steps < 40; steps += 1) {
    const cluster = new FakeCluster([1, 2, 3], [4]);
    const removed = cluster.service(1).remove(4);
    for (let step = 0; step < steps; step += 1) await Promise.resolve();
    cluster.retire(4);
    await assert.doesNotReject(removed, `after ${steps} steps`);
  }
});

test('a stopped node that cannot leave in time stays a member, unless an operator removed it', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  const seen: unknown[] = [];
  cluster.steps = () => seen.push([cluster.row(3)?.state, cluster.row(3)?.leaveOnStop]);
  const stays = { code: 'TIMEOUT', message: /^node \d could not leave within 15000 ms and is still a member/ };
  await assert.rejects(cluster.service(3).leaveOnStop(), stays);
  assert.deepEqual(seen, [
    ['leaving', true],
    ['active', undefined],
  ]);
  await assert.rejects(cluster.service(1).leave(3, 100), { code: 'TIMEOUT' });
  await assert.rejects(cluster.service(3).leaveOnStop(), {
    code: 'TIMEOUT',
    message: /but the change continues in the background: node 3 will be removed/,
  });
  assert.equal(cluster.row(3)?.state, 'leaving');
  // The one learner can replace only one voter.
  await assert.rejects(cluster.service(2).leaveOnStop(), { code: 'MEMBERSHIP_REFUSED' });
  cluster.steps = () => cluster.retire(3);
  await cluster.service(3).leaveOnStop();
});

test('a voter without a replacement cannot leave, unless fewer are wanted', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  cluster.dead.add(4);
  const refused = {
    code: 'MEMBERSHIP_REFUSED',
    message:
      'node 3 must stay a voter, because no learner is ready to take its place. First start another node with --join, and wait until it has caught up. Or accept a cluster that survives no failure: kvorum members --voters 1',
  };
  for (const verb of ['leave', 'remove', 'demote'] as const) {
    await assert.rejects(cluster.service(1)[verb](3), refused, verb);
  }
  assert.deepEqual([cluster.row(3)?.state, cluster.row(3)?.pin], ['active', undefined]);
  await cluster.service(1).setWantedVoters(1);
  cluster.steps = () => cluster.retire(3);
  await cluster.service(1).leave(3);
});

test('the advice to accept fewer voters names a number that is allowed', async () => {
  for (const [voters, fewer] of [
    [2, 1],
    [3, 1],
    [4, 3],
    [5, 3],
    [6, 5],
    [7, 5],
  ] as const) {
    const cluster = new FakeCluster(Array.from({ length: voters }, (_, at) => at + 1));
    await cluster.service(1).setWantedVoters(7);
    await assert.rejects(cluster.service(1).leave(2), { message: new RegExp(`kvorum members --voters ${fewer}$`) });
  }
});

test('a node that is needed for the first voters cannot leave: a new cluster would never accept writes', async () => {
  const cluster = new FakeCluster([1], [2, 3]);
  await cluster.service(1).setWantedVoters(3);
  const refused = (nodeId: number) => ({
    code: 'MEMBERSHIP_REFUSED',
    message: `the cluster needs node ${nodeId}: the number of voters must be odd, so without this node it could have only 1 instead of 3. First start another node with --join, and wait until it has caught up. Or accept a cluster that survives no failure: kvorum members --voters 1`,
  });
  for (const verb of ['leave', 'remove', 'demote'] as const) {
    for (const nodeId of [1, 2]) await assert.rejects(cluster.service(1)[verb](nodeId), refused(nodeId), verb);
  }
  assert.deepEqual([cluster.row(2)?.state, cluster.row(2)?.pin], ['active', undefined]);
  // A node that does not answer may return, but one that an operator removes does not.
  cluster.dead.add(3);
  for (const nodeId of [2, 3]) await assert.rejects(cluster.service(1).demote(nodeId), refused(nodeId));
  await assert.rejects(cluster.service(1).leave(2), refused(2));
  cluster.steps = () => cluster.retire(3);
  await cluster.service(1).remove(3);
  // One of the two nodes votes, whichever it is.
  cluster.steps = () => cluster.retire(1);
  await cluster.service(2).leave(1);
});

test('a new cluster that waits for its third node keeps both of the first two', async () => {
  const cluster = new FakeCluster([1], [2]);
  cluster.wantVoters({ wantedVoters: 3, minimumVoters: 3 });
  for (const verb of ['leave', 'demote'] as const) {
    await assert.rejects(cluster.service(1)[verb](2), {
      code: 'MEMBERSHIP_REFUSED',
      message: /^the cluster needs node 2: .* only 1 instead of 3/,
    });
  }
  await assert.rejects(cluster.service(2).demote(1), { code: 'MEMBERSHIP_REFUSED' });
});

test('a voter that should become a learner is not counted, like one that is leaving', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  await assert.rejects(cluster.service(1).demote(3, 0), { code: 'TIMEOUT' });
  assert.deepEqual([cluster.row(3)?.pin, cluster.confState.voters], ['learner', [1, 2, 3]]);
  // Node 4 replaces node 3, so there is no replacement for another one.
  await assert.rejects(cluster.service(1).leave(2, 0), { code: 'MEMBERSHIP_REFUSED' });
});

test('without gossip, a refused removal says how a node can join', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const view = await cluster.service(1).members();
  const members = view.members.map((member) => ({ ...member, gossip: undefined }));
  const whys = members.map((member) =>
    whyNeeded({ ...view, members }, { member, after: 'gone', health: [], minimumVoters: 0 }),
  );
  assert.match(String(whys[0]), /first restart each member with --gossip-address/);
});
