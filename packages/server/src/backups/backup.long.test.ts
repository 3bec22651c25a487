/** Backups of several keyspaces, and loading them into a running cluster, in virtual time. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import type { Server } from '../node/server.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import type { BackupOptions } from '../service/kv-service.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { inWorld, type JoiningWorld } from '../testing/joining/joining-world.js';
import type { World } from '../testing/machines/world.js';

const FIXTURE = new URL('../../../../test/fixtures/backups/keyspaces.backup', import.meta.url);
const BILLION = 1_000_000_000;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const key = bytes('key');

async function* streamOf(
  chunks: readonly Uint8Array[],
  before?: (at: number) => Promise<void>,
): AsyncGenerator<Uint8Array> {
  for (const [at, chunk] of chunks.entries()) {
    await before?.(at);
    yield chunk;
  }
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<readonly Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk.slice());
  return all;
}

async function backupOf(node: Server, options?: BackupOptions): Promise<readonly Uint8Array[]> {
  return collect((await node.kv.backup(options)).chunks);
}

async function valueOf(node: Server, keyspace: string, revision?: number): Promise<string> {
  return new TextDecoder().decode((await node.keyspace(keyspace).get(key, revision ? { revision } : {})).kv?.value);
}

async function opened({ clock }: World, node: Server, name: string): Promise<readonly number[] | undefined> {
  for (;;) {
    const { state, shards } = await node.cluster.keyspaces.describe(name);
    if (state === 'active') return shards[0]?.replicas.toSorted();
    await new Promise<void>((resolve) => clock.setTimer(20, resolve));
  }
}

/** Three nodes; `a` is on all, `b` and `c` on one each. Each has `key` with its name. */
async function withKeyspaces(world: JoiningWorld): Promise<readonly [Server, Server, Server]> {
  const [one, two, three] = await world.cluster(3);
  assert.ok(one !== undefined && two !== undefined && three !== undefined);
  for (const name of ['a', 'b', 'c']) {
    await world.drive(one.cluster.keyspaces.create(name, { replicas: name === 'a' ? 3 : 1 }));
    await world.drive(one.keyspace(name).put(key, bytes(name)));
  }
  return [one, two, three];
}

const namesIn = async (chunks: readonly Uint8Array[]) => {
  const { keyspaces, missing } = await verifyBackup(streamOf(chunks));
  return [keyspaces, missing].map((list) => list.map(({ name }) => name).join());
};

test('every node saves all keyspaces, or the named one', () =>
  inWorld(async (world) => {
    for (const node of await withKeyspaces(world)) {
      assert.deepEqual(await namesIn(await world.drive(backupOf(node))), ['default,a,b,c', '']);
      const own = await world.drive(
        node
          .keyspace('b')
          .backup()
          .then(({ chunks }) => collect(chunks)),
      );
      assert.deepEqual(await namesIn(own), ['b', '']);
      await assert.rejects(world.drive(backupOf(node, { keyspace: 'd' })), { code: 'KEYSPACE_NOT_FOUND' });
    }
  }));

test('a keyspace that is dropped during a backup is left out, also if its name is in use again', () =>
  inWorld(async (world) => {
    const [node] = await withKeyspaces(world);
    const { chunks } = await world.drive(node.kv.backup());
    for (const name of ['b', 'c']) await world.drive(node.cluster.keyspaces.drop(name));
    await world.drive(node.cluster.keyspaces.create('c'));
    assert.deepEqual(await namesIn(await world.drive(collect(chunks))), ['default,a', '']);
  }));

test('a keyspace that does not answer fails the backup, unless it may be skipped', () =>
  inWorld(async (world) => {
    const nodes = await withKeyspaces(world);
    const [holder = 0] = (await world.drive(opened(world, nodes[0], 'b'))) ?? [];
    const node = nodes[holder % 3] ?? assert.fail();
    const begun = await world.drive(node.kv.backup());
    await world.drive(nodes[holder - 1]?.close() ?? assert.fail());
    const refusal = { message: /^cannot back up the keyspace b: .*add --skip-unavailable$/ };
    await assert.rejects(world.drive(collect(begun.chunks)), refusal);
    await assert.rejects(world.drive(node.kv.backup()), refusal);
    assert.deepEqual(await namesIn(await world.drive(backupOf(node, { skipUnavailable: true }))), ['default,a,c', 'b']);
  }));

test('only a cluster that has had a keyspace needs the quorum of the system shard for a backup', async (t) => {
  for (const hadKeyspace of [false, true]) {
    const cluster = await PlacedCluster.of(t);
    const node = cluster.node(1);
    await cluster.drive(node.kv.put(key, key));
    if (hadKeyspace) {
      await cluster.create('a', 1);
      await cluster.drive(node.cluster.keyspaces.drop('a'));
    }
    for (const id of [2, 3]) cluster.replica(id, 0)?.role.fallSilent();
    await cluster.pass(1_000);
    const backup = cluster.drive(backupOf(node));
    if (hadKeyspace) await assert.rejects(backup, { message: /^cannot find out which keyspaces exist/ });
    else assert.deepEqual(await namesIn(await backup), ['default', '']);
  }
});

test('a restored keyspace has its history, leases and sessions, higher revisions, and all its replicas', () =>
  inWorld(async (world) => {
    const [one, two, three] = await withKeyspaces(world);
    const kv = one.keyspace('a');
    const lease = await world.drive(kv.grantLease(60_000));
    const session = await world.drive(kv.openSession());
    await world.drive(kv.put(key, bytes('leased'), { lease: lease.id }));
    await world.drive(kv.put(bytes('short'), key, { ttlMs: 1_000 }));
    const backup = await world.drive(backupOf(two));
    await assert.rejects(world.drive(three.restoreKeyspace('a', streamOf(backup))), { code: 'KEYSPACE_EXISTS' });
    await world.drive(one.cluster.keyspaces.drop('a'));
    await world.pass(2_000);

    const { revision, bumpedRevision } = await world.drive(three.restoreKeyspace('a', streamOf(backup)));
    assert.equal(revision, 4);
    assert.ok(bumpedRevision > BILLION + 200_000 && bumpedRevision < BILLION + 300_000, 'it is two seconds old');
    assert.deepEqual(await world.drive(opened(world, one, 'a')), [1, 2, 3]);
    assert.equal((await world.drive(kv.get(bytes('short')))).kv, undefined);
    assert.deepEqual([await world.drive(valueOf(one, 'a', 2)), await world.drive(valueOf(two, 'a'))], ['a', 'leased']);
    await world.drive(kv.keepSession(session.id));
    assert.notEqual((await world.drive(kv.openSession())).id, session.id);
    await world.drive(kv.revokeLease(lease.id));
    assert.equal(await world.drive(valueOf(one, 'a')), '');
  }));

test('after a broken upload the keyspace waits, and can be loaded again or dropped', () =>
  inWorld(async (world) => {
    const [one, two] = await withKeyspaces(world);
    const backup = await world.drive(backupOf(one));
    for (const name of ['a', 'b']) {
      await world.drive(one.cluster.keyspaces.drop(name));
      const broken = two.restoreKeyspace(name, streamOf(backup.slice(0, -1)));
      await assert.rejects(world.drive(broken), { message: 'the backup cannot be used: the end is missing' });
      await assert.rejects(world.drive(valueOf(one, name)), { code: 'UNAVAILABLE' });
      await assert.rejects(world.drive(one.cluster.keyspaces.create(name)), { code: 'KEYSPACE_EXISTS' });
    }
    await assert.rejects(world.drive(one.kv.backup()), { message: /^cannot back up the keyspace a: it waits/ });
    await world.drive(one.cluster.keyspaces.drop('b'));
    await world.drive(one.restoreKeyspace('a', streamOf(backup)));
    await world.drive(opened(world, one, 'a'));
    assert.equal(await world.drive(valueOf(two, 'a')), 'a');
  }));

test('a restore founds no more replicas on a node than its open file limit allows', () =>
  inWorld(async (world) => {
    const restartWith = async (openFilesMax: number): Promise<Server> => {
      await world.machine(1).stop();
      world.machine(1).openFilesMax = openFilesMax;
      const node = await world.start(1, {});
      // The node writes its limit to the registry.
      await world.pass(1_000);
      return node;
    };
    const first = await world.start(1, { bootstrap: true });
    await world.drive(first.cluster.keyspaces.create('a', { shards: 4 }));
    await world.drive(first.keyspace('a').put(key, bytes('a')));
    const backup = await world.drive(backupOf(first));
    await world.drive(first.cluster.keyspaces.drop('a'));
    await assert.rejects(world.drive((await restartWith(112)).restoreKeyspace('a', streamOf(backup))), {
      code: 'TOO_MANY_REPLICAS',
      message:
        'node 1 has room for only 3 replicas until you raise its open file limit; send the backup to another node, or add one',
    });
    const raised = await restartWith(120);
    await world.drive(raised.restoreKeyspace('a', streamOf(backup)));
    await world.drive(opened(world, raised, 'a'));
    assert.equal(await world.drive(valueOf(raised, 'a')), 'a');
  }));

test('of two restores of one keyspace the later wins, and the earlier says so', () =>
  inWorld(async (world) => {
    const [one, two] = await withKeyspaces(world);
    const backup = await world.drive(backupOf(one, { keyspace: 'a' }));
    await world.drive(one.cluster.keyspaces.drop('a'));
    const overtake = async (at: number): Promise<void> => {
      if (at !== backup.length - 1) return;
      await two.restoreKeyspace('a', streamOf(backup), { bumpRevision: 7 });
      await opened(world, one, 'a');
    };
    await assert.rejects(world.drive(one.restoreKeyspace('a', streamOf(backup, overtake))), {
      message: /another restore/,
    });
    assert.equal((await world.drive(one.keyspace('a').count())).revision, 9);
  }));

test('after an offline restore the other keyspaces wait for their data, also those that the backup lacks', () =>
  inWorld(async (world) => {
    const machine = world.machine(1);
    await machine.restore([await readFile(FIXTURE)], { bootstrap: true });
    const node = await world.start(1, { bootstrap: true });
    await world.drive(node.ready());
    const listed = await world.drive(node.cluster.keyspaces.list());
    assert.deepEqual(listed.map(({ name, state, wantedReplicas }) => [name, state, wantedReplicas]).slice(1), [
      ['orders', 'restoring', 3],
      ['waiting', 'restoring', 1],
    ]);
  }));

test('after a power failure at any step of a restore, another one succeeds', async () => {
  const backup = [await readFile(FIXTURE)];
  const steps: string[] = [];
  for (let cutAt = 1, isCut = true; isCut; cutAt += 1) {
    let hits: number | undefined;
    const cluster = await new PlacedCluster({
      nodes: 1,
      seed: cutAt,
      onHit(machine, name) {
        if (hits === undefined || (hits += 1) !== cutAt) return;
        steps.push(name);
        machine.cut();
      },
    }).start();
    try {
      hits = 0;
      const { killed } = cluster.machine(1).life ?? assert.fail();
      const first = cluster.node(1).restoreKeyspace('orders', streamOf(backup));
      await cluster.drive(Promise.race([killed, first.then(() => opened(cluster, cluster.node(1), 'orders'))]));
      isCut = hits >= cutAt;
      hits = undefined;
      if (isCut) {
        await cluster.restart(1);
        await cluster.drive(cluster.node(1).ready());
        await cluster.drive(cluster.node(1).restoreKeyspace('orders', streamOf(backup))).catch((error: unknown) => {
          if (!(error instanceof KvorumError) || error.code !== 'KEYSPACE_EXISTS') throw error;
        });
      }
      await cluster.drive(opened(cluster, cluster.node(1), 'orders'));
      const { kv } = await cluster.drive(cluster.node(1).keyspace('orders').get(bytes('a')));
      assert.equal(kv?.version, 3, steps.at(-1));
      await cluster.until(() => [...cluster.loop(1).all].length === 3, 'the end of the unfinished shard');
    } finally {
      cluster.end();
    }
  }
  assert.ok(steps.includes('replicaBeforeFill') && steps.includes('replicaAfterRecord'), steps.join());
});
