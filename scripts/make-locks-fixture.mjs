/**
 * Writes test/fixtures/locks.json.gz: the keys of a plain lock, and of a semaphore with the limit 3 and two holders. Run
 * it for a new format, after `npm run build`.
 */
import { createClient } from '../packages/client/dist/index.js';
import { resolveClientOptions } from '../packages/client/dist/base/options.js';
import { createNodeDeps } from '../packages/client/dist/node/node-deps.js';
import { startServer } from '../packages/server/dist/index.js';
import { writeFixture } from './lib/fixtures.mjs';

const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const deps = createNodeDeps({ ...resolveClientOptions({}), seeds: [node.clientAddress], tls: undefined });
const kv = createClient(node.clientAddress, {}, { ...deps, process: { host: 'web-1', pid: 4711 } });
await kv.lock('plain');
await kv.lock('three', { limit: 3 });
await kv.lock('three', { limit: 3 });
writeFixture(
  'locks',
  (await kv.list().toArray()).map((row) => [row.keyText(), row.text()]),
);
await kv.close();
await node.close();
