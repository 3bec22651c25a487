/**
 * A key that expires while nobody writes, and whose leader is killed long after the put. The TTL is longer than the
 * interval in which leaders write the time to the log: a new leader that knew only the last entry would let the key
 * live for seconds more. `KVORUM_TEST_TTL_MS=60000 npm test -- failover/expiry` uses a whole minute.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { startCluster } from '../crash/lib/nodes.mjs';
import { until } from '../lib/until.mjs';

const ttlMs = Number(process.env.KVORUM_TEST_TTL_MS ?? 12_000);
const killAfterMs = ttlMs * 0.7;
/** Additional time for a busy machine. */
const slackMs = 2_000;
const waitMs = 20_000;

test('a key ends after its TTL plus a failover at most, although the cluster was idle and its leader is killed', async (t) => {
  const ended = [];
  const cluster = await startCluster({ onEnded: (text) => ended.push(text) });
  t.after(() => cluster.close());
  const { http } = cluster;
  const leader = await cluster.leader(waitMs);
  assert.ok(leader !== undefined, 'a leader');
  const client = await connect(cluster.addresses);
  t.after(() => client.close());
  const watch = client.watch({ key: 'session' });
  await watch.started();
  const changes = watch.events();

  // Not with the client, because it would open a session, whose heartbeats write the time to the log.
  const path = '/kv/session';
  const sentMs = performance.now();
  const put = await http.send(cluster.ports.get(leader), { method: 'PUT', path: `${path}?ttl=${ttlMs}ms`, body: 'x' });
  const putMs = performance.now();
  assert.equal(put.status, 200, String(put.body));
  assert.equal((await changes.next()).value.type, 'put');

  await sleep(killAfterMs);
  const killedMs = performance.now();
  await cluster.kill([leader]);
  assert.ok((await cluster.leader(waitMs)) !== undefined, 'another leader');
  const failoverMs = performance.now() - killedMs;

  const { type, expired } = (await changes.next()).value;
  const seenMs = performance.now();
  assert.deepEqual({ type, expired }, { type: 'delete', expired: true });
  const left = await Promise.all(
    [...cluster.ports.values()].map((port) =>
      until(slackMs, async () => {
        const { status } = await http.send(port, { method: 'GET', path: `${path}?serializable` });
        return status === 404 ? performance.now() : undefined;
      }),
    ),
  );
  const lived = [seenMs, ...left].map((endMs) => Math.round(endMs - putMs));
  t.diagnostic(
    `time to live ${ttlMs} ms, leader killed after ${Math.round(killedMs - putMs)} ms, another one ${Math.round(failoverMs)} ms later`,
  );
  t.diagnostic(
    `the key was gone after ${lived[0]} ms for the watch, ${lived.slice(1).join(' and ')} ms on the other nodes`,
  );
  assert.equal(left.length, 2);
  assert.ok(seenMs - sentMs >= ttlMs, 'never before its time');
  for (const ms of lived) assert.ok(ms <= ttlMs + failoverMs + slackMs, `${ms} ms`);
  assert.deepEqual(ended, []);
});
