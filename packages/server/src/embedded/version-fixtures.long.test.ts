/**
 * Data directories and backups that each released version wrote (scripts/make-version-fixture.mjs). This version must
 * answer what the writer answered, and programs must be able to continue with their sessions, leases, locks and jobs.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { resolveClientOptions } from '@kvorum/client/internal/base/options.js';
import { Client } from '@kvorum/client/internal/client.js';
import { BASE_LEVEL, FEATURE_LEVEL_MAX, HISTORY_ID_LEVEL, LIFETIMES_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { KvorumError } from '@kvorum/protocol';
import type { Env, Log } from '../env/env.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { MemoryNetwork } from '../env/testing/memory-network.js';
import { messagesOf } from '../testing/warnings.js';
import { executeOf, type Server } from '../node/server.js';
import { type StartOptions, startServer } from '../node/start.js';
import { restoreBackup } from '../recovery/restore.js';
import type { User } from '../rights/rights.js';
import type { RightsStore } from '../rights/rights-store.js';
import { hasEnded } from '../rights/sign-outs.js';
import { readSignInToken } from '../rights/tokens.js';
import { defaultShardOf } from '../testing/cluster.js';
import { fixturesUrl, readFixture, unpackFiles } from '../testing/fixtures.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { HandWorked } from '../transport/testing/by-hand.js';
import { featureLevelOf } from '../transport/feature-protocols.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType } from '../transport/frame.js';
import { decodeHello, encodeHello } from '../transport/handshake-codec.js';
import { ADDRESS, ownClientDeps } from './own-client.js';

interface Fixture {
  readonly featureLevel: number;
  readonly historyId?: number;
  readonly writtenAtMs: number;
  /** The cluster's setting, if its version had one. */
  readonly history?: string;
  /** From level 7 on, the quota of `default`. */
  readonly maxBytes?: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly count: number;
  /** The same writes twice: one part is in the stores, the other only in the logs. */
  readonly parts: readonly Part[];
  /** The first frame of a connection between nodes, in hex. */
  readonly hello: string;
  readonly backup: string;
  /** From level 6 on, of the keyspace `pages`: a full cache with the keys 2, 3 and 4, of which 4 expires first. */
  readonly cacheBackup?: string;
  readonly files: Readonly<Record<string, string>>;
}

interface Part {
  /** The prefix of its keys, and the name of its recipes. */
  readonly part: string;
  readonly session: { readonly id: number; readonly key: string; readonly revision: number };
  readonly recipes?: { readonly lease: string; readonly token: number };
  /** Has a role, a password and a token, all named after the part. */
  readonly user?: User;
  /** From level 8 on, two sign-ins of that user, of which the first was ended. A restore has ended those of the first part. */
  readonly signIns?: readonly string[];
  readonly events: readonly Change[];
}

interface Change {
  readonly type: string;
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

const rightsOf = new WeakMap<Server, RightsStore>();
const HOUR_MS = 3_600_000;
const WAIT_MS = 30_000;
const text = (value: Uint8Array): string => new TextDecoder().decode(value);
const common: StartOptions = {
  clusterName: 'fixture',
  clientAddress: 'off',
  trustNetwork: true,
  diskReserveBytes: 0,
  walSegmentBytes: 16_384,
  heartbeatMs: 20,
  electionTimeoutMs: 200,
};

for (const file of await readdir(new URL('versions/', fixturesUrl))) {
  const fixture: Fixture = JSON.parse(await readFixture(`versions/${file}`));

  describe(file, { concurrency: true }, () => {
    test('the hello of its nodes is understood, and names their feature level', () => {
      const body = Buffer.from(fixture.hello, 'hex').subarray(FRAME_HEADER_BYTES);
      const hello = decodeHello(body);
      assert.equal(featureLevelOf(hello.protocolMax), fixture.featureLevel);
      // The run id and the peer address were appended later, and are empty texts then.
      const expected = Buffer.concat([body, Buffer.alloc(hello.runId === '' ? 4 : 0)]);
      assert.deepEqual(Buffer.from(encodeHello(hello)), expected);
      assert.equal(Buffer.from(encodeFrame(FrameType.hello, body)).toString('hex'), fixture.hello);
    });

    if (fixture.featureLevel < BASE_LEVEL) {
      test('two nodes reach the base level without the third, and refuse it while it is old', async (t) => {
        const root = await temporaryDirectory();
        await unpackFiles(root, fixture.files);
        const lines: string[] = [];
        const warn = (...line: unknown[]) => void lines.push(JSON.stringify(line));
        const log: Log = { ...silentLog, warn, child: () => log };
        const network = newNetwork();
        const nodes = await startCluster(t, root, fixture, { ids: [2, 3], network, log });
        const hasLevel = (node: Server) => defaultShardOf(node).featureLevel === BASE_LEVEL;
        await waitFor(() => nodes.every(hasLevel) || undefined, 'the base level', { timeoutMs: WAIT_MS });
        for (const node of nodes) await requireData(node, fixture);

        const old = network.host('10.0.0.1');
        const listener = await old.listen({ host: '10.0.0.1', port: 2380 }, (connection) => connection.destroy());
        t.after(() => listener.close());
        new HandWorked(await old.connect({ host: '10.0.0.2', port: 2380 }, 1000)).write(fixture.hello);
        const isRefusal = (line: string) => /node 1 \(kvorum 0\.[1-6]\.0\) is too old: .* Upgrade node 1 /.test(line);
        await waitFor(() => lines.find(isRefusal), 'the refusal in the log', { timeoutMs: WAIT_MS });
        for (const node of nodes) {
          const health = await node.cluster.health();
          assert.match(
            messagesOf(health, 'NODE_TOO_OLD'),
            /^node 1 .* is too old .*: upgrade node 1; it keeps its data$/,
          );
          for (const code of ['LINK_BROKEN', 'NODE_DOWN', 'NODE_UNREACHABLE'] as const)
            assert.equal(messagesOf(health, code), '');
        }
      });
    }

    test('the data directories are complete, also after the upgrade and a restart', async (t) => {
      const root = await temporaryDirectory();
      await unpackFiles(root, fixture.files);
      const upgraded = await startCluster(t, root, fixture);
      for (const node of upgraded) {
        await requireData(node, fixture);
        await waitFor(() => defaultShardOf(node).featureLevel === FEATURE_LEVEL_MAX || undefined, 'the level', {
          timeoutMs: WAIT_MS,
        });
      }
      await Promise.all(upgraded.map((node) => node.close()));
      const nodes = await startCluster(t, root, fixture);
      for (const node of nodes) await requireData(node, fixture);
      for (const node of nodes) requireSignIns(node, fixture, ['ended', 'valid']);
      assert.deepEqual(
        nodes.map((node) => node.status().nodeId),
        [1, 2, 3],
      );
      const [node] = nodes;
      assert.ok(node !== undefined);
      assert.equal((await node.cluster.settings()).history, fixture.history ?? 'everything');
      if (fixture.historyId !== undefined) assert.equal(defaultShardOf(node).historyId, fixture.historyId);
      await requireWork(t, node, fixture);
      await requireNewKeyspace(node, [1, 2, 3]);
      await requireQuota(node, fixture);
      if (fixture.cacheBackup !== undefined) await requireCache(node);
    });

    test('the backup is complete', async (t) => {
      const options = { ...common, dataDir: join(await temporaryDirectory(), 'restored') };
      await restoreBackup(async function* () {
        yield Buffer.from(fixture.backup, 'base64');
      }, options);
      const node = await start(options, envAfter(fixture));
      t.after(() => node.close());
      await requireData(node, fixture);
      requireSignIns(node, fixture, ['unknown', 'unknown']);
      await requireWork(t, node, fixture);
      const isNew = fixture.featureLevel >= HISTORY_ID_LEVEL;
      assert.equal((await node.cluster.settings()).history, isNew ? fixture.history : 'everything');
      assert.ok(![0, fixture.historyId].includes(defaultShardOf(node).historyId), 'a new history');
      await requireNewKeyspace(node, [1]);
      await requireQuota(node, fixture);
      if (fixture.cacheBackup === undefined) return;
      await node.restoreKeyspace('pages', Readable.from([Buffer.from(fixture.cacheBackup, 'base64')]));
      while ((await node.cluster.keyspaces.describe('pages')).state !== 'active') await setImmediate();
      await requireCache(node);
    });
  });
}

async function requireQuota(node: Server, { maxBytes }: Fixture): Promise<void> {
  const { quota } = await node.cluster.keyspaces.describe('default');
  assert.deepEqual([quota?.maxBytes, defaultShardOf(node).maxBytes], [maxBytes, maxBytes]);
}

async function requireCache(node: Server): Promise<void> {
  assert.deepEqual((await node.cluster.keyspaces.describe('pages')).quota, {
    maxBytes: 2_048,
    whenFull: 'evict-oldest',
  });
  const pages = node.keyspace('pages');
  const options = { timeoutMs: WAIT_MS };
  await pages.put(Buffer.from('5'), new Uint8Array(600), { ...options, ttlMs: HOUR_MS });
  const found = await Promise.all(['1', '2', '3', '4', '5'].map((key) => pages.get(Buffer.from(key), options)));
  assert.equal(found.map(({ kv }) => (kv === undefined ? '-' : text(kv.key))).join(''), '--345');
}

async function requireNewKeyspace(node: Server, replicas: readonly number[]): Promise<void> {
  // Only connected nodes get a replica at once.
  const areConnected = () => node.status().members.every(({ isConnected }) => isConnected) || undefined;
  await waitFor(areConnected, 'all connections', { timeoutMs: WAIT_MS });
  const { shards } = await node.cluster.keyspaces.create('orders');
  assert.deepEqual(shards[0]?.replicas, replicas);
  const key = new TextEncoder().encode('order');
  await node.keyspace('orders').put(key, key);
  assert.equal((await node.keyspace('orders').count()).count, 1);
}

/** A machine whose calendar is two hours after the fixture was written. */
function envAfter({ writtenAtMs }: Fixture): Env {
  const env = createRealEnv({ log: silentLog });
  env.clock.wallMs = () => writtenAtMs + 2 * HOUR_MS;
  return env;
}

async function start(options: StartOptions, env: Env): Promise<Server> {
  const stores: RightsStore[] = [];
  const node = await startServer(options, { env, inspect: (_, store) => void stores.push(store) });
  for (const store of stores) rightsOf.set(node, store);
  return node;
}

function newNetwork(): MemoryNetwork {
  return new MemoryNetwork(createRealEnv({ log: silentLog }).clock);
}

async function startCluster(
  t: TestContext,
  root: string,
  fixture: Fixture,
  { ids = [1, 2, 3], network = newNetwork(), log = silentLog } = {},
): Promise<Server[]> {
  const startOne = async (id: number): Promise<Server> => {
    const host = `10.0.0.${id}`;
    const own = { dataDir: join(root, `${id}`), peerAddress: `${host}:2380`, gossipAddress: `${host}:7946` };
    const env = { ...envAfter(fixture), log, network: network.host(host) };
    const node = await start({ ...common, ...own, gossipPreset: 'local' }, env);
    t.after(() => node.close());
    return node;
  };
  return Promise.all(ids.map(startOne));
}

/** Every version of every key, and the results that sessions remember. Changes nothing. */
async function requireData(node: Server, fixture: Fixture): Promise<void> {
  const { revision, compactRevision, count, parts } = fixture;
  await node.ready(WAIT_MS);
  assert.deepEqual(await node.kv.count({ revision }), { count, revision });
  await assert.rejects(node.get('any', { revision: compactRevision - 1 }), { code: 'COMPACTED' });
  const [flushedUpTo = 0, loggedFrom = 0] = [parts[0]?.events.at(-1)?.modRevision, parts[1]?.events[0]?.modRevision];
  if (loggedFrom > flushedUpTo + 1) {
    const inGap = node.get('any', { revision: flushedUpTo + 1 });
    await assert.rejects(inGap, (error: KvorumError) => error.details.compactRevision === loggedFrom - 1);
  }
  for (const one of parts) await requireRights(node, one);
  for (const { session, events } of parts) {
    await requireEvents(node, events);
    const again = { session: { id: session.id, sequence: 1, firstUnacknowledged: 1 } };
    assert.equal((await node.put(session.key, 'x', again)).revision, session.revision, 'a repeated write');
  }
}

async function requireRights(node: Server, { part, user }: Part): Promise<void> {
  const store = rightsOf.get(node);
  assert.ok(store !== undefined);
  await store.whenFresh(WAIT_MS);
  const { isEnabled, users, roles, tokens } = store.local();
  assert.deepEqual([isEnabled, users.get(part)], [user !== undefined, user]);
  if (user === undefined) return;
  const [start, end] = [`${part}/`, `${part}0`].map((key) => new TextEncoder().encode(key));
  const grants = [{ keyspace: 'default', keyspaceId: 0, start, end, permission: 'readwrite' }];
  assert.deepEqual(roles.get(part), { name: part, abilities: ['observe'], grants });
  assert.equal(tokens.get(createHash('sha256').update(part).digest('hex'))?.userId, user.id);
}

function requireSignIns(node: Server, { parts }: Fixture, expected: readonly string[]): void {
  const rights = rightsOf.get(node)?.local() ?? assert.fail('no rights');
  const stateOf = (token: string): string => {
    const found = readSignInToken(rights, token);
    if (found === undefined) return 'unknown';
    return hasEnded(rights, found.user.id, found.id) ? 'ended' : 'valid';
  };
  const { signIns } = parts.at(-1) ?? {};
  if (signIns !== undefined) assert.deepEqual(signIns.map(stateOf), expected);
}

async function requireEvents(node: Server, events: readonly Change[]): Promise<void> {
  const found: Change[] = [];
  for await (const batch of (await node.kv.watch({ fromRevision: events[0]?.modRevision })).batches) {
    for (const { type, kv } of batch.events) {
      const { createRevision, modRevision, version } = kv;
      found.push({ type, key: text(kv.key), value: text(kv.value), createRevision, modRevision, version });
    }
    if (found.length >= events.length) break;
  }
  assert.deepEqual(found.slice(0, events.length), events);
  for (const { type, key, value, modRevision } of events) {
    const { kv } = await node.get(key, { revision: modRevision });
    assert.equal(kv && text(kv.value), type === 'put' ? value : undefined, `${key} at ${modRevision}`);
  }
}

/** A program of this version continues where the writer's program died. */
async function requireWork(t: TestContext, node: Server, fixture: Fixture): Promise<void> {
  const env = createRealEnv({ log: silentLog });
  const kv = new Client(
    ownClientDeps({ execute: executeOf(node), info: node, env }),
    [ADDRESS],
    resolveClientOptions({}),
  );
  t.after(() => kv.close());
  const lasting = fixture.count - (fixture.featureLevel < LIFETIMES_LEVEL ? 0 : 1);
  await waitFor(() => defaultShardOf(node).keys === lasting || undefined, 'one key to expire', { timeoutMs: WAIT_MS });
  assert.equal(await kv.get('expires-soon'), undefined);
  assert.ok((await kv.set('new', 'x', { ttl: '1m' })).revision > fixture.revision);
  for (const { part, recipes } of fixture.parts) {
    if (recipes === undefined) continue;
    const ttlMs = (await kv.get(`${part}/for-a-day`))?.ttlMs ?? 0;
    // Older data has no reading of a wall clock, so the time in between is unknown.
    assert.equal(Math.round(ttlMs / HOUR_MS), fixture.featureLevel >= HISTORY_ID_LEVEL ? 22 : 24);
    assert.equal((await kv.increment(`${part}/counter`)).value, 42);
    assert.equal((await kv.rateLimit(part, { limit: 2, per: '24h' })).remaining, 0);
    const config = await kv.config(`${part}/config/`, { max: 0 });
    assert.equal(config.values.max, 7);
    await requireJobs(kv, part);
    const lease = BigInt(recipes.lease);
    assert.equal((await node.kv.keepLease(lease)).ttlMs, HOUR_MS / 2);
    assert.equal((await node.kv.revokeLease(lease)).deleted, 1);
    assert.equal(await kv.get(`${part}/leased`), undefined);
    await assert.rejects(kv.lock(part, { wait: 0 }), { code: 'CONDITION_FAILED' });
    await assert.rejects(kv.elect(part, 'another', { wait: 0 }), { code: 'CONDITION_FAILED' });
    await kv.deletePrefix(`locks/${part}/`);
    assert.ok((await kv.withLock(part, ({ token }) => token)) > recipes.token);
  }
}

async function requireJobs(kv: Client, name: string): Promise<void> {
  const queue = kv.queue(name, { attempts: 1 });
  assert.equal((await queue.take({ wait: 0 }))?.value, 'waiting');
  assert.equal(await queue.take({ wait: 0 }), undefined, 'the job that was taken still belongs to its worker');
  const dead = (await queue.deadLetters()).map(({ value, error }) => [value, error]);
  assert.deepEqual(dead, [['dead', 'it failed']]);
}
