import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createNodeMetrics } from '../env/node-metrics.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import type { Source } from '../service/streams.js';
import { FRAME_HEADER_BYTES, FrameType } from '../transport/frame.js';
import type { FrameLink } from '../transport/frame-link.js';
import { ByteReader, ProtocolError } from '../transport/wire.js';
import { LOCAL_OWNER } from '../service/owner.js';
import { ForwardHost, UNREAD_STREAM_MS } from './forward-host.js';
import { LocalReplicas } from './local-replicas.js';
import { type Message, readMessage, writeMessage } from './messages.js';
import { ValueWriter } from './value-codec.js';

/** A host without replicas, unless `source` stands in for their streams, and a link that notes what it is given. */
function connect(source?: Source) {
  const clock = new ManualClock();
  const replicas = new LocalReplicas(1, () => undefined);
  if (source !== undefined) replicas.run = () => Promise.resolve(source);
  const link = {
    answers: [] as string[],
    queuedBytes: 0,
    write(frame: Uint8Array): boolean {
      for (const reader = new ByteReader(frame, FRAME_HEADER_BYTES); reader.left > 0;) {
        const answer = readMessage(reader);
        link.answers.push('error' in answer ? `${answer.kind}: ${answer.error.message}` : answer.kind);
      }
      return true;
    },
  };
  const host = new ForwardHost({
    ownerIn: () => LOCAL_OWNER,
    clock,
    log: silentLog,
    replicas,
    metrics: createNodeMetrics().forwarding,
    slotsOf: (shard) => (shard === 9 ? [0, 8192] : undefined),
  });
  const handler = host.accept(link as unknown as FrameLink);
  /** Resolves with the answers that were written after these messages. */
  const send = async (...messages: Message<Uint8Array>[]): Promise<string[]> => {
    const writer = new ValueWriter('keep');
    for (const message of messages) writeMessage(writer, message);
    handler.onFrame(FrameType.forwarded, writer.take());
    await new Promise(setImmediate);
    clock.runDeferred();
    return link.answers.splice(0);
  };
  return { clock, link, handler, send };
}

function call(operation: string, request: unknown = {}, id = 1): Message<Uint8Array> {
  const writer = new ValueWriter('omit');
  writer.value(request);
  return { kind: 'call', id, shard: 2, timeoutMs: 1000, operation, request: writer.take() };
}

test('a request that cannot run here is answered, and not forwarded again', async () => {
  const { send } = connect();
  assert.deepEqual(
    await send(call('count'), call('constructor'), call('count', { limit: -1 }), call('txn', { options: {} })),
    [
      'failure: it has no replica that serves',
      'failure: its version of kvorum is too old',
      'error: limit -1 is invalid; allowed: 0 or more',
      'error: unexpected error in node 1: see the log of that node',
    ],
  );
  await assert.rejects(send({ kind: 'result', id: 1, leader: 1, value: 1 }), ProtocolError);
});

test('no answers are written while the socket is full, and those that become late are not sent', async () => {
  let closed = 0;
  const { send, link, handler, clock } = connect({ head: 1, next: assert.fail, close: () => void (closed += 1) });
  link.queuedBytes = 5_000_000;
  assert.deepEqual(await send(call('list', {}, 1)), []);
  clock.advance(1);
  assert.deepEqual(await send(call('list', {}, 2)), []);
  clock.advance(1000);
  link.queuedBytes = 0;
  handler.onDrain();
  assert.deepEqual([await send(), closed], [['failure: too many answers wait', 'result'], 1]);
});

test('a stream is closed when its caller gives up, nobody reads it, or the connection ends', async () => {
  let closed = 0;
  const source = { head: 1, next: () => new Promise(() => undefined), close: () => void (closed += 1) };
  const { send, clock, handler } = connect(source);
  await send(call('list'), { kind: 'close', id: 1 });
  assert.equal(closed, 1);
  await send(call('list', {}, 2), call('watch', {}, 3));
  await send({ kind: 'next', id: 3 });
  clock.advance(UNREAD_STREAM_MS);
  assert.equal(closed, 1);
  clock.advance(UNREAD_STREAM_MS);
  assert.equal(closed, 2);
  assert.deepEqual(await send({ kind: 'next', id: 2 }), ['failure: the stream was not read for too long']);
  handler.onClosed('gone');
  assert.equal(closed, 3);
});

test('a key of another slot is refused, and its request is not run', async () => {
  const { send } = connect({ head: 0, next: assert.fail, close: assert.fail });
  const put = (key: string) => {
    const writer = new ValueWriter('omit');
    writer.value({ key: new TextEncoder().encode(key), value: new Uint8Array(0), options: {} });
    return send({ kind: 'call', id: 1, shard: 9, timeoutMs: 100, operation: 'put', request: writer.take() });
  };
  assert.deepEqual(await put('a'), ['failure: its shard does not have slot 15495']);
});
