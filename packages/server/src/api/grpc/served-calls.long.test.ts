/** Two-way streams and a service's own errors, with @grpc/grpc-js as the client. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { type CallOptions, Client, credentials, Metadata } from '@grpc/grpc-js';
import { createRuntime, GrpcError, GrpcListener, GrpcServer, Status } from '@kvorum/grpc';
import { historyIdHeader, type Init, KvorumError } from '@kvorum/protocol';
import { decodeSetRequest, encodeSetRequest, type SetRequest } from '@kvorum/protocol/kvorum/v1/write.js';
import { createNodeMetrics, grpcMethodMetrics, grpcStatusNames } from '../../env/node-metrics.js';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { noChecks } from '../../service/authorizer.js';
import { defaultLimits } from '../../service/request-limits.js';
import { operations } from '../../service/operations/operations.js';
import { FakeNodeInfo } from '../../service/testing/fake-node-info.js';
import { startGatedNode } from '../../service/testing/gated-node.js';
import { CallTracer } from '../tracing/call-tracer.js';
import { registerTracing } from '../tracing/testing/test-tracing.js';
import { type ErrorMapping, type MethodCall, serviceRows } from './method-row.js';
import { ServedCalls } from './served-calls.js';

type Chat = (requests: AsyncIterable<SetRequest>, call: MethodCall) => AsyncIterable<Init<SetRequest>>;

const codec = { encode: encodeSetRequest, decode: decodeSetRequest };
const methods = {
  chat: { path: '/test.Echo/Chat', kind: 'bidi', request: codec, response: codec },
  ping: { path: '/test.Echo/Ping', kind: 'unary', request: codec, response: codec },
} as const;
const ownErrors: ErrorMapping = ({ code }) =>
  new GrpcError(code === 'STOPPED' ? Status.UNAVAILABLE : Status.ABORTED, `echo: ${code}`);

const LARGE_BYTES = 16 * 1024;
/** Together much more than the windows and buffers of a connection. */
const MANY = 2_000;
const message = (key: string, value = new Uint8Array()) => encodeSetRequest({ key: Buffer.from(key), value });
const keyOf = (bytes: Uint8Array): string => Buffer.from(decodeSetRequest(bytes).key).toString();
const same = (bytes: Uint8Array): Buffer => Buffer.from(bytes);

async function* echo(requests: AsyncIterable<SetRequest>): AsyncGenerator<SetRequest> {
  yield* requests;
}

/** A server whose method `Chat` is `chat`. `Ping` fails if its request has a key. */
async function start(t: TestContext, chat: Chat) {
  const tracing = registerTracing(t);
  const tracer = new CallTracer('1');
  const node = await startGatedNode();
  const { clock } = createRealEnv({ log: silentLog });
  const logged: string[] = [];
  const log = { ...silentLog, error: (text: string) => void logged.push(text) };
  const metrics = createNodeMetrics().grpc;
  const deps = { authorizer: noChecks, limits: defaultLimits, info: new FakeNodeInfo(), clock, log, metrics, tracer };
  const calls = new ServedCalls(
    { ...deps, execute: (operation, ...rest) => tracer.inside(operation.name, () => node.execute(operation, ...rest)) },
    'remote',
  );
  const rows = serviceRows(methods, ownErrors, {
    chat: { access: 'open', answer: chat },
    ping: {
      access: 'open',
      answer: ({ key }) => (key.length === 0 ? {} : Promise.reject(new KvorumError('KEY_NOT_FOUND', 'no key'))),
    },
  });
  const runtime = createRuntime({
    now: () => clock.nowMs(),
    setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
    endOfTurn: (run) => clock.defer(run),
  });
  const server = new GrpcServer({ runtime, services: new Map(rows.map((row) => [row.path, calls.serve(row)])) });
  const listener = new GrpcListener({ runtime, server }, { port: 0 });
  const { port } = await listener.start();
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
  t.after(async () => {
    client.close();
    await Promise.all([listener.close(), server.destroy(), node.close()]);
    runtime.timers.close();
  });
  const open = (metadata = new Metadata(), options: CallOptions = {}) => {
    const stream = client.makeBidiStreamRequest(methods.chat.path, same, same, metadata, options);
    // The status says the same as the error.
    stream.on('error', () => undefined);
    const status = new Promise((resolve) => stream.on('status', ({ code, details }) => resolve([code, details])));
    return { stream, status };
  };
  const ping = (request: Uint8Array) =>
    new Promise((resolve) =>
      client.makeUnaryRequest(methods.ping.path, same, same, request, (error) =>
        resolve([error?.code, error?.details]),
      ),
    );
  /** The statuses that `Chat` was counted with, once no call is open. */
  const counted = async (): Promise<string[]> => {
    while (metrics.openCalls > 0) await turn();
    const { answers } = grpcMethodMetrics(metrics, 'Chat');
    return grpcStatusNames.flatMap((name, code) => new Array<string>(answers[code] ?? 0).fill(name));
  };
  /** The value, once it has stayed the same for 20 round trips. */
  const settled = async (value: () => number): Promise<number> => {
    for (;;) {
      const before = value();
      for (let trip = 0; trip < 20; trip += 1) await ping(message(''));
      if (value() === before) return before;
    }
  };
  const spans = () => tracing.ended.map(({ name, attributes }) => [name, attributes['rpc.response.status_code']]);
  return { node, port, calls, metrics, tracing, logged, open, ping, counted, settled, spans };
}

test('a two-way stream answers while the client still sends, with one count and one span', async (t) => {
  const { node, metrics, tracing, open, counted, spans } = await start(t, async function* (requests, call) {
    for await (const { keyspace, key, value } of requests) {
      await call.execute(operations.put, keyspace, { key, value, options: {} });
      yield { key };
    }
  });
  const { stream, status } = open();
  for (const key of ['a', 'b']) {
    stream.write(message(key));
    assert.equal(keyOf((await once(stream, 'data'))[0]), key);
    assert.equal(metrics.openCalls, 1);
  }
  stream.end();
  assert.deepEqual(await status, [Status.OK, '']);
  assert.equal((await node.kv.count()).count, 2);
  assert.deepEqual(await counted(), ['OK']);
  assert.deepEqual(spans(), [
    ['put', undefined],
    ['put', undefined],
    ['test.Echo/Chat', 'OK'],
  ]);
  const [first, second, chat] = tracing.ended;
  assert.deepEqual([first?.parent, second?.parent], [chat?.spanContext(), chat?.spanContext()]);
});

test('responses are made only as fast as the client reads them', async (t) => {
  let made = 0;
  const { open, settled } = await start(t, async function* () {
    for (; made < MANY; made += 1) yield { value: new Uint8Array(LARGE_BYTES) };
  });
  const { stream, status } = open();
  await once(stream, 'readable');
  assert.ok((await settled(() => made)) < MANY / 4, `${made} responses`);
  assert.equal((await stream.toArray()).length, MANY);
  assert.deepEqual(await status, [Status.OK, '']);
});

test('a client can send only as fast as the method reads, and waiting requests keep their bytes', async (t) => {
  const { promise: mayRead, resolve: read } = Promise.withResolvers<void>();
  const { open, settled } = await start(t, async function* (requests) {
    await mayRead;
    for await (const { key } of requests) yield { key };
  });
  const { stream } = open();
  const keys = Array.from({ length: MANY }, (_, at) => `key ${at}`);
  let sent = 0;
  for (const [at, key] of keys.entries()) {
    stream.write(message(key, new Uint8Array(at % 2 === 0 ? 1 : LARGE_BYTES)), () => {
      sent += 1;
    });
  }
  stream.end();
  assert.ok((await settled(() => sent)) < MANY / 4, `${sent} requests`);
  read();
  assert.deepEqual((await stream.toArray()).map(keyOf), keys);
});

test('a cancelled stream is closed and counted, whether it waits for room or for other things', async (t) => {
  const closed = new Set<string>();
  const { logged, open, counted, settled, spans } = await start(t, async function* (requests, call) {
    for await (const { key } of requests) {
      const name = Buffer.from(key).toString();
      call.onClose(() => closed.add(name));
      do yield { value: new Uint8Array(LARGE_BYTES) };
      while (name === 'endless');
      await new Promise<void>((resolve) => call.onClose(resolve));
    }
  });
  for (const name of ['idle', 'endless']) {
    const { stream } = open();
    stream.end(message(name));
    await once(stream, 'readable');
    await settled(() => stream.readableLength);
    stream.cancel();
  }
  // As with Watch, a stream that has sent all that it had counts as OK.
  assert.deepEqual(await counted(), ['OK', 'CANCELLED']);
  assert.deepEqual([...closed], ['idle', 'endless']);
  const statuses = spans().flatMap(([name, status]) => (name === 'test.Echo/Chat' ? [status] : []));
  assert.deepEqual(statuses, ['CANCELLED', 'CANCELLED']);
  assert.deepEqual(logged, []);
});

test('a stream ends at its deadline', async (t) => {
  const { logged, open, ping, counted } = await start(t, echo);
  await ping(message(''));
  const metadata = new Metadata();
  // Without the client's own timer, which would cancel the call at the same moment.
  metadata.set('grpc-timeout', '20m');
  assert.deepEqual(await open(metadata).status, [Status.DEADLINE_EXCEEDED, 'the deadline of the call has passed']);
  assert.deepEqual([await counted(), logged], [['DEADLINE_EXCEEDED'], []]);
});

test('a stop ends all two-way streams with STOPPED: reading, waiting for other things, or opened later', async (t) => {
  const { calls, open, counted } = await start(t, async function* (requests, call) {
    yield* requests;
    yield {};
    await new Promise<void>((resolve) => call.onClose(resolve));
  });
  const [reading, waiting] = [open(), open()];
  reading.stream.write(message('a'));
  waiting.stream.end();
  await Promise.all([once(reading.stream, 'data'), once(waiting.stream, 'data')]);
  calls.stop();
  const later = open();
  later.stream.resume();
  for (const { status } of [reading, waiting, later])
    assert.deepEqual(await status, [Status.UNAVAILABLE, 'echo: STOPPED']);
  assert.deepEqual(await counted(), ['UNAVAILABLE', 'UNAVAILABLE', 'UNAVAILABLE']);
  assert.equal(calls.closers.size, 0);
});

test("all errors get their service's mapping, and only bugs are logged", async (t) => {
  const { logged, open, ping, counted } = await start(t, async function* (requests, call) {
    for await (const { keyspace, key } of requests) {
      if (key.length === 0) throw new TypeError('a bug');
      await call.execute(operations.get, keyspace, { key, options: {} });
      yield {};
    }
  });
  assert.deepEqual(await ping(message('k')), [Status.ABORTED, 'echo: KEY_NOT_FOUND']);
  assert.deepEqual(await ping(Uint8Array.of(0x0a, 9)), [Status.ABORTED, 'echo: INVALID_ARGUMENT']);
  const otherHistory = new Metadata();
  otherHistory.set(historyIdHeader, 'x');
  for (const [request, code, metadata] of [
    [encodeSetRequest({ key: Buffer.from('k'), keyspace: 'other' }), 'KEYSPACE_NOT_FOUND', undefined],
    [Uint8Array.of(0x0a, 9), 'INVALID_ARGUMENT', undefined],
    [message('k'), 'INVALID_ARGUMENT', otherHistory],
    [message(''), 'INTERNAL', undefined],
  ] as const) {
    assert.deepEqual(logged, []);
    const { stream, status } = open(metadata);
    stream.resume().write(request);
    assert.deepEqual(await status, [Status.ABORTED, `echo: ${code}`]);
  }
  assert.deepEqual(await counted(), new Array(4).fill('ABORTED'));
  assert.deepEqual(logged, ['bug in kvorum, please report it: unexpected error in a call']);
});

test('invalid binary metadata fails its call with the reason, and is not logged as a bug', async (t) => {
  const { port, logged } = await start(t, echo);
  // @grpc/grpc-js cannot send such a header.
  const session = connect(`http://127.0.0.1:${port}`);
  for (const { path } of Object.values(methods)) {
    const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', 'some-bin': '%' };
    const [status] = await once(session.request(head).end(Buffer.alloc(5)), 'response');
    assert.deepEqual(
      [Number(status['grpc-status']), decodeURIComponent(status['grpc-message'])],
      [Status.INTERNAL, 'metadata "some-bin" is not base64'],
    );
  }
  session.destroy();
  assert.deepEqual(logged, []);
});
