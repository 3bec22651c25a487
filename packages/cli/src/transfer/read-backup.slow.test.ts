/** Further cases of `read-backup.long.test.ts`. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { slotCount } from '@kvorum/protocol';
import { verifyBackup } from '@kvorum/server';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { manifestRecord } from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { fixturesUrl } from '@kvorum/server/internal/testing/fixtures.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';
import { partsOf, setUp } from '../testing/backup-import.js';

test('keys go from any keyspace into any other, and a mistake or a bad file writes nothing', async (t) => {
  const { node, file, kvorum, json, pairs } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 4 });
  await node.set('a/plain', 'x');
  await node
    .keyspace('wide')
    .setMany(Array.from({ length: 2000 }, (_, at) => [`a/${at}`, `${at}`.repeat(20)] as const));
  await json(`backup ${file}`);
  await node.cluster.keyspaces.create('later');
  assert.equal((await json(`import ${file} --only a/ --keyspace wide`)).overwritten, 2000);
  await json(`import ${file} --from-keyspace wide --strip-prefix a/ --prefix c/`);
  assert.deepEqual(await pairs('default', 'c/'), await pairs('wide'));

  const refusal = async (flags: string) => {
    const { code, err } = await kvorum(`import ${file} --keyspace later ${flags}`.trim());
    assert.deepEqual(await pairs('later'), []);
    return `${code} ${err}`;
  };
  assert.match(await refusal(''), /^2 .*this is a backup.*--only PREFIX/s);
  assert.match(await refusal('--only a/'), /^2 .*no keyspace "later"\n.*--from-keyspace: default, wide/s);
  assert.match(await refusal('--only a/ --format csv'), /^2 .*are for text/s);
  const whole = await readFile(file);
  // The chosen keyspace itself is intact.
  await writeFile(file, whole.subarray(0, -1));
  assert.match(await refusal('--from-keyspace default'), /^6 .*nothing was written\n.*is incomplete/s);
  await writeFile(file, Buffer.from(whole).fill(7, whole.length - 100, whole.length - 90));
  assert.match(await refusal('--from-keyspace default'), /^6 .*nothing was written\n.*is damaged/s);
  await writeFile(file, '{"a/text":"x"}');
  assert.match(await refusal('--from-keyspace default'), /^2 .*are for backups/s);
});

test('the time in the note is that of the shard that was written last', async (t) => {
  const { file, json } = await setUp(t);
  await json(`backup ${file}`);
  const [fresh, stored] = [await partsOf(file), await partsOf(new URL('backups/keyspaces.backup', fixturesUrl))];
  const [manifest, half] = [manifestRecord([{ name: 'wide', replicas: 1, isSharded: true }]), slotCount / 2];
  const noteOf = async (low: typeof fresh, high: typeof fresh): Promise<string> => {
    await writeFile(file, Buffer.concat([manifest, ...low(0, half), ...high(half, slotCount)]));
    return (await json(`import ${file} --only a/ --dry-run`)).notes[0];
  };
  const [earlier, later] = [await noteOf(fresh, fresh), await noteOf(stored, stored)].sort();
  assert.notEqual(earlier, later);
  assert.deepEqual([await noteOf(fresh, stored), await noteOf(stored, fresh)], [later, later]);
});

test('a backup of each stored format gives the keys that a restore gives', async (t) => {
  const folder = fileURLToPath(new URL('backups/', fixturesUrl));
  for (const name of await readdir(folder)) {
    const file = join(folder, name);
    const dataDir = await temporaryDirectory();
    let hasKeys = false;
    await run(['restore', file, '--data-dir', dataDir]);
    const restored = await startNode({ dataDir, clientAddress: '127.0.0.1:0', diskReserveBytes: 0 });
    t.after(() => restored.close());
    const there = (...words: string[]) => run([...words, '-e', restored.clientAddress ?? '']);
    await there('keyspace', 'restore', file);
    for (const { name: keyspace } of (await verifyBackup(Readable.from([await readFile(file)]))).keyspaces) {
      const { node, kvorum } = await setUp(t);
      await kvorum(`import ${file} --from-keyspace ${keyspace}`);
      const [imported, expected] = [await kvorum('export'), await there('export', '--keyspace', keyspace)];
      const withoutTimes = (text: string) => text.replaceAll(/"expiresAt":"[^"]*"/g, 'expires');
      assert.equal(expected.code, 0, expected.err);
      hasKeys ||= expected.out !== '';
      assert.equal(withoutTimes(imported.out), withoutTimes(expected.out), `${name}, ${keyspace}`);
      await node.close();
    }
    assert.ok(hasKeys, name);
  }
});
