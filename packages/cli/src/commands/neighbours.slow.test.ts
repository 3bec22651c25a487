/** One user fills a limit of a real node. Others go on, and root cleans up with what `health` prints. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { Agent, get } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect } from '@kvorum/client';
import { type StartOptions, startNode } from '@kvorum/server';
import { addUser, enable, give, tokenOf } from '@kvorum/server/internal/rights/testing/closed-node.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import type { ShardLoop } from '@kvorum/server/internal/shard/shard-loop.js';
import { waitFor } from '@kvorum/server/internal/testing/cluster.js';
import { run } from '../testing/run.js';
import { makeCertificateFolder } from '../testing/tls-node.js';

async function start(t: TestContext, options: StartOptions = {}, ca?: string) {
  let inner: [ShardLoop, RightsStore] | undefined;
  const ports = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' };
  const node = await startNode(
    { storage: 'memory', ...ports, ...options },
    { inspect: (...all) => void (inner = all) },
  );
  t.after(() => node.close());
  await node.ready();
  const [loop, rights] = inner ?? assert.fail();
  for (const user of ['shop', 'blog']) await addUser(rights, user, ['readwrite', ''], 'observe');
  await rights.change({ kind: 'setPassword', user: 'shop', passwordHash: 'of no password' });
  await addUser(rights, 'root');
  await enable(rights);
  const url = `${ca === undefined ? 'http' : 'https'}://${node.clientAddress}`;
  const kvorum = (line: string, user = 'root') =>
    run([...line.split(' '), ...(ca === undefined ? [] : ['--ca', ca])], {
      env: { KVORUM_ENDPOINTS: url, KVORUM_AUTH_TOKEN: tokenOf(user) },
    });
  const cleanUp = async (count: number) => {
    const { out } = await kvorum('health --json');
    const [, largest, commands = ''] =
      /largest user is shop, with (\d+)\. [^:]+: ([^"]+)/.exec(out) ?? assert.fail(out);
    assert.equal(Number(largest), count);
    for (const command of commands.split(' && '))
      assert.equal((await kvorum(command.replace('kvorum ', ''))).code, 0, command);
    await waitFor(() => node.status().warnings.length === 0 || undefined, 'the warnings to end');
  };
  return { node, loop, rights, url, kvorum, cleanUp };
}

/** Both resolve with the status, and leave their new connection open. */
function overHttp1(url: string, path: string, user: string): Promise<number | undefined> {
  const options = { agent: new Agent({ keepAlive: true }), headers: { authorization: tokenOf(user) } };
  return new Promise((resolve, reject) => {
    get(url + path, options, (answer) => resolve(answer.resume().statusCode)).on('error', reject);
  });
}

async function overHttp2(url: string, path: string, user: string, ca?: string): Promise<number | undefined> {
  const session = connectHttp2(url, { ca: ca && (await readFile(ca)) }).on('error', () => undefined);
  const [headers] = await once(session.request({ ':path': path, authorization: tokenOf(user) }).resume(), 'response');
  return headers[':status'];
}

for (const [what, open, path, limit] of [
  ['connections of HTTP/1.1', overHttp1, '/kv/', 20],
  ['connections of HTTP/2', overHttp2, '/kv/', 20],
  ['connections with TLS', overHttp2, '/kv/', 20],
  ['dashboards', overHttp1, '/cluster/live', 100],
] as const) {
  test(`one user has all ${what}`, async (t) => {
    const tls = what.endsWith('TLS') ? await makeCertificateFolder('127.0.0.1') : undefined;
    const options = { maxConnections: what === 'dashboards' ? 1_000 : limit, tlsCert: tls?.node.cert };
    const { url, cleanUp } = await start(t, { ...options, tlsKey: tls?.node.key }, tls?.ca);
    for (let n = 0; n < limit + 30; n += 1) assert.equal(await open(url, path, 'shop', tls?.ca), n < limit ? 200 : 429);
    for (const user of ['blog', 'root']) assert.equal(await open(url, path, user, tls?.ca), 200);
    await cleanUp(limit);
  });
}

test("connections without a user, and root's own, make room for new ones", async (t) => {
  const { url } = await start(t, { maxConnections: 4 });
  const silent = Array.from({ length: 40 }, () => connectTcp(Number(new URL(url).port), '127.0.0.1').resume());
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  for (let n = 0; n < 40; n += 1) assert.equal(await overHttp2(url, '/kv/', 'nobody'), 401);
  for (let n = 0; n < 40; n += 1) assert.equal(await overHttp1(url, '/kv/', 'root'), 200);
  assert.equal(await overHttp1(url, '/kv/', 'blog'), 200);
  await waitFor(() => silent.every(({ closed }) => closed) || undefined, 'the silent connections to close');
});

for (const keyspace of ['default', 'sharded']) {
  test(`one user has all leases of a shard in the keyspace ${keyspace}`, async (t) => {
    const { loop, rights, url, kvorum, cleanUp } = await start(t);
    if (keyspace === 'sharded') await kvorum('keyspace create sharded --shards 2 --replicas 1');
    for (const user of ['shop', 'blog']) await give(rights, user, ['readwrite', '', keyspace]);
    const machines = () => [...loop.all].flatMap(({ machine }) => machine ?? []);
    await waitFor(() => machines().every(({ featureLevel }) => featureLevel >= 5) || undefined, 'feature level 5');
    // More than one step of the revocation.
    for (const { leaseShares } of machines()) leaseShares.limit = 1_100;
    const path = `${url}/ks/${keyspace}/leases?ttl=1h&key=a`;
    const grant = async (user: string) =>
      (await fetch(path, { method: 'POST', headers: { authorization: tokenOf(user) } })).text();
    for (let n = 0; n < 55; n += 1) await Promise.all(Array.from({ length: 20 }, () => grant('shop')));
    assert.match(await grant('shop'), /TOO_MANY_LEASES/);
    for (const user of ['blog', 'root']) await grant(user);
    const lease = (line: string, user?: string) => kvorum(`lease ${line} --keyspace ${keyspace}`, user);
    assert.match((await lease('revoke --owner shop', 'blog')).err, /lacks the role root/);
    for (const line of ['revoke', 'revoke 7 --owner shop']) assert.match((await lease(line)).err, /give either/);
    await cleanUp(1_100);
    assert.match((await lease('ls')).out, /^LEASE +TTL +LEFT +OWNER\n.* blog\n.* root\n$/);
    await kvorum('user delete blog');
    const kv = await connect(url, { token: tokenOf('root') });
    const [gone, own] = await kv.keyspace(keyspace).leases();
    await kv.close();
    assert.equal(own?.owner, 'root');
    const { out } = await lease(`revoke --owner ${gone?.owner}`);
    assert.match(out, /^leases of deleted:\d+ revoked: 1, keys deleted: 0\n$/);
  });
}
