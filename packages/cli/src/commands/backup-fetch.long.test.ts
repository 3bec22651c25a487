/** Encrypted backups, and fetching them. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { MockS3 } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { fixturesUrl } from '@kvorum/server/internal/testing/fixtures.js';
import { readIdentities } from '../backup/encryption.js';
import { IDENTITY, KEY_FILE, OTHER_IDENTITY, RECIPIENT, setUp } from '../testing/encrypted-backups.js';

test('verify warns of an identity that it has not used, and refuses the flags of backup', async (t) => {
  const { kvorum } = await setUp(t);
  await kvorum('backup @plain');
  await kvorum(`backup @b.age --recipient ${RECIPIENT}`);
  assert.match(await kvorum('backup verify @plain --identity @key'), /^0 ok.*warning: the backup is not encrypted/s);
  assert.match(await kvorum('backup verify @plain --identity @key --json'), /^0 .*"encrypted":false/);
  assert.match(await kvorum('backup verify @b.age --identity @key --json'), /^0 .*"encrypted":true/);
  assert.match(await kvorum('backup verify @plain --keyspace none'), /^2 .*backup verify does not take --keyspace/s);
  for (const line of ['@plain', '@b.age --identity @key'])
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
  assert.match(await kvorum('backup fetch @b s3://saved/x'), /^2 .*writes to no bucket/);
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
