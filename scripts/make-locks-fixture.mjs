/**
 * Writes test/fixtures/NAME.json.gz: the keys of a plain lock, and of a semaphore with the limit 3 and two holders. Run
 * it with a new NAME for a new format, after `npm run build`.
 */
import { createClient } from '../packages/client/dist/index.js';
import { resolveClientOptions } from '../packages/client/dist/base/options.js';
import { createNodeDeps } from '../packages/client/dist/node/node-deps.js';
import { startServer } from '../packages/server/dist/index.js';
import { writeFixture } from './lib/fixtures.mjs';

const [name] = process.argv.slice(2);
if (name === undefined) throw new Error('the name of the fixture is missing; pass it as the argument');
const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const deps = createNodeDeps({ ...resolveClientOptions({}), seeds: [node.clientAddress], tls: undefined });
const kv = createClient(node.clientAddress, {}, { ...deps, process: { host: 'web-1', pid: 4711 } });
await kv.lock('plain');
await kv.lock('three', { limit: 3 });
await kv.lock('three', { limit: 3 });
writeFixture(
  name,
  (await kv.list().toArray()).map((row) => [row.keyText(), row.text()]),
);
await kv.close();
await node.close();
