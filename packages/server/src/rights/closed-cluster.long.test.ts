/** Ways in which a closed cluster could let somebody in unnoticed: races, unusual starts, restores and recoveries. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { startServer } from '../node/start.js';
import { applyRecovery } from '../recovery/recover.js';
import { restoreBackup } from '../recovery/restore.js';
import { Authorizer } from '../service/authorizer.js';
import { defaultLimits } from '../service/request-limits.js';
import { operations } from '../service/operations/operations.js';
import { RightsAdmin } from '../service/rights-admin.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { freePorts } from '../testing/free-ports.js';
import { inWorld, type JoiningWorld } from '../testing/joining/joining-world.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { Passwords } from './passwords.js';
import { rightsUnknown } from './rights-error.js';
import type { RightsStore } from './rights-store.js';
import { actingAs, addUser, enable, give, startWithRights } from './testing/closed-node.js';

const onDisk = { clientAddress: 'off', diskReserveBytes: 0, peerAddress: '127.0.0.1:0' } as const;

async function threePeers(): Promise<Record<number, string>> {
  return Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}

async function withPassword(world: JoiningWorld, number: number) {
  const machine = world.machine(number);
  machine.disk = machine.disk.afterProcess();
  await machine.disk.placeFile('root.txt', Buffer.from('secret'));
  return { rootPasswordFile: 'root.txt' };
}

test('a change that waits behind the one that ends its right is refused', async (t) => {
  const { rights: store } = await startWithRights(t);
  const { clock, random } = createRealEnv({ log: silentLog });
  const authorizer = new Authorizer({ rights: store, limits: defaultLimits, clock, requestTimeoutMs: 30_000 });
  const admin = new RightsAdmin({ store, authorizer, random, passwords: new Passwords({ clock, random }) });
  const { users } = await store.change({ kind: 'addUser', user: 'bob', passwordHash: 'old' });
  const bob = { userId: users.get('bob')?.id ?? 0, passwordNumber: 1 };
  await enable(store);
  const eve = await addUser(store, 'eve');
  await store.change({ kind: 'grantRole', user: 'eve', role: 'root' });
  await store.whenFresh(30_000);
  const ending = [
    store.change({ kind: 'deleteUser', user: 'eve' }),
    store.change({ kind: 'setPassword', user: 'bob', passwordHash: 'from root' }),
  ];
  const late = await Promise.allSettled([
    admin.addUser(eve, 'other', undefined, ['root']),
    admin.createToken(eve, 'root', 'mine'),
    admin.change(eve, { kind: 'disable' }),
    admin.setPassword(bob, 'bob', { text: 'mine', address: 'host' }),
  ]);
  await Promise.all(ending);
  const codes = late.map((result) => (result.status === 'rejected' ? result.reason.code : 'done'));
  assert.deepEqual(codes, Array(4).fill('UNAUTHENTICATED'));
});

test('a restored node that never had a majority is closed after its recovery, and has its keyspaces', async (t) => {
  const { node, rights } = await startWithRights(t, {
    ...onDisk,
    storage: 'disk',
    dataDir: await temporaryDirectory(),
  });
  await node.cluster.keyspaces.create('orders');
  await addUser(rights, 'ann', ['read', 'a', 'orders']);
  await enable(rights);
  const backup = await Readable.from((await node.kv.backup()).chunks).toArray();
  const dataDir = await temporaryDirectory();
  const peers = await threePeers();
  await restoreBackup(() => Readable.from(backup), { dataDir, nodeId: 1, peers, bumpRevision: 1e9 });
  await (await startServer({ ...onDisk, dataDir, nodeId: 1, peers })).close();
  await applyRecovery({ dataDirs: [dataDir] });
  const recovered = await startWithRights(t, { ...onDisk, storage: 'disk', dataDir, gossipAddress: '127.0.0.1:0' });
  assert.deepEqual([recovered.rights.local().isEnabled, recovered.rights.local().users], [true, rights.local().users]);
  assert.equal((await recovered.node.cluster.keyspaces.describe('orders')).state, 'restoring');
  assert.equal(recovered.rights.keyspaceId('orders'), rights.keyspaceId('orders'), 'the grants still count');
});

test('an older backup that is restored with rootPasswordFile is never open', () =>
  inWorld(async (world) => {
    const machine = world.machine(1);
    machine.protocolMax = 4;
    const backup = await world.backupOf(await world.start(1, { bootstrap: true }));
    await machine.stop();
    machine.protocolMax = undefined;
    await machine.restore(backup, { bootstrap: true });
    const life = machine.start({ bootstrap: true, ...(await withPassword(world, 1)) });
    await world.until(() => {
      assert.notEqual(life.rights?.local().isEnabled, false);
      return life.node?.status().isReady === true;
    }, 'the node');
  }));

test('a node with rootPasswordFile warns if the cluster, or one of its nodes, stays open', () =>
  inWorld(async (world) => {
    const options = { deadNodeGraceMs: 60_000 };
    await world.cluster(3, options);
    await world.machine(3).stop();
    const restart = async (warning: RegExp): Promise<RightsStore | undefined> => {
      await world.machine(2).stop();
      await world.start(2, { ...options, ...(await withPassword(world, 2)) });
      await world.until(() => world.alarms.some((line) => warning.test(line)), String(warning));
      return world.machine(2).life?.rights;
    };
    const store = await restart(/rights are on, but no confirmation came from node 3 /);
    await world.drive(store?.change({ kind: 'disable' }) ?? assert.fail('no store'));
    await restart(/rights are off, although rootPasswordFile is set/);
  }));

test('a backup of one keyspace has no users, but says that its cluster was closed', async (t) => {
  const { node, rights } = await startWithRights(t);
  await node.cluster.keyspaces.create('a');
  const contentOf = async () => verifyBackup((await node.keyspace('a').backup()).chunks);
  assert.equal((await contentOf()).wasClosed, undefined);
  await enable(rights);
  const content = await contentOf();
  assert.deepEqual([content.wasClosed, content.rights], [true, undefined]);
});

test('a grant of anonymous ends with its keyspace, and leaves no other access', async (t) => {
  const { node, rights } = await startWithRights(t);
  await node.cluster.keyspaces.create('a');
  await give(rights, 'anonymous', ['read', '', 'a']);
  await enable(rights);
  const list = () => actingAs(node, 'anonymous')(operations.listLeases, {});
  await list();
  await node.cluster.keyspaces.drop('a');
  await assert.rejects(list(), { code: 'UNAUTHENTICATED' });
});

test('a node that cannot tell yet whether rights are on says so in its status, and nothing about the cluster', async (t) => {
  const rootPasswordFile = `${await temporaryDirectory()}/root.txt`;
  await writeFile(rootPasswordFile, 'secret');
  const options = { storage: 'memory', clientAddress: '127.0.0.1:0', nodeId: 1, rootPasswordFile } as const;
  const node = await startServer({ ...options, peers: await threePeers() });
  t.after(() => node.close());
  const answer = await fetch(`http://${node.clientAddress}/health`);
  const { health, nodeId, shards, members, warnings } = Object(await answer.json());
  assert.deepEqual([health, nodeId, shards, members, warnings], ['false', 1, [], [], [rightsUnknown().message]]);
});
