/** Encrypted backups, and fetching them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { MockS3 } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { fixturesUrl } from '@kvorum/server/internal/testing/fixtures.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { readIdentities } from '../backup/encryption.js';
import { run } from '../testing/run.js';

/** Made for these tests. */
const IDENTITY = 'AGE-SECRET-KEY-1E9W2JSF40796N57CZ8YFVK84Y2ZCN8S00GYCCM60VNEKAJ4QLG3QGUZ6K6';
const RECIPIENT = 'age1ryuynpxf7nna3aeqmndknjqzujwxvqlrktq6llk9k869me9kagls8nhmjl';
const OTHER_IDENTITY = 'AGE-SECRET-KEY-1AG5QC5C5928JECV8VM8JH609KFXK3RHELYNKQL2T83GV34DSNJ8Q2VN3GN';
const KEY_FILE = `# created: 2027-01-31T02:00:00Z\n# public key: ${RECIPIENT}\n${IDENTITY}\n`;

/** `@name` is a file in a new folder, which the output does not show. */
async function setUp(t: TestContext) {
  const folder = await temporaryDirectory();
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const env: Record<string, string> = { KVORUM_ENDPOINTS: node.clientAddress ?? '' };
  const path = (name: string) => join(folder, name);
  const kvorum = async (line: string) => {
    const words = line.split(' ').map((word) => (word.startsWith('@') ? path(word.slice(1)) : word));
    const { code, out, err } = await run(words, { env });
    return `${code} ${out}${err}`.replaceAll(`${folder}/`, '');
  };
  await writeFile(path('key'), KEY_FILE);
  return { folder, node, env, path, kvorum };
}

test('an encrypted backup is verified, fetched and imported with its identity, and otherwise says why not', async (t) => {
  const { folder, node, path, kvorum } = await setUp(t);
  await node.set('a/secret', 'in plain words');
  await node.set('large', randomBytes(900_000));
  await node.set('larger', randomBytes(1_000_000));
  assert.match(await kvorum(`backup @b.age --recipient ${RECIPIENT}`), /^0 ok, .*\nIt is encrypted for 1 recipient/);
  const file = await readFile(path('b.age'));
  assert.ok(!file.includes('in plain words'));
  assert.match(await kvorum('backup verify @b.age --identity @key'), /^0 ok, revision 4, /);
  assert.match(await kvorum('import @b.age --only a/ --prefix copy/ --identity @key'), /^0 imported 1 key/);

  for (const line of [
    'restore @b.age --data-dir @data',
    'keyspace restore @b.age',
    'recover --keyspace a --from @b.age',
  ])
    assert.match(await kvorum(line), /^2 .*b.age is encrypted with age\n.*backup fetch b.age b --identity/, line);
  for (const line of ['backup verify @b.age', 'backup fetch @b.age @b', 'import @b.age --only a/'])
    assert.match(await kvorum(line), /^2 .*is encrypted with age\n.*--identity/s, line);
  await writeFile(path('other'), OTHER_IDENTITY);
  assert.match(await kvorum('backup fetch @b.age @b --identity @other'), /^9 .*encrypted for another key/);
  // Within the header, at the end of a chunk of age, and just before the end.
  for (const length of [40, file.indexOf('\n--- ') + 65 + 65_552, file.length - 1]) {
    await writeFile(path('bad'), file.subarray(0, length));
    assert.match(
      await kvorum('backup fetch @bad @b --identity @key'),
      /^6 .*is incomplete: it is cut off/,
      `${length}`,
    );
  }
  await writeFile(path('bad'), Buffer.from(file).fill(7, 1000, 1010));
  assert.match(await kvorum('import @bad --only a/ --identity @key'), /^6 .*nothing was written\n.*backup is damaged/);
  assert.deepEqual((await readdir(folder)).sort(), ['b.age', 'bad', 'key', 'other']);

  assert.match(await kvorum('backup fetch @b.age @b --identity @key --identity @other'), /^0 ok, b: revision 4/);
  assert.match(await kvorum('backup verify @b'), /^0 ok/);
  assert.equal((await stat(path('b'))).mode & 0o077, 0);
  assert.match(await kvorum('backup fetch @b.age @c.age --identity @key'), /^0 .*warning: c.age is not encrypted/s);
});

test('verify says if it has not used the identity or another flag, and still succeeds', async (t) => {
  const { kvorum } = await setUp(t);
  await kvorum('backup @plain');
  await kvorum(`backup @b.age --recipient ${RECIPIENT}`);
  assert.match(await kvorum('backup verify @plain --identity @key'), /^0 ok.*warning: the backup is not encrypted/s);
  assert.match(await kvorum('backup verify @plain --identity @key --json'), /^0 .*"encrypted":false/);
  assert.match(await kvorum('backup verify @b.age --identity @key --json'), /^0 .*"encrypted":true/);
  assert.match(await kvorum('backup verify @plain --keyspace none'), /^0 ok.*warning: .* ignores --keyspace/s);
  for (const line of ['@plain', '@b.age --identity @key', '@plain --keyspace none --json'])
    assert.match(await kvorum(`backup verify ${line}`), /^0 (?!.*warning)/s, line);
});

test('fetch takes one named backup from a bucket, and replaces no file unasked', async (t) => {
  const { folder, env, path, kvorum } = await setUp(t);
  const s3 = await MockS3.start(t, folder);
  Object.assign(env, { KVORUM_BACKUP_ENDPOINT: s3.endpoint, KVORUM_BACKUP_CREDENTIALS_FILE: s3.credentialsFile });
  const backup = await readFile(new URL('backups/keyspaces.backup', fixturesUrl));
  s3.files.set('prod/whole.backup', backup).set('prod/cut.backup', backup.subarray(0, -1));
  await writeFile(path('b'), 'precious');
  assert.match(await kvorum('backup fetch s3://saved/prod/whole.backup @b'), /^1 .*b already exists/);
  assert.match(await kvorum('backup fetch s3://saved/prod/cut.backup @b --force'), /^6 .*cut.backup is incomplete/);
  for (const place of ['s3://saved', 's3://saved/prod', 's3://saved/prod/', '@.'])
    assert.match(await kvorum(`backup fetch ${place} @b --force`), /^[12] .*kvorum backup list/s, place);
  assert.match(
    await kvorum('backup fetch s3://saved/x @c -e 127.0.0.1:1'),
    /^2 .*take --endpoint\n.*--backup-endpoint/,
  );
  assert.equal(await readFile(path('b'), 'utf8'), 'precious');
  assert.match(await kvorum('backup fetch s3://saved/prod/whole.backup @b --force'), /^0 ok, b: 2 keyspaces/);
  assert.deepEqual(await readFile(path('b')), backup);

  await writeFile(path('c.part'), backup);
  assert.match(await kvorum('backup fetch @c.part @c'), /^2 .*would be overwritten/);
  assert.deepEqual(await readFile(path('c.part')), backup);
  for (const line of ['restore s3://saved/x --data-dir @data', 'import s3://saved/x --only a/'])
    assert.match(await kvorum(line), /^2 .*reads no bucket\n.*backup fetch/, line);
  for (const line of ['backup s3://saved/x', 'backup fetch @b s3://saved/x'])
    assert.match(await kvorum(line), /^2 .*writes to no bucket/, line);
});

test('a signal during a fetch leaves no decrypted file, and keeps the old one', async (t) => {
  if (process.platform === 'win32') return t.skip('needs signals');
  const { folder, node, path, kvorum } = await setUp(t);
  for (const key of ['a', 'b', 'c', 'd']) await node.set(key, randomBytes(900_000));
  await kvorum(`backup @b --recipient ${RECIPIENT}`);
  const file = await readFile(path('b'));
  const s3 = await MockS3.start(t, folder);
  s3.faults.get = (_work, response) =>
    void response.writeHead(200, { 'content-length': file.length, etag: '"1"' }).write(file.subarray(0, -1));
  const bin = fileURLToPath(new URL('../bin.js', import.meta.url));
  const args = [bin, 'backup', 'fetch', 's3://saved/b.age', 'b', '--identity', 'key', '--force'];
  const env = { KVORUM_BACKUP_ENDPOINT: s3.endpoint, KVORUM_BACKUP_CREDENTIALS_FILE: s3.credentialsFile };
  const partBytes = () => statSync(path('b.part'), { throwIfNoEntry: false })?.size ?? 0;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    const child = spawn(process.execPath, args, { cwd: folder, env, stdio: 'ignore' });
    t.after(() => child.kill('SIGKILL'));
    const exit = once(child, 'exit');
    while (partBytes() === 0 && child.exitCode === null) await setTimeout(10, undefined, { signal: t.signal });
    child.kill(signal);
    assert.deepEqual(await exit, [null, signal]);
    assert.deepEqual((await readdir(folder)).sort(), ['b', 'key', 's3.credentials']);
    assert.ok(file.equals(await readFile(path('b'))));
  }
});

test('identity files are read as people save them, and no message has a secret key', async (t) => {
  const { folder, path, kvorum } = await setUp(t);
  const windows = `\ufeff${KEY_FILE.replaceAll('\n', '\r\n')}`;
  const saved = [IDENTITY, windows, Buffer.from(windows, 'utf16le'), `Public key: ${RECIPIENT}\n\n  ${IDENTITY} \n`];
  for (const content of [...saved, `# old: ${OTHER_IDENTITY}\n${KEY_FILE}`]) {
    await writeFile(path('key'), content);
    assert.deepEqual(readIdentities([path('key')]), [IDENTITY]);
  }
  await writeFile(path('key'), KEY_FILE + OTHER_IDENTITY);
  assert.deepEqual(readIdentities([path('key')]), [IDENTITY, OTHER_IDENTITY]);

  await writeFile(path('key'), KEY_FILE.slice(0, -2));
  await writeFile(path('public'), RECIPIENT);
  for (const [line, expected] of [
    ['backup fetch @a @b --identity @key', /mistyped key in line 3/],
    ['backup fetch @a @b --identity @public', /has only a public key/],
    [`backup fetch @a @b --identity ${IDENTITY}`, /not the key itself/],
    [`backup fetch @a @b --identity ${IDENTITY.slice(5)}`, /cannot read the file/],
    [`backup @b --recipient ${RECIPIENT},${IDENTITY}`, /--recipient 2 is a secret key/],
    ['backup @b --recipient=', /--recipient is not a public key/],
  ] as const) {
    const said = await kvorum(line);
    assert.match(said, expected);
    assert.ok(said.startsWith('2 ') && !said.includes(IDENTITY.slice(20, 40)), said);
  }
  assert.deepEqual((await readdir(folder)).sort(), ['key', 'public']);
});
