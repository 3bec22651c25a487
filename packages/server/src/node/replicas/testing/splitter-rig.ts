/** A shard in virtual time whose split a test can hold before the seal. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { CommandResult } from '../../../shard/outcome.js';
import { Replica } from '../../../shard/replica.js';
import { PlacedCluster, type PlacedClusterOptions } from './placed-cluster.js';
import { awaitShards } from './split-keyspace.js';

export const PARENT = 2;
export const CHILDREN = [3, 4] as const;
export const KEYS = 40;

/** The keyspace `s`, with one shard on all nodes. */
export async function open(t: TestContext, options: PlacedClusterOptions = {}) {
  const cluster = await PlacedCluster.of(t, options);
  const nodes = cluster.ids.length;
  await cluster.create('s', nodes, { shards: 1 });
  await cluster.fill(PARENT, KEYS);
  const leader = await cluster.leader(PARENT);
  const registry = cluster.registry(leader);
  const { keyspaces } = cluster.node(leader).cluster;
  const row = (shard = PARENT) => registry.local().placement.shards.get(shard);
  const replica = (id = leader, shard = PARENT) => cluster.replica(id, shard) ?? assert.fail(`no shard ${shard}`);
  const alter = (change: Parameters<typeof keyspaces.alter>[1]) => cluster.drive(keyspaces.alter('s', change));
  return {
    ...{ cluster, leader, keyspaces, row, replica, alter },
    follower: cluster.ids.find((id) => id !== leader && cluster.replica(id, 0)?.isLeader === false) ?? leader,
    propose: (bytes: Uint8Array, shard = PARENT) =>
      new Promise<CommandResult>((resolve) => cluster.loop(leader).requests(shard).propose(bytes, 2_000, resolve)),
    /** Resolves when the leader wants to seal, with a function that lets it. */
    copy: async (): Promise<() => void> => {
      const { mock } = t.mock.method(Replica.prototype, 'split', () => undefined);
      await alter({ shards: 2 });
      await cluster.until(() => mock.callCount() > 0, 'the copies');
      return () => mock.restore();
    },
    expectCancelled: async (): Promise<void> => {
      const isOver = () => row()?.split === undefined && replica().state.split === undefined;
      await cluster.until(isOver, 'the end of the copy');
      await cluster.pass(50);
      for (const child of CHILDREN) assert.ok(!(await cluster.storing(child)).includes(leader));
    },
    expectSplit: async (keys = KEYS, replicas = nodes): Promise<void> => {
      assert.deepEqual(await awaitShards(cluster, 's', 2, leader), CHILDREN);
      for (const child of CHILDREN) await cluster.settle(child, replicas);
      await cluster.settle(PARENT, 0);
      assert.equal(keysIn(cluster, CHILDREN), keys);
      assert.deepEqual(await cluster.storing(PARENT), []);
    },
  };
}

export function keysIn(cluster: PlacedCluster, shards: readonly number[]): number {
  return shards.reduce((sum, shard) => sum + (cluster.keyCounts(shard)[0] ?? 0), 0);
}
