import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import { Shares } from '@kvorum/core/kv/shares.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { messagesOf } from '../testing/warnings.js';
import { NO_RIGHTS } from '../rights/rights.js';
import { fullShardWarnings, nearlyFullWarnings } from './nearly-full.js';
import { startServer } from './start.js';

const memory = { storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' } as const;

test('each resource is reported from nine tenths of its limit on', () => {
  for (const [name, count, expected] of [
    ['connections', 45, 'MANY_CONNECTIONS'],
    ['watches', 9e4, 'MANY_WATCHES'],
    ['httpWatches', 4_500, 'MANY_WATCHES'],
    ['dashboards', 90, 'MANY_CONNECTIONS'],
  ] as const) {
    const shares = new Shares((count / 9) * 10);
    shares.add(undefined, count - 1);
    assert.deepEqual(nearlyFullWarnings({ [name]: { shares } }, NO_RIGHTS), []);
    shares.add(undefined, 1);
    assert.match(
      nearlyFullWarnings({ [name]: { shares } }, NO_RIGHTS)
        .map(({ code, message }) => `${code}: ${message}`)
        .join('\n'),
      new RegExp(`^${expected}: ${count} of \\d+ .* in use\\. [^\n]+$`),
    );
  }
});

test('shards are reported from nine tenths of a limit on, in one sentence for each limit', () => {
  const shard = (name: string, sessionCount: number, leaseCount: number) => ({
    name,
    machine: { sessionCount, leaseCount, leaseShares: new Shares(1_000_000) },
  });
  const said = (...shards: ReturnType<typeof shard>[]) =>
    fullShardWarnings(shards, NO_RIGHTS)
      .map(({ code, message }) => `${code}: ${message}`)
      .join('\n');
  assert.equal(said(shard('default', 8_999, 899_999), shard('a', 8_999, 899_999)), '');
  assert.match(said(shard('default', 9_000, 0)), /^MANY_SESSIONS: 9000 of 10000 client sessions are in use\. .*$/);
  assert.match(said(shard('default', 0, 900_000)), /^MANY_LEASES: 900000 of 1000000 leases are in use\. .* lease ls$/);
  assert.match(
    said(shard('a', 0, 900_000), shard('a', 0, 900_000), shard('b', 0, 950_000), shard('c', 0, 1)),
    /^MANY_LEASES: 950000 of 1000000 leases are in use in keyspaces a and b\. .* lease ls --keyspace b$/,
  );
});

test('sessions that nobody closes never block a new client, and health reports them', async (t) => {
  const node = await startServer(memory);
  t.after(() => node.close());
  const first = await node.kv.openSession();
  for (let opened = 0; opened < SESSIONS_MAX; opened += 1_000)
    await Promise.all(Array.from({ length: 1_000 }, () => node.kv.openSession()));
  await assert.rejects(node.kv.keepSession(first.id), { code: 'SESSION_EXPIRED' });
  assert.match(messagesOf(await node.cluster.health(), 'MANY_SESSIONS'), /10000 of 10000/);
});

test('health counts connections and dashboards while they are open', async (t) => {
  const node = await startServer({ ...memory, maxConnections: 100 });
  t.after(() => node.close());
  await node.ready();
  const gone = new AbortController();
  const open = () => fetch(`http://${node.clientAddress}/cluster/live`, { signal: gone.signal });
  const streams = await Promise.all(Array.from({ length: 90 }, open));
  assert.deepEqual(
    (await node.cluster.health()).warnings.map((warning) => /\d+ of \d+ \w+ connections/.exec(warning)?.[0]),
    ['90 of 100 client connections', '90 of 100 dashboard connections'],
  );
  assert.ok(streams.every(({ ok }) => ok));
  gone.abort();
  await waitFor(() => node.status().warnings.length === 0 || undefined, 'the warnings to end');
});
