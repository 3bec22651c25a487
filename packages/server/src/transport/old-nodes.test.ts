/** Nodes of earlier releases beside this one. Their hellos were recorded from those releases, byte for byte. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFixture } from '../testing/fixtures.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType } from './frame.js';
import { decodeHello, decodeRefusal, encodeHello } from './handshake-codec.js';
import { HandWorked } from './testing/by-hand.js';
import { Cluster } from './testing/cluster.js';
import { identityOf } from './testing/rig.js';

const helloIn = async (commit: string): Promise<string> =>
  JSON.parse(await readFixture(`versions/${commit}.json.gz`)).hello;
const bodyOf = (frame: string): Buffer => Buffer.from(frame, 'hex').subarray(FRAME_HEADER_BYTES);

/** Both are of node 1. */
const HELLO_OF_0_6 = await helloIn('17fac9a3');
const HELLO_OF_0_7 = await helloIn('8e3d389a');
const WELCOME_TO_9 = '0300000035b6072d020900';

/** Node 2 of the cluster that `hello` is from, and a connection to it on which the hello was sent. */
async function greet(hello: string) {
  const cluster = new Cluster(2);
  const identity = { ...identityOf(2), clusterId: decodeHello(bodyOf(hello)).clusterId };
  const two = await cluster.start(2, identity);
  const old = new HandWorked(await cluster.network.host('n1').connect({ host: 'n2', port: 2380 }, 1000));
  old.write(hello);
  await cluster.pass(20);
  return { cluster, identity, two, old };
}

test('a node of 0.7.0 connects to this one, with protocol 9 on the connection', async () => {
  const { cluster, identity, two, old } = await greet(HELLO_OF_0_7);
  const hello = Buffer.from(encodeHello({ ...identity, purpose: 'peer' })).toString('hex');
  assert.equal(old.take().slice(2 * FRAME_HEADER_BYTES), hello + WELCOME_TO_9);
  old.write(WELCOME_TO_9);
  await cluster.pass(20);
  assert.deepEqual(two.handler.events, ['connected 1']);
  assert.ok(two.transport.isFormed);
});

test('this node connects to one of 0.7.0', async () => {
  const cluster = new Cluster(2);
  const recorded = decodeHello(bodyOf(HELLO_OF_0_7));
  const accepted: HandWorked[] = [];
  await cluster.network
    .host('n2')
    .listen({ host: 'n2', port: 2380 }, (connection) => accepted.push(new HandWorked(connection)));
  const one = await cluster.start(1, { ...identityOf(1), clusterId: recorded.clusterId });
  await cluster.pass(20);
  const [old] = accepted;
  old?.take();
  // The lower id dials, so the recorded node becomes node 2.
  old?.connection.write(encodeFrame(FrameType.hello, encodeHello({ ...recorded, nodeId: 2 })));
  old?.write(WELCOME_TO_9);
  await cluster.pass(20);
  assert.equal(old?.take(), WELCOME_TO_9);
  assert.deepEqual(one.handler.events, ['connected 2']);
  assert.ok(one.transport.isFormed);
});

test('a node of 0.6.0 gets a refusal for its log that names it and says what to do', async () => {
  const { cluster, two, old } = await greet(HELLO_OF_0_6);
  const answer = old.take();
  assert.equal(Buffer.from(answer, 'hex')[FRAME_HEADER_BYTES - 1], FrameType.refusal);
  assert.deepEqual(decodeRefusal(bodyOf(answer)), {
    reason: 'protocolVersion',
    message:
      'node 1 (kvorum 0.6.0) is too old: it has peer protocol 8, but node 2 (kvorum 1.2.3) needs at least 9. Upgrade node 1 to the version of node 2; it keeps its data',
  });
  assert.deepEqual(two.handler.events, []);
  assert.ok(two.transport.isTooOld(1));
  // Nobody listens at its address when this node knocks, so it may be getting its upgrade.
  await cluster.pass(6_000);
  assert.equal(two.transport.isTooOld(1), false);
});

test('a hello that ends before the zone and the version gets the refusal, too', async () => {
  const { clientAddress } = decodeHello(bodyOf(HELLO_OF_0_6));
  const short = encodeFrame(FrameType.hello, bodyOf(HELLO_OF_0_6).subarray(0, 43 + clientAddress.length));
  const { old } = await greet(Buffer.from(short).toString('hex'));
  assert.match(decodeRefusal(bodyOf(old.take())).message, /^node 1 is too old: /);
});
