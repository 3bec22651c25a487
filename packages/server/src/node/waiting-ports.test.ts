/** A node reports that it looks for its cluster, and gets its ports when it has joined. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { ClientError, connect } from '@kvorum/client';
import { type StartOptions, startServer } from './start.js';
import { silentLog } from '../env/silent-log.js';
import { lmdbStoreKind } from '../storage/stores/lmdb-revision-store.js';
import type { StoreKind } from '../storage/revision-store.js';
import { fastTimings } from '../testing/cluster.js';
import { freePorts } from '../testing/free-ports.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const reason =
  /^this node has not joined a cluster yet; its status: looking for cluster kvorum at 127\.0\.0\.1:\d+, but .* refuses connections$/;

async function joining(seed: number, client: number, ops: number): Promise<StartOptions> {
  return {
    dataDir: await temporaryDirectory(),
    diskReserveBytes: 0,
    clientAddress: `127.0.0.1:${client}`,
    opsAddress: `127.0.0.1:${ops}`,
    peerAddress: '127.0.0.1:0',
    gossipAddress: '127.0.0.1:0',
    gossipPreset: 'local',
    join: `127.0.0.1:${seed}`,
    ...fastTimings,
  };
}

test('until a node is in a cluster, its ports say why it is not ready, and other requests can be retried', async (context) => {
  ignorePauses(context);
  const [seed = 0, client = 0, ops = 0] = await freePorts(3);
  const ended = new AbortController();
  const { promise: isSaid, resolve: say } = Promise.withResolvers<void>();
  const log = { ...silentLog, info: (line: string) => (line.includes('refuses connections') ? say() : undefined) };
  // The node has joined, and opens its data slowly.
  const { promise: opening, resolve: isOpening } = Promise.withResolvers<void>();
  const { promise: mayOpen, resolve: open } = Promise.withResolvers<void>();
  const slowStores: StoreKind = {
    ...lmdbStoreKind,
    open: async (path) => {
      isOpening();
      await mayOpen;
      return lmdbStoreKind.open(path);
    },
  };
  const options = { ...(await joining(seed, client, ops)), log, signal: ended.signal };
  const starting = startServer(options, { storeKind: slowStores });
  context.after(async () => {
    ended.abort();
    open();
    await (await starting.catch(() => undefined))?.close();
  });
  const ask = async (port: number, path: string, method = 'GET'): Promise<[number, string]> => {
    const answer = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    return [answer.status, await answer.text()];
  };
  await isSaid;
  const [, answerText] = await ask(client, '/readyz');
  const { error } = JSON.parse(answerText);
  assert.deepEqual([error.code, error.mayHaveHappened], ['UNAVAILABLE', false]);
  assert.match(error.message, reason);
  for (const port of [client, ops]) {
    assert.deepEqual(await ask(port, '/livez'), [200, 'ok\n']);
    assert.equal((await ask(port, '/readyz'))[0], 503);
    const status = JSON.parse((await ask(port, '/health'))[1]);
    assert.deepEqual([status.state, status.isReady, status.warnings], ['starting', false, [error.message]]);
    const [, metrics] = await ask(port, '/metrics');
    assert.match(metrics, /^kvorum_node_ready 0$.*^kvorum_health_warning\{code="NO_CLUSTER"\S* 1$/ms);
  }
  for (const [path, method] of [
    ['/kv/a', 'GET'],
    ['/kv/a', 'PUT'],
    ['/kv/', 'GET'],
    ['/cluster/health', 'GET'],
    ['/cluster/remove?node=1', 'PUT'],
  ] as const) {
    const [status, body] = await ask(client, path, method);
    assert.deepEqual([path, status, JSON.parse(body).error], [path, 503, error]);
  }
  await assert.rejects(connect([`127.0.0.1:${client}`], { connectTimeoutMs: 300 }), (failure) => {
    assert.ok(failure instanceof ClientError);
    assert.deepEqual([failure.code, failure.server], ['UNAVAILABLE', `127.0.0.1:${client}`]);
    assert.match(
      failure.message,
      /^no server was ready within 300 ms; last error: \S+ has not joined a cluster yet; its status: /,
    );
    return true;
  });

  const first = await startServer({
    ...(await joining(seed, 0, 0)),
    join: [],
    bootstrap: true,
    gossipAddress: `127.0.0.1:${seed}`,
  });
  context.after(() => first.close());
  await opening;
  for (const port of [client, ops]) {
    assert.deepEqual(await ask(port, '/livez'), [200, 'ok\n']);
    const [status, text] = await ask(port, '/readyz');
    assert.deepEqual([status, text.includes('this node is still starting; try again in a moment')], [503, true]);
  }
  open();
  const node = await starting;
  assert.equal(node.clientAddress, `127.0.0.1:${client}`);
  await node.ready(20_000);
  assert.deepEqual(await ask(client, '/readyz'), [200, 'ok\n']);
  assert.deepEqual(await ask(ops, '/readyz'), [200, 'ok\n']);
});

test('a port in use is reported before the node joins a cluster', async (context) => {
  const other = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  context.after(() => other.close());
  const [seed = 0, ops = 0] = await freePorts(2);
  const taken = Number(other.clientAddress?.split(':')[1]);
  for (const [client, probes] of [
    [taken, ops],
    [0, taken],
  ] as const) {
    await assert.rejects(startServer(await joining(seed, client, probes)), {
      code: 'INVALID_ARGUMENT',
      message: /is already in use/,
    });
  }
});
