import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MIB, SizedCluster } from '../../autopilot/testing/sized-cluster.js';
import { oversizeOf } from '../../placement/splits.js';
import { type KeyspaceRow, SPLIT_AT_BYTES_DEFAULT } from '../../registry/placement.js';
import { roomWarnings, waitingForRoom } from './room-warnings.js';

function warningsOf(cluster: SizedCluster): readonly string[] {
  cluster.settle();
  const { registry } = cluster;
  return roomWarnings(registry, waitingForRoom(registry), new Map()).map(({ code, message }) => `${code}: ${message}`);
}

test('a repair that waits names the node to add, and the zone that has a majority', () => {
  const cluster = new SizedCluster('abcabc', 70);
  assert.deepEqual(warningsOf(cluster), []);
  cluster.deadNodes = [3, 6];
  assert.deepEqual(warningsOf(cluster), [
    'NO_ROOM_FOR_REPLICA: no node has room for a missing replica of 16 shards of keyspace data; the other replicas serve. The repair goes on when there is room: add a node with about 2,006 MiB of memory and 1,024 MiB of disk, if possible in zone c. Do not restart a node to give it more, because that stops shards with two replicas',
    'ZONE_HOLDS_MAJORITY: one zone holds the majority of 16 shards of keyspace data, so its failure would stop them. They spread when a running node of zone c has room for them below 80 %: add a node there',
  ]);
  for (const _ of 'cc') cluster.add('c');
  assert.deepEqual(warningsOf(cluster), []);
});

test('the node to add also holds `default`', () => {
  const cluster = new SizedCluster('aaaa', 35);
  const room = { memory: { limitBytes: 1_000 * MIB, otherBytes: 450 * MIB } };
  for (const id of cluster.nodes.keys()) cluster.change(id, { room });
  cluster.deadNodes = [4];
  const [, mib = ''] = /about ([\d,]+) MiB of memory/.exec(warningsOf(cluster).join()) ?? assert.fail();
  // Keys get half of what the process leaves.
  const limitBytes = ((Number(mib.replace(',', '')) - 256) / 2) * MIB;
  cluster.add('a', 0, { room: { memory: { ...room.memory, limitBytes } } });
  assert.deepEqual([warningsOf(cluster), cluster.missing], [[], 0]);
});

test('too few nodes, two zones and a small node are no lack of room', () => {
  const three = new SizedCluster('aaa', 50);
  three.deadNodes = [3];
  const small = new SizedCluster('aaa', 50);
  small.add('a', 10);
  for (const cluster of [three, small, new SizedCluster('abab', 50)]) assert.deepEqual(warningsOf(cluster), []);
});

test('a shard splits by its memory at the default size, and otherwise health warns', () => {
  const quota = { maxBytes: 2 ** 40, whenFull: 'refuse' } as const;
  const table: readonly (readonly [number, Partial<KeyspaceRow>, boolean, 'splits' | 'warns' | 'nothing'])[] = [
    [16, {}, false, 'nothing'],
    [17, {}, false, 'splits'],
    [17, { quota }, false, 'warns'],
    [16, { quota }, false, 'nothing'],
    [17, { splitAtBytes: 2 ** 32 }, false, 'warns'],
    [17, {}, true, 'warns'],
    [90, { splitAtBytes: undefined }, false, 'nothing'],
  ];
  for (const [percent, settings, hasOldNode, expected] of table) {
    const cluster = new SizedCluster('aaa', percent, { shards: 1 });
    cluster.alter({ splitAtBytes: SPLIT_AT_BYTES_DEFAULT, ...settings });
    if (hasOldNode) cluster.change(3, { room: undefined });
    const [row = assert.fail()] = cluster.shards.values();
    const splits = oversizeOf(row, cluster.keyspaces.get('data'), row, cluster.nodes) ? ['splits'] : [];
    const warns = warningsOf(cluster).map((text) =>
      /^SPLIT_NEEDED.*alter data --shards 2\./.test(text) ? 'warns' : text,
    );
    assert.equal([...splits, ...warns].join() || 'nothing', expected, JSON.stringify([percent, settings]));
  }
});
