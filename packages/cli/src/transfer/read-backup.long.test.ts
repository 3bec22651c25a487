/** Imports from backups, against a real node. application-fixtures.long.test.ts has those of the releases. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { rightsOf } from '@kvorum/client/internal/testing/guarded-node.js';
import { slotCount, slotOf } from '@kvorum/protocol';
import {
  droppedRecord,
  manifestRecord,
  missingRecord,
} from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { run } from '../testing/run.js';
import { partsOf, setUp } from '../testing/backup-import.js';

const HOUR_MS = 3_600_000;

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
