import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeCluster } from './testing/fake-cluster.js';
import { EMPTY_REGISTRY } from '../registry/registry.js';
import { messagesOf } from '../testing/warnings.js';
import { HEALTHS_MAX, MEMBER_CHANGES_MAX } from './limits.js';
import { NodeClusterService } from './node-cluster-service.js';

test('members combine registry, membership, leader, connections and gossip', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  cluster.dead.add(3);
  const { members, ...view } = await cluster.service(2).members();
  assert.deepEqual(view, {
    clusterId: '00000000000000aa',
    name: 'test',
    epoch: 1,
    wantedVoters: 3,
    revision: 1,
    removed: [],
  });
  assert.deepEqual(
    members.map(({ nodeId, membership, isLeader, isConnected, gossip }) => [
      nodeId,
      membership,
      isLeader,
      isConnected,
      gossip,
    ]),
    [
      [1, 'voter', true, true, 'alive'],
      [2, 'voter', false, true, 'alive'],
      [3, 'voter', false, false, 'dead'],
      [4, 'learner', false, true, 'alive'],
    ],
  );
});

test('health asks every node, and reports why one did not answer', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  assert.equal((await cluster.service(2).health()).status, 'ok');
  cluster.dead.add(3);
  const { status, toleratedFailures, nodes } = await cluster.service(2).health();
  assert.deepEqual([status, toleratedFailures], ['degraded', 0]);
  assert.deepEqual(
    nodes.map(({ role, error }) => [role, error]),
    [
      ['leader', undefined],
      ['follower', undefined],
      ['unknown', 'connection refused'],
    ],
  );
});

test('a node at the address of a former one does not count as that one', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const other = { nodeId: 3, incarnation: '00000000000000a3', clusterId: '00000000000000aa' };
  for (const [answers, error] of [
    [{ ...other, nodeId: 6 }, 'its address is now used by node 6'],
    [{ ...other, incarnation: 'f'.repeat(16) }, 'its address is now used by a node with another data directory'],
    [
      { ...other, clusterId: 'b'.repeat(16) },
      `its address is now used by node 3 of another cluster (${'b'.repeat(16)})`,
    ],
  ] as const) {
    cluster.others.set(3, answers);
    const { status, toleratedFailures, nodes } = await cluster.service(1).health();
    assert.deepEqual([status, toleratedFailures, nodes[2]?.error], ['degraded', 0, error]);
  }
});

test('a starting node is not reported as too old', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  cluster.starting.add(3);
  const { problems } = await cluster.service(1).health();
  assert.deepEqual(
    problems.map(({ code, nodeId }) => [code, nodeId]),
    [['NODE_STARTING', 3]],
  );
});

test('a new cluster is not healthy before it has its wanted voters, nor before its registry is written', async () => {
  const cluster = new FakeCluster([1]);
  cluster.registry = EMPTY_REGISTRY;
  cluster.wantedVoters = 3;
  const { status, problems } = await cluster.service(1).health();
  assert.equal(status, 'degraded');
  assert.match(messagesOf({ problems }, 'TOO_FEW_VOTERS'), /3 voters.* 2 more nodes with --join/);
});

test('without a registry changes are refused as retryable, with the reason', async () => {
  for (const [hasRegistry, expected] of [
    [
      false,
      {
        code: 'UNAVAILABLE',
        retryable: true,
        message: /until the cluster has finished starting/,
      },
    ],
    [true, { code: 'UNAVAILABLE', retryable: true, message: /list of the members yet/ }],
  ] as const) {
    const cluster = new FakeCluster([1, 2, 3]);
    Object.assign(cluster, { registry: EMPTY_REGISTRY, hasRegistry });
    const service = cluster.service(1);
    const changes = [service.setWantedVoters(1), service.demote(3), service.unpin(3), service.remove(3)];
    await Promise.all(changes.map((change) => assert.rejects(change, expected)));
  }
});

test('leadership is transferred by the leader, whichever node gets the request', async () => {
  const cluster = new FakeCluster([1, 2, 3], [4]);
  assert.equal(await cluster.service(3).transferLeader(2), 2);
  assert.equal(cluster.leader, 2);
  assert.equal(await cluster.service(2).transferLeader(1), 1);
  await assert.rejects(cluster.service(3).transferLeader(4), {
    code: 'MEMBERSHIP_REFUSED',
    message: 'node 4 is not a voter, so it cannot lead; to make it a voter: kvorum promote 4',
  });
  cluster.dead.add(2);
  await assert.rejects(cluster.service(3).transferLeader(2, 5_000), { code: 'TIMEOUT' });
});

test('a transfer to a future voter waits for the nodes that have just joined, unless one is down', async () => {
  const never = Number.POSITIVE_INFINITY;
  const cases = [
    [0, 'alive', 'UNAVAILABLE'],
    [1_000, undefined, 'UNAVAILABLE'],
    [1_000, 'unknown', 'UNAVAILABLE'],
    [1_000, 'suspect', 'UNAVAILABLE'],
    [never, 'alive', 'UNAVAILABLE'],
    [never, 'dead', 'MEMBERSHIP_REFUSED'],
    [never, 'unknown', 'MEMBERSHIP_REFUSED'],
    [never, undefined, 'MEMBERSHIP_REFUSED'],
  ] as const;
  for (const [connectsAtMs, gossip, code] of cases) {
    for (const to of [2, 3]) {
      const cluster = new FakeCluster([1], [2, 3]);
      cluster.wantVoters({ wantedVoters: 3, minimumVoters: 1 });
      const parts = cluster.partsOf(3);
      const isConnected = (id: number) => id === 1 || parts.clock.nowMs() >= connectsAtMs;
      const peers = { ...parts.peers, isConnected, gossipOf: () => gossip };
      const transfer = new NodeClusterService({ ...parts, peers }).transferLeader(to, 5_000);
      await assert.rejects(transfer, { code }, `to ${to}: ${connectsAtMs}, ${gossip}`);
    }
  }
});

test('a transfer to a future voter waits for a node that the local registry lacks', async () => {
  const expecting = new FakeCluster([1], [2]);
  expecting.wantVoters({ wantedVoters: 3, minimumVoters: 3 });
  await assert.rejects(expecting.service(2).transferLeader(2, 5_000), { code: 'UNAVAILABLE' });

  const lagging = new FakeCluster([1], [2]);
  lagging.wantVoters({ wantedVoters: 3, minimumVoters: 1 });
  lagging.beforeRead = async () => {
    const { registry, confState } = new FakeCluster([1, 2, 3]);
    Object.assign(lagging, { registry, confState });
  };
  assert.equal(await lagging.service(2).transferLeader(3), 3);
});

test('if a leader does not answer, the next one is asked', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  cluster.dead.add(1);
  await assert.rejects(cluster.service(3).transferLeader(2, 5_000), { code: 'TIMEOUT' });
  const led = cluster.service(3).transferLeader(2, 5_000);
  cluster.leader = 3;
  assert.equal(await led, 2);
});

test('an invalid call of another node is refused, and is not a bug', async () => {
  const answer = new FakeCluster([1]).service(1).calls.get('transferLeader');
  for (const body of ['', '{', '[]', '{}', '{"to":0}']) {
    await assert.rejects(async () => answer?.(new TextEncoder().encode(body)), { code: 'INVALID' }, body);
  }
});

test('however many clients request health, each node is asked once at a time', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const service = cluster.service(1);
  const reports = await Promise.all(Array.from({ length: 100 }, () => service.health()));
  assert.deepEqual([new Set(reports.map(({ status }) => status)), cluster.calls], [new Set(['ok']), 2]);
  await service.health();
  assert.equal(cluster.calls, 4);
  const many = Array.from({ length: HEALTHS_MAX + 1 }, (_, at) => service.health(1_000 + at));
  const refused = (await Promise.allSettled(many)).filter(({ status }) => status === 'rejected');
  assert.equal(refused.length, 1);
});

test('invalid requests name the problem', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const service = cluster.service(1);
  await assert.rejects(service.promote(9), {
    code: 'NODE_NOT_FOUND',
    message: 'no node 9 in this cluster (node ids: 1, 2, 3)',
  });
  await assert.rejects(service.transferLeader(9), { code: 'NODE_NOT_FOUND' });
  for (const count of [0, 2, 4, 9]) {
    await assert.rejects(service.setWantedVoters(count), {
      code: 'INVALID_ARGUMENT',
      message: /allowed: auto, 1, 3, 5 or 7/,
    });
  }
  const many = Array.from({ length: MEMBER_CHANGES_MAX + 1 }, () => service.promote(1, 100));
  const refused = (await Promise.allSettled(many)).filter(({ status }) => status === 'rejected');
  assert.equal(refused.length, 1, `${MEMBER_CHANGES_MAX} at once`);
});

test('a cluster without a registry shows the connected nodes, and changes none', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  cluster.registry = EMPTY_REGISTRY;
  const { members, wantedVoters } = await cluster.service(1).members();
  assert.deepEqual([members.length, wantedVoters], [3, 3]);
  await assert.rejects(cluster.service(1).remove(3), {
    code: 'UNAVAILABLE',
    message: /until the cluster has finished starting/,
  });
  await assert.rejects(cluster.service(1).setWantedVoters(5), { code: 'UNAVAILABLE' });
});
