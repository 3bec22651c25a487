/**
 * What applications of released versions have stored (scripts/make-application-fixture.mjs). They must be able to
 * continue with this version: from the data directory, from a backup, and from exports.
 */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connect, type Kv } from '@kvorum/client';
import { KvorumRateLimitStore } from '@kvorum/client/internal/adapters/express-rate-limit.js';
import { kvorumStore } from '@kvorum/client/internal/adapters/express-session.js';
import { KeyvKvorum } from '@kvorum/client/internal/adapters/keyv.js';
import kvorumDriver from '@kvorum/client/internal/adapters/unstorage.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { type StartOptions, startServer } from '@kvorum/server/internal/node/start.js';
import type { ShardLoop } from '@kvorum/server/internal/shard/shard-loop.js';
import { fixturesUrl, readFixture, unpackFiles } from '@kvorum/server/internal/testing/fixtures.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from './testing/run.js';

interface Fixture {
  /** Of root. */
  readonly password: string;
  /** Of a user who may only use the keys of the two parts. */
  readonly token: string;
  /** The time to live of what expires. */
  readonly lastingMs: number;
  /** By keyspace. */
  readonly exports: Readonly<Record<string, string>>;
  /** From this feature level on, the data also has what {@link requireLevel5} and {@link requireNewerWork} check. */
  readonly level5?: { readonly csvExports: Fixture['exports']; readonly tokens: unknown };
  /** From this one on, also what {@link requireLimitedJobs} checks. */
  readonly level6?: {
    readonly identity: string;
    readonly encryptedBackup: string;
    /** The marks in the file TIMES, by shard. */
    readonly times: Readonly<Record<string, unknown>>;
  };
  /** From this one on, the keyspace `default` has a quota. */
  readonly level7?: { readonly defaultMaxBytes: number };
  /** From this one on, also groups and a semaphore. The file BACKUPS lists the node's one scheduled backup. */
  readonly level8?: { readonly scheduledBackup: string };
  /** Whether it also has what {@link requireResults} checks, and a held job with progress. */
  readonly hasResults?: boolean;
  /** Whether it also has what {@link requireReplacedJobs} checks. */
  readonly hasChains?: boolean;
  readonly backup: string;
  readonly files: Readonly<Record<string, string>>;
}

/** The same keys twice: one part is in the stores, the other only in the logs. */
const parts = ['flushed/', 'logged/'];
/** So that no saved index is replaced during a test. */
const savePace = { lookMs: 86_400_000, keysMin: 1, partBytes: 1024, pauseMs: 0 };

for (const file of await readdir(new URL('applications/', fixturesUrl))) {
  const fixture: Fixture = JSON.parse(await readFixture(`applications/${file}`));

  test(`${file}: the data directory opens, with its saved indexes and times`, async (t) => {
    const dataDir = await temporaryDirectory();
    await unpackFiles(dataDir, fixture.files);
    const { address, loops } = await start(t, { dataDir });
    await requireRightsAndWork(t, address, fixture);
    const replicas = loops.flatMap(({ all }) => [...all]);
    const indexed = replicas.filter(({ state }) => state.store.savedIndex?.head);
    assert.equal(indexed.length, fixture.level5 === undefined ? 5 : 8);
    for (const { shard, state } of replicas)
      assert.deepEqual(state.store.timeMarks?.marks, fixture.level6?.times[shard]);
  });

  test(`${file}: the backup is restored`, async (t) => {
    const folder = await temporaryDirectory();
    const [backup, dataDir] = [join(folder, 'backup'), join(folder, 'data')];
    await writeFile(backup, fixture.backup, 'base64');
    await kvorum(['restore', backup, '--data-dir', dataDir]);
    const { address } = await start(t, { dataDir });
    const env = { KVORUM_USER: 'root', KVORUM_PASSWORD: fixture.password };
    await kvorum(['keyspace', 'restore', backup, '-e', address], { env });
    await requireRightsAndWork(t, address, fixture);
  });

  test(`${file}: the keys of the backup are imported`, async (t) => {
    const backup = join(await temporaryDirectory(), 'backup');
    await writeFile(backup, fixture.backup, 'base64');
    await requireImported(t, fixture, (name) => [['import', backup, '--from-keyspace', name]]);
  });

  const { level6, level8 } = fixture;
  if (level8 !== undefined) {
    test(`${file}: the node deletes the scheduled backup that it has written, and not that of a copy`, async (t) => {
      const [dataDir, backupDir] = [await temporaryDirectory(), await temporaryDirectory()];
      const [own, ofCopy] = [level8.scheduledBackup, level8.scheduledBackup.replace(/-1\.backup$/, '-2.backup')];
      await unpackFiles(dataDir, fixture.files);
      await unpackFiles(backupDir, { [own]: fixture.backup, [ofCopy]: fixture.backup });
      await start(t, { dataDir, backupDir, backupEvery: 1_000, backupKeep: 1 });
      const isThere = (name: string): boolean => existsSync(join(backupDir, name));
      await waitFor(() => !isThere(own) || undefined, 'the old backup to be deleted', { timeoutMs: 30_000 });
      assert.ok(isThere(ofCopy));
    });
  }

  if (level6 !== undefined) {
    test(`${file}: the keys of the encrypted backup are imported`, async (t) => {
      const folder = await temporaryDirectory();
      const [backup, key] = [join(folder, 'backup.age'), join(folder, 'key')];
      await writeFile(backup, level6.encryptedBackup, 'base64');
      await writeFile(key, level6.identity);
      await requireImported(t, fixture, (name) => [['import', backup, '--from-keyspace', name, '--identity', key]]);
    });
  }

  for (const [format, exports] of Object.entries({ 'JSON Lines': fixture.exports, CSV: fixture.level5?.csvExports })) {
    if (exports === undefined) continue;
    test(`${file}: the exports in ${format} are imported`, async (t) => {
      await requireImported(t, fixture, (name) => [['import', '-'], { stdin: exports[name] ?? assert.fail() }]);
    });
  }
}

async function requireImported(t: TestContext, fixture: Fixture, callOf: (keyspace: string) => Parameters<typeof run>) {
  const { node, address } = await start(t, { storage: 'memory' });
  await node.cluster.keyspaces.create('plain', { replicas: 1 });
  await node.cluster.keyspaces.create('sharded', { replicas: 1, shards: 4 });
  const client = await connect(address);
  t.after(() => client.close());
  for (const name of Object.keys(fixture.exports)) {
    const [words, options] = callOf(name);
    await kvorum([...words, '--keyspace', name, '-e', address], options);
    for (const part of parts) await requireWork(client.keyspace(name).prefix(part), fixture);
  }
}

async function start(t: TestContext, options: StartOptions) {
  const loops: ShardLoop[] = [];
  const inspect = (loop: ShardLoop): void => void loops.push(loop);
  const node = await startServer(
    { ...options, clientAddress: '127.0.0.1:0', diskReserveBytes: 0 },
    { inspect, savePace },
  );
  t.after(() => node.close());
  await node.ready();
  return { node, address: node.clientAddress ?? assert.fail(), loops };
}

async function kvorum(...call: Parameters<typeof run>): Promise<string> {
  const { code, out, err } = await run(...call);
  assert.equal(code, 0, err);
  return out;
}

/** Also checks what an export does not have: users and leases. */
async function requireRightsAndWork(t: TestContext, address: string, fixture: Fixture): Promise<void> {
  const client = await connect(address, { token: fixture.token });
  t.after(() => client.close());
  for (const name of Object.keys(fixture.exports)) {
    await assert.rejects(client.keyspace(name).get('other'), { code: 'PERMISSION_DENIED' });
    for (const part of parts) {
      const kv = client.keyspace(name).prefix(part);
      await assert.rejects(kv.lock('report', { wait: 0 }), { code: 'CONDITION_FAILED' });
      await assert.rejects(kv.elect('scheduler', 'bob', { wait: 0 }), { code: 'CONDITION_FAILED' });
      await requireWork(kv, fixture);
      if (fixture.level5 !== undefined) assert.equal((await kv.queue('claimed').counts()).active, 1);
      if (fixture.level8 !== undefined) await requireSemaphore(kv);
      if (fixture.hasResults) assert.deepEqual((await kv.queue('results').get('held'))?.progress, { percent: 40 });
    }
  }
  if (fixture.level5 !== undefined) await requireLevel5(t, address, fixture);
  if (fixture.level7 !== undefined)
    await requireDefaultQuota(address, fixture.password, fixture.level7.defaultMaxBytes);
}

async function requireDefaultQuota(address: string, password: string, maxBytes: number): Promise<void> {
  const env = { KVORUM_USER: 'root', KVORUM_PASSWORD: password };
  const { quota } = JSON.parse(await kvorum(['keyspace', 'describe', 'default', '--json', '-e', address], { env }));
  assert.deepEqual(quota, { maxBytes, whenFull: 'refuse' });
}

async function requireLevel5(t: TestContext, address: string, { password, level5, lastingMs }: Fixture): Promise<void> {
  const env = { KVORUM_USER: 'root', KVORUM_PASSWORD: password };
  const ask = async (line: string) => JSON.parse(await kvorum([...line.split(' '), '--json', '-e', address], { env }));
  assert.deepEqual(await ask('token list'), level5?.tokens);
  const { shards, splitAtBytes } = await ask('keyspace describe sharded');
  assert.deepEqual([shards.length, splitAtBytes], [4, 2 ** 31]);
  assert.deepEqual((await ask('keyspace describe plain')).quota, { maxBytes: 2 ** 20, whenFull: 'refuse' });

  const client = await connect(address, { user: 'root', password });
  t.after(() => client.close());
  const cache = client.keyspace('cache');
  const sizes = () => Promise.all(parts.map(async (part) => (await cache.get(`${part}page`))?.value.length));
  assert.deepEqual(await sizes(), [20_000, 20_000]);
  await cache.set('large', new Uint8Array(2 ** 20 - 1_000), { ttl: lastingMs });
  assert.deepEqual(await sizes(), [undefined, undefined], 'the old pages are evicted');
}

async function requireNewerWork(kv: Kv, lastingMs: number): Promise<void> {
  assert.equal((await kv.get('formula'))?.text(), '=1+1');
  assert.equal((await kv.get('quoted'))?.text(), 'a,"b"\nc');
  assert.deepEqual((await kv.config('{flags}/', { map: { a: 1, b: 1 } })).values, { map: { a: 2 } });
  const queue = kv.queue('reports');
  const repeating = await queue.repeating();
  assert.deepEqual(
    repeating.map(({ nextAtMs, ...job }) => ({ ...job, hasTick: nextAtMs > 0 })),
    [
      { name: 'nightly', value: 'tick', cron: '30 2 * * *', timeZone: 'Europe/Berlin', priority: 0, hasTick: true },
      { name: 'rare', value: 'tick', every: lastingMs, priority: 1, hasTick: true },
    ],
  );
  await queue.repeat('rare', 'tick', { every: lastingMs, priority: 1 });
  assert.deepEqual(await queue.repeating(), repeating, 'the same schedule keeps its next tick');
  assert.equal(await queue.take({ wait: 0 }), undefined, 'the queue is paused');
  await queue.resume();
  const urgent = await queue.take({ wait: 0 });
  assert.equal(urgent?.value, 'urgent');
  await urgent.retry();
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 0, dead: 1 }, 'it had one attempt');
}

async function requireLimitedJobs(kv: Kv, lastingMs: number): Promise<void> {
  const queue = kv.queue('limited');
  assert.equal((await queue.repeating())[0]?.overlap, 'skip');
  const [dead, failed] = [await queue.get('dead'), await queue.get('failed')];
  assert.deepEqual([dead?.state, dead?.error, dead?.stack], ['dead', 'it failed', 'the stack']);
  assert.deepEqual([failed?.state, failed?.error, failed?.attemptsMade], ['delayed', 'it failed', 1]);
  await queue.add('third');
  const stop = new AbortController();
  await queue.work(() => stop.abort(), { rate: { limit: 3, per: lastingMs }, signal: stop.signal });
  const counters = (await kv.list({ prefix: 'queues/' }).toArray()).filter((row) =>
    row.keyText().endsWith(`/rate/${lastingMs}`),
  );
  assert.deepEqual(
    counters.map((row) => row.text()),
    ['3'],
    'the two old attempts still count',
  );
}

async function requireResults(kv: Kv): Promise<void> {
  const queue = kv.queue('results');
  assert.deepEqual([await queue.result('a/b'), await queue.result('empty')], [{ square: 49 }, undefined]);
  await queue.add(9, { id: 'a/b' });
  await queue.clear('waiting');
  await assert.rejects(queue.result('a/b'), { code: 'JOB_NOT_FOUND' }, 'a new job has deleted the old result');
}

/** Each id still leads to its second job, so that replacing it again adds no third one. */
async function requireReplacedJobs(kv: Kv): Promise<void> {
  const queue = kv.queue('replaced');
  assert.equal((await queue.get('dropped'))?.value, 'dropped: new');
  for (const id of ['dropped', 'done', 'held']) await queue.add(`${id}: last`, { id, replace: true });
  const values: string[] = [];
  for (let job = await queue.take({ wait: 0 }); job !== undefined; job = await queue.take({ wait: 0 })) {
    values.push(String(job.value));
    await job.done();
  }
  assert.deepEqual(values.sort(), ['done: last', 'dropped: last', 'held: last']);
}

/** Two of three places are taken, and the limit of their holders also holds for a caller with a higher one. */
async function requireSemaphore(kv: Kv): Promise<void> {
  await assert.rejects(kv.lock('pool', { wait: 0 }), { code: 'CONDITION_FAILED' });
  await kv.lock('pool', { limit: 9, wait: 0 });
  await assert.rejects(kv.lock('pool', { limit: 9, wait: 0 }), { code: 'CONDITION_FAILED' });
}

async function requireGroups(kv: Kv): Promise<void> {
  const queue = kv.queue('groups');
  const parked = await queue.get('a3');
  assert.deepEqual([parked?.group, parked?.attempts, await queue.retry('a1')], ['tenant/a', 7, true]);
  for (const expected of [['a2', 'b1'], ['a3', 'b2'], ['a1']]) {
    const heads = [];
    for (let job = await queue.take({ wait: 0 }); job !== undefined; job = await queue.take({ wait: 0 }))
      heads.push(job);
    assert.deepEqual(
      heads.map(({ value }) => value),
      expected,
    );
    for (const job of heads) await job.done();
  }
}

async function requireWork(
  kv: Kv,
  { lastingMs, level5, level6, level8, hasResults, hasChains }: Fixture,
): Promise<void> {
  if (level8 !== undefined) await requireGroups(kv);
  if (hasChains) await requireReplacedJobs(kv);
  if (hasResults) await requireResults(kv);
  if (level6 !== undefined) await requireLimitedJobs(kv, lastingMs);
  if (level5 !== undefined) await requireNewerWork(kv, lastingMs);
  assert.deepEqual([...((await kv.get(Uint8Array.of(255, 0)))?.value ?? [])], [0, 254]);
  assert.deepEqual((await kv.config('{shop}/', { retry: { max: 0, ms: 1 } })).values, { retry: { max: 7, ms: 1 } });
  for (const per of [lastingMs, lastingMs / 2])
    assert.equal((await kv.rateLimit('login', { limit: 3, per })).remaining, 1);
  assert.deepEqual(await kvorumStore({ Store: EventEmitter }, kv).get('id'), { cookie: {}, user: 'ann' });
  assert.ok((await kv.get('session/id'))?.ttlMs, 'the session still expires');
  const limits = new KvorumRateLimitStore(kv);
  limits.init({ windowMs: lastingMs });
  assert.equal((await limits.increment('ann')).totalHits, 2);
  assert.equal(await new KeyvKvorum(kv).get('page'), 'cached');
  assert.equal(await kvorumDriver({ kv, base: 'unstorage' }).getItem('a:b'), 'stored');

  const queue = kv.queue('mail');
  await queue.add('duplicate', { id: 'a/b' });
  assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 1, active: 0, dead: 1 });
  const [letter] = await queue.deadLetters();
  assert.equal(letter?.error, 'it failed');
  await letter.retry();
  for (const expected of [
    ['dead', 1],
    ['retried', 2],
    ['named', 1],
  ]) {
    const job = await queue.take({ wait: 0 });
    assert.deepEqual([job?.value, job?.attempt], expected);
    await job?.done();
  }
}
