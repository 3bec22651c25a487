/** Further cases of `backup-fetch.long.test.ts`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { MockS3 } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { OTHER_IDENTITY, RECIPIENT, setUp } from '../testing/encrypted-backups.js';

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
