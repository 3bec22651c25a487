/** `localhost` may resolve to ::1, 127.0.0.1 or both, and differently for nodes and clients. */
import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect } from './connect.js';

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
const hosts = hasIpv6 ? ['localhost', '127.0.0.1', '[::1]'] : ['localhost', '127.0.0.1'];

test('nodes at localhost find each other, and can be reached at each of its addresses', async (t) => {
  const [ops = 0, ...ports] = await freePorts(7);
  const [gossip, peer] = [ports.slice(0, 3), ports.slice(3)];
  const nodes = await Promise.all(
    [0, 1, 2].map((at) =>
      startServer({
        storage: 'memory',
        clientAddress: 'localhost:0',
        peerAddress: `localhost:${peer[at]}`,
        gossipAddress: `${at === 1 ? '127.0.0.1' : 'localhost'}:${gossip[at]}`,
        ...(at === 0 ? { bootstrap: true, opsAddress: `localhost:${ops}` } : { join: [`localhost:${gossip[0]}`] }),
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.close())));
  for (const node of nodes) {
    const port = node.clientAddress?.split(':').at(-1);
    for (const host of hosts) {
      const client = await connect(`${host}:${port}`);
      await client.set('k', host);
      assert.equal((await client.get('k'))?.text(), host);
      await client.close();
    }
  }
  for (const host of hosts) assert.equal((await fetch(`http://${host}:${ops}/livez`)).status, 200);
});

test('if nothing listens at localhost, the error says so', async (t) => {
  ignorePauses(t);
  const [port] = await freePorts(1);
  const refused = connect(`localhost:${port}`, { connectTimeoutMs: 300 });
  await assert.rejects(refused, {
    code: 'UNAVAILABLE',
    message: /no connection to localhost:\d+ \(connect ECONNREFUSED/,
  });
});
