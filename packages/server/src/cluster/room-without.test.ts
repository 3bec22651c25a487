import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { stuckLeave } from '../autopilot/stuck-leaves.js';
import { SizedCluster } from '../autopilot/testing/sized-cluster.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { whyNotDrained } from './drain-rules.js';
import { requireRoomForReplicas, roomWithout } from './room-without.js';

const ask = ({ registry }: SizedCluster, ...nodeIds: number[]) => roomWithout(registry, new Map(), nodeIds);

function messageOf(run: () => void): string {
  try {
    run();
    return 'no error';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

test('a leave is refused with figures if a node would become full, and has a note above 80 %', () => {
  assert.deepEqual(ask(new SizedCluster('aaaa', 59), 4).notes, []);
  assert.deepEqual(ask(new SizedCluster('aaaa', 66), 4), {
    hasRoom: true,
    summary: 'the other nodes have room for the replicas',
    notes: ['afterwards, node 2 would use 88 % of its memory for keys; add a node soon'],
  });
  assert.deepEqual(ask(new SizedCluster('aaaa', 78, { part: 'disk' }), 4), {
    hasRoom: false,
    summary: 'node 2 would use 104 % of its disk',
    advice: 'First add a node with about 256 MiB of memory and 1,999 MiB of disk, or enlarge the disks',
    notes: [],
  });
});

for (const part of ['memory', 'disk'] as const) {
  test(`${part}: a leave may end at 90 %, or as full as the fullest node is, and at 95 % if it replaces a machine`, () => {
    const table = [
      // The zones, how full they are, the zone of a node that joins, the node that leaves, and how full it makes another.
      ['aaaa', 67, '', 4, 'allowed'],
      ['aaaa', 68, '', 4, '91 %'],
      ['aaaa', 68, '', 1, '91 %'],
      ['aaaa', 73, '', 4, '97 %'],
      ['abc', 92, 'c', 3, 'allowed'],
      ['abc', 97, 'c', 3, 'allowed'],
      ['aaa', 92, 'a', 3, 'allowed'],
      ['aaa', 92, 'a', 4, '92 %'],
      ['aaa', 97, 'a', 3, '97 %'],
    ] as const;
    for (const row of table) {
      const [zones, percent, joins, leaves, expected] = row;
      const cluster = new SizedCluster(zones, percent, { part });
      if (joins !== '') cluster.add(joins);
      cluster.settle();
      const { hasRoom, summary } = ask(cluster, leaves);
      assert.equal(hasRoom ? 'allowed' : /\d+ %/.exec(summary)?.[0], expected, String(row));
    }
  });

  test(`${part}: more replicas are refused unless all of them fit below 90 %, also for a restored keyspace`, () => {
    const table = [
      // The zones, how full they are, the replicas before and after, and whether that is allowed.
      ['aaa', 29, 1, 3, true],
      ['aaa', 31, 1, 3, false],
      ['aaa', 43, 1, 2, true],
      ['aaa', 48, 1, 2, false],
      ['aaaaa', 52, 3, 5, true],
      ['aaaaa', 55, 3, 5, false],
      ['aaa', 98, 3, 3, true],
      ['aaa', 98, 3, 1, true],
      // The copies wait for further nodes.
      ['a', 95, 1, 3, true],
    ] as const;
    for (const origin of ['empty', 'copy'] as const)
      for (const [zones, percent, before, replicas, isAllowed] of table) {
        const cluster = new SizedCluster(zones, percent, { part, replicas: before, shards: 64 });
        for (const row of cluster.shards.values()) cluster.shards.set(row.id, { ...row, origin });
        const changed = { ...(cluster.keyspaces.get('data') ?? assert.fail()), replicas };
        const check = () => requireRoomForReplicas(cluster.registry, changed);
        const label = `${origin}: ${before} to ${replicas} at ${percent} %`;
        if (isAllowed) assert.doesNotThrow(check, label);
        else assert.throws(check, { code: 'TOO_MANY_REPLICAS' }, label);
      }
  });
}

test('the nodes that a refusal of more replicas asks for are enough', () => {
  const cluster = new SizedCluster('aaa', 50, { replicas: 1 });
  const changed = { ...(cluster.keyspaces.get('data') ?? assert.fail()), replicas: 3 };
  const check = () => requireRoomForReplicas(cluster.registry, changed);
  const [, count, mib] =
    /^3 replicas of data would fill a node above 90 % of its memory for keys or its disk\. First add (\d) nodes, each with about ([\d,]+) MiB of memory and 1,024 MiB of disk, or delete keys$/.exec(
      messageOf(check),
    ) ?? assert.fail(messageOf(check));
  // Keys get about half of a node's memory.
  for (let added = 0; added < Number(count); added += 1) cluster.add('a', (Number(mib?.replace(',', '')) - 256) / 2);
  check();
  cluster.alter(changed);
  cluster.settle();
  assert.deepEqual([cluster.missing, Math.max(...cluster.percents) < 90], [0, true]);
});

test('nodes that go together, or are leaving already, count together', () => {
  const cluster = new SizedCluster('aaaaaa', 70);
  assert.deepEqual([ask(cluster, 5).hasRoom, ask(cluster, 5, 6).hasRoom], [true, false]);
  assert.match(ask(cluster, 3, 4, 5, 6).summary, /^too few nodes can take the replicas of keyspace data/);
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

test('a leave that is allowed succeeds, also beside an open repair, and leaves no node full', () => {
  let allowed = 0;
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = createSeededRandom(seed);
    const cluster = new SizedCluster('abcabca'.slice(0, 4 + (seed % 4)), 55 + 25 * random.float(), { shards: 16 });
    cluster.resize((mib) => mib * (0.85 + 0.3 * random.float()));
    cluster.settle();
    if (seed % 3 === 0) cluster.change(2, { state: 'lost' });
    if (!ask(cluster, 1).hasRoom) continue;
    allowed += 1;
    cluster.change(1, { state: 'leaving' });
    cluster.settle();
    assert.ok(cluster.percentOf(1) === 0 && Math.max(...cluster.percents) <= 100, `seed ${seed}: ${cluster.percents}`);
  }
  assert.ok(allowed > 20 && allowed < 40, `${allowed} were allowed`);
});

test('a leave that fits only as a whole is allowed, and one beside an older node says that it is not checked', () => {
  const cluster = new SizedCluster('aaaaa', 70.4, { shards: 8 });
  assert.match(ask(cluster, 1).notes.join(), / 88 % /);
  cluster.change(2, { room: undefined });
  assert.deepEqual(ask(cluster, 1).notes, ['the room is not checked until all nodes are upgraded']);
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
