import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { stuckLeave } from '../autopilot/stuck-leaves.js';
import { SizedCluster } from '../autopilot/testing/sized-cluster.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { whyNotDrained } from './drain-rules.js';
import { roomWithout } from './room-without.js';

const ask = ({ registry }: SizedCluster, ...nodeIds: number[]) => roomWithout(registry, new Map(), nodeIds);

test('a leave is refused with figures if a node would become full, and has a note above 80 %', () => {
  assert.deepEqual(ask(new SizedCluster('aaaa', 59), 4).notes, []);
  assert.deepEqual(ask(new SizedCluster('aaaa', 66), 4), {
    hasRoom: true,
    summary: 'the other nodes have room for the replicas',
    notes: ['afterwards, node 2 would use 88 % of its memory for keys; add a node soon'],
  });
  assert.deepEqual(ask(new SizedCluster('aaaa', 78, { part: 'disk' }), 4), {
    hasRoom: false,
    summary:
      'the other nodes have no room for the replicas: node 2 would use 104 % of its disk. First add a node with about 256 MiB of memory and 1,999 MiB of disk, or delete keys',
    notes: [],
  });
});

test('nodes that go together, or are leaving already, count together', () => {
  const cluster = new SizedCluster('aaaaaa', 70);
  assert.deepEqual([ask(cluster, 5).hasRoom, ask(cluster, 5, 6).hasRoom], [true, false]);
  assert.match(ask(cluster, 3, 4, 5, 6).summary, /^no other node can take its replica of keyspace data/);
  cluster.change(6, { state: 'leaving' });
  assert.equal(ask(cluster, 5).hasRoom, false);
});

test('a note says when the cluster no longer survives the loss of a zone', () => {
  const note = 'afterwards, the cluster no longer survives the loss of a zone; add a node in zone c';
  const table = [
    ['abcabc', 30, []],
    ['abcabc', 45, [note]],
    ['abcab', 30, [note]],
    ['aacaa', 30, []],
  ] as const;
  for (const [zones, percent, notes] of table) assert.deepEqual(ask(new SizedCluster(zones, percent), 3).notes, notes);
});

test('a leave for which the figures stay a shard below full succeeds', () => {
  let allowed = 0;
  for (let seed = 1; seed <= 50; seed += 1) {
    const random = createSeededRandom(seed);
    const cluster = new SizedCluster('abcabca'.slice(0, 4 + (seed % 4)), 55 + 25 * random.float());
    cluster.resize((mib) => mib * (0.7 + 0.6 * random.float()));
    cluster.settle();
    const { hasRoom, notes } = ask(cluster, 1);
    if (!hasRoom || / 9[5-9] %/.test(notes.join())) continue;
    allowed += 1;
    cluster.change(1, { state: 'leaving' });
    cluster.settle();
    assert.ok(
      cluster.percentOf(1) === 0 && [...cluster.nodes.keys()].every((id) => cluster.percentOf(id) < 100),
      `seed ${seed}: ${cluster.percents}`,
    );
  }
  assert.ok(allowed > 20 && allowed < 50, `${allowed} were allowed`);
});

test('a running node can be removed beside full ones, unless it has the only copy', () => {
  const whyNot = (replicas: number, isLost: boolean): string | undefined => {
    const cluster = new SizedCluster('aaaa', 50, { replicas });
    for (const id of [1, 2, 3]) cluster.change(id, { isShortOfSpace: true });
    return whyNotDrained(cluster.registry, { nodeId: 4, isLost, isUp: () => true, isConnected: () => true });
  };
  assert.equal(whyNot(3, true), undefined);
  for (const why of [whyNot(3, false), whyNot(1, true)]) assert.match(why ?? '', /^no other node can take/);
});

test('a leave is stuck if no node can take a replica or the vote; a learner without replicas never is', () => {
  const stuck = (zones: string, leaving: readonly number[], replicas: number, deadNodes: number[] = []) => {
    const cluster = new SizedCluster(zones, 10, { replicas });
    cluster.deadNodes = deadNodes;
    for (const id of leaving) cluster.change(id, { state: 'leaving' });
    cluster.settle();
    return stuckLeave(cluster.registry, [confStateOf([1, 2, 3], [4])]);
  };
  assert.equal(stuck('aaaa', [3], 3), undefined);
  assert.equal(stuck('aaaa', [4], 4), 4);
  assert.equal(stuck('aaaa', [3, 4], 1), 3);
  assert.equal(stuck('aaaa', [3], 1, [4]), 3);
  assert.equal(stuck('aaaa', [4], 1, [4]), undefined);
});
