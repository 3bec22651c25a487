/** Automatic compaction of history, with complete nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Server } from './server.js';
import { startServer } from './start.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { restoreBackup } from '../recovery/restore.js';
import { defaultShardOf, fastTimings, startCluster } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

async function waitForSettings(node: Server): Promise<string> {
  await node.ready();
  // A cluster creates its registry some time after its start.
  for (;;) {
    try {
      const { history } = await node.cluster.changeSettings({});
      return history;
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'MEMBERSHIP_REFUSED');
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

/** Versions of keys that the node has stored. */
async function storedVersions(node: Server): Promise<number> {
  return (await verifyBackup((await node.kv.backup()).chunks)).records;
}

test('clusters created in any way limit their history', async (t) => {
  const common = { clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 1 << 20, ...fastTimings } as const;
  const [first = 0, second = 0, third = 0, fourth = 0] = await freePorts(4);
  const folder = temporaryDirectory;
  const source = await startServer({ ...common, dataDir: await folder() });
  t.after(() => source.close());
  await source.ready();
  await source.put('key', 'value');
  const backup: Uint8Array[] = [];
  for await (const chunk of (await source.kv.backup()).chunks) backup.push(chunk);
  const restored = { ...common, dataDir: await folder(), peers: { 1: `127.0.0.1:${first}` } };
  await restoreBackup(async function* () {
    yield* backup;
  }, restored);
  const ways = {
    'without options': source,
    'in memory': await startServer({ ...common, storage: 'memory' }),
    'as kvorum dev does': await startServer({ ...common, dataDir: await folder(), peerAddress: '127.0.0.1:0' }),
    bootstrap: await startServer({
      ...common,
      dataDir: await folder(),
      bootstrap: true,
      peerAddress: `127.0.0.1:${second}`,
      gossipAddress: `127.0.0.1:${third}`,
    }),
    restore: await startServer(restored),
    peers: await startServer({ ...common, dataDir: await folder(), peers: { 1: `127.0.0.1:${fourth}` } }),
  };
  for (const node of Object.values(ways)) t.after(() => node.close());
  for (const [way, node] of Object.entries(ways)) {
    assert.equal(await waitForSettings(node), '1h', way);
    assert.deepEqual((await node.cluster.health()).suggestions, [], way);
  }
});

test('a cluster removes old versions automatically, on all nodes; readers on any node keep what they need', async (t) => {
  const cluster = await startCluster(3);
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const [follower, other] = await cluster.followers();
  assert.ok(follower !== undefined && other !== undefined);
  assert.equal(await waitForSettings(follower), '1h');
  assert.deepEqual(await follower.cluster.changeSettings({ history: '1s' }), { history: '1s', historyBytes: '64MiB' });
  const overwrite = (): Promise<unknown> =>
    Promise.all(Array.from({ length: 10 }, (_, at) => leader.put(`key-${at}`, 'value')));

  await overwrite();
  const page = await follower.list({ limit: 3, keysOnly: true });
  for await (const rows of page.pages) assert.equal(rows.length, 3);
  const watch = await follower.kv.watch({ key: new TextEncoder().encode('key-0') });
  while (defaultShardOf(leader).compactRevision < page.revision) await overwrite();
  const newest = defaultShardOf(leader).revision;
  assert.deepEqual(await other.kv.compact(newest), { revision: newest, compactRevision: page.revision });
  // The reader of the first page and of the watch continues on another node.
  const next = await other.kv.list({ revision: page.revision, from: page.nextKey(), keysOnly: true });
  for await (const rows of next.pages) assert.equal(rows.length, 7);
  const again = await other.kv.watch({ key: new TextEncoder().encode('key-0'), fromRevision: watch.fromRevision });
  const { value } = await again.batches[Symbol.asyncIterator]().next();
  assert.equal(value?.events[0]?.kv.modRevision, watch.fromRevision);
  for (const each of [watch, again]) each.close();

  // A restarted node has no earlier readers.
  await cluster.stop(follower.status().nodeId);
  const back = await cluster.start(follower.status().nodeId);
  const nodes = [leader, other, back];
  const isForgotten = (): boolean => {
    const { revision } = defaultShardOf(leader);
    return nodes.every((node) => defaultShardOf(node).compactRevision === revision);
  };
  await waitFor(() => isForgotten() || undefined, 'all history to be forgotten', { timeoutMs: 60_000 });
  for (const node of nodes) {
    // Compacted versions are deleted from the store in slices.
    while ((await storedVersions(node)) > 10) await node.ready();
  }
});
