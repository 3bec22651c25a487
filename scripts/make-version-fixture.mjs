/**
 * Writes a file of test/fixtures/versions: the data directories and a backup of a cluster of three nodes, and what that
 * cluster itself answered about its data. The last writes are only in the logs, as after a crash. Run it for a new
 * format, and never to make a failing test pass.
 *
 * node scripts/make-version-fixture.mjs level-4             # written by this checkout, after `npm run build`
 * node scripts/make-version-fixture.mjs 90546b2b 90546b2b   # written by that commit
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { prepareOldVersion } from '../test/cluster/lib/old-version.mjs';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';
import { root } from './lib/root.mjs';

const [name, commit] = process.argv.slice(2);
if (name === undefined) throw new Error('usage: node scripts/make-version-fixture.mjs NAME [COMMIT]');
const { folder, problem } = commit === undefined ? { folder: root } : await prepareOldVersion(commit);
if (problem !== undefined) throw new Error(problem);
const pathOf = (part, path) => join(folder, 'packages', part, 'dist', path);
const load = (part, path) => import(pathOf(part, path));
const { createRealEnv } = await load('server', 'env/real-env.js');
const { silentLog } = await load('server', 'env/silent-log.js');
const { MemoryNetwork } = await load('server', 'env/testing/memory-network.js');
const { startNode } = await load('server', existsSync(pathOf('server', 'node.js')) ? 'node.js' : 'node/start.js');

const COMPACT_REVISION = 6;
const DAY_MS = 86_400_000;
const NEVER_FLUSH = { rows: 1_000_000, bytes: 1 << 30, ageMsMax: DAY_MS };
const work = mkdtempSync(join(tmpdir(), 'kvorum-fixture-'));
const network = new MemoryNetwork(createRealEnv({ log: silentLog }).clock);
const bytes = (value) => new TextEncoder().encode(value);
const text = (value) => new TextDecoder().decode(value);

function start(id, deps) {
  const options = {
    ...(id === 1 ? { bootstrap: true } : { join: '10.0.0.1:7946' }),
    ...{ nodeId: id, peerAddress: `10.0.0.${id}:2380`, gossipAddress: `10.0.0.${id}:7946`, gossipPreset: 'local' },
    ...{ clusterName: 'fixture', clientAddress: 'off', dataDir: join(work, `${id}`) },
    ...{ diskReserveBytes: 0, walSegmentBytes: 16_384, heartbeatMs: 20, electionTimeoutMs: 200 },
  };
  const env = { ...createRealEnv({ log: silentLog }), network: network.host(`10.0.0.${id}`) };
  return startNode(options, { env, ...deps });
}

async function startAll(deps) {
  const nodes = await Promise.all([1, 2, 3].map((id) => start(id, deps)));
  await Promise.all(nodes.map((node) => node.ready(20_000)));
  while (nodes[0].status().members.filter(({ membership }) => membership === 'voter').length < 3) await sleep(50);
  return nodes;
}

/** Keys with several versions, a deleted one, and a write of a session that stays open. */
async function writeKeys(node, part) {
  for (let i = 0; i < 12; i += 1) await node.put(`${part}/key-${i % 4}`, i === 11 ? '' : `value-${i}`);
  await node.delete(`${part}/key-2`);
  const { id } = await node.kv.openSession();
  const key = `${part}/once`;
  const { revision } = await node.kv.put(bytes(key), bytes('x'), {
    session: { id, sequence: 1, firstUnacknowledged: 1 },
  });
  return { id, key, revision };
}

/** What a program leaves that dies while it uses everything of feature level 3. */
async function writeRecipes(node, part) {
  const { Client } = await load('client', 'client.js');
  const { resolveClientOptions } = await load('client', 'base/options.js');
  const { ADDRESS, ownClientDeps } = await load('server', 'embedded/own-client.js');
  const deps = ownClientDeps({ kv: node.kv, info: node, env: createRealEnv({ log: silentLog }) });
  const kv = new Client(deps, [ADDRESS], resolveClientOptions({}));
  await kv.txn().set(`${part}/left`, '1').set(`${part}/right`, '2').commit();
  await kv.increment(`${part}/counter`, { by: 41 });
  await kv.set(`${part}/for-a-day`, 'x', { ttl: DAY_MS });
  const lease = await kv.lease({ ttl: '30m' });
  await kv.set(`${part}/leased`, 'x', { lease });
  const { token } = await kv.lock(part, { ttl: '30m' });
  await kv.elect(part, 'the leader', { ttl: '30m' });
  await (await kv.config(`${part}/config/`, { max: 0 })).set('max', 7);
  await kv.rateLimit(part, { limit: 2, per: DAY_MS });
  const queue = kv.queue(part, { timeout: '30m', attempts: 1 });
  for (const job of ['dead', 'taken', 'waiting']) await queue.add(job);
  await (await queue.take()).retry({ error: 'it failed' });
  await queue.take();
  await kv.close();
  return { lease: `${lease.id}`, token };
}

async function write(node, part) {
  const session = await writeKeys(node, part);
  return { part, session, recipes: node.kv.txn === undefined ? undefined : await writeRecipes(node, part) };
}

/** Every change that the cluster still has, as its own watch reports them. */
async function eventsUpTo(node, revision) {
  const events = [];
  const watch = await node.kv.watch({ fromRevision: COMPACT_REVISION + 1 });
  for await (const batch of watch.batches) {
    for (const { type, kv } of batch.events) events.push({ type, ...kv, key: text(kv.key), value: text(kv.value) });
    if (batch.revision >= revision) break;
  }
  return events;
}

const first = await startAll();
const flushed = await write(first[0], 'flushed');
await first[0].kv.compact(COMPACT_REVISION);
const settings = await first[0].cluster.changeSettings?.({ history: '7d' });
await Promise.all(first.map((node) => node.close()));

const nodes = await startAll({ flushPolicy: NEVER_FLUSH });
const [node] = nodes;
const logged = await write(node, 'logged');
if (logged.recipes !== undefined) await node.kv.put(bytes('expires-soon'), bytes('x'), { ttlMs: 1_000 });
const { count, revision } = await node.kv.count();
await Promise.all(nodes.map((each) => each.ready()));
const shards = nodes.map((each) => each.status().shards.find(({ keyspace }) => keyspace === 'default'));
for (const { appliedIndex, flushedIndex } of shards) assert.ok(appliedIndex > flushedIndex + 12, 'a tail in the log');
const files = readDataFiles(work);
const backup = await node.kv.backup();
assert.equal(backup.revision, revision, 'the backup has the same data as the directories');
const chunks = [];
for await (const chunk of backup.chunks) chunks.push(Buffer.from(chunk));
writeFixture(join('versions', name), {
  featureLevel: shards[0].featureLevel,
  writtenAtMs: Date.now(),
  history: settings?.history,
  ...{ revision, compactRevision: COMPACT_REVISION, count, parts: [flushed, logged] },
  events: await eventsUpTo(node, revision),
  backup: Buffer.concat(chunks).toString('base64'),
  files,
});
await Promise.all(nodes.map((each) => each.close()));
rmSync(work, { recursive: true });
