/** `export --at`, and the line that `del --prefix` prints, as it runs in real shells. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { ClientError } from '@kvorum/client';
import { KvView } from '@kvorum/client/internal/kv-view.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { script } from '../testing/demo-process.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { makeCertificateFolder, startTlsNode } from '../testing/tls-node.js';

const HOUR_MS = 3_600_000;
const PASSWORD = 'a-long-password';
const inTerminal = { isErrorTty: true };

async function setUp(t: TestContext, options: Parameters<typeof startNode>[0] = {}) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', ...options });
  t.after(() => node.close());
  const endpoint = ['-e', node.clientAddress ?? ''];
  const kvorum = (line: string, stdin = '') => run([...line.split(' '), ...endpoint], { stdin });
  return { node, endpoint, kvorum };
}

function lineIn(err: string): string {
  return /^To undo it:\n(kvorum export [^]*--skip-existing [^\n]*)\n/.exec(err)?.[1] ?? assert.fail(err);
}

/** In another folder, and without variables. */
async function type(line: string, shell = 'sh'): Promise<string> {
  const cwd = await temporaryDirectory();
  await writeFile(join(cwd, 'kvorum'), `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`, { mode: 0o755 });
  const env = { PATH: `${cwd}:${process.env['PATH']}`, HOME: cwd };
  return (await promisify(execFile)(shell, ['-c', line], { cwd, env })).stdout;
}

for (const shell of ['sh', 'bash', 'zsh']) {
  const skip = spawnSync(shell, ['-c', ':']).status === 0 ? false : `${shell} is not installed`;
  test(`${shell}: the undo line brings back the keys of any prefix, and no others`, { skip }, async (t) => {
    const { node, endpoint } = await setUp(t);
    // A byte that is not UTF-8 reaches the command as U+FFFD.
    for (const prefix of ['--a \'b\' "c" $(false) `d` \\ * !x;|&\t\x1b[2J\x85é\ufffd\n', '=ls']) {
      const keys = [prefix, Buffer.concat([Buffer.from(prefix), Buffer.of(0xff, 0)])];
      const other = `${prefix.slice(0, -1)}\0`;
      for (const key of [...keys, other]) await node.set(key, 'old');
      const { err } = await run(['del', '--prefix', ...endpoint, '--', prefix], inTerminal);
      await node.delete(other);
      assert.doesNotMatch(err, /[^\P{Cc}\n]/u);
      assert.match(await type(lineIn(err), shell), /^imported 2 keys/);
      assert.equal((await node.getMany([...keys, other])).map((row) => row?.text()).join(), 'old,old,');
    }
  });
}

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

test('the line has the files of TLS', async (t) => {
  const files = await makeCertificateFolder('127.0.0.1');
  const { cert, key } = files.client;
  const env = {
    KVORUM_ENDPOINTS: await startTlsNode(t, files),
    KVORUM_CA: files.ca,
    KVORUM_CERT: cert,
    KVORUM_KEY: key,
  };
  await run(['put', 'a', '1'], { env });
  const { err } = await run(['del', 'a', '--prefix'], { ...inTerminal, env });
  assert.match(await type(lineIn(err)), /^imported 1 key/);
});

test('it is printed after a partial failure and after Ctrl-C, but only to a terminal, and if keys are gone', async (t) => {
  const { node, endpoint } = await setUp(t);
  await node.setMany(Array.from({ length: 3000 }, (_, at) => [`a${at}`, 'old'] as const));
  const remove = Reflect.get(KvView.prototype, 'delete');
  for (const [fault, code] of [
    ['refusal', 8],
    ['signal', 130],
  ] as const) {
    const terminal = createTestTerminal(inTerminal);
    let count = 0;
    const failing = t.mock.method(
      KvView.prototype,
      'delete',
      function (this: KvView, ...call: Parameters<typeof remove>) {
        if (++count === 1500 && fault === 'refusal') return Promise.reject(new ClientError('PERMISSION_DENIED', 'no'));
        if (count === 1500) terminal.signal('SIGINT');
        return remove.apply(this, call);
      },
    );
    assert.equal(await start(['del', 'a', '--prefix', ...endpoint], terminal), code);
    failing.mock.restore();
    assert.ok((await node.count()) <= 2000);
    await type(lineIn(terminal.err()));
    assert.equal(await node.count(), 3000);
  }
  assert.equal((await run(['del', 'b', '--prefix', ...endpoint], inTerminal)).err, '');
  assert.equal((await run(['del', 'a', '--prefix', ...endpoint])).err, '');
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
