/**
 * Writes a file of test/fixtures/applications: what an application leaves on one node with rights on, in a keyspace of
 * each kind. It has the data directory with saved key indexes and unflushed logs, a backup, and an export of each
 * keyspace. Node, client and command are those of the commit. Run it once for each release.
 *
 * node scripts/make-application-fixture.mjs COMMIT
 */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { prepareOldVersion } from '../test/cluster/lib/old-version.mjs';
import { readDataFiles, writeFixture } from './lib/fixtures.mjs';
import { run } from './lib/run.mjs';

const [commit] = process.argv.slice(2);
if (commit === undefined) throw new Error('usage: node scripts/make-application-fixture.mjs COMMIT');
const { folder, script, problem } = await prepareOldVersion(commit);
if (problem !== undefined) throw new Error(problem);
const load = (part, path) => import(join(folder, 'packages', part, 'dist', path));
const { startServer } = await load('server', 'node/start.js');
const { connect } = await load('client', 'index.js');
const { kvorumStore } = await load('client', 'adapters/express-session.js');
const { KvorumRateLimitStore } = await load('client', 'adapters/express-rate-limit.js');
const { KeyvKvorum } = await load('client', 'adapters/keyv.js');
const { default: kvorumDriver } = await load('client', 'adapters/unstorage.js');

/** A key pair that was made for tests. */
const IDENTITY = 'AGE-SECRET-KEY-1E9W2JSF40796N57CZ8YFVK84Y2ZCN8S00GYCCM60VNEKAJ4QLG3QGUZ6K6';
const RECIPIENT = 'age1ryuynpxf7nna3aeqmndknjqzujwxvqlrktq6llk9k869me9kagls8nhmjl';
const KEYSPACES = ['default', 'plain', 'sharded'];
/** With the one of the cluster itself. */
const SHARDS = 8;
const PASSWORD = 'the password of a fixture';
/** Fifty years, because an import compares with the real calendar. */
const LASTING_MS = 50 * 365 * 86_400_000;
const work = mkdtempSync(join(tmpdir(), 'kvorum-fixture-'));
const [dataDir, backupDir, rootPasswordFile, output] = ['data', 'backups', 'password', 'output'].map((name) =>
  join(work, name),
);
const options = {
  dataDir,
  backupDir,
  rootPasswordFile,
  clientAddress: '127.0.0.1:0',
  diskReserveBytes: 0,
  walSegmentBytes: 16_384,
};

async function kvorum(node, line, ...more) {
  const env = { KVORUM_ENDPOINTS: node.clientAddress, KVORUM_USER: 'root', KVORUM_PASSWORD: PASSWORD };
  const result = await run(process.execPath, [script, ...line.split(' '), ...more], { env });
  assert.equal(result.code, 0, result.output);
  return result.output;
}

/** The program ends while it holds a lock and leads an election. */
async function writeAll(kv) {
  await kv.set(Uint8Array.of(255, 0), Uint8Array.of(0, 254));
  await kv.lock('report', { ttl: '30m' });
  await kv.elect('scheduler', 'ann', { ttl: '30m' });
  await (await kv.config('{shop}/', { retry: { max: 0 } })).set('retry', { max: 7 });
  for (const per of [LASTING_MS, LASTING_MS / 2]) await kv.rateLimit('login', { limit: 3, per });
  const queue = kv.queue('mail');
  await queue.addMany(['dead', 'retried']);
  await queue.add('named', { id: 'a/b' });
  await queue.add('delayed', { delay: LASTING_MS });
  await (await queue.take()).bury('it failed');
  await (await queue.take()).retry();
  await kvorumStore({ Store: EventEmitter }, kv, { ttl: `${LASTING_MS}ms` }).set('id', { cookie: {}, user: 'ann' });
  const limits = new KvorumRateLimitStore(kv);
  limits.init({ windowMs: LASTING_MS });
  await limits.increment('ann');
  await new KeyvKvorum(kv).set('page', 'cached');
  await kvorumDriver({ kv, base: 'unstorage' }).setItem('a:b', 'stored');
}

/** The queue is paused, and the program ends while it holds a job of another one. */
async function writeNewerJobs(kv) {
  const queue = kv.queue('reports');
  await queue.repeat('rare', 'tick', { every: LASTING_MS, priority: 1 });
  await queue.repeat('nightly', 'tick', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' });
  await queue.add('usual');
  await queue.add('urgent', { priority: 9, attempts: 1, backoff: '1h' });
  await queue.pause();
  const claimed = kv.queue('claimed', { timeout: '30m' });
  await claimed.add('held');
  await claimed.take();
}

async function writeLevel5(client, part) {
  for (const name of KEYSPACES) {
    const kv = client.keyspace(name).prefix(`${part}/`);
    await writeNewerJobs(kv);
    await (await kv.config('{flags}/', { map: { a: 1, b: 1 } })).set('map', { a: 2 });
    await kv.set('formula', '=1+1');
    await kv.set('quoted', 'a,"b"\nc');
  }
  await client.keyspace('cache').set(`${part}/page`, 'x'.repeat(20_000), { ttl: LASTING_MS });
}

/** A worker with a rate has failed two jobs: one is dead, and the other in its backoff. */
async function writeLimitedJobs(kv) {
  const queue = kv.queue('limited', { backoff: LASTING_MS });
  await queue.repeat('rare', 'tick', { every: LASTING_MS, overlap: 'skip' });
  await queue.add('dead', { id: 'dead', attempts: 1 });
  await queue.add('failed', { id: 'failed' });
  const stop = new AbortController();
  const fail = () => Promise.reject(Object.assign(new Error('it failed'), { stack: 'the stack' }));
  const onError = (error) => assert.equal(error.message, 'it failed');
  const working = queue.work(fail, { rate: { limit: 3, per: LASTING_MS }, signal: stop.signal, onError });
  while ((await queue.counts()).delayed === 0) await sleep(50);
  stop.abort();
  await working;
}

/** Two jobs are done, one of them without a value. The program ends while it holds a third one, which has progress. */
async function writeResults(kv) {
  const queue = kv.queue('results', { timeout: '30m' });
  const stop = new AbortController();
  const square = ({ value }) => (value === null ? undefined : { square: value ** 2 });
  const working = queue.work(square, { keep: LASTING_MS, signal: stop.signal });
  await queue.result(await queue.add(7, { id: 'a/b' }));
  await queue.result(await queue.add(null, { id: 'empty' }));
  stop.abort();
  await working;
  await queue.add(8, { id: 'held' });
  (await queue.take()).progress({ percent: 40 });
  while ((await queue.get('held')).progress === undefined) await sleep(50);
}

/**
 * Each job is replaced while a worker holds it. The first attempt then fails or is done, or the program ends while it
 * still holds the job.
 */
async function writeReplacedJobs(kv) {
  const queue = kv.queue('replaced', { timeout: '30m' });
  const ids = ['dropped', 'done', 'held'];
  const first = {};
  for (const id of ids) {
    await queue.add(`${id}: old`, { id });
    first[id] = await queue.take();
  }
  for (const id of ids) await queue.add(`${id}: new`, { id, replace: true });
  await first.dropped.retry();
  await first.done.done();
}

/** One group has a dead letter and a moved head. The program ends while it holds two of three places of a semaphore. */
async function writeGroupsAndSemaphore(kv) {
  const queue = kv.queue('groups');
  await queue.addMany(['a1', 'a2', 'a3'], { group: 'tenant/a', id: String, attempts: 7 });
  await (await queue.take()).bury('it failed');
  await queue.addMany(['b1', 'b2'], { group: 'b%' });
  for (let holder = 0; holder < 2; holder += 1) await kv.lock('pool', { limit: 3, ttl: '30m' });
}

/** What the release itself reads from each file TIMES among `files`, by shard. */
async function readTimes(files) {
  const { readTimeMarks } = await load('server', 'storage/directory/time-marks-file.js');
  const disk = { readFile: async (path) => Buffer.from(files[path], 'base64') };
  const times = {};
  for (const path of Object.keys(files)) {
    const [, shardPath, shard] = /^(.*-(\d+))\/TIMES$/.exec(path) ?? [];
    if (shard !== undefined) times[shard] = (await readTimeMarks({ disk }, shardPath)).marks;
  }
  assert.ok(times[1].length > 1, 'times of the default keyspace');
  return times;
}

async function backUp(node, ...flags) {
  await kvorum(node, 'backup --force', output, ...flags);
  return readFileSync(output, 'base64');
}

async function split(node) {
  await kvorum(node, 'keyspace alter sharded --shards 4 --split-at 2GiB');
  const leading = () =>
    node.status().shards.filter(({ keyspace, role }) => keyspace === 'sharded' && role === 'leader');
  while (leading().length !== 4 || node.status().shards.length !== SHARDS) await sleep(50);
}

async function exportAll(node, ...flags) {
  const texts = {};
  for (const name of KEYSPACES) {
    await kvorum(node, `export --keyspace ${name} --force --output`, output, ...flags);
    texts[name] = readFileSync(output, 'utf8');
  }
  return texts;
}

async function write(node, part) {
  const client = await connect(node.clientAddress, { user: 'root', password: PASSWORD });
  for (const name of KEYSPACES) await writeAll(client.keyspace(name).prefix(`${part}/`));
  await writeLevel5(client, part);
  for (const writeJobs of [writeLimitedJobs, writeResults, writeReplacedJobs, writeGroupsAndSemaphore])
    for (const name of KEYSPACES) await writeJobs(client.keyspace(name).prefix(`${part}/`));
  await client.close();
}

writeFileSync(rootPasswordFile, PASSWORD, { mode: 0o600 });
const first = await startServer(options, { savePace: { lookMs: 50, keysMin: 1, partBytes: 1024, pauseMs: 0 } });
await first.ready();
await kvorum(first, 'keyspace create plain --replicas 1');
await kvorum(first, 'keyspace create sharded --replicas 1 --shards 2');
await kvorum(first, 'keyspace alter plain --max-bytes 1MiB');
await kvorum(first, 'keyspace create cache --replicas 1 --max-bytes 1MiB --when-full evict');
await kvorum(first, 'keyspace alter default --max-bytes 3MiB');
await kvorum(first, 'role add shop');
for (const name of KEYSPACES) await kvorum(first, `role grant shop readwrite --from f --to m --keyspace ${name}`);
await kvorum(first, 'user add shop --role shop --no-password');
const { token } = JSON.parse(await kvorum(first, 'token create web --for shop --json'));
await kvorum(first, 'token create ending --for shop --ttl 90d');
await write(first, 'flushed');
await split(first);
while (readdirSync(dataDir, { recursive: true }).filter((path) => path.endsWith('INDEX')).length < SHARDS)
  await sleep(50);
await first.close();

// Without a look, the indexes stay although they are small.
const node = await startServer(options, {
  flushPolicy: { rows: 1_000_000, bytes: 1 << 30, ageMsMax: 86_400_000 },
  savePace: { lookMs: 86_400_000 },
});
await node.ready();
await write(node, 'logged');
const files = readDataFiles(dataDir);
const exports = await exportAll(node);
const level5 = {
  csvExports: await exportAll(node, '--format', 'csv'),
  tokens: JSON.parse(await kvorum(node, 'token list --json')),
};
const [scheduledBackup] = readdirSync(backupDir).filter((name) => name.endsWith('.backup'));
assert.ok(scheduledBackup !== undefined && 'BACKUPS' in files, 'a scheduled backup');
const level6 = {
  identity: IDENTITY,
  encryptedBackup: await backUp(node, '--recipient', RECIPIENT),
  times: await readTimes(files),
};
writeFixture(join('applications', commit), {
  password: PASSWORD,
  token,
  lastingMs: LASTING_MS,
  exports,
  level5,
  level6,
  level7: { defaultMaxBytes: 3 * 2 ** 20 },
  level8: { scheduledBackup },
  hasResults: true,
  hasChains: true,
  backup: await backUp(node),
  files,
});
await node.close();
rmSync(work, { recursive: true });
