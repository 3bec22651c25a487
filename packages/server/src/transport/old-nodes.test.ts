/**
 * Nodes of earlier releases beside this one, as in a rolling upgrade. Their frames were recorded from those releases,
 * byte for byte.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType } from './frame.js';
import { decodeRefusal, PROTOCOL_MAX } from './handshake-codec.js';
import { HandWorked } from './testing/by-hand.js';
import { Cluster } from './testing/cluster.js';
import { incarnationOf } from './testing/rig.js';

/** The hellos of node 1 and node 2 of a release with versions 1 and 2. */
const OLD_HELLOS = [
  '48000000837dc14b014b56524d0100020001c0ffee0000000001010000000000000001000000000000000000000100000001' +
    '0d00636c69656e742d313a3233373906007a6f6e652d310500312e322e33',
  '48000000456d222d014b56524d0100020001c0ffee0000000001010000000000000002000000000000000000000100000002' +
    '0d00636c69656e742d323a3233373906007a6f6e652d320500312e322e33',
] as const;
const WELCOME_TO_1 = '030000003d3cdee5020100';
const WELCOME_TO_2 = '03000000fe6ff3ce020200';

/** The old hello with other bytes at some positions, in a valid frame. */
function changed(hello: string, change: (body: Buffer) => Uint8Array): string {
  const body = Buffer.from(hello, 'hex').subarray(FRAME_HEADER_BYTES);
  return Buffer.from(encodeFrame(FrameType.hello, change(body))).toString('hex');
}

function withProtocolMax(hello: string, protocolMax: number): string {
  return changed(hello, (body) => {
    body[6] = protocolMax;
    return body;
  });
}

/** The old hello with the present protocol, followed by the run id and the peer address, which old nodes skip. */
function presentHello(nodeId: 1 | 2): string {
  const later = Buffer.from(`\x05\0run-${nodeId}\x07\0n${nodeId}:2380`);
  return changed(withProtocolMax(OLD_HELLOS[nodeId - 1] ?? '', PROTOCOL_MAX), (body) => Buffer.concat([body, later]));
}

test('a node with versions 1 to 2 connects to this one: unchanged frames, and version 2 on the connection', async () => {
  const cluster = new Cluster(2);
  const two = await cluster.start(2);
  const old = new HandWorked(await cluster.network.host('n1').connect({ host: 'n2', port: 2380 }, 1000));
  old.write(OLD_HELLOS[0]);
  await cluster.pass(20);
  assert.equal(old.take(), presentHello(2) + WELCOME_TO_2);
  old.write(WELCOME_TO_2);
  await cluster.pass(20);
  assert.deepEqual(two.handler.events, ['connected 1']);
  assert.equal(two.identities.lookup(1), incarnationOf(1));
  assert.ok(two.transport.isFormed);
});

test('this node connects to one with versions 1 to 2', async () => {
  const cluster = new Cluster(2);
  const accepted: HandWorked[] = [];
  await cluster.network
    .host('n2')
    .listen({ host: 'n2', port: 2380 }, (connection) => accepted.push(new HandWorked(connection)));
  const one = await cluster.start(1);
  await cluster.pass(20);
  const [old] = accepted;
  assert.equal(old?.take(), presentHello(1));
  old?.write(OLD_HELLOS[1] + WELCOME_TO_2);
  await cluster.pass(20);
  assert.equal(old?.take(), WELCOME_TO_2);
  assert.deepEqual(one.handler.events, ['connected 2']);
  assert.ok(one.transport.isFormed);
});

test('a node with version 1 only, without zone and version, is accepted in its version', async () => {
  const cluster = new Cluster(2);
  const two = await cluster.start(2);
  const old = new HandWorked(await cluster.network.host('n1').connect({ host: 'n2', port: 2380 }, 1000));
  const endOfAddress = 43 + 'client-1:2379'.length;
  old.write(changed(withProtocolMax(OLD_HELLOS[0], 1), (body) => body.subarray(0, endOfAddress)));
  await cluster.pass(20);
  assert.ok(old.take().endsWith(WELCOME_TO_1));
  old.write(WELCOME_TO_1);
  await cluster.pass(20);
  assert.deepEqual(two.transport.introductionOf(1), {
    clientAddress: 'client-1:2379',
    zone: '',
    version: '',
    protocolMax: 1,
  });
});

test('the refusal `removed` is sent only to nodes that know it', async () => {
  const answerTo = async (hello: string) => {
    const cluster = new Cluster(2);
    const two = await cluster.start(2);
    two.identities.remove(1);
    const unknownPeer = new HandWorked(await cluster.network.host('n1').connect({ host: 'n2', port: 2380 }, 1000));
    unknownPeer.write(hello);
    await cluster.pass(20);
    const frame = Buffer.from(unknownPeer.take(), 'hex');
    assert.equal(frame[FRAME_HEADER_BYTES - 1], FrameType.refusal);
    return { number: frame[FRAME_HEADER_BYTES], ...decodeRefusal(frame.subarray(FRAME_HEADER_BYTES)) };
  };
  const [old, current] = [await answerTo(OLD_HELLOS[0]), await answerTo(withProtocolMax(OLD_HELLOS[0], PROTOCOL_MAX))];
  assert.deepEqual([old.number, old.reason], [4, 'unknownNode']);
  assert.deepEqual([current.number, current.reason], [11, 'removed']);
  assert.match(old.message, /node 1 was removed from the cluster/);
});
