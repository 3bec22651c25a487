/** `export --at`, and the line that `del --prefix` prints, as it runs in real shells. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { script } from '../testing/demo-process.js';
import { run } from '../testing/run.js';
import { inTerminal, lineIn, setUp, testUndoIn, type } from '../testing/undo-rig.js';

const HOUR_MS = 3_600_000;
const PASSWORD = 'a-long-password';

testUndoIn('sh');

test('with shards and rights, it keeps ttls and later writes, and names files instead of secrets', async (t) => {
  const folder = await temporaryDirectory();
  const [passwordFile, tokenFile] = [join(folder, "the 'password'"), join(folder, 'token')];
  await writeFile(passwordFile, PASSWORD);
  const { node, endpoint } = await setUp(t, { rootPasswordFile: passwordFile });
  const root = { KVORUM_ENDPOINTS: endpoint[1] ?? '', KVORUM_USER: 'root', KVORUM_PASSWORD_FILE: passwordFile };
  const asRoot = async (line: string) => {
    const { code, out, err } = await run(line.split(' '), { env: root });
    assert.equal(code, 0, err);
    return out;
  };
  await asRoot('keyspace create s --shards 4');
  await asRoot('role add shop');
  await asRoot('role grant shop readwrite a --prefix --keyspace s');
  await asRoot('user add ann --role shop --no-password');
  const token = (await asRoot('token create laptop --for ann')).trim();
  await writeFile(tokenFile, token);
  const kv = node.keyspace('s');
  const asAnn = { KVORUM_ENDPOINTS: root.KVORUM_ENDPOINTS, KVORUM_AUTH_TOKEN_FILE: relative('.', tokenFile) };
  for (const [prefix, env] of Object.entries({ 'a/': root, 'a{tag}': asAnn })) {
    for (let at = 0; at < 20; at += 1) await kv.set(prefix + at, 'old', { ttl: HOUR_MS });
    await kv.expire(`${prefix}1`, 2 * HOUR_MS);
    const { err } = await run(['del', prefix, '--prefix'], { ...inTerminal, env: { ...env, KVORUM_KEYSPACE: 's' } });
    assert.ok(!err.includes(PASSWORD) && !err.includes(token), err);
    await kv.set(`${prefix}2`, 'new');
    assert.match(await type(lineIn(err)), /^imported 19 keys in the keyspace s/);
    const rows = await kv.getMany([0, 1, 2].map((at) => prefix + at));
    const minutes = rows.map((row) => `${row?.text()} ${Math.round((row?.ttlMs ?? 0) / 600_000) * 10}`);
    assert.deepEqual(minutes, ['old 60', 'old 120', 'new 0']);
  }
  for (const at of ['1ms', '1'])
    assert.equal((await run(['export', 'b{tag}', '--at', at, '--keyspace', 's'], { env: asAnn })).code, 9);
  const env = { ...root, KVORUM_PASSWORD_FILE: '', KVORUM_PASSWORD: PASSWORD, KVORUM_KEYSPACE: 's' };
  const { err } = await run(['del', 'a', '--prefix'], { ...inTerminal, env });
  assert.match(lineIn(err), /--user root \| .* --user root$/);
});

test('export reads a time, and says what to do with a position that it cannot read', async (t) => {
  const { node, kvorum } = await setUp(t);
  await kvorum('keyspace create s --shards 2');
  for (const keyspace of ['default', 's']) {
    const exported = (at: string) => kvorum(`export a --at ${at} --keyspace ${keyspace} --json`);
    const kv = node.keyspace(keyspace);
    await kv.set('a', 'old');
    // A state can be a little older than was asked for, so this one has to last.
    while (!(await exported('1s')).out.includes('old'));
    const time = new Date().toISOString();
    await kv.set('a', 'new');
    const { out, err } = await exported(time);
    assert.equal(out, '{"key":"a","value":"old"}\n');
    const { revision, cursor = revision } = JSON.parse(err) as Record<string, string>;
    assert.equal((await exported(String(cursor))).out, out);
    assert.match((await exported('1h')).err, /TIME_UNCERTAIN.*oldest known position/);
    assert.match((await exported('4711')).err, keyspace === 's' ? /an age, a time or a cursor/ : /needs a unit/);
    await kvorum(`compact --keyspace ${keyspace}`);
    for (const at of [time, String(cursor)])
      assert.match((await exported(at)).err, /COMPACTED.*import FILE.backup.* --only a /);
  }
});

test('del --prefix says if its undo line will not last', async (t) => {
  const { node, endpoint, kvorum } = await setUp(t, { peerAddress: '127.0.0.1:0' });
  const warning = async (keyspace: string) => {
    await node.keyspace(keyspace).set('a', '');
    const { err } = await run(['del', 'a', '--prefix', '--keyspace', keyspace, ...endpoint], inTerminal);
    return err.split(lineIn(err))[1]?.trim();
  };
  await node.cluster.keyspaces.create('c', { replicas: 1, maxBytes: 2 ** 26, whenFull: 'evict-oldest' });
  for (const [history, expected] of [
    ['10m', ''],
    ['599s', 'warning: this line works for only 599 s, by the setting history'],
    ['everything', ''],
  ]) {
    assert.equal((await kvorum(`settings history ${history}`)).code, 0);
    assert.equal(await warning('default'), expected);
    assert.equal(
      await warning('c'),
      'warning: this line may stop working within seconds: a cache keeps little history',
    );
  }
});

const skip = spawnSync('script', ['-qec', 'true', '/dev/null']).status !== 0 && 'needs script of util-linux';
test('the packaged command prints the undo line in a real terminal, and deletes without one', { skip }, async (t) => {
  const { node, endpoint } = await setUp(t);
  await node.setMany({ a: '', b: '' });
  const bin = `"${process.execPath}" "${join(script, '../bin.js')}"`;
  const flags = `--prefix ${endpoint.join(' ')}`;
  assert.match(await type(`script -qec '${bin} rm a ${flags}' /dev/null`), /^deleted 1.*\r\nTo undo it:\r\n.*\r\n$/);
  assert.match(await type(`${bin} del b ${flags} 2>&1`), /^deleted 1.*\n$/);
});
