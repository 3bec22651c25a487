/** The largest value on every path. Only node 1 has raised limits, and all have their smallest buffers. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { requestBytesCeiling } from '@kvorum/protocol';
import { post } from '@kvorum/server/internal/api/etcd/testing/gateway-client.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { defaultShardOf, startCluster } from '@kvorum/server/internal/testing/cluster.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from './testing/run.js';

const MIB = 1024 * 1024;
const key = Buffer.from('k');
const value = Buffer.alloc(requestBytesCeiling - key.length, Buffer.of(0xff, 1, 2, 3, 4, 5, 6));
const options = {
  ...{ clientAddress: '127.0.0.1:0', heartbeatMs: 200, electionTimeoutMs: 4_000, requestTimeoutMs: 60_000 },
  ...{ ringBytes: 4 * MIB, peerQueueBytes: 4 * MIB, requestQueueBytes: 2 * MIB, logRetainBytes: 4_096 },
  memoryBytes: 400 * MIB,
};

test('the largest value survives', { timeout: 180_000 }, async (t) => {
  let raised: object = { maxRequestBytes: '10MiB' };
  const lines: string[] = [];
  const add = (line: string): void => void lines.push(line);
  const log = { isDebug: false, debug: add, info: add, warn: add, error: add, child: () => log };
  const cluster = await startCluster(3, { ...options, log }, {}, (id) => (id === 1 ? raised : {}));
  t.after(() => cluster.close());
  const folder = await temporaryDirectory();
  const node = (id: number) => cluster.nodes.get(id) ?? assert.fail();
  const address = (id: number) => node(id).clientAddress ?? assert.fail();
  const kvorum = async (...args: string[]): Promise<void> => {
    const { code, err } = await run(args);
    assert.equal(code, 0, err);
  };
  const storedAt = async (id: number) => {
    const { revision } = defaultShardOf(await cluster.leader());
    await waitFor(() => defaultShardOf(node(id)).revision >= revision || undefined, 'the replica', {
      timeoutMs: 60_000,
    });
    return (await node(id).kv.get(key, { consistency: 'serializable' })).kv?.value;
  };
  const leader = await cluster.leader();
  if (leader !== node(2)) await leader.cluster.transferLeader(2);
  let elsewhere = '';
  for (let count = 0; elsewhere === ''; count += 1) {
    await node(1).cluster.keyspaces.create(`k${count}`, { replicas: 1 });
    const { shards } = await node(1).cluster.keyspaces.describe(`k${count}`);
    if (shards[0]?.replicas.includes(1) === false) elsewhere = `k${count}`;
  }
  const forwarded = node(1).keyspace(elsewhere);
  const single = await startNode({ ...raised, storage: 'memory', clientAddress: '127.0.0.1:0' });
  const client = await connect(single.clientAddress ?? '', { timeoutMs: 60_000 });
  t.after(() => client.close().then(() => single.close()));

  const paths: Readonly<Record<string, () => Promise<Uint8Array | undefined>>> = {
    'HTTP at a follower, and Raft': async () => {
      await cluster.stop(3);
      const put = (path: string) => fetch(`http://${address(1)}/kv/${path}`, { method: 'PUT', body: value });
      assert.deepEqual([(await put('k')).status, (await put('kk')).status], [200, 413]);
      return storedAt(2);
    },
    'the JSON gateway': async () => {
      const { body } = await post(node(1), 'kv/put', { key: 'aw==', value: value.toString('base64'), prev_kv: true });
      return Buffer.from(Object(body['prev_kv']).value, 'base64');
    },
    'a snapshot': async () => {
      const { appliedIndex } = defaultShardOf(node(2));
      await waitFor(() => defaultShardOf(node(2)).flushedIndex >= appliedIndex || undefined, 'a flush', {
        timeoutMs: 60_000,
      });
      await cluster.start(3);
      const stored = await storedAt(3);
      assert.match(lines.join('\n'), /snapshot installed/);
      return stored;
    },
    forwarding: async () => {
      await forwarded.put(key, value);
      return (await forwarded.get(key)).kv?.value;
    },
    'a forwarded list': async () => {
      for await (const [row] of (await forwarded.list({})).pages) return row?.value;
      return undefined;
    },
    'a forwarded watch with the previous value': async () => {
      const watch = await forwarded.watch({ key, prevKv: true });
      await forwarded.put(key, value);
      for await (const { events } of watch.batches) if (events[0] !== undefined) return events[0].prevKv?.value;
      return undefined;
    },
    'export and import': async () => {
      const file = join(folder, 'export');
      await kvorum('export', '-o', file, '-e', address(2));
      await kvorum('import', file, '-e', single.clientAddress ?? '');
      return (await client.get(key))?.value;
    },
    'a watch of the client with the previous value': async () => {
      const { revision } = await client.txn().set(key, value).commit();
      for await (const event of client.watch({ key, fromRevision: revision, prevKv: true }).events())
        return event.prevKv?.value;
      return undefined;
    },
    'a restart with a lowered limit': async () => {
      await cluster.stop(1);
      raised = {};
      await (await cluster.start(1)).ready(60_000);
      await assert.rejects(node(1).kv.put(key, value), { code: 'REQUEST_TOO_LARGE' });
      await node(1).kv.expire(key, 3_600_000);
      return storedAt(1);
    },
    'a backup': async () => {
      const [file, dataDir] = [join(folder, 'backup'), join(folder, 'restored')];
      await kvorum('backup', file, '-e', address(1));
      await kvorum('restore', file, '--data-dir', dataDir);
      const restored = await startNode({
        dataDir,
        diskReserveBytes: 0,
        clientAddress: 'off',
        peerAddress: '127.0.0.1:0',
      });
      t.after(() => restored.close());
      return (await restored.get(key))?.value;
    },
  };
  for (const [name, read] of Object.entries(paths))
    await t.test(name, async () => assert.ok(value.equals((await read()) ?? key)));
});
