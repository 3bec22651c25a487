import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { createKv } from '../../service/kv-facade.js';
import { readLog } from '../../storage/wal/recover.js';
import { readFixture, unpackFiles } from '../../testing/fixtures.js';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { executeOf } from '../kvorum-node.js';
import { startNode } from '../start.js';

test('a directory of format 3 opens, with flushed keys, keys only in the log, and a tombstone', async () => {
  const dataDir = await temporaryDirectory();
  await unpackFiles(dataDir, JSON.parse(await readFixture('placed.json.gz')) as Record<string, string>);
  const node = await startNode({ dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0 });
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
  const node = await startNode({ dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0 });
  t.after(() => node.close());
  await node.ready();
  for (const key of ['a', 'b'].map((text) => new TextEncoder().encode(text)))
    assert.deepEqual((await node.keyspace('halved').get(key)).kv?.value, key);
});
