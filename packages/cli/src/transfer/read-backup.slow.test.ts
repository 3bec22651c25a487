/** Imports from backups, against a real node. application-fixtures.long.test.ts has those of the releases. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { rightsOf } from '@kvorum/client/internal/testing/guarded-node.js';
import { slotCount, slotOf } from '@kvorum/protocol';
import { verifyBackup } from '@kvorum/server';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import {
  droppedRecord,
  manifestRecord,
  missingRecord,
  shardRecord,
} from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { fixturesUrl } from '@kvorum/server/internal/testing/fixtures.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';

const HOUR_MS = 3_600_000;

async function setUp(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const file = join(await temporaryDirectory(), 'monday.backup');
  const kvorum = (line: string) => run([...line.split(' '), '-e', node.clientAddress ?? '']);
  const json = async (line: string) => {
    const { code, out, err } = await kvorum(`${line} --json`);
    assert.equal(code, 0, out + err);
    return JSON.parse(out);
  };
  const pairs = async (keyspace: string, prefix = 'a/') =>
    (await node.keyspace(keyspace).prefix(prefix).list().toArray()).map(
      (one) => `${Buffer.from(one.key)}=${one.text()}`,
    );
  return { node, file, kvorum, json, pairs };
}

/** The first shard of a backup, as a part of the keyspace `wide` with any slots. */
async function partsOf(file: string | URL) {
  const whole = await readFile(file);
  const { keyspaces } = await verifyBackup(Readable.from([whole]));
  const { shard, offset, dataOffset, bytes } = keyspaces[0]?.shards[0] ?? assert.fail();
  const data = whole.subarray(dataOffset, offset + bytes);
  return (first: number, end: number) => [shardRecord('wide', shard, [first, end], true), data];
}

test('the chosen keys come back as they last were, with their ttls, and later writes can stay', async (t) => {
  const { node, file, kvorum, json, pairs } = await setUp(t);
  const lease = await node.lease({ ttl: '1h' });
  for (const key of ['changed', 'deleted', 'again', 'held', 'timed', 'kept']) await node.set(`a/${key}`, 'old');
  await node.set('a/freed', 'old', { lease });
  await node.set('a/lasting', 'old', { ttl: '1m' });
  for (const key of ['deleted', 'again']) await node.delete(`a/${key}`);
  for (const key of ['changed', 'again', 'freed', 'lasting']) await node.set(`a/${key}`, 'new');
  await node.set('a/held', 'new', { lease });
  await node.expire('a/timed', '1h');
  await node.set('a/brief', 'new', { ttl: '1m' });
  await node.setMany([
    ['a', 'outside'],
    ['b/a/', 'outside'],
  ]);
  await json(`backup ${file}`);
  await node.deletePrefix('a');
  await node.set('a/kept', 'later');

  const nowMs = Date.now();
  t.mock.method(Date, 'now', () => nowMs + HOUR_MS / 2);
  const dry = await kvorum(`import ${file} --only a/ --skip-existing --dry-run`);
  assert.match(dry.out, /^would create 5 keys\n.*would skip 1 key with a lease\n/s);
  assert.match(dry.err, /^note: the backup has the keyspace default as it was at 2\d{3}-.*Z\n$/);
  assert.deepEqual(await pairs('default'), ['kept=later']);
  const { imported, skipped } = await json(`import ${file} --only a/ --skip-existing`);
  assert.deepEqual([imported, skipped], [5, { leased: 1, expired: 1, existing: 1 }]);
  const expected = ['again=new', 'changed=new', 'freed=new', 'kept=later', 'lasting=new', 'timed=old'];
  assert.deepEqual(await pairs('default'), expected);
  assert.equal(await node.get('a'), undefined);
  assert.equal((await node.get('a/lasting'))?.ttlMs, undefined);
  const { ttlMs = 0 } = (await node.get('a/timed')) ?? {};
  assert.ok(Math.abs(ttlMs - HOUR_MS / 2) < 60_000, `the age of the backup counts: ${ttlMs}`);
  assert.match((await kvorum(`import ${file} --only z/`)).err, /it has no key that begins with "z\/"/);
});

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

test('a user needs only the right to write the chosen keys, and all of them', async (t) => {
  const { node, file, json } = await setUp(t);
  for (const key of ['a/1', 'b/1']) await node.set(key, 'x');
  await json(`backup ${file}`);
  const rights = rightsOf(t, node.clientAddress);
  const { token = '' } = await rights.addUser('ann', [{ access: 'readwrite', prefix: 'a/' }]);
  await rights.enable();
  const asAnn = (only: string) =>
    run(['import', file, '--only', only, '-e', node.clientAddress ?? ''], { env: { KVORUM_AUTH_TOKEN: token } });
  assert.match((await asAnn('a/')).out, /^imported 1 key/);
  const { code, err } = await asAnn('');
  assert.deepEqual([code, /nothing was written/.test(err)], [9, true]);
});

test("of a parent's data only the slots of its part count, and what the backup lacks is named", async (t) => {
  const { node, file, kvorum, json, pairs } = await setUp(t);
  await node.cluster.keyspaces.create('wide', { shards: 1 });
  const keys = Array.from({ length: 50 }, (_, at) => `a/${at}`).sort();
  const parentWith = async (value: string) => {
    await node.keyspace('wide').setMany(keys.map((key) => [key, value] as const));
    await json(`backup ${file} --keyspace wide --force`);
    return partsOf(file);
  };
  const [older, newer, half] = [await parentWith('older'), await parentWith('newer'), slotCount / 2];
  const wide = { name: 'wide', replicas: 1, isSharded: true, problem: 'no answer' } as const;
  const importOf = async (...parts: Uint8Array[]) => {
    await writeFile(file, Buffer.concat([manifestRecord([wide]), ...parts]));
    return kvorum(`import ${file} --only a/`);
  };
  assert.match((await importOf(missingRecord(wide))).err, /nothing was written\n.*missing in the backup: no answer/);
  assert.match((await importOf(...newer(0, half), droppedRecord('wide'))).err, /dropped during the backup/);
  assert.deepEqual(await pairs('default'), []);

  const isLow = (key: string) => slotOf(Buffer.from(key)) < half;
  const partial = await importOf(...newer(0, half), missingRecord(wide, [half, slotCount]));
  assert.match(partial.err, /note: the backup is not complete.*lacks the slots/);
  assert.equal((await pairs('default')).length, keys.filter(isLow).length);
  assert.match((await importOf(...newer(0, half), ...older(half, slotCount))).out, /^imported 50 keys/);
  assert.deepEqual(
    await pairs('default'),
    keys.map((key) => `${key.slice(2)}=${isLow(key) ? 'newer' : 'older'}`),
  );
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
