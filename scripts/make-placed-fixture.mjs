/**
 * Writes test/fixtures/placed.json.gz: the data directory of one node with the keyspace `kept`, whose last writes are
 * only in the log, and the tombstone of a dropped keyspace. Run it for a new format, after `npm run build`.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { executeOf } from '../packages/server/dist/node/server.js';
import { startServer } from '../packages/server/dist/node/start.js';
import { createKv } from '../packages/server/dist/service/kv-facade.js';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';

const dataDir = mkdtempSync(join(tmpdir(), 'kvorum-fixture-'));
const options = { dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 16_384 };

function put(node, text) {
  const bytes = new TextEncoder().encode(text);
  return createKv(executeOf(node), 'kept').put(bytes, bytes);
}

const first = await startServer(options);
await first.ready();
for (const name of ['dropped', 'kept']) await first.cluster.keyspaces.create(name, { replicas: 1 });
await put(first, 'flushed');
await first.cluster.keyspaces.drop('dropped');
while (existsSync(join(dataDir, 'shards', 'shard-2'))) await sleep(20);
await first.close();

const node = await startServer(options, { flushPolicy: { rows: 1_000_000, bytes: 1 << 30, ageMsMax: 86_400_000 } });
await node.ready();
await put(node, 'logged');
writeFixture('placed', readDataFiles(dataDir));
await node.close();
rmSync(dataDir, { recursive: true });
