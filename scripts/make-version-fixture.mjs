/**
 * Writes a file of test/fixtures/versions: the data directories and a backup of a cluster of three nodes, the first
 * frame between two of them, and what that cluster itself answered about its data. The last writes are only in the
 * logs, as after a crash. Run it for a new format, and never to make a failing test pass.
 *
 * node scripts/make-version-fixture.mjs level-6             # written by this checkout, after `npm run build`
 * node scripts/make-version-fixture.mjs 90546b2b 90546b2b   # written by that commit
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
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
// Up to 0.6.0, it is called startNode.
const { startNode, startServer = startNode } = await load(
  'server',
  existsSync(pathOf('server', 'node.js')) ? 'node.js' : 'node/start.js',
);

const { restoreBackup } = await load('server', 'index.js');
const { optionTable } = await load('server', 'options/option-table.js');

/** From this feature level on, the cluster is restored once, so that its revisions have a gap. */
const GAPS_LEVEL = 4;
/** From this one on, it has a cache that evicts its oldest keys. */
const CACHE_LEVEL = 6;
/** From this one on, `default` has a quota: one in the stores, and another in the logs. */
const DEFAULT_QUOTA_LEVEL = 7;
/** From this one on, each user has a sign-in that was ended, and one that goes on. */
const SIGN_OUT_LEVEL = 8;
/** From this one on, transactions compare values as numbers. */
const NUMBERS_LEVEL = 8;
/** The byte of a hello that tells a connection for Raft from one for a call. */
const PURPOSE_AT = 17;
const PEER_PURPOSE = 1;
const COMPACT_REVISION = 6;
const DAY_MS = 86_400_000;
const NEVER_FLUSH = { rows: 1_000_000, bytes: 1 << 30, ageMsMax: DAY_MS };
const work = mkdtempSync(join(tmpdir(), 'kvorum-fixture-'));
const network = new MemoryNetwork(createRealEnv({ log: silentLog }).clock);
const bytes = (value) => new TextEncoder().encode(value);
const text = (value) => new TextDecoder().decode(value);

const shardOf = (node) => node.status().shards.find(({ keyspace }) => keyspace === 'default');
let hello;
/** The store of users and rights of node 1; older commits have none. */
let rights;

function optionsOf(id) {
  return {
    ...(id === 1 ? { bootstrap: true } : { join: '10.0.0.1:7946' }),
    ...{ nodeId: id, peerAddress: `10.0.0.${id}:2380`, gossipAddress: `10.0.0.${id}:7946`, gossipPreset: 'local' },
    ...{ clusterName: 'fixture', clientAddress: 'off', dataDir: join(work, `${id}`) },
    ...{ diskReserveBytes: 0, walSegmentBytes: 16_384, heartbeatMs: 20, electionTimeoutMs: 200 },
    // 0.6.0 refuses this option.
    ...('trustNetwork' in optionTable && { trustNetwork: true }),
  };
}

function start(id, deps) {
  const host = network.host(`10.0.0.${id}`);
  const connect = async (address, timeoutMs) => {
    const connection = await host.connect(address, timeoutMs);
    const send = connection.write.bind(connection);
    connection.write = (frame) => {
      if (address.port === 2380 && frame[PURPOSE_AT] === PEER_PURPOSE) hello ??= Buffer.from(frame).toString('hex');
      return send(frame);
    };
    return connection;
  };
  const env = { ...createRealEnv({ log: silentLog }), network: { ...host, connect } };
  const inspect = (_, store) => {
    if (id === 1) rights = store;
  };
  return startServer(optionsOf(id), { env, inspect, ...deps });
}

async function backupOf(node, options) {
  const chunks = [];
  for await (const chunk of (await node.kv.backup(options)).chunks) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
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
  // Older commits have another file, or no `executeOf`, and take `kv`.
  const file = ['node/server.js', 'node/kvorum-node.js'].find((name) => existsSync(pathOf('server', name)));
  const { executeOf } = file === undefined ? {} : await load('server', file);
  const execute = executeOf?.(node);
  const deps = ownClientDeps({ execute, kv: node.kv, info: node, env: createRealEnv({ log: silentLog }) });
  const kv = new Client(deps, [ADDRESS], resolveClientOptions({}));
  await kv.txn().set(`${part}/left`, '1').set(`${part}/right`, '2').commit();
  await kv.increment(`${part}/counter`, { by: 41 });
  await kv.set(`${part}/for-a-day`, 'x', { ttl: kv.expire === undefined ? DAY_MS : 2 * DAY_MS });
  await kv.expire?.(`${part}/for-a-day`, DAY_MS);
  if (kv.txn().increment !== undefined) await incrementInTransactions(kv, `${part}/stock`);
  if (shardOf(node).featureLevel >= NUMBERS_LEVEL) await compareNumbers(kv, part);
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

/** One that is carried out, and one that is refused. */
async function incrementInTransactions(kv, key) {
  await kv.txn().increment(key, { by: -2, ttl: DAY_MS }).commit();
  await assert.rejects(kv.txn().increment(key, { min: 0 }).commit(), { code: 'OUT_OF_BOUNDS' });
}

/** One that holds only between numbers, and one that is refused. */
async function compareNumbers(kv, part) {
  await kv.txn().if(`${part}/counter`, 'value', '<', 100.5).set(`${part}/below`, 'x').commit();
  await assert.rejects(kv.txn().if(`${part}/below`, 'value', '<', 1).commit(), { code: 'NOT_A_NUMBER' });
}

/** A user and a role with everything that they can have. The password and the token are the name of the part. */
async function writeRights(part) {
  const { hashPassword } = await load('server', 'rights/passwords.js');
  const { random } = createRealEnv({ log: silentLog });
  const keys = { keyspace: 'default', start: bytes(`${part}/`), end: bytes(`${part}0`) };
  for (const change of [
    { kind: 'addRole', role: part },
    { kind: 'grant', role: part, ...keys, permission: 'readwrite' },
    { kind: 'grantAbility', role: part, ability: 'observe' },
    { kind: 'addUser', user: part, passwordHash: await hashPassword({ random }, part), roles: [part, 'root'] },
    { kind: 'addToken', user: part, token: 'script', hash: createHash('sha256').update(part).digest('hex') },
  ])
    await rights.change(change);
  await rights.enable({ trustNetwork: true });
  return rights.local().users.get(part);
}

/** Resolves with the tokens of two sign-ins, of which the first is ended. */
async function writeSignOut(part) {
  const { Authenticator } = await load('server', 'rights/authenticator.js');
  const env = createRealEnv({ log: silentLog });
  const auth = new Authenticator({ env, store: rights, timeoutMs: 20_000 });
  const [ended, other] = [await auth.signInByToken(part), await auth.signInByToken(part)];
  await auth.signOut({ authorization: ended.token });
  return [ended.token, other.token];
}

/** Each key expires before the earlier ones, so the order of their writes is not that of their deadlines. */
async function writeCache(node, keys) {
  for (const key of keys)
    await node.keyspace('pages').put(bytes(`${key}`), new Uint8Array(600), { ttlMs: (9 - key) * DAY_MS });
}

async function write(node, part) {
  const fromRevision = Math.max((await node.kv.count()).revision, COMPACT_REVISION) + 1;
  const session = await writeKeys(node, part);
  const recipes = node.kv.txn === undefined ? undefined : await writeRecipes(node, part);
  const user = rights && (await writeRights(part));
  const signIns = shardOf(node).featureLevel >= SIGN_OUT_LEVEL ? await writeSignOut(part) : undefined;
  return { part, session, recipes, user, signIns, events: await eventsFrom(node, fromRevision) };
}

/** The changes until now, as the cluster's own watch reports them. */
async function eventsFrom(node, fromRevision) {
  const { revision } = await node.kv.count();
  const events = [];
  const watch = await node.kv.watch({ fromRevision });
  for await (const batch of watch.batches) {
    for (const { type, kv } of batch.events) {
      const { createRevision, modRevision, version } = kv;
      events.push({ type, key: text(kv.key), value: text(kv.value), createRevision, modRevision, version });
    }
    if (batch.revision >= revision) break;
  }
  return events;
}

const first = await startAll();
const flushed = await write(first[0], 'flushed');
await first[0].kv.compact(COMPACT_REVISION);
const settings = await first[0].cluster.changeSettings?.({ history: '7d' });
const hasQuota = shardOf(first[0]).featureLevel >= DEFAULT_QUOTA_LEVEL;
if (hasQuota) await first[0].cluster.keyspaces.alter('default', { maxBytes: '1MiB' });
const source = shardOf(first[0]).featureLevel >= GAPS_LEVEL ? await backupOf(first[0]) : undefined;
const hasCache = shardOf(first[0]).featureLevel >= CACHE_LEVEL;
await Promise.all(first.map((node) => node.close()));
if (source !== undefined) {
  for (const id of [1, 2, 3]) rmSync(optionsOf(id).dataDir, { recursive: true });
  await restoreBackup(() => Readable.from([source]), { ...optionsOf(1), bumpRevision: 1e9 });
  const restored = await startAll();
  if (hasCache) {
    await restored[0].cluster.keyspaces.create('pages', { maxBytes: '4KiB', whenFull: 'evict-oldest' });
    await writeCache(restored[0], [1, 2, 3]);
  }
  await Promise.all(restored.map((node) => node.close()));
}

const nodes = await startAll({ flushPolicy: NEVER_FLUSH });
const [node] = nodes;
if (hasCache) {
  await node.cluster.keyspaces.alter('pages', { maxBytes: '2KiB' });
  await writeCache(node, [4]);
}
if (hasQuota) await node.cluster.keyspaces.alter('default', { maxBytes: '2MiB' });
const cacheBackup = hasCache ? (await backupOf(node, { keyspace: 'pages' })).toString('base64') : undefined;
const logged = await write(node, 'logged');
if (logged.recipes !== undefined) await node.kv.put(bytes('expires-soon'), bytes('x'), { ttlMs: 1_000 });
const { count, revision } = await node.kv.count();
await Promise.all(nodes.map((each) => each.ready()));
const shards = nodes.map(shardOf);
for (const { appliedIndex, flushedIndex } of shards) assert.ok(appliedIndex > flushedIndex + 12, 'a tail in the log');
const files = readDataFiles(work);
const backup = await backupOf(node, hasCache ? { keyspace: 'default' } : undefined);
assert.equal((await node.kv.count()).revision, revision, 'the backup has the same data as the directories');
writeFixture(join('versions', name), {
  featureLevel: shards[0].featureLevel,
  historyId: shards[0].historyId,
  writtenAtMs: Date.now(),
  history: settings?.history,
  maxBytes: shards[0].maxBytes,
  ...{ revision, compactRevision: COMPACT_REVISION, count, parts: [flushed, logged] },
  hello,
  backup: backup.toString('base64'),
  cacheBackup,
  files,
});
await Promise.all(nodes.map((each) => each.close()));
rmSync(work, { recursive: true });
