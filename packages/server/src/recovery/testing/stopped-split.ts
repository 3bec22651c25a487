/** Both kinds of recovery after a split has stopped at one step. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';
import { originalSlotsOf } from '../../registry/placement.js';
import type { Machine } from '../../testing/machines/machine.js';
import { saveRecoverable } from '../recover.js';

const keys = Array.from({ length: 24 }, (_, at) => Buffer.from(`k${at}`));
/** One in each half. */
const leased = [Buffer.from('a'), Buffer.from('b')];

export function testStoppedAt(stage: Failpoint | 'seal'): void {
  test(`both kinds of recovery keep all keys and leases of a split that ended at ${stage}`, async (t) => {
    let armed: Machine | undefined;
    const onHit = (machine: Machine, name: Failpoint | 'seal'): void => {
      if (name !== stage || machine !== armed) return;
      armed = undefined;
      machine.cut();
    };
    const cluster = await PlacedCluster.of(t, { nodes: 5, onHit });
    const parent = await cluster.create('a', 3, { shards: 1 });
    const holders = cluster.running(parent);
    const leader = await cluster.leader(parent);
    const survivor = holders.find((id) => id !== leader) ?? 0;
    const lostNodes = holders.filter((id) => id !== survivor);
    const outsider = cluster.ids.find((id) => !holders.includes(id)) ?? 0;
    const [node, machine] = [cluster.node(outsider), cluster.machine(survivor)];
    const kv = () => node.keyspace('a');
    // More than one slice of the filter.
    const value = new Uint8Array(stage === 'seal' ? 50_000 : 1);
    for (const key of keys) await cluster.drive(kv().put(key, value));
    const leases = await cluster.drive(Promise.all(leased.map((key) => kv().grantLease(600_000, undefined, { key }))));
    const verify = async (): Promise<void> => {
      await cluster.pass(1_000);
      for (const [at, key] of leased.entries()) await cluster.drive(kv().put(key, key, { lease: leases[at]?.id }));
      for (const key of keys) assert.ok((await cluster.drive(kv().get(key))).kv, `${key}`);
      const info = await cluster.drive(node.cluster.keyspaces.describe('a'));
      assert.deepEqual([info.keys, info.shards.length, info.splitAtBytes], [keys.length + 2, 2, 2 ** 30]);
    };
    const leading = cluster.replica(leader, parent);
    leading?.state.onChange(() => leading.machine?.isSealed === true && onHit(machine, 'seal'));
    armed = machine;
    await cluster.drive(node.cluster.keyspaces.alter('a', { shards: 2 }));
    await cluster.until(() => armed === undefined, stage);
    await cluster.pass(600);
    for (const id of lostNodes) cluster.machine(id).kill();

    const saved = await cluster.drive(saveRecoverable({ dataDirs: ['data'], file: 'saved' }, machine.offline()));
    assert.deepEqual(saved.directories[0]?.lostShards, []);
    await cluster.restart(survivor);
    await cluster.pass(1_500);
    const { shards } = await cluster.drive(node.recoverKeyspace('a', { lostNodes }));
    assert.equal(shards[0]?.parent, stage === 'seal' ? parent : undefined);
    await verify();
    const rows = [...cluster.registry(outsider).local().placement.shards.values()];
    assert.deepEqual(rows.map(originalSlotsOf).map(String), ['0,16384', '0,16384']);

    await cluster.drive(node.cluster.keyspaces.drop('a'));
    async function* file(): AsyncGenerator<Uint8Array> {
      yield await machine.disk.readFile('saved');
    }
    await cluster.drive(node.restoreKeyspace('a', file()));
    await verify();
  });
}
