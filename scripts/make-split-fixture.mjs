/**
 * Writes test/fixtures/split.json.gz: the data directory of one node that has sealed the only shard of the keyspace
 * `halved`, and has not founded its children yet. Run it for a new format, after `npm run build`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReplicaStorage } from '../packages/server/dist/node/replicas/replica-storage.js';
import { startServer } from '../packages/server/dist/node/start.js';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';

const dataDir = mkdtempSync(join(tmpdir(), 'kvorum-fixture-'));
const node = await startServer({
  dataDir,
  clusterName: 'fixture',
  clientAddress: 'off',
  diskReserveBytes: 0,
  walSegmentBytes: 16_384,
});
await node.ready();
await node.cluster.keyspaces.create('halved', { replicas: 1, shards: 1 });
for (const key of ['a', 'b']) await node.keyspace('halved').put(Buffer.from(key), Buffer.from(key));

const copied = new Promise((resolve) => {
  ReplicaStorage.prototype.beginStaged = () => new Promise(() => resolve());
});
await node.cluster.keyspaces.alter('halved', { shards: 2 });
await copied;
// Until the registry has the children, and is flushed.
await sleep(2_000);
writeFixture('split', readDataFiles(dataDir));
rmSync(dataDir, { recursive: true });
process.exit();
