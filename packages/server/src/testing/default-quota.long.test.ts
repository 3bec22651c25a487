/** The quota of `default` in clusters of three nodes, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import { applyRecovery } from '../recovery/recover.js';
import { nodeKey } from '../registry/build-registry.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import { encodeRow } from '../registry/row-codec.js';
import { addUser, bytes } from '../rights/testing/closed-node.js';

const MAX_BYTES = 4_096;
const value = new Uint8Array(600);
const KEYS = 60;

function alter(cluster: PlacedCluster, maxBytes: number | 'none', via = 1) {
  return cluster.drive(cluster.node(via).cluster.keyspaces.alter('default', { maxBytes }));
}

/** `default` has ten times its quota. */
async function overfilled(t: TestContext): Promise<PlacedCluster> {
  const cluster = await PlacedCluster.of(t);
  await cluster.fill(DEFAULT_SHARD, KEYS, value.length);
  await alter(cluster, MAX_BYTES);
  return cluster;
}

function requireRefusal(cluster: PlacedCluster, id: number): Promise<void> {
  const message =
    /^the keyspace default has no room .* its quota is 4KiB\..* kvorum keyspace alter default --max-bytes/;
  return cluster.drive(assert.rejects(cluster.node(id).put('new', value), { code: 'NO_SPACE', message }));
}

/** The node has all keys, and the quota holds until it is removed. */
async function requireKept(cluster: PlacedCluster, id: number): Promise<void> {
  await cluster.drive(cluster.node(id).ready(20_000));
  await cluster.pass(2_000);
  assert.equal((await cluster.drive(cluster.node(id).kv.count())).count, KEYS);
  await requireRefusal(cluster, id);
  const { quota } = await cluster.drive(cluster.node(id).cluster.keyspaces.describe('default'));
  assert.deepEqual(quota, { maxBytes: MAX_BYTES, whenFull: 'refuse' });
  await alter(cluster, 'none', id);
  await cluster.drive(cluster.node(id).put('new', value));
}

test('each change holds as soon as alter ends, through any node, also while one is down', async (t) => {
  const cluster = await overfilled(t);
  const changeThrough = async (ids: readonly number[]): Promise<void> => {
    for (const id of ids) {
      for (const maxBytes of ['none', 2 ** 20] as const) {
        await alter(cluster, maxBytes, id);
        await cluster.drive(cluster.node(id).put('new', value));
        await cluster.drive(cluster.node(id).delete('new'));
        await alter(cluster, MAX_BYTES, id);
        await requireRefusal(cluster, id);
      }
    }
  };
  await changeThrough(cluster.ids);
  const leader = await cluster.leader(DEFAULT_SHARD);
  cluster.machine(leader).cut();
  await cluster.pass(2_000);
  await changeThrough(cluster.ids.filter((id) => id !== leader));
});

test('above the quota, the cluster still changes its users, keyspaces, settings and members', async (t) => {
  const cluster = await overfilled(t);
  await cluster.drive(addUser(cluster.machine(1).life?.rights ?? assert.fail(), 'shop', ['readwrite', '']));
  await cluster.create('shop', 1, { shards: 2 });
  await cluster.alter('shop', 2);
  await cluster.drive(cluster.node(2).keyspace('shop').put(value, value));
  await cluster.drive(cluster.node(1).cluster.keyspaces.drop('shop'));
  await cluster.drive(cluster.node(1).cluster.changeSettings({ history: '2h' }));
  await cluster.drive(cluster.registry(1).setCluster({ wantedVoters: 1 }));
  await cluster.until(() => cluster.replica(1, DEFAULT_SHARD)?.raw.confState().voters.length === 1, 'one voter');
  await requireKept(cluster, 1);
});

test('the quota reaches a node by a snapshot, and outlasts a power failure of all nodes', async (t) => {
  const cluster = await PlacedCluster.of(t);
  await alter(cluster, 2 ** 20);
  await cluster.machine(3).stop();
  await cluster.fill(DEFAULT_SHARD, KEYS, value.length);
  await alter(cluster, MAX_BYTES);
  // The entry with the quota leaves the logs.
  for (let left = 100; left > 0; left -= 1) await cluster.drive(cluster.node(1).put('key-0', value.subarray(50)));
  await cluster.pass(1_000);
  const linesBefore = cluster.lines.length;
  await cluster.restart(3);
  await cluster.settle(DEFAULT_SHARD, 3);
  assert.match(cluster.lines.slice(linesBefore).join('\n'), /snapshot/);
  assert.equal(cluster.replica(3, DEFAULT_SHARD)?.machine?.quota?.maxBytes, MAX_BYTES);
  for (const machine of cluster.machines) machine.cut();
  await cluster.start();
  await requireKept(cluster, 3);
});

for (const keyspace of [undefined, 'default']) {
  test(`a backup of ${keyspace ?? 'all keyspaces'} restores all keys, and the quota from the start`, async (t) => {
    const cluster = await overfilled(t);
    await cluster.create('shop', 1);
    const { chunks } = await cluster.drive(cluster.node(2).kv.backup(keyspace === undefined ? {} : { keyspace }));
    const backup: Uint8Array[] = [];
    const read = async (): Promise<void> => {
      for await (const chunk of chunks) backup.push(Uint8Array.from(chunk));
    };
    await cluster.drive(read());
    for (const machine of cluster.machines) machine.kill();
    for (const machine of cluster.machines) await machine.restore(backup, { bumpRevision: 1e9 });
    await cluster.restart(1);
    assert.equal(cluster.replica(1, DEFAULT_SHARD)?.machine?.quota?.maxBytes, MAX_BYTES);
    for (const id of [2, 3]) await cluster.restart(id);
    await requireKept(cluster, 3);
  });
}

for (const keepsRegistry of [true, false]) {
  test(`the quota outlasts a recovery that ${keepsRegistry ? 'keeps' : 'replaces'} the registry`, async (t) => {
    const cluster = await overfilled(t);
    await cluster.settle(DEFAULT_SHARD, 3);
    // A recovery gives up a registry in which it cannot read the node's row.
    if (!keepsRegistry) {
      const command = encodePut(bytes(nodeKey(1)), encodeRow({}));
      await cluster.drive(new Promise((done) => cluster.loop(1).requests(SYSTEM_SHARD).propose(command, 2_000, done)));
    }
    await cluster.pass(500);
    for (const machine of cluster.machines) machine.kill();
    await cluster.drive(applyRecovery({ dataDirs: ['data'] }, cluster.machine(1).offline()));
    await cluster.restart(1);
    await requireKept(cluster, 1);
  });
}
