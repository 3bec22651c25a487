/** Exports and imports against a real node. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { rightsOf } from '@kvorum/client/internal/testing/guarded-node.js';
import { untilCount } from '@kvorum/client/internal/testing/programs.js';
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';
import type { TestTerminalOptions } from '../testing/test-terminal.js';

const HOUR_MS = 3_600_000;

async function setUp(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const kvorum = (line: string, options: TestTerminalOptions = {}) =>
    run([...line.split(' '), '-e', node.clientAddress ?? ''], options);
  return { node, kvorum, folder: await temporaryDirectory() };
}

test('an export is read back exactly, into a sharded keyspace and out of it again', async (t) => {
  const { node, kvorum, folder } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 4 });
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  await node.setMany(Array.from({ length: 5000 }, (_, at) => [`a/${at}`, `\ufeff${at}\r\n\0\u2028`] as const));
  await node.set(Buffer.concat([Buffer.from('a/'), bytes]), bytes);
  await node.set('a/empty', '');
  await node.set('a/timed', 'x', { ttl: '1h' });
  await node.set('a/held', 'x', { lease: await node.lease({ ttl: '1h' }) });
  await node.set('b', 'outside');
  const file = join(folder, 'keys.jsonl');
  assert.equal(
    (await kvorum(`export a/ -o ${file}`)).out,
    `exported 5,003 keys to ${file}\nskipped 1 key with a lease\n`,
  );
  assert.deepEqual(await readdir(folder), ['keys.jsonl']);
  assert.match((await kvorum(`export -o ${file}`)).err, /already exists/);
  assert.match((await kvorum(`export -o ${folder} --force`)).err, /is not a regular file/);
  const imported = await kvorum(`import ${file} --keyspace wide --strip-prefix a/ --prefix c/`);
  assert.equal(imported.out, 'imported 5,003 keys in the keyspace wide: 5,003 created, 0 overwritten\n');
  const back = await kvorum('export --keyspace wide');
  await kvorum('import -', { stdin: back.out });
  const pairs = async (prefix: string) =>
    (await node.prefix(prefix).list().toArray()).map(({ key, value }) => [key, value]);
  await node.delete('a/held');
  assert.deepEqual(await pairs('c/'), await pairs('a/'));
  const { ttlMs = 0 } = (await node.get('c/timed')) ?? {};
  assert.ok(ttlMs > HOUR_MS - 120_000 && ttlMs < HOUR_MS + 120_000, String(ttlMs));

  const overHttp = await (await fetch(`http://${node.clientAddress}/ks/wide/kv/?prefix=c/t&lifetimes=true`)).text();
  assert.match(overHttp, /"version":1,"expiresAt":"20[^"]*Z"}\n$/);
  assert.match((await kvorum('import -', { stdin: overHttp })).out, /^imported 1 key: 0 created, 1 overwritten/);

  await kvorum(`backup ${folder}/b`);
  assert.match((await kvorum(`import ${folder}/b`)).err, /this is a backup\n {2}Use kvorum restore/);
  await writeFile(join(folder, 'sheet'), Buffer.from('\ufeffkey;value\r\n', 'utf16le'));
  for (const [path, kind] of [
    [file, 'JSON Lines'],
    [join(folder, 'sheet'), 'CSV'],
  ]) {
    const { code, err } = await run(['restore', path ?? '', '--data-dir', join(folder, 'data')]);
    const hint = `To write its keys into a running cluster: kvorum import ${path}`;
    assert.deepEqual([code, err], [2, `kvorum: ${path} is not a backup; it looks like ${kind}\n  ${hint}\n`]);
  }
  assert.match(await readFile(file, 'utf8'), /^{"key":"a\/empty","value":""}$/m);
});

test('ls --json has what an export has, and neither sends control characters to a terminal', async (t) => {
  const { node, kvorum } = await setUp(t);
  const odd = 'a\x1b[2J\x7f\x9b2J';
  await node.set(odd, odd, { ttl: '1h' });
  await node.set('held', 'x', { lease: await node.lease({ ttl: '1h' }) });
  await node.set('plain', 'x');
  const [listed, exported] = [await kvorum('ls --json'), await kvorum('export --json')];
  assert.equal(exported.err, '{"exported":2,"skipped":{"leased":1}}\n');
  assert.match(listed.out, /"version":1,"expiresAt":"20[^"]*Z"}\n.*"version":1,"hasLease":true}\n.*"version":1}\n$/);
  const planned = await kvorum('import - --dry-run', { stdin: exported.out });
  assert.doesNotMatch(listed.out + exported.out + planned.out, /[^\n -~]/);
  const { out } = await kvorum('import - --prefix copy/', { stdin: listed.out });
  assert.equal(out, 'imported 2 keys: 2 created, 0 overwritten\nskipped 1 key with a lease\n');
  const copy = await node.get(`copy/${odd}`);
  assert.deepEqual([copy?.text(), Math.round((copy?.ttlMs ?? 0) / HOUR_MS)], [odd, 1]);
});

test('an import writes 128 keys at once, and each alone where one exists or has no room', async (t) => {
  const { node, kvorum } = await setUp(t);
  const lines = (count: number, value: string) =>
    Array.from({ length: count }, (_, at) => `${JSON.stringify({ key: `k${1_000 + at}`, value })}\n`).join('');
  await kvorum('import -', { stdin: lines(200, 'old') });
  assert.equal(new Set((await node.list().toArray()).map(({ modRevision }) => modRevision)).size, 2);
  const { out } = await kvorum('import - --skip-existing', { stdin: lines(400, 'new') });
  assert.equal(out, 'imported 200 keys: 200 created, 0 overwritten\nskipped 200 keys already there\n');
  const values = (await node.list().toArray()).map((row) => row.text());
  assert.deepEqual(values, [...Array(200).fill('old'), ...Array(200).fill('new')]);
  await node.cluster.keyspaces.create('small', { maxBytes: '64KiB' });
  const { err } = await kvorum('import - --keyspace small', { stdin: lines(100, 'x'.repeat(1_000)) });
  const written = await node.keyspace('small').count();
  assert.ok(written > 50 && err.includes(`stopped after at least ${written} of 100 keys`), err);
});

test('an import into a sharded keyspace writes the keys of a tag at once, each with its own expiry', async (t) => {
  const { node, kvorum } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 4 });
  const keys = ['{a}1', '{b}1', 'plain', '{a}2', '{b}2', '{a}3'];
  const lines = keys.map((key, hours) => {
    const expiresAt = hours === 0 ? undefined : new Date(Date.now() + hours * HOUR_MS);
    return `${JSON.stringify({ key, value: '', expiresAt })}\n`;
  });
  await kvorum('import - --keyspace wide', { stdin: lines.join('') });
  const rows = await Promise.all(keys.map((key) => node.keyspace('wide').get(key)));
  assert.deepEqual(
    rows.map((row) => row && Math.round((row.ttlMs ?? 0) / HOUR_MS)),
    [0, 1, 2, 3, 4, 5],
  );
  const [a1, b1, , a2, b2, a3] = rows.map((row) => row?.modRevision);
  assert.deepEqual([a2, a3, b2], [a1, a1, b1]);
});

test('an import puts at most 64 KiB into a command, so that others pass it on a slow line', async (t) => {
  const { node, kvorum } = await setUp(t);
  const value = 'x'.repeat(10_000);
  await kvorum('import -', {
    stdin: JSON.stringify(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`k${at}`, value]))),
  });
  const commands = Map.groupBy(await node.list({ keysOnly: true }).toArray(), ({ modRevision }) => modRevision);
  assert.equal(Math.max(...commands.values().map(({ length }) => length)), 6);
});

for (const flags of [[], ['--skip-existing']]) {
  test(`${['import', ...flags].join(' ')} writes 4,000 keys in one round trip`, async (t) => {
    let held: (() => unknown)[] | undefined;
    let isOpen = false;
    // From the first write on, this proxy holds back the node's answers.
    const proxy = createServer((near) => {
      const far = connect(Number(node.clientAddress?.split(':')[1]), '127.0.0.1');
      near.on('data', (bytes) => bytes.includes('new value') && (held ??= [])).pipe(far);
      far.on('data', (bytes) =>
        isOpen || held === undefined ? near.write(bytes) : held.push(() => near.write(bytes)),
      );
      for (const socket of [near, far]) socket.on('error', () => socket.destroy());
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', advertiseClientAddress: address });
    t.after(() => node.close().finally(() => proxy.close()));
    const stdin = JSON.stringify(Object.fromEntries(Array.from({ length: 4_000 }, (_, at) => [at, 'new value'])));
    const importing = run(['import', '-', ...flags, '-e', address], { stdin });
    await untilCount(node, '', 4_000);
    isOpen = true;
    for (const send of held ?? []) send();
    assert.equal((await importing).out, 'imported 4,000 keys: 4,000 created, 0 overwritten\n');
  });
}

test('imported keys of recipes each get their own revision', async (t) => {
  const { node, kvorum } = await setUp(t);
  for (const folder of Object.values(recipeFolders)) {
    const prefix = `app/${folder}`;
    await kvorum(`import - --prefix ${prefix}`, { stdin: '{ "a/1": "", "a/2": "" }' });
    assert.equal(
      new Set((await node.list({ prefix }).toArray()).map(({ modRevision }) => modRevision)).size,
      2,
      folder,
    );
  }
});

test('a dry run says what an import then does', async (t) => {
  const { node, kvorum } = await setUp(t);
  await node.set('a', 'old');
  const stdin =
    '{"key":"a","value":"1"}\n{"key":"b","value":"2"}\n{"key":"c","value":"3","expiresAt":"2001-01-01T00:00:00Z"}';
  assert.equal(
    (await kvorum('import - --dry-run', { stdin })).out,
    'would create 1 key\n  b\nwould overwrite 1 key\n  a\nwould skip 1 key already expired\n',
  );
  assert.equal(await node.count(), 1);
  assert.deepEqual(JSON.parse((await kvorum('import - --skip-existing --json', { stdin })).out), {
    ...{ dryRun: false, imported: 1, created: 1, overwritten: 0, notes: [] },
    skipped: { expired: 1, existing: 1 },
  });
  assert.deepEqual((await node.list().toArray()).map(String), ['a=old', 'b=2']);
});

test('a queue needs a tag in a sharded keyspace, and works with the one that the message advises', async (t) => {
  const { node, kvorum } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 2 });
  await node.queue('mail').add({ to: 'ann' });
  const { out: stdin } = await kvorum('export');
  const { code, err } = await kvorum('import - --keyspace wide', { stdin });
  assert.match(err, /line \d: the key "queues\/mail\/jobs\/.* needs a {tag}.*\n.*--prefix '{app}\/'/);
  assert.deepEqual([code, await node.keyspace('wide').count()], [2, 0]);
  assert.equal((await kvorum('import - --prefix copy/', { stdin })).code, 0);
  for (const [key, wanted] of [
    ['locks/a/~00000000000000ab-1', 2],
    ['app/elections/a/00000000000000ab', 2],
    ['lock-order/a/at/1', 2],
    ['locks/{a}/~00000000000000ab-1', 0],
    ['elections/2024/results', 0],
    ['doors/locks/front/code', 0],
  ] as const) {
    assert.equal((await kvorum('import - --keyspace wide --dry-run', { stdin: `${key}=1` })).code, wanted, key);
  }
  await kvorum('import - --keyspace wide --prefix {app}/', { stdin });
  assert.deepEqual((await node.keyspace('wide').prefix('{app}/').queue('mail').take())?.value, { to: 'ann' });
});

test('a user with a prefix moves the keys below it, and a file with another key writes nothing', async (t) => {
  const { node, kvorum } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 2 });
  const rights = rightsOf(t, node.clientAddress);
  const ann = await rights.addUser('ann', [{ access: 'readwrite', keyspace: 'wide', prefix: 'ann/' }]);
  const bo = await rights.addUser('bo', [{ access: 'write', keyspace: 'wide', prefix: 'bo/' }]);
  const cy = await rights.addUser('cy', [
    { access: 'write', keyspace: 'wide', prefix: 'a/' },
    { access: 'write', keyspace: 'wide', key: 'c' },
    { access: 'read', keyspace: 'wide', prefix: 'd/' },
    { access: 'write', keyspace: 'wide', prefix: 'z/' },
  ]);
  await rights.post('roles/cy/grant', { access: 'write', keyspace: 'wide', from: 'm', toBase64: btoa('n\xff') });
  await rights.enable();
  const as = ({ token = '' }, line: string, stdin = '') =>
    kvorum(line, { stdin, env: { KVORUM_AUTH_TOKEN: token, KVORUM_KEYSPACE: 'wide' } });
  const denied = await as(ann, 'import -', 'ann/a=1\nbo/a=2\n');
  assert.match(denied.err, /nothing was written\n.*bo\/a/);
  assert.deepEqual([denied.code, await node.keyspace('wide').count()], [9, 0]);
  const granted = 'a/1=1\nc=1\nm=1\nnz=1\nz/1=1\n';
  for (const between of ['a0', 'b', 'c1', 'd/1', 'l', 'o']) {
    const { code, err } = await as(cy, 'import -', `${granted}${between}=1`);
    assert.deepEqual([code, await node.keyspace('wide').count()], [9, 0], `${between}: ${err}`);
  }
  assert.equal((await as(cy, 'import -', granted)).code, 0);
  assert.equal((await as(ann, 'import - --prefix ann/ --skip-existing', 'a=1')).code, 0);
  assert.match((await as(ann, 'import - --prefix ann/', 'queues/q/jobs/1=1')).err, /needs a {tag}/);
  assert.equal((await as(bo, 'import - --prefix bo/', 'a=1')).out, 'imported 1 key in the keyspace wide\n');
  assert.equal((await as(ann, 'export ann/')).out, '{"key":"ann/a","value":"1"}\n');
  assert.equal((await as(ann, 'export')).code, 9);
});

test('no message shows the password of an address', async (t) => {
  const { node, kvorum } = await setUp(t);
  const at = node.clientAddress;
  for (const source of [
    `redis://:s3cret@${at}`,
    `etcd://u:s3cret@${at}`,
    `etcd://u:s3cret@${at}/x`,
    `redis://:s3cret#@${at}`,
    `http://u:s3cret@${at}`,
    `redis:/:s3cret@${at}`,
    `u:s3cret@${at}`,
    `s3cret@${at}`,
    ':s3cret@localhost',
    `- --from=redis://:s3cret@${at}`,
  ]) {
    const { code, out, err } = await kvorum(`import ${source}`);
    assert.ok(code === 1 || code === 2, err);
    assert.doesNotMatch(out + err, /s3cret/);
  }
});

test('a .properties file gets a note, unless the user calls it an env file', async (t) => {
  const { kvorum, folder } = await setUp(t);
  const file = join(folder, 'app.properties');
  await writeFile(file, 'color = #fff');
  assert.match((await kvorum(`import ${file}`)).err, /^note: this is read as an env file/);
  assert.equal((await kvorum(`import ${file} --format env`)).err, '');
});
