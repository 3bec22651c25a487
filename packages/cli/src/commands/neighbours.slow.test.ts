/** Further cases of `neighbours.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { give, tokenOf } from '@kvorum/server/internal/rights/testing/closed-node.js';
import { makeCertificateFolder } from '../testing/tls-node.js';
import { overHttp1, overHttp2, start } from '../testing/neighbours.js';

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
