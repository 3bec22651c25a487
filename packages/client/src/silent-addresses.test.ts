/** Servers that advertise addresses where packets are dropped, such as behind a port-forward, a NAT or a firewall. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { silentPort } from '@kvorum/server/internal/testing/silent-port.js';
import { connect, createClient } from './connect.js';
import { FakeCluster } from './testing/fake-cluster.js';

test('no call waits for an address that does not answer', async (t) => {
  const [seed = '', ...others] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const peers = Object.fromEntries(others.map((address, at) => [at + 1, address]));
  const nodes = await Promise.all(
    [1, 2, 3].map(async (nodeId) =>
      startServer({
        nodeId,
        peers,
        storage: 'memory',
        clientAddress: nodeId === 1 ? seed : '127.0.0.1:0',
        advertiseClientAddress: `127.0.0.1:${await silentPort(t)}`,
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.close())));
  // A call that waits for such an address would take a minute and time out.
  for (const session of [true, false]) {
    const client = await connect(seed, { session, dialTimeoutMs: 60_000, timeoutMs: 30_000 });
    t.after(() => client.close());
    const watch = client.watch({ prefix: 'k' });
    await watch.started();
    await client.set('k', 'v');
    const changes = await watch.next();
    assert.equal(changes.value?.events[0]?.type, 'put');
    assert.equal((await client.get('k'))?.text(), 'v');
    for await (const { value } of client.list()) assert.equal(new TextDecoder().decode(value), 'v');
    assert.equal((await client.servers()).length, 3);
    const { servers, retries } = client.stats();
    const used = servers.filter(({ reads, writes }) => reads + writes > 0).map(({ address }) => address);
    assert.deepEqual([used, retries], [[seed], 0]);
  }
});

test('silent addresses delay calls only once; they are probed now and then, and used once they answer', async () => {
  const silent = Array.from({ length: 9 }, (_, at) => `10.0.0.${at + 1}:1`);
  const cluster = new FakeCluster(silent);
  cluster.fate = ({ address }) => (address === 'forward:1' ? 'ok' : 'silent');
  const client = createClient('forward:1', {}, cluster.deps);
  const { clock } = cluster;
  await clock.until(client.servers());
  const [startMs, calls] = [clock.nowMs(), 100];
  for (let at = 0; at < calls; at += 1) {
    await clock.until(client.set('k', 'v'));
    await clock.until(client.get('k'));
    const rows = client.list();
    assert.equal((await clock.until(rows.next())).done, false);
    await clock.until(Promise.resolve(rows.return?.()));
  }
  // Each call takes a millisecond, and so does opening the session.
  assert.ok(clock.nowMs() - startMs <= 250 + 3 * calls + 1, `${clock.nowMs() - startMs} ms`);
  cluster.calls.length = 0;
  for (let at = 0; at < 60; at += 1) {
    await clock.advance(1_000);
    await clock.until(client.get('k'));
  }
  const dials = cluster.calls.filter(({ address }) => address !== 'forward:1');
  assert.deepEqual([...new Set(dials.map(({ method }) => method))], ['GetServers']);
  assert.ok(dials.length > 9 && dials.length < 9 * 12, `${dials.length} in a minute`);
  cluster.fate = () => 'ok';
  await clock.advance(10_000);
  await clock.until(client.set('k', 'v'));
  await clock.advance(10);
  cluster.calls.length = 0;
  await clock.until(client.set('k', 'v'));
  assert.deepEqual(cluster.seen('Set'), ['10.0.0.1:1 Set']);
  await clock.until(client.close());
  assert.equal(clock.timers, 0);
});
