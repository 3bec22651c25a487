import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { before, test, type TestContext } from 'node:test';
import { type KeyPair, TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { HELD_NAME, holdLookups } from '@kvorum/grpc/internal/node/testing/held-lookups.js';
import type { Connection } from './network.js';
import { inspectCertificates } from './real-certificates.js';
import { createRealNetwork } from './real-network.js';
import { createRealTls } from './real-tls.js';
import { Turn } from './real-clock.js';
import type { PeerNetwork, TlsMaterial } from './tls.js';

const turn = new Turn();
const tls = createRealTls(turn);
const rules = { names: ['node.kvorum.kvorum', '*.nodes.example'] };

let authority: TestAuthority;
let good: TlsMaterial;
before(async () => {
  authority = await TestAuthority.create();
  good = materialOf(await authority.issueForNode());
});

function materialOf(pair: KeyPair, { cert: ca } = authority): TlsMaterial {
  return { ...pair, ca };
}

/** A node's end, with its log about others. */
function endOf(material: TlsMaterial): { readonly network: PeerNetwork; readonly logged: string[] } {
  const logged: string[] = [];
  return {
    network: tls.createPeerNetwork(material, rules, (reason, host) => logged.push(`${host}: ${reason}`)),
    logged,
  };
}

/** Listens and answers each connection with one byte. */
async function listen(t: TestContext, network: Pick<PeerNetwork, 'listen'>) {
  const accepted: Connection[] = [];
  const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) => {
    connection.setHandler({ onData: () => {}, onDrain: () => {}, onClose: () => {} });
    connection.write(Buffer.from('!'));
    accepted.push(connection);
  });
  t.after(() => {
    for (const connection of accepted) connection.destroy();
    return listener.close();
  });
  return { address: listener.address, accepted };
}

/** Whether the other end accepted the connection: its first byte, or how it ended. */
function outcome(connection: Connection): Promise<'taken' | 'closed'> {
  return new Promise((resolve) => {
    connection.setHandler({
      onData: () => {
        resolve('taken');
        connection.destroy();
      },
      onDrain: () => {},
      onClose: () => resolve('closed'),
    });
  });
}

test('with and without TLS, only a deadline ends the wait for a slow lookup', async (t) => {
  const lookups = holdLookups(t);
  for (const network of [createRealNetwork(turn), endOf(good).network]) {
    const address = { ...(await listen(t, network)).address, host: HELD_NAME };
    const patient = Promise.all([
      network.connect(address, 30_000).then(outcome),
      network.connect(address, 30_000, 30_000).then(outcome),
      network.connect(address, 30_000, 30_000, Number.POSITIVE_INFINITY).then(outcome),
    ]);
    await assert.rejects(network.connect(address, 10, undefined, 50), { code: 'EAI_AGAIN' });
    lookups.answer();
    assert.deepEqual(await patient, ['taken', 'taken', 'taken']);
  }
});

test('both ends check whether the other certificate belongs to a node', async (t) => {
  const other = await TestAuthority.create();
  const past = { notBefore: new Date(0), notAfter: new Date('2020-01-01') };
  const rows: [string, TlsMaterial, string | undefined][] = [
    ['a node', good, undefined],
    ['one name of many', materialOf(await authority.issue({ names: ['a.nodes.example'] })), undefined],
    [
      'wrong authority',
      materialOf(await other.issueForNode()),
      'the certificate of the other side is signed by an unknown authority',
    ],
    [
      'expired',
      materialOf(await authority.issueForNode('kvorum', past)),
      'the certificate of the other side has expired',
    ],
    [
      'another cluster',
      materialOf(await authority.issueForNode('other')),
      'the certificate of the other node has none of the names',
    ],
    ['one for all, where each is a node', materialOf(await authority.issue({ names: ['*.nodes.example'] })), undefined],
    [
      'two labels',
      materialOf(await authority.issue({ names: ['a.b.nodes.example'] })),
      'the certificate of the other node has none of the names',
    ],
    [
      'a name for all',
      materialOf(await authority.issue({ names: ['*.kvorum.kvorum'] })),
      'the certificate of the other node has none of the names',
    ],
    [
      "a server's",
      materialOf(await authority.issueForNode('kvorum', { usages: ['server'] })),
      'the certificate of the other ',
    ],
  ];
  for (const [name, material, reason] of rows) {
    const [fine, odd] = [endOf(good), endOf(material)];
    const dialed = await listen(t, fine.network);
    const taken = await odd.network.connect(dialed.address, 5000).then(outcome);
    assert.equal(taken, reason === undefined ? 'taken' : 'closed', `${name} dials`);
    assert.equal(dialed.accepted.length, reason === undefined ? 1 : 0, `${name} dials`);
    const dialing = await listen(t, odd.network);
    const connecting = fine.network.connect(dialing.address, 5000);
    if (reason === undefined) {
      assert.equal(await connecting.then(outcome), 'taken', `${name} is dialed`);
      assert.deepEqual(fine.logged, []);
      continue;
    }
    await assert.rejects(connecting, { name: 'NetworkError' }, `${name} is dialed`);
    assert.equal(fine.logged.length, 2, `${name}: ${fine.logged.join('; ')}`);
    for (const line of fine.logged) assert.ok(line.startsWith(`127.0.0.1: ${reason}`), `${name}: ${line}`);
  }
});

test('an intermediate authority is trusted without its root, and no other one; config check agrees', async (t) => {
  const past = { notBefore: new Date(0), notAfter: new Date('2020-01-01') };
  const issuing = await authority.createBelow('issuing');
  const ended = await authority.createBelow('ended', past);
  const leaf = await authority.createLeafBelow('leaf');
  const below = await issuing.issueForNode();
  const chained = { ...below, cert: below.cert + issuing.cert };
  const namesake = await (await TestAuthority.create()).createBelow('issuing');
  const [ofLeaf, ofEnded] = [await leaf.issueForNode(), await ended.issueForNode()];
  const rows: [string, KeyPair, string, boolean][] = [
    ['the issuing authority, chain sent', chained, issuing.cert, true],
    ['the issuing authority, no chain', below, issuing.cert, true],
    ['the root, chain sent', chained, authority.cert, true],
    ['the root, no chain', below, authority.cert, false],
    ['both, no chain', below, authority.cert + issuing.cert, true],
    ['one of the same name', chained, namesake.cert, false],
    ['a leaf that signs', ofLeaf, leaf.cert, false],
    ['a leaf that signs, below the root', { ...ofLeaf, cert: ofLeaf.cert + leaf.cert }, authority.cert, false],
    ['an authority that has ended', ofEnded, ended.cert, false],
    ['one below the root that has ended', { ...ofEnded, cert: ofEnded.cert + ended.cert }, authority.cert, false],
  ];
  for (const [name, pair, ca, isPeer] of rows) {
    const material = { ...pair, ca };
    // The other end is a node that both trust; it also gets new files while it runs.
    const node = endOf(good);
    const { address, accepted } = await listen(t, node.network);
    node.network.renew({ ...good, ca });
    const dialer = endOf({ ...pair, ca: authority.cert });
    assert.equal(await dialer.network.connect(address, 5000).then(outcome), isPeer ? 'taken' : 'closed', name);
    assert.equal(accepted.length, isPeer ? 1 : 0, name);
    const served = await listen(t, dialer.network);
    const dialing = endOf({ ...good, ca }).network.connect(served.address, 5000);
    if (isPeer) assert.equal(await dialing.then(outcome), 'taken', name);
    else await assert.rejects(dialing, { name: 'NetworkError' }, name);
    const isGood = (): boolean => inspectCertificates(material, rules).expiresMs > Date.now();
    if (isPeer || name.includes('ended')) assert.equal(isGood(), isPeer, name);
    else assert.throws(isGood, /the certificate is not signed by a CA in peerTlsCa/, name);
  }
});

test('a client certificate of the same authority is refused for a node', async (t) => {
  const { network, logged } = endOf(good);
  const { address, accepted } = await listen(t, network);
  const client = endOf(materialOf(await authority.issueForClient()));
  assert.equal(await client.network.connect(address, 5000).then(outcome), 'closed');
  assert.equal(accepted.length, 0);
  assert.match(
    logged.join(),
    /^127.0.0.1: the certificate of the other node does not have both of the extended key usages/,
  );
});

test('if only one end uses TLS there is no connection, and the other end says why', async (t) => {
  const { network, logged } = endOf(good);
  const { address, accepted } = await listen(t, network);
  const socket = connect(address.port, address.host);
  socket.on('error', () => {});
  socket.write(Buffer.alloc(64, 7));
  await once(socket, 'close');
  assert.equal(accepted.length, 0);
  assert.deepEqual(logged, ['127.0.0.1: the other side does not use TLS']);

  const plain = await createRealNetwork(turn).listen({ host: '127.0.0.1', port: 0 }, (connection) =>
    connection.destroy(),
  );
  t.after(() => plain.close());
  await assert.rejects(network.connect(plain.address, 5000), { name: 'NetworkError', code: 'ECONNRESET' });
  assert.match(logged[1] ?? '', /check that it uses TLS \(peerTlsCert\)$/);
});

test('new certificates apply to new connections, and open ones stay', async (t) => {
  const next = await TestAuthority.create('next');
  const both = `${authority.cert}${next.cert}`;
  const [one, two] = [endOf({ ...good, ca: both }), endOf({ ...good, ca: both })];
  const { address, accepted } = await listen(t, one.network);
  const open = await two.network.connect(address, 5000);
  const closed = outcome(open);
  const renewed = { ...(await next.issueForNode()), ca: next.cert };
  one.network.renew(renewed);
  assert.equal(
    await two.network.connect(address, 5000).then(outcome),
    'closed',
    'the old authority is not known any more',
  );
  two.network.renew(renewed);
  assert.equal(await two.network.connect(address, 5000).then(outcome), 'taken');
  assert.equal(await closed, 'taken');
  assert.equal(accepted.length, 2);
});

test('the TLS handshake can have a separate time limit, which a busy machine may need', async (t) => {
  const { network } = endOf(good);
  const { address } = await listen(t, network);
  // Accepts connections at once, and then does nothing for long.
  const held: Socket[] = [];
  const busy = createServer((socket) => held.push(socket)).listen(0, '127.0.0.1');
  await once(busy, 'listening');
  t.after(() => busy.close());
  const { port } = busy.address() as AddressInfo;
  const dial = (handshakeMs?: number) => network.connect({ host: '127.0.0.1', port }, 1000, handshakeMs);
  const patient = dial(60_000).then(outcome);
  await assert.rejects(dial(), { code: 'ETIMEDOUT' });
  for (const socket of held) {
    const further = connect(address.port, address.host);
    for (const end of [socket, further]) end.on('error', () => {});
    socket.pipe(further).pipe(socket);
  }
  assert.equal(await patient, 'taken');
});
