/** The planner with nodes that have limits (`placement/room.ts`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { createKeyspace } from '../placement/keyspace-changes.js';
import { needsOneZone } from '../placement/node-choice.js';
import { isRoomOutdated, shareOfPart } from '../placement/sizes.js';
import { openRepairs } from './open-repairs.js';
import { MIB, SizedCluster } from './testing/sized-cluster.js';

const fullest = (cluster: SizedCluster): number => Math.max(...cluster.percents);

for (const part of ['memory', 'disk'] as const) {
  test(`${part}: a repair stops below 90 %, keeps no node unready, and goes on when a node is added`, () => {
    const cluster = new SizedCluster('abcabc', 70, { part });
    cluster.deadNodes = [3, 6];
    assert.equal(cluster.settle(), 16);
    assert.deepEqual([cluster.percents, cluster.missing], [[88, 88, 88, 88], 16]);
    const view = { registry: cluster.registry, confStates: [], gone: [3, 6], isConnected: () => true };
    assert.deepEqual(openRepairs(view), []);
    cluster.add('c');
    cluster.settle();
    assert.deepEqual([cluster.missing, cluster.percentOf(7) < 80], [0, true]);
  });

  test(`${part}: a full node gives away only what it must, and takes nothing back`, () => {
    const cluster = new SizedCluster('aaa', 60, { part, shards: 16 });
    const small = cluster.add('a', 600);
    assert.equal(cluster.settle(), 12);
    cluster.resize((mib) => 1.35 * mib);
    assert.equal(Math.round(cluster.percentOf(small)), 101);
    assert.deepEqual([cluster.settle(), Math.round(cluster.percentOf(small))], [1, 93]);
    assert.equal(cluster.settle(), 0);
  });
}

test('a full disk gives away until a quarter of the reserve is free, not the half that a copy must leave', () => {
  const cluster = new SizedCluster('aaa', 32, { part: 'disk' });
  const small = cluster.add('a');
  cluster.settle();
  cluster.change(small, { room: { disk: { limitBytes: 240 * MIB, otherBytes: 0, keptBytes: 100 * MIB } } });
  // The model calls a node full as long as no copy would fit.
  assert.equal(cluster.settle(), 5);
});

test('each kind of copy fills its receiver up to its level', () => {
  // Three nodes hold all 64 shards. The fourth could hold nine tenths of them.
  const kinds: readonly (readonly [string, number, (cluster: SizedCluster) => void])[] = [
    ['even nodes', 79, () => undefined],
    ['more replicas', 89, (cluster) => cluster.alter({ replicas: 4 })],
    ['a dead node', 89, (cluster) => (cluster.deadNodes = [1])],
    ['a removed node', 89, (cluster) => cluster.change(1, { state: 'lost' })],
    [
      'a dead node that was leaving',
      89,
      (cluster) => (cluster.change(1, { state: 'leaving' }), (cluster.deadNodes = [1])),
    ],
    ['a full node', 95, (cluster) => cluster.change(1, { room: { memory: { limitBytes: MIB, otherBytes: 0 } } })],
    ['a leave', 101, (cluster) => cluster.change(1, { state: 'leaving' })],
    ['a demotion', 101, (cluster) => cluster.change(1, { pin: 'learner' })],
    ['a restore', 101, (cluster) => cluster.alter({ state: 'restoring', replicas: 4 })],
    ['a replaced disk', 101, (cluster) => (cluster.change(4, { replaces: 1 }), (cluster.deadNodes = [1]))],
  ];
  for (const [kind, percent, arrange] of kinds) {
    const cluster = new SizedCluster('aaa', 45, { shards: 64 });
    cluster.add('a', 405);
    arrange(cluster);
    let highest = 0;
    cluster.onCopy = (_row, id, now) => (highest = id === 4 ? Math.max(highest, now) : highest);
    cluster.settle();
    // From 100 % on, the receiver refuses.
    assert.ok(percent > 100 ? highest >= 100 : highest <= percent && highest > percent - 2, `${kind}: ${highest}`);
  }
});

test('the copies that an operator asks for stop below 90 %, also the second ones, and also after a split', () => {
  for (const fields of [{}, { origin: 'copy', parent: 1 }] as const) {
    const cluster = new SizedCluster('aaa', 48, { shards: 64, replicas: 1 });
    for (const row of cluster.shards.values()) cluster.shards.set(row.id, { ...row, ...fields });
    cluster.alter({ replicas: 3 });
    cluster.settle();
    assert.deepEqual(cluster.percents, [88, 88, 88]);
  }
});

test('the second copy of a recovered shard may use all room, and a third may not', () => {
  const cluster = new SizedCluster('aaa', 48, { shards: 64, replicas: 1 });
  for (const row of cluster.shards.values()) cluster.shards.set(row.id, { ...row, origin: 'copy' });
  cluster.alter({ replicas: 3 });
  const highest = [0, 0];
  cluster.onCopy = ({ wanted }, _id, percent) => {
    highest[wanted.length - 2] = Math.max(percent, highest[wanted.length - 2] ?? 0);
  };
  cluster.settle();
  assert.deepEqual(
    highest.map((percent) => percent > 90),
    [true, false],
  );
});

test('a new node gets as full as the others, but not a smaller one', () => {
  for (const [mib, missing] of [
    [995, 0],
    [900, 3],
  ]) {
    const cluster = new SizedCluster('abc', 93);
    cluster.deadNodes = [3];
    cluster.add('c', mib, { isNew: true });
    cluster.settle();
    assert.deepEqual([cluster.missing, fullest(cluster) <= 95], [missing, true]);
  }
});

test('so does one that was ready before the old node was removed', () => {
  const cluster = new SizedCluster('abc', 92);
  cluster.add('c');
  cluster.settle();
  cluster.change(3, { state: 'lost' });
  cluster.settle();
  assert.deepEqual([cluster.missing, cluster.percents], [0, [92, 92, 92]]);
});

test('a repair prefers nodes that stay below 80 %, and among fuller ones the missing zone', () => {
  const roomy = new SizedCluster('abcabc', 55);
  roomy.deadNodes = [6];
  assert.deepEqual([roomy.settle(), roomy.missing, fullest(roomy)], [16, 0, 76]);
  const tight = new SizedCluster('abcabc', 82);
  tight.deadNodes = [6];
  tight.add('c');
  assert.deepEqual([tight.settle(), tight.missing], [16, 0]);
  assert.ok([...tight.shards.values()].every(({ voters }) => !needsOneZone(voters.map((id) => tight.node(id)))));
});

test('a keyspace is created on nodes above all levels', () => {
  const { registry } = new SizedCluster('aaa', 98);
  const change = createKeyspace(registry, { name: 'new', id: 2, replicas: 3 }, () => true);
  assert.equal(change?.shards?.[0]?.founders.length, 3);
});

test('there are no levels beside a running node of an older version, but a dead or a new one changes nothing', () => {
  const copiesWith = (nodeId: number, fields: object): number => {
    const cluster = new SizedCluster('aaaa', 70);
    cluster.change(nodeId, { room: undefined, ...fields });
    cluster.deadNodes = [4];
    return cluster.settle();
  };
  assert.deepEqual([copiesWith(1, {}), copiesWith(4, {}), copiesWith(1, { isNew: true })], [24, 18, 20]);
});

test('with any sizes and events, no copy passes its level, and the moves end', () => {
  let waited = 0;
  for (let seed = 1; seed <= 80; seed += 1) {
    const random = createSeededRandom(seed);
    const below = (count: number): number => Math.floor(random.float() * count);
    const cluster = new SizedCluster('abcabca'.slice(0, 3 + below(3)), 40 + below(20), { shards: 16 });
    cluster.resize((mib) => mib * (0.5 + random.float()));
    for (let step = 0; step < 6; step += 1) {
      const event = below(3);
      if (event === 0) cluster.add('abc'[below(3)] ?? '', 300 + below(1_200));
      if (event === 1) cluster.resize((mib) => mib * (1 + 0.3 * random.float()));
      if (event === 2 && cluster.deadNodes.length === 0) cluster.deadNodes = [1 + below(cluster.nodes.size)];
      const isFull = (id: number): boolean => cluster.node(id).isShortOfSpace === true;
      cluster.onCopy = ({ voters, wanted }, _id, percent) => {
        const isRepair = voters.some((id) => cluster.deadNodes.includes(id) && !wanted.includes(id));
        assert.ok(percent <= (voters.some(isFull) ? 95 : isRepair ? 90 : 80), `seed ${seed}: ${percent}`);
      };
      const copies = cluster.settle(below);
      assert.ok(copies <= 32, `seed ${seed}: ${copies} copies`);
      assert.equal(cluster.settle(), 0);
      waited += Number(cluster.missing > 0);
    }
  }
  assert.ok(waited > 30, `${waited} repairs had to wait`);
});

test('a disk is full when a copy would take what must stay free, and small changes are not reported', () => {
  const disk = { limitBytes: 1_000, otherBytes: 100, keptBytes: 400 };
  assert.deepEqual([shareOfPart(disk, 500), shareOfPart(disk, 501), shareOfPart(undefined, 501)], [0.6, 1, 0]);
  const memory = { limitBytes: 1_000, otherBytes: -5 };
  const isOutdated = (room: object): boolean => isRoomOutdated({ memory, disk }, { memory, disk, ...room });
  const changes = [
    ...[5, 6].map((otherBytes) => ({ memory: { ...memory, otherBytes } })),
    ...[1_100, 1_101].map((limitBytes) => ({ disk: { ...disk, limitBytes } })),
    { disk: undefined },
  ];
  assert.deepEqual(changes.map(isOutdated), [false, true, false, true, true]);
});
