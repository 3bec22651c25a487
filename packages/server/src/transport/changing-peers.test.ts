import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newMessage } from '@kvorum/core/raft/message.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { Cluster } from './testing/cluster.js';
import { identityOf, incarnationOf, MemoryIdentities, type TestNode } from './testing/rig.js';

/** The addresses of the others for node `own`. */
function others(cluster: Cluster, own: number, ...ids: number[]): Map<number, { host: string; port: number }> {
  return new Map([...cluster.addresses].filter(([id]) => id !== own && ids.includes(id)));
}

/** Nodes 1 and 2 of a cluster whose node 3 is missing. */
async function startTwoOfThree(): Promise<{ cluster: Cluster; one: TestNode; two: TestNode }> {
  const cluster = new Cluster(3);
  const [one, two] = [
    await cluster.start(1, identityOf(1), new MemoryIdentities([2]), { peers: others(cluster, 1, 2) }),
    await cluster.start(2, identityOf(2), new MemoryIdentities([1]), { peers: others(cluster, 2, 1) }),
  ];
  await cluster.pass(300);
  assert.ok(one.transport.isFormed && two.transport.isFormed);
  return { cluster, one, two };
}

test('a new peer is connected, in either direction, without disturbing the others', async () => {
  const { cluster, one, two } = await startTwoOfThree();
  const three = await cluster.start(3, identityOf(3), new MemoryIdentities([1, 2]));
  for (const [own, node] of [one, two].entries()) {
    assert.equal(node.transport.send(3, 0, newMessage('MsgVote', 3, own + 1)), false);
    node.identities.add(3);
    node.transport.setPeers(others(cluster, own + 1, 1, 2, 3));
  }
  await cluster.pass(100);
  assert.deepEqual(three.transport.metPeers(), [1, 2]);
  for (const [n, node] of [one, two].entries()) {
    assert.ok(node.transport.send(3, 0, newMessage('MsgVote', 3, n + 1)));
    assert.equal(node.transport.countersOf(2 - n)?.connections, 1);
    assert.equal(node.handler.events.at(-1), 'connected 3');
  }
  await cluster.pass(10);
  assert.equal(three.handler.messages.length, 2);
});

test('a removed peer gets what was queued, is reported as disconnected at once, and learns that it was removed', async () => {
  const cluster = new Cluster(3);
  const [one, two, three] = (await cluster.startAll()) as [TestNode, TestNode, TestNode];
  two.handler.events.length = 0;
  assert.ok(two.transport.forward(3, 0, 1, [new Uint8Array(1)]));
  for (const node of [one, two]) node.identities.remove(3);
  one.transport.setPeers(others(cluster, 1, 2));
  two.transport.setPeers(others(cluster, 2, 1));
  assert.deepEqual(two.handler.events, ['disconnected 3']);
  assert.equal(two.transport.forward(3, 0, 2, []), false);
  assert.equal(two.transport.countersOf(3), undefined);
  assert.deepEqual(two.transport.metPeers(), [1]);
  await cluster.pass(1500);
  assert.deepEqual(
    three.handler.forwards.map(({ requestId }) => requestId),
    [1],
  );
  assert.deepEqual(two.handler.events, ['disconnected 3']);
  assert.ok(two.transport.isConnected(1) && !three.transport.isConnected(1) && !three.transport.isConnected(2));
  // Nobody connects to it any more, and it has the highest id, so it must ask.
  await cluster.pass(5000);
  const refusalTexts = three.handler.refusals.map(({ peer, refusal }) => `${peer} ${refusal.reason}`);
  assert.deepEqual(refusalTexts.sort(), ['1 removed', '2 removed']);
});

test('a node that gets no connection asks why, and hears nothing if all is well', async () => {
  const cluster = new Cluster(2);
  const one = await cluster.start(1, identityOf(1), undefined, { peers: new Map([[2, undefined]]) });
  const two = await cluster.start(2);
  await cluster.pass(11_000);
  for (const node of [one, two]) {
    assert.deepEqual([node.handler.events, node.handler.refusals, node.identities.syncs], [[], [], []]);
  }
  one.identities.remove(2);
  await cluster.pass(5000);
  assert.deepEqual(
    two.handler.refusals.map(({ refusal }) => refusal.reason),
    ['removed'],
  );
});

test('a new address does not affect a working connection, and is used after its loss', async () => {
  const cluster = new Cluster(2);
  const [one, two] = (await cluster.startAll()) as [TestNode, TestNode];
  const moved = { host: 'n2', port: 4444 };
  one.transport.setPeers(new Map([[2, moved]]));
  await cluster.pass(500);
  assert.equal(one.transport.countersOf(2)?.connections, 1);
  await cluster.kill(2, two);
  const again = await cluster.start(2, identityOf(2), two.identities, { listen: moved });
  await cluster.pass(1500);
  assert.ok(one.transport.isConnected(2) && again.transport.isConnected(1));
});

test('a peer without a known address can connect, and gets connections as soon as the address is known', async () => {
  const cluster = new Cluster(2);
  const one = await cluster.start(1, identityOf(1), undefined, { peers: new Map([[2, undefined]]) });
  const two = await cluster.start(2, identityOf(2), undefined, { peers: new Map([[1, undefined]]) });
  await cluster.pass(1500);
  assert.deepEqual([one.handler.events, two.handler.events], [[], []]);
  one.transport.setPeers(others(cluster, 1, 2));
  await cluster.pass(10);
  assert.deepEqual([one.handler.events, two.handler.events], [['connected 2'], ['connected 1']]);
  const snapshot = { message: newMessage('MsgSnap', 1, 2), chunks: none() };
  await assert.rejects(two.transport.sendSnapshot(1, 0, snapshot), {
    code: 'SNAPSHOT_LOST',
    message: 'the address of node 1 is not known',
  });
});

test('peers can be set before the start', async () => {
  const cluster = new Cluster(2);
  const one = cluster.make(1, identityOf(1), undefined, { peers: new Map() });
  one.transport.setPeers(others(cluster, 1, 2));
  await cluster.start(2);
  await one.transport.start(one.handler);
  await cluster.pass(50);
  assert.ok(one.transport.isConnected(2));
});

test('a node that is removed during a handshake or a snapshot is disconnected', async () => {
  const cluster = new Cluster(2);
  const identities = new MemoryIdentities([1]);
  identities.hold();
  const two = await cluster.start(2, identityOf(2), identities);
  const one = await cluster.start(1);
  await cluster.pass(50);
  assert.equal(one.identities.lookup(2), incarnationOf(2));
  one.transport.setPeers(new Map());
  identities.release();
  await cluster.pass(50);
  assert.deepEqual(one.handler.events, []);
  one.transport.setPeers(others(cluster, 1, 2));
  await cluster.pass(50);
  assert.ok(one.transport.isConnected(2));
  two.handler.snapshotReader = () => new Promise(() => {});
  const message = newMessage('MsgSnap', 2, 1);
  message.snapshot = { index: 9, term: 3, confState: confStateOf([1, 2]), data: new Uint8Array(0) };
  const sending = one.transport.sendSnapshot(2, 0, { message, chunks: none() });
  await cluster.pass(50);
  const lost = assert.rejects(sending, { code: 'SNAPSHOT_LOST', message: /no longer a member/ });
  one.transport.setPeers(new Map());
  await cluster.pass(10);
  await lost;
});

test('the limit of connections grows with the peers', async () => {
  const cluster = new Cluster(8, { handshakesMax: 1 });
  const last = await cluster.start(8, identityOf(8), undefined, { peers: new Map() });
  last.transport.setPeers(others(cluster, 8, 1, 2, 3, 4, 5, 6, 7));
  for (let id = 1; id < 8; id += 1) await cluster.start(id);
  await cluster.pass(1000);
  assert.deepEqual(last.transport.metPeers(), [1, 2, 3, 4, 5, 6, 7]);
});

async function* none(): AsyncGenerator<Uint8Array> {}
