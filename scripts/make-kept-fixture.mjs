/**
 * Writes test/fixtures/kept.json.gz: a folder that a repair has set aside, with a replica of the keyspace `orders` whose
 * keys are only in its file LOG. Run it for a new format, after `npm run build`.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../packages/grpc/dist/node/testing/wait-for.js';
import { hasWarning } from '../packages/server/dist/env/warnings.js';
import { startCluster } from '../packages/server/dist/testing/cluster.js';
import { misreadPut } from '../packages/server/dist/testing/misread.js';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';

const flushPolicy = { rows: 1_000_000, bytes: 1 << 30, ageMsMax: 86_400_000 };
/** Node 1 alone has the value `Second`, so a comparison stops it. */
const misread = (_, entry) => (Buffer.from(entry).includes('second') && misreadPut(entry, 0x20)) || entry;
const depsOf = (id) => ({ flushPolicy, comparison: { entries: 5, ms: 200 }, ...(id === 1 && { misread }) });
const cluster = await startCluster(3, { clusterName: 'fixture', electionTimeoutMs: 1_000 }, depsOf);
const node = cluster.nodes.get(2);
await node.ready(20_000);
await node.cluster.keyspaces.create('orders');
for (const text of ['first', 'second']) await node.keyspace('orders').put(Buffer.from(text), Buffer.from(text));
await waitFor(() => hasWarning(cluster.nodes.get(1).status(), 'DATA_KEPT') || undefined, 'the repair', {
  timeoutMs: 30_000,
});
const folder = readdirSync(cluster.dataDir(1)).find((name) => name.startsWith('kept-'));
writeFixture('kept', readDataFiles(join(cluster.dataDir(1), folder)));
await cluster.close();
