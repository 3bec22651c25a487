/** Behind a tunnel, the addresses that nodes advertise can belong to other programs. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect as dial, createServer, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { connect } from '../connect.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import { Servers } from './servers.js';

/** The addresses that a client would use after it has got these lists. */
function usedAfter(
  seeds: readonly string[],
  lists: readonly (readonly string[])[],
  hasPlainCredentials = true,
): string[] {
  const connections = {
    open: () => ({ unary: () => assert.fail(), stream: () => assert.fail(), close: async () => {} }),
  };
  const options = { seeds, zone: undefined, keyspace: 'default', hasPlainCredentials };
  const main = new Servers({ clock: new VirtualClock(), connections }, options);
  const both = [main, main.forKeyspace('shop')];
  const info = { isLeader: false, role: 'follower', zone: '', version: '', isConnected: true } as const;
  for (const addresses of lists) {
    const servers = addresses.map((address) => ({ ...info, id: address, address }));
    for (const each of both)
      each.update({ servers, unmet: [], historyId: 0, clusterId: 1n, term: 1 }, each.endpoints[0] ?? assert.fail());
  }
  return [...new Set(both.flatMap(({ endpoints }) => endpoints.map(({ address }) => address)))].sort();
}

const LOCAL = ['127.0.0.1:1', '127.0.0.1:2'];
const REMOTE = ['10.0.0.1:1', '10.0.0.2:1'];

test('credentials without TLS go only to the given addresses if those may be tunnels', () => {
  for (const [seeds, advertised, isFollowed] of [
    [['127.0.0.1:9'], LOCAL, false],
    [['LOCALHOST:9'], LOCAL, false],
    [['127.0.0.2:8', '[::1]:9'], LOCAL, false],
    [['127.0.0.1:1'], REMOTE, false],
    [['127.0.0.1:1'], LOCAL, true],
    [['localhost:2'], LOCAL, true],
    [['balancer:9'], REMOTE, true],
    [['10.0.0.1:1', '127.0.0.1:1'], REMOTE, true],
  ] as const) {
    const all = [...new Set([...seeds, ...advertised])].sort();
    assert.deepEqual(usedAfter(seeds, [advertised]), isFollowed ? all : seeds, seeds.join());
    assert.deepEqual(usedAfter(seeds, [advertised], false), all, seeds.join());
  }
});

test('a client on the machine of the cluster keeps the other nodes when its own has left', () => {
  assert.deepEqual(usedAfter(['127.0.0.1:1'], [LOCAL, ['127.0.0.1:2', '127.0.0.1:3']]), [...LOCAL, '127.0.0.1:3']);
});

async function listen(t: TestContext, onSocket: (socket: Socket) => void): Promise<string> {
  const server = createServer(onSocket).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('all kinds of calls work through a tunnel, and the advertised address gets no connection', async (t) => {
  let strays = 0;
  const advertiseClientAddress = await listen(t, (socket) => {
    strays += 1;
    socket.destroy();
  });
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', advertiseClientAddress });
  t.after(() => node.close());
  await node.ready();
  await node.cluster.keyspaces.create('wide', { shards: 4 });
  const tunnel = await listen(t, (near) => {
    const far = dial(Number(node.clientAddress?.split(':')[1]), '127.0.0.1');
    near
      .on('error', () => far.destroy())
      .pipe(far.on('error', () => near.destroy()))
      .pipe(near);
  });
  const client = await connect(tunnel, { token: 'kvt_secret' });
  t.after(() => client.close());
  for (const kv of [client, client.keyspace('wide')]) {
    await kv.setMany({ a: '1', b: '2', c: '3' });
    await (await kv.lock('lock')).release();
    assert.deepEqual([(await kv.get('a'))?.text(), await kv.count({ end: 'd', start: 'a' })], ['1', 3]);
    for await (const _ of kv.watch({ progress: true })) break;
  }
  assert.equal(strays, 0);

  const anonymous = await connect(tunnel);
  t.after(() => anonymous.close());
  assert.ok(anonymous.stats().servers.some(({ address }) => address === advertiseClientAddress));
});
