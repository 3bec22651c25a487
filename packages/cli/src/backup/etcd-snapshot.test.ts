import assert from 'node:assert/strict';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fixture } from '@kvorum/server/internal/recovery/etcd/testing/etcd-files.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';

test("restore takes a snapshot of etcd, and a copy of etcd's database only with --skip-hash-check", async () => {
  const folder = await temporaryDirectory();
  const file = join(folder, 'etcd.db');
  const restore = (name: string, ...flags: string[]) =>
    run(['restore', file, '--data-dir', join(folder, name), ...flags]);
  await writeFile(file, fixture('3.7.db'));
  const whole = await restore('whole');
  assert.match(whole.out, /^ok, restored node 1 .*up to revision 16\..*4 users, and rights are on.*etcd-anonymous/s);
  assert.match(whole.err, /^verifying done.*\n(.*\n)*restoring done/m);
  assert.match((await run(['backup', 'verify', file])).err, /looks like a snapshot of etcd.*kvorum restore FILE/s);

  await writeFile(file, fixture('3.7.db').subarray(0, -32));
  const refused = await restore('refused');
  assert.match(refused.err, /does not end with the hash.*add --skip-hash-check/s);
  const copy = await restore('copy', '--skip-hash-check');
  assert.match(copy.err, /^warning: without the hash/m);
  assert.deepEqual([whole.code, refused.code > 0, copy.code], [0, true, 0]);
  assert.deepEqual((await readdir(folder)).sort(), ['copy', 'etcd.db', 'whole']);
});
