/** Further cases of `keyspaces.long.test.ts`. */
import assert from 'node:assert/strict';
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { copyCrashImage } from '@kvorum/server/internal/testing/crash-image.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { messagesOf } from '@kvorum/server/internal/testing/warnings.js';
import { contentOf, fill, lineIn, serve, type } from '../testing/filled-keyspaces.js';

const BILLION = 1_000_000_000;

test('a scheduled backup is reported while overdue, and its restore has every keyspace and user', async (t) => {
  const folder = await temporaryDirectory();
  const [backupDir, rootPasswordFile] = [join(folder, 'backups'), join(folder, 'password')];
  // A file in the place of the folder holds the backup back until the data is there.
  for (const path of [backupDir, rootPasswordFile]) await writeFile(path, 'secret');
  const source = await serve(t, { dataDir: join(folder, 'old'), backupDir, backupEvery: '1s', rootPasswordFile });
  await source.ready(30_000);
  const clientAddress = source.clientAddress ?? assert.fail();
  const asRoot = { KVORUM_ENDPOINTS: clientAddress, KVORUM_USER: 'root', KVORUM_PASSWORD: 'secret' };
  await source.cluster.keyspaces.create('orders', { shards: 4, replicas: 1 });
  await source.cluster.keyspaces.create('users', { replicas: 1 });
  const names = ['default', 'orders', 'users'];
  for (const name of names) await fill(source, name, 0, 20);
  await type(`user add ada --new-password-file ${rootPasswordFile}`, 0, asRoot);
  const users = await type('user list', 0, asRoot);
  assert.match(messagesOf(await source.cluster.health(), 'BACKUP_OVERDUE'), /\(this node knows of none\): .*ENOTDIR/);
  assert.match(await source.metricsText(), /^kvorum_backup_overdue 1$/m);
  await rm(backupDir);
  while (!/^kvorum_backup_overdue 0$/m.test(await source.metricsText())) await pause(20, 0, { signal: t.signal });
  assert.equal(messagesOf(await source.cluster.health(), 'BACKUP_OVERDUE'), '');
  await source.close();
  const file = join(
    backupDir,
    (await readdir(backupDir)).filter((name) => name.endsWith('.backup')).sort()[0] ?? assert.fail(),
  );
  assert.deepEqual([(await stat(backupDir)).mode & 0o777, (await stat(file)).mode & 0o777], [0o700, 0o600]);

  const [dataDir, address] = [join(folder, 'new'), `127.0.0.1:${(await freePorts(1))[0]}`];
  asRoot.KVORUM_ENDPOINTS = address;
  const restored = await type(`restore ${file} --data-dir ${dataDir} --client-address ${address}`);
  const node = await serve(t, { dataDir, clientAddress: address });
  await node.ready(30_000);
  await type(lineIn(restored, /^ {2}(kvorum keyspace restore .*)$/m), 0, asRoot);
  for (const name of names) assert.deepEqual((await contentOf(node, name)).toSpliced(1, 1), [20, name]);
  assert.equal(await type('user list', 0, asRoot), users);
  assert.match(await type('whoami', 0, { ...asRoot, KVORUM_USER: 'ada' }), /^user: ada/);
  await type(`get 0 -e ${address}`, 9);
});

test('recover keeps every keyspace of which a copy survives, also on another machine', async (t) => {
  const folder = await temporaryDirectory();
  const ports = await freePorts(4);
  const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${ports[id]}`]));
  const clientAddress = `127.0.0.1:${ports[0]}`;
  const dirOf = (id: number | string): string => join(folder, `${id}`);
  const start = (nodeId: number) =>
    serve(t, { nodeId, peers, dataDir: dirOf(nodeId), ...(nodeId === 1 ? { clientAddress } : {}) });
  const nodes = await Promise.all([1, 2, 3].map(start));
  const [one = assert.fail()] = nodes;
  await one.ready(30_000);
  const names = new Map<number | undefined, string>();
  for (const name of ['a', 'b', 'c'])
    names.set((await one.cluster.keyspaces.create(name, { replicas: 1 })).shards[0]?.replicas[0], name);
  const [own = '', elsewhere = '', lost = ''] = [1, 2, 3].map((id) => names.get(id));
  for (const name of names.values()) await fill(one, name, 0, 30);
  await one.keyspace(own).grantLease(600_000, 7n);
  // A backup writes the log to the store. What follows is only in the log, as after a crash.
  await type(`backup ${dirOf('backup')} -e ${clientAddress}`);
  await fill(one, own, 20, 40);
  await one.keyspace(own).revokeLease(7n);
  await one.keyspace(own).grantLease(600_000, 8n);
  copyCrashImage(dirOf(1), dirOf('survivor'));
  await Promise.all(nodes.map((node) => node.close()));

  const plan = await type(`recover --plan --data-dir ${dirOf('survivor')}`);
  assert.ok(
    plan.includes(
      `The keyspace ${lost} will wait for a restore: no given directory has a usable copy; it was on node 3.`,
    ),
    plan,
  );
  const done = await type(lineIn(plan, /^To recover: (.*)$/m));
  assert.equal(
    await type(lineIn(plan, /^To recover: (.*)$/m)).then((again) => again.split('\n\n').at(-1)),
    done.split('\n\n').at(-1),
  );
  assert.equal((await readdir(`${lineIn(done, /^The old data is in (.*)\.$/m)}/shards`)).length, 3);
  const node = await serve(t, {
    dataDir: dirOf('survivor'),
    clientAddress,
    peerAddress: peers[1],
    gossipAddress: '127.0.0.1:0',
  });
  await node.ready(30_000);
  const load = `${lineIn(done, /^ {2}(kvorum keyspace restore .*)$/m)} --bump-revision ${BILLION}`;
  assert.match(await type(load), /still waits for its data/);
  assert.deepEqual(await contentOf(node, own), [40, BILLION + 51, own]);
  assert.deepEqual(
    (await node.keyspace(own).leases()).map(({ id }) => id),
    [8n],
  );
  assert.ok(((await node.cluster.keyspaces.describe(own)).shards[0]?.id ?? 0) > 1_000_000);

  const saved = await type(`recover --save ${dirOf('saved')} --data-dir ${dirOf(2)}`);
  await type(`${load} ${lineIn(saved, /^ {2}(--with .*)$/m)}`);
  assert.deepEqual(await contentOf(node, elsewhere), [30, BILLION + 31, elsewhere]);
  await assert.rejects(contentOf(node, lost), { code: 'UNAVAILABLE' });
});
