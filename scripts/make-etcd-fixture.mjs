// `node scripts/make-etcd-fixture.mjs NAME FOLDER`: fills the real etcd in FOLDER, and writes its snapshot and its
// answers about that data to test/fixtures/etcd.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { post } from '../packages/server/dist/api/etcd/testing/gateway-client.js';
import { answersOf, PASSWORDS } from '../packages/server/dist/recovery/etcd/testing/etcd-answers.js';
import { freePorts } from '../packages/server/dist/testing/free-ports.js';
import { root } from './lib/root.mjs';

const [name, programs] = process.argv.slice(2);
const scratch = mkdtempSync(join(tmpdir(), 'kvorum-etcd-'));
const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
const server = { clientAddress: new URL(client).host };
const flags = [
  ...['--data-dir', join(scratch, 'data'), '--bcrypt-cost', '4', '--initial-cluster', `default=${peer}`],
  ...['--listen-client-urls', client, '--advertise-client-urls', client],
  ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
];

async function call(path, request) {
  const { status, body } = await post(server, path, request);
  assert.equal(status, 200, JSON.stringify([path, body]));
}

const pair = (key, value, lease) => ({ key: btoa(key), value: btoa(value), lease });
const range = (key, end = '') => ({ key: btoa(key), range_end: btoa(end) });

async function writeKeys() {
  for (const ID of ['-5', '7', '9223372036854775807']) await call('lease/grant', { ID, TTL: 900 });
  for (const value of '123') await call('kv/put', pair('app/a', value));
  await call('kv/put', pair('app/gone', 'x'));
  await call('kv/deleterange', range('app/gone'));
  await call('kv/compaction', { revision: 6, physical: true });
  // Not in key order, and with the sub-revision that ends like a deletion.
  const puts = Array.from({ length: 120 }, (_, at) => ({ request_put: pair(`many/${120 - at}`, 'v') }));
  await call('kv/txn', { success: puts });
  await call('kv/deleterange', range('many/', 'many/99'));
  await call('kv/put', pair('app/large', 'large'.repeat(2000)));
  await call('kv/put', pair('\0\xff', ''));
  for (const lease of ['7', '-5']) await call('kv/put', pair('app/leased', 'x', lease));
  await call('lease/revoke', { ID: '7' });
  await call('kv/put', pair('z', 'first'));
  // etcd accepts this second change of a key in one revision.
  await call('kv/txn', { success: [{ request_delete_range: range('z', '\0') }, { request_put: pair('z', 'second') }] });
  await call('kv/put', pair('app/gone', 'back'));
  await call('kv/put', pair('app/a', '4'));
}

async function writeUsers() {
  for (const role of ['team/app 100%', 'anonymous']) await call('auth/role/add', { name: role });
  for (const [permType, ...keys] of [
    ['READWRITE', 'app/', 'app0'],
    ['WRITE', 'one'],
    ['READ', 'z', '\0'],
  ])
    await call('auth/role/grant', { name: 'team/app 100%', perm: { permType, ...range(...keys) } });
  await call('auth/role/grant', { name: 'anonymous', perm: range('\0', '\0') });
  for (const [user, password] of Object.entries(PASSWORDS))
    await call('auth/user/add', { name: user, password, options: { no_password: password === '' } });
  for (const [user, role] of Object.entries({ root: 'root', 'system:änn': 'team/app 100%', web: 'anonymous' }))
    await call('auth/user/grant', { user, role });
  await call('auth/enable', {});
}

const etcd = spawn(join(programs, 'etcd'), flags, { stdio: 'ignore' });
const ended = once(etcd, 'exit');
try {
  while (etcd.exitCode === null && !(await fetch(`${client}/health`).catch(() => undefined))?.ok) await sleep(100);
  await writeKeys();
  await writeUsers();
  const file = join(scratch, 'etcd.db');
  const save = ['--endpoints', client, '--user', `root:${PASSWORDS.root}`, 'snapshot', 'save', file];
  execFileSync(join(programs, 'etcdctl'), save, { stdio: 'pipe' });
  const folder = join(root, 'test/fixtures/etcd');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name}.db.gz`), gzipSync(readFileSync(file)));
  writeFileSync(join(folder, `${name}.json.gz`), gzipSync(JSON.stringify(await answersOf(server))));
} finally {
  etcd.kill('SIGKILL');
  await ended;
  rmSync(scratch, { recursive: true });
}
