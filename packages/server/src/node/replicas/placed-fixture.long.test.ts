import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { saveRecoverable } from '../../recovery/recover.js';
import { createKv } from '../../service/kv-facade.js';
import { readLog } from '../../storage/wal/recover.js';
import { readFixture, unpackFiles } from '../../testing/fixtures.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { executeOf } from '../server.js';
import { startServer } from '../start.js';

test('a directory of format 3 opens, with flushed keys, keys only in the log, and a tombstone', async () => {
  const dataDir = await temporaryDirectory();
  await unpackFiles(dataDir, JSON.parse(await readFixture('placed.json.gz')) as Record<string, string>);
  const node = await startServer({ dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0 });
  try {
    await node.ready();
    for (const key of ['flushed', 'logged'].map((text) => new TextEncoder().encode(text)))
      assert.deepEqual((await createKv(executeOf(node), 'kept').get(key)).kv?.value, key);
  } finally {
    await node.close();
  }
  const { shards } = await readLog(createRealEnv({ log: silentLog }).disk, `${dataDir}/wal`);
  const { isRemoved, hardState } = shards.get(2) ?? {};
  assert.deepEqual([isRemoved, hardState], [true, { term: 2, vote: 1, commit: 0 }]);
});

test('a directory with a shard that a split has sealed opens, and both children serve', async (t) => {
  const dataDir = await temporaryDirectory();
  await unpackFiles(dataDir, JSON.parse(await readFixture('split.json.gz')) as Record<string, string>);
  const node = await startServer({ dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0 });
  t.after(() => node.close());
  await node.ready();
  for (const key of ['a', 'b'].map((text) => new TextEncoder().encode(text)))
    assert.deepEqual((await node.keyspace('halved').get(key)).kv?.value, key);
});

test('a folder that was set aside gives the keys in its file LOG', async (t) => {
  const root = await temporaryDirectory();
  const [folder, file] = [`${root}/kept-2026-01-31`, `${root}/saved`];
  const files = JSON.parse(await readFixture('kept.json.gz')) as Record<string, string>;
  assert.ok(Buffer.from(files['shards/shard-2/LOG'] ?? '', 'base64').includes('first'));
  await unpackFiles(folder, files);
  await assert.rejects(saveRecoverable({ dataDirs: [folder, `${folder}-2`], file }), { code: 'INVALID_ARGUMENT' });
  await saveRecoverable({ dataDirs: [folder], file });
  const node = await startServer({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await node.ready();
  await node.restoreKeyspace('kept-orders', createReadStream(file));
  while ((await node.cluster.keyspaces.describe('kept-orders')).state !== 'active') await setImmediate();
  assert.deepEqual(
    (await node.keyspace('kept-orders').get(Buffer.from('first'))).kv?.value,
    new TextEncoder().encode('first'),
  );
  assert.equal((await node.keyspace('kept-orders').count()).count, 2);
});
