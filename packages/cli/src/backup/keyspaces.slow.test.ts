/** Backups and recoveries of clusters with keyspaces, by the commands that kvorum prints. */
import assert from 'node:assert/strict';
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { type KvorumNode, type StartOptions, startNode } from '@kvorum/server';
import { copyCrashImage } from '@kvorum/server/internal/testing/crash-image.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { messagesOf } from '@kvorum/server/internal/testing/warnings.js';
import { run } from '../testing/run.js';

const options = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, heartbeatMs: 20, electionTimeoutMs: 500 } as const;
const BILLION = 1_000_000_000;

async function serve(t: TestContext, more: StartOptions): Promise<KvorumNode> {
  const node = await startNode({ ...options, clientAddress: '127.0.0.1:0', ...more });
  t.after(() => node.close());
  return node;
}

/** Runs a line whose words need no quotes, and resolves with its output. */
async function type(line: string, exitCode = 0, env: Record<string, string> = {}): Promise<string> {
  const { code, out, err } = await run(line.replace(/^kvorum /, '').split(' '), { env });
  assert.equal(code, exitCode, `${line}: ${out}${err}`);
  return exitCode === 0 ? out : err;
}

const lineIn = (output: string, pattern: RegExp): string => pattern.exec(output)?.[1] ?? assert.fail(output);

/** Key `number` of a keyspace has a value of 20 kB that begins with the keyspace's name. */
async function fill(node: KvorumNode, name: string, from: number, to: number): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, at) => from + at);
  const value = Buffer.from(name.padEnd(20_000));
  await Promise.all(numbers.map((number) => node.keyspace(name).put(Buffer.from(`${number}`), value)));
}

async function contentOf(node: KvorumNode, name: string): Promise<readonly unknown[]> {
  const { count, revision } = await node.keyspace(name).count();
  const { kv } = await node.keyspace(name).get(Buffer.from('0'));
  return [
    count,
    revision,
    Buffer.from(kv?.value ?? [])
      .toString()
      .trim(),
  ];
}

test('backup, restore and the printed command bring all keyspaces back', async (t) => {
  const folder = await temporaryDirectory();
  const [file, dataDir] = [join(folder, 'kvorum.backup'), join(folder, 'data')];
  const source = await serve(t, { storage: 'memory' });
  for (const name of ['orders', 'users']) {
    await source.cluster.keyspaces.create(name);
    await fill(source, name, 0, 100);
  }
  const saved = await type(`backup ${file} -e ${source.clientAddress}`, 0, { KVORUM_KEYSPACE: 'users' });
  assert.match(
    saved,
    /: 3 keyspaces, 3.8 MiB, verified\nKEYSPACE .*\ndefault +1 +0 .*\norders +101 +100 .*\nusers +101 /,
  );

  const clientAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  const restored = await type(
    `restore ${file} --data-dir ${dataDir} --client-address ${clientAddress} --bump-revision 500`,
  );
  const node = await serve(t, { dataDir, clientAddress });
  await node.ready();
  assert.match(
    await type(`backup ${file}2 -e ${clientAddress}`, 7),
    /orders: it waits for its data.*--skip-unavailable/,
  );
  assert.match(
    await type(`backup ${file}2 -e ${clientAddress} --skip-unavailable`),
    /^The keyspace users is missing: /m,
  );

  const line = lineIn(restored, /^ {2}(kvorum keyspace restore .*)$/m);
  assert.equal(await type(`${line} users`), 'ok, restored users on node 1: 100 records, revision 101, now 601\n');
  assert.equal(await type(line), 'ok, restored orders on node 1: 100 records, revision 101, now 601\n');
  for (const name of ['orders', 'users']) assert.deepEqual(await contentOf(node, name), [100, 601, name]);

  assert.match(await type(line), /^ok, nothing to restore/);
  assert.match(await type(`${line} users`, 1), /the keyspace users exists, and a restore never overwrites one/);
  assert.match(await type(`${line} other`, 1), /has no keyspace "other"\n {2}Its keyspaces: default, orders, users\n/);
  assert.match(await type(`${line} default`, 2), /restored offline/);
  await node.cluster.keyspaces.drop('users');
  assert.match(await type(line, 1), /The cluster has no keyspace users. To create it from this backup, add its name/);
  await type(`${line} users`);
  assert.deepEqual(await contentOf(node, 'users'), [100, 601, 'users']);
});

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
  const file = join(backupDir, (await readdir(backupDir)).sort()[0] ?? assert.fail());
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
  assert.match(await type(lineIn(done, /^ {2}(kvorum keyspace restore .*)$/m)), /still waits for its data/);
  assert.deepEqual(await contentOf(node, own), [40, BILLION + 51, own]);
  assert.deepEqual(
    (await node.keyspace(own).leases()).map(({ id }) => id),
    [8n],
  );
  assert.ok(((await node.cluster.keyspaces.describe(own)).shards[0]?.id ?? 0) > 1_000_000);

  const saved = await type(`recover --save ${dirOf('saved')} --data-dir ${dirOf(2)}`);
  await type(`${lineIn(done, /^ {2}(kvorum keyspace restore .*)$/m)} ${lineIn(saved, /^ {2}(--with .*)$/m)}`);
  assert.deepEqual(await contentOf(node, elsewhere), [30, BILLION + 31, elsewhere]);
  await assert.rejects(contentOf(node, lost), { code: 'UNAVAILABLE' });
});
