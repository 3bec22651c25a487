/** A keyspace in virtual time that can lose its majority. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { PlacedCluster, type PlacedClusterOptions } from '../../node/replicas/testing/placed-cluster.js';
import type { RecoverOptions } from '../recover-keyspace.js';

export const keys = Array.from({ length: 24 }, (_, at) => Buffer.from(`k${at}`));

/** Five voters, so that shard 0 outlives two of them. `row` is the first shard of the keyspace `a`. */
export async function filled(t: TestContext, replicas: number, shards?: number, options?: PlacedClusterOptions) {
  const cluster = await PlacedCluster.of(t, { ...options, nodes: 5 });
  const info = await cluster.drive(cluster.node(1).cluster.keyspaces.create('a', { replicas, shards }));
  for (const { id } of info.shards) await cluster.settle(id, replicas);
  await cluster.drive(Promise.all(keys.map((key) => cluster.node(1).keyspace('a').put(key, key))));
  await cluster.pass(100);
  const row =
    cluster
      .registry(1)
      .local()
      .placement.shards.get(info.shards[0]?.id ?? 0) ?? assert.fail();
  const outsider = cluster.ids.find((id) => !row.holders.includes(id)) ?? assert.fail();
  const survey = () => cluster.drive(cluster.node(outsider).recoverKeyspace('a'));
  const recover = (given: RecoverOptions) => cluster.drive(cluster.node(outsider).recoverKeyspace('a', given));
  const finish = async (): Promise<void> => {
    for (let round = 0; (await survey()).shards.length > 0; round += 1) {
      assert.ok(round < 100, cluster.lines.slice(-20).join('\n'));
      await cluster.pass(100);
    }
  };
  const lose = async (ids: readonly number[]): Promise<readonly number[]> => {
    for (const id of ids) cluster.machine(id).kill();
    await cluster.pass(1_500);
    return ids;
  };
  const kv = () => cluster.node(outsider).keyspace('a');
  const count = async (): Promise<number> => (await cluster.drive(kv().count())).count;
  return { cluster, row, outsider, survey, recover, finish, lose, kv, count };
}
