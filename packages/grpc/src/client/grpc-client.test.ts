/** A client against a scripted server. Longer than 400 lines because all tests share that server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { ByteConnection } from '../base/byte-connection.js';
import { createRuntime } from '../base/runtime.js';
import { ManualClock } from '../base/testing/manual-clock.js';
import { createMemoryPair, type MemoryConnection } from '../base/testing/memory-connection.js';
import { bytesCodec } from '../grpc/codec.js';
import { Status } from '../grpc/status.js';
import { ErrorCode } from '../http2/error-code.js';
import { Http2Connection } from '../http2/http2-connection.js';
import type { Http2Stream } from '../http2/http2-stream.js';
import { CallError } from './call-error.js';
import { GrpcClient } from './grpc-client.js';
import type { ClientState, GrpcClientOptions } from './options.js';

const say = { path: '/echo.Echo/Say', request: bytesCodec, response: bytesCodec };
const EMPTY = new Uint8Array(0);

/** A client, and a server whose requests the test answers, connected in memory. */
function clientWithServer(options: GrpcClientOptions = {}, isReachable = true) {
  const clock = new ManualClock();
  const runtime = createRuntime(clock);
  const streams: Http2Stream[] = [];
  const requests: Record<string, string>[] = [];
  const closes: string[] = [];
  const servers: Http2Connection[] = [];
  const states: ClientState[] = [];
  const ends: MemoryConnection[] = [];
  const connect = async (signal: AbortSignal): Promise<ByteConnection> => {
    if (!isReachable)
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('given up'))));
    // Not within a turn of the clock: the server would send before the client listens.
    await Promise.resolve();
    const [near, far] = createMemoryPair(clock);
    ends.push(far);
    const handler = {
      onStream(stream: Http2Stream, headers: readonly string[]) {
        const fields: Record<string, string> = {};
        for (let at = 0; at < headers.length; at += 2) fields[headers[at] ?? ''] = headers[at + 1] ?? '';
        streams.push(stream);
        requests.push(fields);
        const onClose = (error?: Error) => void closes.push(error === undefined ? 'ended' : error.message);
        return { onHeaders() {}, onData() {}, onWritable() {}, onClose };
      },
      onGoAway() {},
      onClose() {},
    };
    const limits = { concurrentStreamsMax: 2 };
    servers.push(new Http2Connection({ connection: far, runtime, handler }, { role: 'server', limits }));
    return near;
  };
  const client = new GrpcClient(
    {
      runtime,
      connector: { authority: 'there:1', scheme: 'http', connect },
      onState: (state) => states.push(state),
    },
    options,
  );
  /** Runs promises and turns until nothing happens any more. */
  const settle = async () => {
    for (let round = 0; round < 4; round += 1) {
      await turn();
      clock.settle();
    }
    await turn();
  };
  /** From now on the server's end receives nothing, as if its machine was off. */
  const loseBytes = (): void => {
    for (const end of ends) end.pause();
  };
  const pass = async (ms: number): Promise<void> => {
    await settle();
    clock.advance(ms);
    await settle();
  };
  return { client, clock, streams, requests, closes, servers, states, ends, settle, pass, loseBytes };
}

/** The error of a failed call. */
function failure(call: Promise<unknown>): Promise<{ code: number; delivery: string }> {
  return call.then(
    () => assert.fail('it was answered'),
    (error) => {
      assert.ok(error instanceof CallError, String(error));
      return { code: error.code, delivery: error.delivery };
    },
  );
}

function answer(stream: Http2Stream | undefined): void {
  stream?.sendHeaders([':status', '200', 'content-type', 'application/grpc'], false);
  stream?.sendData(new Uint8Array(5), false);
  stream?.sendHeaders(['grpc-status', '0'], true);
}

test('the first call opens the connection, and calls of one turn are sent together', async () => {
  const { client, requests, streams, states, settle } = clientWithServer();
  assert.deepEqual(states, []);
  const calls = [client.unary(say, EMPTY, { timeoutMs: 5_000 }), client.unary(say, EMPTY)];
  assert.deepEqual(states, ['connecting']);
  await settle();
  assert.deepEqual(states, ['connecting', 'ready']);
  assert.equal(requests[0]?.[':path'], '/echo.Echo/Say');
  assert.equal(requests[0]?.[':authority'], 'there:1');
  assert.match(requests[0]?.['grpc-timeout'] ?? '', /^\d+m$/);
  for (const stream of streams) answer(stream);
  await settle();
  assert.deepEqual(await Promise.all(calls), [EMPTY, EMPTY]);
});

test('without a connection, calls fail as not sent after the time limit', async () => {
  const { client, clock, states, settle } = clientWithServer({ connectTimeoutMs: 100 }, false);
  const call = failure(client.unary(say, EMPTY));
  await settle();
  clock.advance(101);
  await settle();
  assert.deepEqual(await call, { code: Status.UNAVAILABLE, delivery: 'not_sent' });
  assert.deepEqual(states, ['connecting', 'idle']);
});

test('once TCP is connected, there is more time for the TLS handshake', async () => {
  const clock = new ManualClock();
  const states: ClientState[] = [];
  let reach: () => void = () => assert.fail('not connecting');
  const connector = {
    ...{ authority: 'there:1', scheme: 'https' as const },
    connect: (signal: AbortSignal, onReached: () => void): Promise<ByteConnection> => {
      reach = onReached;
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('given up'))));
    },
  };
  const deps = { runtime: createRuntime(clock), connector, onState: (state: ClientState) => void states.push(state) };
  const client = new GrpcClient(deps, { connectTimeoutMs: 100, handshakeTimeoutMs: 1_000 });
  const refused = assert.rejects(client.unary(say, EMPTY), { message: /connected, but the TLS handshake took/ });
  clock.advance(90);
  reach();
  clock.advance(990);
  assert.deepEqual(states, ['connecting']);
  clock.advance(20);
  assert.deepEqual(states, ['connecting', 'idle']);
  await refused;
  // A late call changes nothing.
  reach();
  assert.equal(clock.timers, 0);
});

test('a deadline reports the call as not sent before there is a connection, and as unknown afterwards', async () => {
  const waiting = clientWithServer({ connectTimeoutMs: 1_000 }, false);
  const unsent = failure(waiting.client.unary(say, EMPTY, { timeoutMs: 50 }));
  waiting.clock.advance(60);
  assert.deepEqual(await unsent, { code: Status.DEADLINE_EXCEEDED, delivery: 'not_sent' });

  const { client, clock, closes, settle } = clientWithServer();
  const sent = failure(client.unary(say, EMPTY, { timeoutMs: 50 }));
  await settle();
  clock.advance(60);
  await settle();
  assert.deepEqual(await sent, { code: Status.DEADLINE_EXCEEDED, delivery: 'unknown' });
  assert.equal(closes.length, 1, 'the server learns of it');
});

test('a refused stream was not sent; after another reset the result is unknown', async () => {
  const { client, streams, settle } = clientWithServer();
  const calls = [failure(client.unary(say, EMPTY)), failure(client.unary(say, EMPTY))];
  await settle();
  streams[0]?.reset(ErrorCode.refusedStream);
  streams[1]?.reset(ErrorCode.internalError);
  await settle();
  assert.deepEqual(await Promise.all(calls), [
    { code: Status.UNAVAILABLE, delivery: 'not_sent' },
    { code: Status.INTERNAL, delivery: 'unknown' },
  ]);
});

test('after a lost connection the results of its calls are unknown, and the next call connects again', async () => {
  const { client, servers, streams, states, settle } = clientWithServer();
  const call = failure(client.unary(say, EMPTY));
  await settle();
  servers[0]?.abort(ErrorCode.internalError, 'gone');
  await settle();
  assert.equal((await call).delivery, 'unknown');
  const next = client.unary(say, EMPTY);
  await settle();
  answer(streams[1]);
  await settle();
  assert.deepEqual(await next, EMPTY);
  assert.deepEqual(states, ['connecting', 'ready', 'idle', 'connecting', 'ready']);
});

test('after a GOAWAY current calls finish, and new ones use another connection', async () => {
  const { client, servers, streams, states, settle } = clientWithServer();
  const old = client.unary(say, EMPTY);
  await settle();
  servers[0]?.drain();
  await settle();
  assert.deepEqual(states.at(-1), 'idle');
  const fresh = client.unary(say, EMPTY);
  await settle();
  assert.equal(servers.length, 2);
  for (const stream of streams) answer(stream);
  await settle();
  assert.deepEqual(await Promise.all([old, fresh]), [EMPTY, EMPTY]);
});

test('calls above the limit of streams wait in order; above waitingCallsMax they fail as not sent', async () => {
  const { client, streams, settle } = clientWithServer({ waitingCallsMax: 2 });
  client.connect();
  await settle();
  const calls = Array.from({ length: 4 }, () => client.unary(say, EMPTY));
  const refused = failure(client.unary(say, EMPTY));
  await settle();
  assert.equal(streams.length, 2);
  assert.deepEqual(await refused, { code: Status.RESOURCE_EXHAUSTED, delivery: 'not_sent' });
  for (const stream of streams.slice(0, 2)) answer(stream);
  await settle();
  for (const stream of streams.slice(2, 4)) answer(stream);
  await settle();
  assert.equal((await Promise.all(calls)).length, 4);
});

test('a cancelled call frees its stream for one that waits', async () => {
  const { client, streams, settle } = clientWithServer({});
  const abort = new AbortController();
  const cancelled = Array.from({ length: 2 }, () => failure(client.unary(say, EMPTY, { signal: abort.signal })));
  const waiting = client.unary(say, EMPTY);
  await settle();
  assert.equal(streams.length, 2);
  abort.abort();
  await Promise.all(cancelled);
  await settle();
  answer(streams[2]);
  await settle();
  assert.deepEqual(await waiting, EMPTY);
});

test('keepalive closes a connection that no longer answers while there are calls', async () => {
  const { client, clock, settle, loseBytes, states } = clientWithServer({
    keepaliveMs: 1_000,
    http2: { pingTimeoutMs: 500 },
  });
  const call = failure(client.unary(say, EMPTY));
  await settle();
  for (let seconds = 0; seconds < 3; seconds += 1) {
    clock.advance(1_100);
    await settle();
  }
  assert.deepEqual(states.at(-1), 'ready');
  loseBytes();
  for (let seconds = 0; seconds < 3; seconds += 1) {
    clock.advance(1_100);
    await settle();
  }
  assert.deepEqual(await call, { code: Status.UNAVAILABLE, delivery: 'unknown' });
  assert.deepEqual(states.at(-1), 'idle');
});

/** A connection with one call that stays open, and one that has just timed out because nothing arrives any more. */
async function afterSilentCall() {
  const rig = clientWithServer({ keepaliveMs: 5_000 });
  const { client, pass, loseBytes } = rig;
  const open = client.unary(say, EMPTY);
  await pass(0);
  loseBytes();
  const silent = failure(client.unary(say, EMPTY, { timeoutMs: 500 }));
  await pass(500);
  assert.deepEqual(await silent, { code: Status.DEADLINE_EXCEEDED, delivery: 'unknown' });
  return { ...rig, open };
}

test('after a call without any answer, the next takes a new connection, and the old one is closed', async () => {
  const { client, streams, servers, pass, open } = await afterSilentCall();
  const [lost, next] = [failure(open), client.unary(say, EMPTY)];
  await pass(100);
  assert.deepEqual([servers.length, streams.length, client.state], [2, 2, 'ready']);
  answer(streams[1]);
  await pass(1_000);
  assert.deepEqual([await next, await lost], [EMPTY, { code: Status.UNAVAILABLE, delivery: 'unknown' }]);
});

for (const [slowMs, connections] of [
  [99, 1],
  [500, 2],
] as const) {
  test(`a connection that answers its check after ${slowMs} ms loses no call`, async () => {
    const { client, streams, servers, ends, pass, open } = await afterSilentCall();
    const next = client.unary(say, EMPTY);
    await pass(slowMs);
    ends[0]?.resume();
    await pass(60_000);
    for (const stream of streams) answer(stream);
    await pass(0);
    assert.deepEqual([await open, await next, servers.length], [EMPTY, EMPTY, connections]);
  });
}

for (const [isForgotten, connections] of [
  [false, 1],
  [true, 2],
] as const) {
  test(`a call after a long pause is sent once, on a connection that works (forgotten: ${isForgotten})`, async () => {
    const { client, streams, servers, pass, loseBytes } = clientWithServer({ keepaliveMs: 5_000 });
    client.connect();
    await pass(10_001);
    if (isForgotten) loseBytes();
    const call = client.unary(say, EMPTY);
    await pass(100);
    assert.deepEqual([streams.length, servers.length], [1, connections]);
    answer(streams[0]);
    await pass(0);
    assert.deepEqual(await call, EMPTY);
  });
}

test('cancelling many calls before their answer moves to a new connection, and costs no other call', async () => {
  const { client, clock, streams, servers, settle } = clientWithServer();
  const open = client.unary(say, EMPTY);
  await settle();
  for (let count = 0; count < 1_200; count += 1) {
    const abort = new AbortController();
    const call = failure(client.unary(say, EMPTY, { signal: abort.signal }));
    if (client.state !== 'ready') await settle();
    clock.settle();
    abort.abort();
    assert.deepEqual(await call, { code: Status.CANCELLED, delivery: 'unknown' });
  }
  answer(streams[0]);
  await settle();
  assert.deepEqual([await open, servers.length], [EMPTY, 3]);
});

test('a closed client accepts no calls; destroy ends the current ones', async () => {
  const { client, settle, states } = clientWithServer();
  const call = failure(client.unary(say, EMPTY));
  await settle();
  const closed = client.destroy();
  await settle();
  await closed;
  assert.equal((await call).delivery, 'unknown');
  assert.deepEqual(await failure(client.unary(say, EMPTY)), { code: Status.UNAVAILABLE, delivery: 'not_sent' });
  assert.equal(states.at(-1), 'closed');
});

test('invalid responses are errors', async () => {
  const cases: [(stream: Http2Stream) => void, number, string][] = [
    [(stream) => stream.sendHeaders([':status', '503'], true), Status.UNAVAILABLE, 'unknown'],
    [(stream) => stream.sendHeaders([':status', '200', 'content-type', 'text/html'], false), Status.UNKNOWN, 'unknown'],
    [
      (stream) => stream.sendHeaders([':status', '200', 'content-type', 'application/grpc', 'grpc-status', '0'], true),
      Status.UNIMPLEMENTED,
      'unknown',
    ],
    [
      (stream) => {
        stream.sendHeaders([':status', '200', 'content-type', 'application/grpc'], false);
        stream.sendData(new Uint8Array(10), false);
        stream.sendHeaders(['grpc-status', '0'], true);
      },
      Status.UNIMPLEMENTED,
      'unknown',
    ],
  ];
  for (const [respond, code, delivery] of cases) {
    const { client, streams, settle } = clientWithServer();
    const call = failure(client.unary(say, EMPTY));
    await settle();
    for (const stream of streams) respond(stream);
    await settle();
    assert.deepEqual(await call, { code, delivery });
  }
});

test('flush() writes the requests of a turn before its end, and later ones still follow', async () => {
  const { client, streams, ends, settle } = clientWithServer();
  client.connect();
  await settle();
  const written = (): number => ends[0]?.peer?.writtenBytes ?? 0;
  const before = written();
  const first = client.unary(say, new Uint8Array(5_000));
  assert.equal(written(), before);
  client.flush();
  assert.ok(written() > before + 5_000);
  const second = client.unary(say, EMPTY);
  await settle();
  streams.forEach(answer);
  await settle();
  assert.deepEqual(
    (await Promise.all([first, second])).map(({ length }) => length),
    [0, 0],
  );
});

test('extraMs does not keep a call waiting for a server that hangs behind a proxy that still sends', async () => {
  const { client, servers, pass } = clientWithServer();
  const codes: unknown[] = [];
  for (let calls = 0; calls < 2; calls += 1)
    client.unary(say, EMPTY, { timeoutMs: 3_000, extraMs: 7_000 }).catch((error: CallError) => codes.push(error.code));
  await pass(2_990);
  void servers[0]?.ping();
  await pass(5);
  assert.deepEqual(codes, []);
  for (let turns = 0; turns < 10; turns += 1) await pass(2);
  assert.deepEqual(codes, [Status.DEADLINE_EXCEEDED, Status.DEADLINE_EXCEEDED]);
});

test('extraMs ends a call whose request has stopped halfway, although the connection is busy', async () => {
  const { client, servers, pass } = clientWithServer();
  let code: unknown;
  const call = client.unary(say, new Uint8Array(500_000), { timeoutMs: 3_000, extraMs: 60_000 });
  call.catch((error: CallError) => (code = error.code));
  for (let turns = 0; turns < 65; turns += 1) {
    void servers[0]?.ping();
    await pass(100);
  }
  assert.equal(code, Status.DEADLINE_EXCEEDED);
});
