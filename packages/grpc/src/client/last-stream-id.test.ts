/** Both ends of a connection near the last of its 2^30 stream ids. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { createRuntime } from '../base/runtime.js';
import { ManualClock } from '../base/testing/manual-clock.js';
import { createMemoryPair, type MemoryConnection } from '../base/testing/memory-connection.js';
import { bytesCodec } from '../grpc/codec.js';
import { STREAM_ID_MAX } from '../http2/frame.js';
import { defaultLimits } from '../http2/http2-options.js';
import { GrpcServer } from '../server/grpc-server.js';
import { serviceTable, unary } from '../server/service.js';
import { GrpcClient } from './grpc-client.js';

const say = { path: '/echo.Echo/Say', request: bytesCodec, response: bytesCodec };
const wait = { ...say, path: '/echo.Echo/Wait' };
const HOUR_MS = 3_600_000;

/** A server, and a client whose connections each have ids for `callsLeft` calls. */
function nearTheEnd(callsLeft: number) {
  const clock = new ManualClock();
  const runtime = createRuntime(clock);
  const answers: (() => void)[] = [];
  const problems: Error[] = [];
  const ends: MemoryConnection[] = [];
  const services = serviceTable({
    'echo.Echo': {
      Say: unary(bytesCodec, bytesCodec, (message) => message),
      Wait: unary(bytesCodec, bytesCodec, (message) => new Promise((resolve) => answers.push(() => resolve(message)))),
    },
  });
  const server = new GrpcServer({ runtime, services, onConnectionError: (error) => problems.push(error) });
  const connect = async () => {
    await Promise.resolve();
    const [near, far] = createMemoryPair(clock);
    ends.push(far);
    server.accept(far);
    return near;
  };
  const client = new GrpcClient({
    runtime,
    connector: { authority: 'there:1', scheme: 'http', connect },
    firstStreamId: STREAM_ID_MAX + 2 - 2 * callsLeft,
  });
  const pass = async (ms = 0): Promise<void> => {
    clock.advance(ms);
    for (let round = 0; round < 30; round += 1) {
      await turn();
      clock.settle();
    }
  };
  /** The numbers that were answered, and the messages of errors. */
  const results: unknown[] = [];
  const call = (number: number, method = say): void => {
    client.unary(method, Uint8Array.of(number)).then(
      ([echoed]) => results.push(echoed),
      (error: Error) => results.push(error.message),
    );
  };
  return { client, server, ends, answers, problems, results, call, pass };
}

for (const callsLeft of [1, 2, 5]) {
  test(`a burst of calls goes through connections with ${callsLeft} ids left, which then close`, async () => {
    const { server, ends, problems, results, call, pass } = nearTheEnd(callsLeft);
    const numbers = Array.from({ length: 10 }, (_, at) => at);
    for (const number of numbers) call(number);
    await pass();
    assert.deepEqual(results, numbers);
    assert.deepEqual([ends.length, server.connections, problems], [10 / callsLeft, 0, []]);
  });
}

for (const hasWaited of [false, true]) {
  test(`the client needs no GOAWAY to move on, after calls that ${hasWaited ? 'waited' : 'left at once'}`, async () => {
    const { client, ends, results, call, pass } = nearTheEnd(2);
    client.connect();
    await (hasWaited ? turn() : pass());
    ends[0]?.pause();
    for (const number of [1, 2, 3]) call(number);
    await pass();
    assert.deepEqual(results, [3]);
    ends[0]?.resume();
    await pass();
    assert.deepEqual(results, [3, 1, 2]);
  });
}

test('the server sends GOAWAY when 65,536 ids are left, and not before', async () => {
  const { client, results, call, pass } = nearTheEnd(65_538);
  call(1);
  await pass();
  assert.equal(client.state, 'ready');
  call(2);
  await pass();
  assert.deepEqual([client.state, results], ['idle', [1, 2]]);
});

for (const callsLeft of [1, 100]) {
  test(`with ${callsLeft} ids left, an open call has no deadline, and its connection closes after it`, async () => {
    const { server, answers, problems, results, call, pass } = nearTheEnd(callsLeft);
    call(1, wait);
    await pass();
    await pass(HOUR_MS);
    call(2);
    await pass();
    assert.deepEqual([results, server.connections], [[2], 1]);
    answers[0]?.();
    await pass();
    assert.deepEqual([results, server.connections, problems], [[2, 1], 0, []]);
  });
}

for (const side of ['server', 'client'] as const) {
  test(`a ${side} that closes waits for the calls of a used-up connection, but only for drainTimeoutMs`, async () => {
    const { results, call, pass, ...sides } = nearTheEnd(1);
    call(1, wait);
    await pass();
    const closed = sides[side].close();
    await pass(defaultLimits.drainTimeoutMs - 1);
    assert.equal(results.length, 0);
    await pass(1);
    assert.match(String(results[0]), /^the call was interrupted/);
    await closed;
  });
}
