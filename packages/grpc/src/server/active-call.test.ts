import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createRuntime } from '../base/runtime.js';
import type { Codec } from '../grpc/codec.js';
import { frameMessage } from '../grpc/message-writer.js';
import { Metadata } from '../grpc/metadata.js';
import { GrpcError, Status } from '../grpc/status.js';
import { StreamClosed } from '../http2/error-code.js';
import { FakeStream } from './testing/fake-stream.js';
import { ManualClock } from '../base/testing/manual-clock.js';
import { ActiveCall } from './active-call.js';
import { completeServerOptions } from './options.js';
import type { ServerCall } from './server-call.js';
import { bidi, clientStream, type Method, serverStream, unary } from './service.js';

const text: Codec<string> = {
  encode: (value) => Buffer.from(value),
  decode(bytes) {
    const value = Buffer.from(bytes).toString();
    if (value === 'damaged') throw new Error('not decodable');
    return value;
  },
};

const HEADERS = 'headers :status=200 content-type=application/grpc';

function callOf(method: Method, options: { timeoutMs?: number } = {}) {
  const clock = new ManualClock();
  const stream = new FakeStream();
  const errors: unknown[] = [];
  const deps = {
    runtime: createRuntime(clock),
    options: completeServerOptions({ messageBytesMax: 20 }),
    accepted: undefined,
    onError: (error: unknown) => errors.push(error),
  };
  const head = {
    path: '/t.T/M',
    method,
    timeoutMs: options.timeoutMs,
    encoding: undefined,
    acceptedEncodings: [],
    headers: [':path', '/t.T/M', 'x-who', 'me'],
  };
  const call = new ActiveCall(deps, stream, head, { peer: 'peer' });
  call.begin(false);
  return { call, stream, clock, errors, log: stream.log };
}

function message(value: string): Uint8Array {
  return frameMessage(Buffer.from(value), false);
}

const echo = unary(text, text, (value) => `${value}!`);

test('a unary call with a synchronous handler is answered before onData returns', () => {
  const { call, stream, log } = callOf(echo);
  call.onData(message('hi'), true);
  assert.deepEqual(log, [HEADERS, 'data .....hi!', 'headers grpc-status=0 end']);
  assert.equal(stream.consumedBytes, 7);
  assert.equal(call.isOver, true);
});

test('a request can arrive in pieces, with a separate end', () => {
  const { call, stream, log } = callOf(echo);
  const bytes = message('hi');
  for (const byte of bytes) call.onData(Uint8Array.of(byte), false);
  assert.deepEqual(log, []);
  call.onData(new Uint8Array(0), true);
  assert.equal(log.length, 3);
  assert.equal(stream.consumedBytes, bytes.length);
});

test('an asynchronous handler answers when it is done, with metadata before and after', async () => {
  const method = unary(text, text, async (value, call) => {
    assert.equal(call.metadata.get('x-who'), 'me');
    call.sendMetadata(new Metadata().set('x-early', '1'));
    call.setTrailer(new Metadata().set('x-late', '2'));
    await turn();
    return value;
  });
  const { call, log } = callOf(method);
  call.onData(message('hi'), true);
  assert.deepEqual(log, [`${HEADERS} x-early=1`]);
  await turn();
  await turn();
  assert.deepEqual(log.slice(1), ['data .....hi', 'headers grpc-status=0 x-late=2 end']);
});

test('errors become a status without other headers: a GrpcError keeps its code, others are UNKNOWN and logged', async () => {
  const known = new GrpcError(Status.NOT_FOUND, 'no such thing', { details: Buffer.from('abc') });
  const bug = new Error('secret');
  const cases: [() => string | Promise<string>, string, number][] = [
    [() => raise(known), 'grpc-status=5 grpc-message=no such thing grpc-status-details-bin=YWJj', 0],
    [() => Promise.reject(known), 'grpc-status=5 grpc-message=no such thing grpc-status-details-bin=YWJj', 0],
    [() => raise(bug), 'grpc-status=2 grpc-message=the handler failed unexpectedly', 1],
    [() => Promise.reject(bug), 'grpc-status=2 grpc-message=the handler failed unexpectedly', 1],
  ];
  for (const [handle, expected, logged] of cases) {
    const { call, log, errors } = callOf(unary(text, text, handle));
    call.onData(message('hi'), true);
    await turn();
    assert.deepEqual(log, [`${HEADERS} ${expected} end`]);
    assert.equal(errors.length, logged);
  }
});

test('a bug in any kind of handler is UNKNOWN, in a codec INTERNAL', async () => {
  const bug = new Error('secret');
  const unencodable: Codec<string> = { ...text, encode: () => raise(bug) };
  const handler = 'grpc-status=2 grpc-message=the handler failed unexpectedly';
  const codec = 'grpc-status=13 grpc-message=bug in the server: it ran the call, but could not encode the response';
  const cases: [string, Method, string][] = [
    ['server stream', serverStream(text, text, () => raise(bug)), handler],
    ['iterator', serverStream(text, text, () => throwing(bug)), handler],
    ['async iterator', serverStream(text, text, () => throwingLater(bug)), handler],
    ['client stream', clientStream(text, text, () => Promise.reject(bug)), handler],
    ['bidi', bidi(text, text, () => throwingLater(bug)), handler],
    ['unary codec', unary(text, unencodable, (value) => value), codec],
    ['async unary codec', unary(text, unencodable, async (value) => value), codec],
    ['stream codec', serverStream(text, unencodable, () => ['a', 'b']), codec],
    ['async stream codec', bidi(text, unencodable, (requests) => requests), codec],
  ];
  for (const [name, method, expected] of cases) {
    const { call, log, errors } = callOf(method);
    call.onData(message('hi'), true);
    await turn();
    await turn();
    // A stream of requests is answered before its end was read, so the rest of it is refused.
    assert.deepEqual(log.slice(0, 1), [`${HEADERS} ${expected} end`], name);
    assert.deepEqual(errors, [bug], name);
  }
});

test('requests that violate the rules of unary calls are refused', () => {
  const cases: [Uint8Array, string][] = [
    [new Uint8Array(0), 'grpc-status=12 grpc-message=the client sent no message; this method takes one'],
    [
      Buffer.concat([message('a'), message('b')]),
      'grpc-status=12 grpc-message=the client sent more than one message; this method takes one',
    ],
    [message('x'.repeat(21)), 'grpc-status=8 grpc-message=message of 21 bytes is over the limit of 20'],
    [message('damaged'), 'grpc-status=13 grpc-message=the request could not be decoded'],
    [Buffer.from([1, 0, 0, 0, 0]), 'grpc-status=13 grpc-message=compressed message without a grpc-encoding header'],
  ];
  for (const [bytes, expected] of cases) {
    const { call, log, stream } = callOf(echo);
    call.onData(bytes, true);
    assert.deepEqual(log, [`${HEADERS} ${expected} end`]);
    assert.equal(stream.consumedBytes, bytes.length);
  }
});

test('the deadline ends a call and aborts its signal, and a later response is dropped', async () => {
  let seen: ServerCall | undefined;
  const method = unary(text, text, async (value, call) => {
    seen = call;
    assert.equal(call.signal.aborted, false);
    await turn();
    return value;
  });
  const { call, clock, log } = callOf(method, { timeoutMs: 50 });
  call.onData(message('hi'), true);
  clock.advance(49);
  assert.deepEqual(log, []);
  clock.advance(2);
  assert.match(log[0] ?? '', /grpc-status=4 grpc-message=the deadline/);
  assert.equal(seen?.signal.reason.code, Status.DEADLINE_EXCEEDED);
  await turn();
  await turn();
  assert.equal(log.length, 1);
});

test('a deadline ends a call even if its request has not arrived', () => {
  const { clock, log } = callOf(echo, { timeoutMs: 50 });
  clock.advance(60);
  assert.match(log[0] ?? '', /grpc-status=4/);
});

test('a signal that is first accessed after the end is already aborted', () => {
  const { call } = callOf(unary(text, text, () => new Promise<string>(() => {})));
  call.onData(message('hi'), true);
  call.onClose(new StreamClosed(8, 'reset'));
  assert.equal(call.signal.aborted, true);
  assert.equal(call.signal.reason.code, Status.CANCELLED);
});

test('listeners hear of an abort once, also those that come after it', () => {
  const { call } = callOf(unary(text, text, () => new Promise<string>(() => {})));
  const heard: string[] = [];
  call.onData(message('hi'), true);
  for (const name of ['first', 'second']) call.onAbort(() => heard.push(name));
  assert.equal(heard.length, 0);
  call.onClose(new StreamClosed(8, 'reset'));
  call.onAbort(() => heard.push('late'));
  assert.deepEqual(heard, ['first', 'second', 'late']);
});

test('a stream of responses stops when the client stops reading or disconnects', async () => {
  const made: number[] = [];
  const method = serverStream(text, text, async function* () {
    try {
      for (let at = 0; at < 100; at += 1) {
        made.push(at);
        yield String(at);
      }
    } finally {
      made.push(-1);
    }
  });
  const { call, stream, log } = callOf(method);
  stream.isWritable = false;
  call.onData(message('go'), true);
  await turn();
  assert.deepEqual(made, [0]);
  call.onWritable();
  await turn();
  assert.deepEqual(made, [0, 1]);
  call.onClose(new StreamClosed(8, 'reset'));
  await turn();
  assert.deepEqual(made, [0, 1, -1]);
  assert.deepEqual(log, [HEADERS, 'data .....0', 'data .....1']);
});

test('an array of responses is sent within the turn', () => {
  const { call, log } = callOf(serverStream(text, text, (value) => [value, value]));
  call.onData(message('a'), true);
  assert.deepEqual(log, [HEADERS, 'data .....a', 'data .....a', 'headers grpc-status=0 end']);
});

test('requests in a stream use up window until they are read, and the response can come before their end', async () => {
  const method = clientStream(text, text, async (requests) => {
    const read: string[] = [];
    for await (const each of requests) {
      read.push(each);
      if (each === 'last') break;
    }
    return read.join();
  });
  const { call, stream, log } = callOf(method);
  call.onData(Buffer.concat([message('a'), message('last'), message('more')]), false);
  await turn();
  assert.deepEqual(log, [HEADERS, 'data .....a,last', 'headers grpc-status=0 end', 'reset 0']);
  call.onData(message('late'), true);
  assert.equal(stream.consumedBytes, 6 + 9 + 9 + 9);
});

test('both directions of a stream are independent', async () => {
  const method = bidi(text, text, async function* (requests) {
    yield 'hello';
    for await (const each of requests) yield each.toUpperCase();
  });
  const { call, log } = callOf(method);
  await turn();
  assert.deepEqual(log, [HEADERS, 'data .....hello']);
  call.onData(message('a'), false);
  await turn();
  assert.deepEqual(log.slice(2), ['data .....A']);
  call.onData(message('b'), true);
  await turn();
  assert.deepEqual(log.slice(3), ['data .....B', 'headers grpc-status=0 end']);
});

test('an error after the first message is sent in the trailers', async () => {
  const method = serverStream(text, text, function* () {
    yield 'a';
    throw new GrpcError(Status.ABORTED, 'half way: 50%');
  });
  const { call, log } = callOf(method);
  call.onData(message('go'), true);
  assert.deepEqual(log, [HEADERS, 'data .....a', 'headers grpc-status=10 grpc-message=half way: 50%25 end']);
});

test('a reader of requests is told that its call has ended', async () => {
  const seen: unknown[] = [];
  const method = bidi(text, text, async function* (requests) {
    yield 'a';
    try {
      for await (const _ of requests);
    } catch (error) {
      seen.push(error);
      throw error;
    }
  });
  const { call } = callOf(method);
  await turn();
  call.onClose(new StreamClosed(8, 'reset'));
  await turn();
  assert.ok(seen[0] instanceof GrpcError && seen[0].code === Status.CANCELLED);
});

function raise(error: Error): never {
  throw error;
}

function throwing(error: Error): Iterable<string> {
  return { [Symbol.iterator]: () => ({ next: () => raise(error) }) };
}

function throwingLater(error: Error): AsyncIterable<string> {
  return { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };
}

test('an endless stream keeps neither its request in memory nor the chunk that contained it', async () => {
  let request: WeakRef<object> | undefined;
  const codec: Codec<{ readonly bytes: Uint8Array }> = { encode: ({ bytes }) => bytes, decode: (bytes) => ({ bytes }) };
  const method = serverStream(codec, text, (asked) => {
    request = new WeakRef(asked);
    return (async function* () {
      yield 'begun';
      await new Promise(() => undefined);
    })();
  });
  const { call, log } = callOf(method);
  call.onData(message('hi'), true);
  await turn();
  assert.deepEqual(log, [HEADERS, 'data .....begun']);
  setFlagsFromString('--expose-gc');
  const collect: unknown = runInNewContext('gc');
  assert.ok(typeof collect === 'function');
  collect();
  assert.equal(request?.deref(), undefined);
  call.onClose(undefined);
});
