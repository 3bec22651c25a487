import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../base/testing/manual-clock.js';
import { sendMessage } from '../grpc/message-output.js';
import { frameMessage } from '../grpc/message-writer.js';
import { ErrorCode } from './error-code.js';
import { Flag, FrameType } from './frame.js';
import type { Http2Connection } from './http2-connection.js';
import type { Http2Limits } from './http2-options.js';
import { Call, ClientHandler, REQUEST } from './testing/echo.js';
import { frame, RawPeer, u32 } from './testing/raw-peer.js';

/** A client whose peer gives its streams no window. */
function asClient(limits: Partial<Http2Limits>) {
  const clock = new ManualClock();
  const peer = new RawPeer(clock, 'client', new ClientHandler(), limits).begin();
  peer.send(frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]));
  return { clock, peer, client: peer.connection };
}

/** Streams that count their `onWritable` events. */
function openWaiting(
  client: Http2Connection,
  count: number,
): { readonly id: number; readonly call: Call; notified: number }[] {
  return Array.from({ length: count }, (_, at) => {
    const waiting = { id: 1 + 2 * at, call: new Call(), notified: 0 };
    waiting.call.onWritable = () => {
      waiting.notified += 1;
    };
    waiting.call.stream = client.openStream(REQUEST, false, waiting.call);
    return waiting;
  });
}

test('a stream that has sent all its data can continue, even if others keep the connection above its high-water mark', () => {
  const { peer, client, clock } = asClient({ connectionSendBytesHigh: 1000 });
  const [large, small] = openWaiting(client, 2);
  assert.ok(large && small);
  large.call.stream?.sendData(new Uint8Array(50_000), false);
  for (let round = 1; round <= 3; round += 1) {
    assert.equal(small.call.stream?.sendData(new Uint8Array(10), false), false);
    clock.settle();
    assert.equal(small.notified, round - 1, 'not while its own data waits');
    peer.send(frame(FrameType.windowUpdate, 0, small.id, u32(10)));
    clock.settle();
    assert.deepEqual([small.notified, large.notified], [round, 0]);
  }
});

test('exempt data leaves the limit of the connection to the other streams, also after it is dropped', () => {
  const { client, clock } = asClient({ connectionSendBytesMax: 1000 });
  const streams = openWaiting(client, 6).map(({ call }) => call.stream ?? assert.fail());
  for (const stream of streams.slice(0, 3)) {
    stream.sendData(new Uint8Array(100), false);
    stream.exemptFromLimit();
    stream.sendData(new Uint8Array(5000), false);
  }
  streams[0]?.reset(ErrorCode.cancel);
  const open = [500, 500, 1].map((bytes, at) => {
    streams[3 + at]?.sendData(new Uint8Array(bytes), false);
    clock.settle();
    return client.openStreams;
  });
  assert.deepEqual(open, [5, 5, 4]);
});

test('a paused stream gets no window until it resumes, but its connection does', () => {
  const { peer, client, clock } = asClient({ streamWindowBytes: 65_535, connectionWindowBytes: 65_535 });
  const stream = openWaiting(client, 1)[0]?.call.stream ?? assert.fail();
  const updated = () => {
    clock.settle();
    return peer.frames.filter(({ type }) => type === FrameType.windowUpdate).map(({ streamId }) => streamId);
  };
  peer.send(frame(FrameType.headers, Flag.endHeaders, 1, [0x88]));
  for (let count = 0; count < 3; count += 1) {
    peer.send(frame(FrameType.data, 0, 1, new Uint8Array(16_000)));
    assert.equal(stream.pause(), 65_535);
  }
  assert.deepEqual(updated(), [0]);
  stream.resume();
  assert.deepEqual(updated(), [0, 1]);
});

for (const hasWindow of [true, false]) {
  test(`messages of any size keep their bytes when the next is sent, ${hasWindow ? 'with' : 'without'} window`, () => {
    const { peer, client, clock } = asClient({});
    const stream = openWaiting(client, 1)[0]?.call.stream;
    assert.ok(stream);
    const giveWindow = () => peer.send(frame(FrameType.windowUpdate, 0, 1, u32(60_000)));
    if (hasWindow) giveWindow();
    const payloads = [1, 300, 4090, 4091, 4092, 4096, 4097, 17_000, 2].map((size, at) => Buffer.alloc(size, at + 1));
    for (const payload of payloads) sendMessage(stream, payload, false, false);
    if (!hasWindow) giveWindow();
    clock.settle();
    const sent = Buffer.concat(peer.of(FrameType.data).map(({ payload }) => payload));
    assert.ok(sent.equals(Buffer.concat(payloads.map((payload) => frameMessage(payload, false)))));
  });
}

test('near the limit of a connection, streams continue one at a time', () => {
  const { peer, client, clock } = asClient({ connectionSendBytesHigh: 1000, connectionSendBytesMax: 60_000 });
  const [large, ...others] = openWaiting(client, 4);
  assert.ok(large);
  large.call.stream?.sendData(new Uint8Array(50_000), false);
  for (const { call } of others) assert.equal(call.stream?.sendData(new Uint8Array(10), false), false);
  peer.send(...others.map(({ id }) => frame(FrameType.windowUpdate, 0, id, u32(10))));
  const notified = (): number[] => others.map((each) => each.notified);
  assert.deepEqual(notified(), [1, 0, 0]);
  for (const wanted of [
    [1, 1, 0],
    [1, 1, 1],
  ]) {
    peer.send(frame(FrameType.windowUpdate, 0, large.id, u32(10)));
    clock.settle();
    assert.deepEqual(notified(), wanted);
  }
});

test('one message above the limit of a connection leaves that limit to the other streams', () => {
  const { peer, client, clock } = asClient({ connectionSendBytesMax: 60_000 });
  const sizes = [10, 100_000, 59_990, 1];
  const streams = openWaiting(client, sizes.length);
  for (const [at, size] of sizes.entries()) streams[at]?.call.stream?.sendData(new Uint8Array(size), false);
  clock.settle();
  assert.deepEqual(
    streams.map(({ id }) => peer.resetOf(id) !== undefined),
    [false, false, false, true],
  );
});
