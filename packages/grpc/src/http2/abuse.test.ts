import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../base/testing/manual-clock.js';
import { ErrorCode, Http2Error, StreamClosed } from './error-code.js';
import { Flag, FrameType } from './frame.js';
import type { Http2Limits } from './http2-options.js';
import { EchoHandler, REQUEST } from './testing/echo.js';
import { frame, RawPeer, u32 } from './testing/raw-peer.js';

const GET = Flag.endHeaders | Flag.endStream;

function serve(limits: Partial<Http2Limits> = {}, highWaterBytes?: number) {
  const handler = new EchoHandler();
  const clock = new ManualClock();
  const peer = new RawPeer(clock, 'server', handler, limits, highWaterBytes === undefined ? {} : { highWaterBytes });
  return { peer: peer.begin(), handler, clock };
}

/** Checks that the connection has ended with this code, and that its error names the limit. */
function assertEnded({ peer, handler, clock }: ReturnType<typeof serve>, code: number, limit?: string): void {
  assert.equal(peer.goAway, code);
  clock.settle();
  assert.ok(handler.error instanceof Http2Error, 'a typed error');
  assert.equal(handler.error.code, code);
  assert.equal(handler.error.limit, limit);
  assert.ok(handler.isClosed);
}

test('rapid reset: opening and resetting many streams ends the connection', () => {
  const served = serve({ resetBurstMax: 50, resetsPerSecond: 10 });
  const { peer, handler } = served;
  for (let id = 1; id <= 99; id += 2) {
    peer.send(peer.headers(id, REQUEST), frame(FrameType.rstStream, 0, id, u32(ErrorCode.cancel)));
  }
  assert.equal(peer.goAway, undefined, 'n resets are fine');
  assert.equal(served.handler.closed.length, 50);
  assert.ok(handler.closed[0] instanceof StreamClosed && handler.closed[0].isByPeer);
  peer.send(peer.headers(101, REQUEST), frame(FrameType.rstStream, 0, 101, u32(ErrorCode.cancel)));
  assertEnded(served, ErrorCode.enhanceYourCalm, 'resetsPerSecond');
});

/** A server that sends response headers as soon as a stream opens, as for a watch. */
function serveAnswering() {
  const served = serve({ resetBurstMax: 50, resetsPerSecond: 10 });
  const open = served.handler.onStream.bind(served.handler);
  served.handler.onStream = (stream, headers, isEnd) => {
    stream.sendHeaders([':status', '200'], false);
    return open(stream, headers, isEnd);
  };
  return served;
}

test('cancelling streams that were answered never ends the connection', () => {
  const { peer, handler } = serveAnswering();
  for (let id = 1; id < 10_000; id += 2) {
    peer.send(peer.headers(id, REQUEST));
    peer.send(frame(FrameType.rstStream, 0, id, u32(ErrorCode.cancel)));
  }
  assert.deepEqual([peer.goAway, handler.closed.length], [undefined, 5_000]);
});

test('rapid reset: an answer that has not left yet does not excuse a reset', () => {
  const served = serveAnswering();
  const { peer } = served;
  for (let id = 1; id <= 101; id += 2) {
    assert.equal(peer.goAway, undefined);
    peer.send(peer.headers(id, REQUEST), frame(FrameType.rstStream, 0, id, u32(ErrorCode.cancel)));
  }
  assertEnded(served, ErrorCode.enhanceYourCalm, 'resetsPerSecond');
});

/** Opens 200 streams at once, and returns the frames that cancel them. */
function openMany({ peer }: ReturnType<typeof serve>, round: number, flags: number): Uint8Array[] {
  const ids = Array.from({ length: 200 }, (_, n) => 400 * round + 2 * n + 1);
  peer.send(...ids.map((id) => peer.headers(id, REQUEST, flags)));
  return ids.map((id) => frame(FrameType.rstStream, 0, id, u32(ErrorCode.cancel)));
}

test('cancelling streams that have waited in vain never ends the connection', () => {
  const served = serve({ resetBurstMax: 50, resetsPerSecond: 10 });
  const ignore = (): void => undefined;
  served.handler.onStream = () => ({ onHeaders: ignore, onData: ignore, onWritable: ignore, onClose: ignore });
  for (let round = 0; round < 10; round += 1) {
    const resets = openMany(served, round, Flag.endHeaders);
    served.clock.advance(50);
    served.peer.send(...resets);
  }
  assert.equal(served.peer.goAway, undefined);
  const resets = openMany(served, 10, Flag.endHeaders);
  served.clock.advance(49);
  served.peer.send(...resets);
  assertEnded(served, ErrorCode.enhanceYourCalm, 'resetsPerSecond');
});

test('one reset is free for each stream whose answer it has crossed, and a second one is not', () => {
  const served = serve({ controlBurstMax: 50 });
  const resets = openMany(served, 0, GET);
  assert.equal(served.handler.closed.length, 200);
  served.peer.send(...resets);
  assert.equal(served.peer.goAway, undefined);
  served.peer.send(...resets);
  assertEnded(served, ErrorCode.enhanceYourCalm, 'controlFramesPerSecond');
});

test('the time limit of a frame starts anew with each frame, also if no read ends between two', () => {
  const served = serve({ frameTimeoutMs: 1_000 });
  const ping = frame(FrameType.ping, 0, 0, new Uint8Array(8));
  served.peer.send(ping.subarray(0, 12));
  for (let n = 0; n < 5; n += 1) {
    served.clock.advance(999);
    served.peer.send(ping.subarray(12), ping.subarray(0, 12));
  }
  assert.equal(served.peer.goAway, undefined);
  served.clock.advance(1_001);
  assertEnded(served, ErrorCode.enhanceYourCalm, 'frameTimeoutMs');
});

test('resets at an allowed rate never end the connection', () => {
  const { peer, clock } = serve({ resetBurstMax: 50, resetsPerSecond: 10 });
  for (let id = 1; id <= 1001; id += 2) {
    peer.send(peer.headers(id, REQUEST), frame(FrameType.rstStream, 0, id, u32(ErrorCode.cancel)));
    clock.advance(101);
  }
  assert.equal(peer.goAway, undefined);
});

test("resets by this side for the peer's errors count, too", () => {
  const served = serve({ resetBurstMax: 50, resetsPerSecond: 10 });
  const { peer } = served;
  for (let id = 1; id <= 101; id += 2) {
    peer.send(peer.headers(id, REQUEST), frame(FrameType.windowUpdate, 0, id, u32(0)));
    if (id <= 99) assert.equal(peer.resetOf(id), ErrorCode.protocolError);
  }
  assertEnded(served, ErrorCode.enhanceYourCalm, 'resetsPerSecond');
});

test('CONTINUATION flood: the maximum number of frames is accepted, one more is not', () => {
  for (const [count, isEnd] of [
    [8, false],
    [9, true],
  ] as const) {
    const served = serve({ continuationFramesMax: 8 });
    const { peer } = served;
    peer.send(frame(FrameType.headers, Flag.endStream, 1, peer.block(REQUEST)));
    for (let index = 1; index < count; index += 1) peer.send(frame(FrameType.continuation, 0, 1));
    peer.send(frame(FrameType.continuation, Flag.endHeaders, 1));
    if (isEnd) assertEnded(served, ErrorCode.enhanceYourCalm, 'continuationFramesMax');
    else assert.equal(served.handler.requests.length, 1);
  }
});

test('CONTINUATION flood: the size is limited', () => {
  const served = serve({ headerBlockBytesMax: 20_000, continuationFramesMax: 100 });
  const { peer } = served;
  peer.send(frame(FrameType.headers, 0, 1, new Uint8Array(15_000)));
  assert.equal(peer.goAway, undefined);
  peer.send(frame(FrameType.continuation, 0, 1, new Uint8Array(5000)));
  assert.equal(peer.goAway, undefined, 'n bytes');
  peer.send(frame(FrameType.continuation, 0, 1, [0]));
  assertEnded(served, ErrorCode.enhanceYourCalm, 'headerBlockBytesMax');
});

const floods: readonly (readonly [string, (peer: RawPeer) => Buffer])[] = [
  ['SETTINGS', () => frame(FrameType.settings, 0, 0, [0, 4, ...u32(65_535)])],
  ['SETTINGS with acknowledgements', () => frame(FrameType.settings, Flag.ack, 0)],
  ['PING', () => frame(FrameType.ping, 0, 0, new Uint8Array(8))],
  ['PING with acknowledgements', () => frame(FrameType.ping, Flag.ack, 0, new Uint8Array(8))],
  ['empty DATA', () => frame(FrameType.data, 0, 1)],
  ['WINDOW_UPDATE', () => frame(FrameType.windowUpdate, 0, 0, u32(1))],
  ['WINDOW_UPDATE of a stream', () => frame(FrameType.windowUpdate, 0, 1, u32(1))],
  ['PRIORITY', () => frame(FrameType.priority, 0, 1, [0, 0, 0, 0, 1])],
  ['unknown', () => frame(0x42, 0, 0, [1])],
  ['GOAWAY', () => frame(FrameType.goAway, 0, 0, new Uint8Array(8))],
];
for (const [name, make] of floods) {
  test(`a flood of ${name} frames ends the connection, and its cost is limited`, () => {
    const served = serve({ controlBurstMax: 500, controlFramesPerSecond: 50 });
    const { peer } = served;
    peer.send(peer.headers(1, REQUEST));
    let sent = 0;
    while (peer.goAway === undefined && sent < 2000) {
      peer.send(make(peer));
      sent += 1;
    }
    assert.ok(sent > 400 && sent <= 502, `${sent} frames`);
    assertEnded(served, ErrorCode.enhanceYourCalm, 'controlFramesPerSecond');
  });
}

test('the same frames at an allowed rate are accepted', () => {
  const { peer, clock } = serve({ controlBurstMax: 500, controlFramesPerSecond: 50 });
  for (let count = 0; count < 2000; count += 1) {
    peer.send(frame(FrameType.ping, 0, 0, new Uint8Array(8)));
    clock.advance(21);
  }
  assert.equal(peer.goAway, undefined);
});

test('a header list above the limit ends its stream, not the connection', () => {
  const { peer, handler } = serve({ headerListBytesMax: 1024 });
  peer.send(peer.headers(1, [...REQUEST, 'x-large', 'v'.repeat(1000)], GET));
  assert.equal(peer.resetOf(1), ErrorCode.enhanceYourCalm);
  peer.send(peer.headers(3, [...REQUEST, 'x-large', 'v'.repeat(400)], GET));
  assert.equal(peer.resetOf(3), undefined);
  assert.equal(handler.requests.length, 1);
});

test('streams above the limit are refused, and accepted again when one has ended', () => {
  const { peer, handler } = serve({ concurrentStreamsMax: 3 });
  for (const id of [1, 3, 5, 7]) peer.send(peer.headers(id, REQUEST));
  assert.equal(handler.requests.length, 3);
  assert.equal(peer.resetOf(7), ErrorCode.refusedStream);
  peer.send(frame(FrameType.data, Flag.endStream, 7, [1]));
  assert.equal(peer.goAway, undefined, 'its data was on its way');
  peer.send(frame(FrameType.data, Flag.endStream, 3, [1]));
  peer.send(peer.headers(9, REQUEST));
  assert.equal(handler.requests.length, 4);
});

test('slow headers: a header block, frame header or payload that does not end closes the connection', () => {
  const starts: readonly ((peer: RawPeer) => Buffer)[] = [
    (peer) => frame(FrameType.headers, 0, 1, peer.block(REQUEST)),
    () => Buffer.from([0, 0, 8]),
    () => frame(FrameType.ping, 0, 0, new Uint8Array(8)).subarray(0, 12),
  ];
  for (const start of starts) {
    const served = serve({ frameTimeoutMs: 1000 });
    const { peer, clock } = served;
    peer.send(start(peer));
    clock.advance(999);
    assert.equal(peer.goAway, undefined);
    clock.advance(2);
    assertEnded(served, ErrorCode.enhanceYourCalm, 'frameTimeoutMs');
  }
});

test('sending one octet at a time does not extend the time limit', () => {
  const served = serve({ frameTimeoutMs: 1000 });
  const { peer, clock } = served;
  const bytes = frame(FrameType.headers, Flag.endHeaders, 1, peer.block([...REQUEST, 'x-pad', 'v'.repeat(200)]));
  for (const byte of bytes) {
    if (peer.goAway === undefined) peer.send(Uint8Array.of(byte));
    clock.advance(20);
  }
  assertEnded(served, ErrorCode.enhanceYourCalm, 'frameTimeoutMs');
});

test('a silent peer, or one that never acknowledges SETTINGS, is disconnected', () => {
  const handler = new EchoHandler();
  const clock = new ManualClock();
  const silent = new RawPeer(clock, 'server', handler, { prefaceTimeoutMs: 1000 });
  clock.advance(1001);
  assertEnded({ peer: silent, handler, clock }, ErrorCode.protocolError, 'prefaceTimeoutMs');

  const second = { handler: new EchoHandler(), clock };
  const mute = new RawPeer(clock, 'server', second.handler, { settingsTimeoutMs: 1000 });
  mute.send(frame(FrameType.settings, 0, 0));
  clock.advance(1001);
  assertEnded({ peer: mute, ...second }, ErrorCode.settingsTimeout, 'settingsTimeoutMs');
});

test('zero window: the stream waits, its sender has to wait, too, and it is reset after the time limit', () => {
  const { peer, handler, clock } = serve({ stallTimeoutMs: 1000, streamSendBytesHigh: 1000 });
  peer.send(frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]), peer.headers(1, REQUEST));
  for (let sent = 0; sent < 10; sent += 1) peer.send(frame(FrameType.data, 0, 1, new Uint8Array(600)));
  assert.equal(peer.of(FrameType.data).length, 0);
  // Another connection is not affected.
  const other = serve();
  other.peer.send(other.peer.headers(1, REQUEST), frame(FrameType.data, Flag.endStream, 1, [7]));
  assert.equal(other.peer.of(FrameType.data).length, 1);
  clock.advance(3000);
  assert.equal(peer.resetOf(1), ErrorCode.cancel);
  assert.equal(handler.closed[0]?.limit, 'stallTimeoutMs');
  assert.equal(peer.goAway, undefined);
});

test('a stream that makes progress is not reset', () => {
  const { peer, clock } = serve({ stallTimeoutMs: 1000 });
  peer.send(frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]), peer.headers(1, REQUEST));
  peer.send(frame(FrameType.data, Flag.endStream, 1, new Uint8Array(100)));
  for (let byte = 0; byte < 50; byte += 1) {
    clock.advance(400);
    peer.send(frame(FrameType.windowUpdate, 0, 1, u32(1)));
  }
  assert.equal(peer.resetOf(1), undefined);
  assert.equal(peer.of(FrameType.data).length, 50);
});

test('the queued bytes of all streams are limited: a stream that exceeds the limit is reset', () => {
  const { peer, handler } = serve({ connectionSendBytesMax: 30_000 });
  peer.send(frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]));
  for (const id of [1, 3])
    peer.send(peer.headers(id, REQUEST), frame(FrameType.data, Flag.endStream, id, new Uint8Array(15_000)));
  assert.equal(handler.closed.length, 0);
  peer.send(peer.headers(5, REQUEST), frame(FrameType.data, Flag.endStream, 5, [1]));
  assert.equal(peer.resetOf(5), ErrorCode.enhanceYourCalm);
  assert.equal(handler.closed[0]?.limit, 'connectionSendBytesMax');
});

test('a peer that sends requests but does not read is disconnected when too many control frames wait', () => {
  const served = serve({ controlBytesMax: 16 * 1024, controlBurstMax: 1_000_000 }, 1000);
  const { peer, handler, clock } = served;
  peer.end.pause();
  for (let count = 0; count < 2000 && !handler.isClosed; count += 1) {
    peer.send(frame(FrameType.ping, 0, 0, new Uint8Array(8)));
  }
  clock.settle();
  assert.ok(handler.error instanceof Http2Error);
  assert.equal(handler.error.limit, 'controlBytesMax');
  assert.ok(peer.isClosed);
});

test('a peer that does not read at all is disconnected after the time limit', () => {
  const { peer, handler, clock } = serve({ stallTimeoutMs: 1000 }, 1000);
  peer.end.pause();
  peer.send(peer.headers(1, REQUEST), frame(FrameType.data, Flag.endStream, 1, new Uint8Array(5000)));
  clock.advance(3000);
  assert.ok(handler.error instanceof Http2Error);
  assert.equal(handler.error.limit, 'stallTimeoutMs');
});

test('more data than the window allows ends the stream or the connection', () => {
  const { peer } = serve({ streamWindowBytes: 65_535 });
  peer.send(peer.headers(1, REQUEST), frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]));
  // The echo can't send anything, so it stops consuming.
  for (let count = 0; count < 12; count += 1) peer.send(frame(FrameType.data, 0, 1, new Uint8Array(16_384)));
  assert.equal(peer.resetOf(1), ErrorCode.flowControlError);

  const second = serve({ streamWindowBytes: 2 ** 20, connectionWindowBytes: 65_535 });
  second.peer.send(second.peer.headers(1, REQUEST), frame(FrameType.settings, 0, 0, [0, 4, ...u32(0)]));
  for (let count = 0; count < 12; count += 1) second.peer.send(frame(FrameType.data, 0, 1, new Uint8Array(16_384)));
  assertEnded(second, ErrorCode.flowControlError);
});
