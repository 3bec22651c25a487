import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { Log } from '../../env/env.js';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { encodeFrame, FRAME_HEADER_BYTES, FrameType } from '../frame.js';
import { PeerPort } from '../peer-port.js';
import { HandWorked } from '../testing/by-hand.js';
import { Cluster, turn } from '../testing/cluster.js';
import { identityOf, makeNode } from '../testing/rig.js';
import { ProtocolError } from '../wire.js';
import { CALL_BODY_BYTES_MAX, decodeCall, decodeCallFailure, encodeCall, encodeCallFailure } from './call-codec.js';
import { type CallHandler, CALLS_MAX } from './call-host.js';
import { CallListener } from './call-listener.js';
import { callPeer } from './call-peer.js';
import { PeerCallError } from './peer-call-error.js';

const SECOND_NODE = { host: 'n2', port: 2380 };
const echo: CallHandler = (name, body) => Promise.resolve(Buffer.concat([Buffer.from(`${name}:`), body]));

/** A process at n2 that answers calls and is not a node yet. */
async function listen(cluster: Cluster, onCall: CallHandler, log: Log = silentLog) {
  const port = await PeerPort.open(cluster.network.host('n2'), SECOND_NODE);
  return { port, listener: new CallListener({ env: { clock: cluster.clock, log }, port, onCall }) };
}

/** A call from n1, and its result after some time: the response as text, or the error's code. */
function call(cluster: Cluster, name: string, body = new Uint8Array(0), timeoutMs = 1000) {
  const env = { clock: cluster.clock, network: cluster.network.host('n1') };
  const state: { outcome?: string; error?: PeerCallError } = {};
  callPeer(env, SECOND_NODE, { name, body }, timeoutMs).then(
    (answer) => {
      state.outcome = Buffer.from(answer).toString();
    },
    (error: unknown) => {
      assert.ok(error instanceof PeerCallError, String(error));
      state.outcome = error.code;
      state.error = error;
    },
  );
  return state;
}

test('a call over real sockets: the largest request and the largest answer, before the node has connected to others', async () => {
  const env = createRealEnv({ log: silentLog });
  const loopback = { host: '127.0.0.1', port: 0 };
  const remotes: string[] = [];
  const node = makeNode(env, identityOf(1), new Map([[2, undefined]]), { listen: loopback }, undefined, {
    onCall: (name, body, remote) => {
      remotes.push(`${name} from ${remote.split(':')[0]}`);
      return Promise.resolve(body.map((byte) => byte + 1));
    },
  });
  const address = await node.transport.start(node.handler);
  assert.equal(node.transport.isFormed, false);
  const body = new Uint8Array(CALL_BODY_BYTES_MAX).map((_, n) => n);
  const answer = await callPeer(env, address, { name: 'add', body }, 5000);
  assert.ok(Buffer.from(answer).equals(body.map((byte) => byte + 1)));
  assert.deepEqual(remotes, ['add from 127.0.0.1']);
  await node.transport.close();
});

test('the port passes from a listener to the transport without a gap', async () => {
  const cluster = new Cluster(2);
  const release: (() => void)[] = [];
  const { port, listener } = await listen(cluster, async (name, body) => {
    if (name === 'slow') await new Promise<void>((resolve) => release.push(resolve));
    return echo(name, body, '');
  });
  const one = await cluster.start(1);
  const slow = call(cluster, 'slow');
  const early = call(cluster, 'early');
  await cluster.pass(100);
  assert.equal(early.outcome, 'early:');
  assert.equal(one.handler.refusals[0]?.refusal.reason, 'notReady');
  const two = cluster.make(
    2,
    identityOf(2),
    undefined,
    {},
    { port, onCall: (name) => echo(`transport ${name}`, NO_BYTES, '') },
  );
  await two.transport.start(two.handler);
  const closing = listener.close();
  const late = call(cluster, 'late');
  await cluster.pass(100);
  assert.equal(late.outcome, 'transport late:');
  release.forEach((go) => go());
  await cluster.pass(100);
  assert.equal(slow.outcome, 'slow:');
  await closing;
  await cluster.pass(1500);
  assert.ok(one.transport.isConnected(2));
  const end = two.transport.close();
  await cluster.pass(20);
  await end;
  const after = call(cluster, 'after');
  await cluster.pass(20);
  assert.equal(after.outcome, 'UNREACHABLE');
});

test('the caller gets an error as it was thrown; internal errors stay in the log', async () => {
  const cluster = new Cluster(2);
  const logged: unknown[] = [];
  const log = { ...silentLog, error: (...line: unknown[]) => logged.push(line) };
  const failures: Record<string, () => Promise<Uint8Array>> = {
    refused: () => Promise.reject(new PeerCallError('NO_QUORUM', `ask later${'é'.repeat(2000)}`, true)),
    final: () => Promise.reject(new PeerCallError('WRONG_NAME', 'a\n\u001bb', false)),
    broken: () => Promise.reject(new Error('secret path /data')),
    noCode: () => Promise.reject(new PeerCallError('no code', '', false)),
    huge: () => Promise.resolve(new Uint8Array(CALL_BODY_BYTES_MAX + 1)),
  };
  await listen(cluster, (name) => failures[name]?.() ?? Promise.reject(new Error('none')), log);
  const outcomes: unknown[] = [];
  for (const name of Object.keys(failures)) {
    const { error } = await passed(cluster, call(cluster, name));
    outcomes.push([error?.code, error?.retryable, error?.message.slice(0, 9)]);
  }
  assert.deepEqual(outcomes, [
    ['NO_QUORUM', true, 'ask later'],
    ['WRONG_NAME', false, 'a  b'],
    ['INTERNAL', true, 'unexpecte'],
    ['INTERNAL', false, ''],
    ['TOO_LARGE', false, 'the answe'],
  ]);
  assert.equal(logged.length, 1);
  assert.match(JSON.stringify(logged), /broken.*secret path/);
});

test("the transport's own errors of a call", async () => {
  const cluster = new Cluster(2);
  assert.equal((await passed(cluster, call(cluster, 'x'))).outcome, 'UNREACHABLE');
  assert.equal(
    (await passed(cluster, call(cluster, 'x', new Uint8Array(CALL_BODY_BYTES_MAX + 1)))).outcome,
    'TOO_LARGE',
  );
  const two = await cluster.start(2);
  assert.equal((await passed(cluster, call(cluster, 'x'))).outcome, 'UNKNOWN_CALL');
  await cluster.kill(2, two);
  // Like a process of a release without calls, which does not know the first frame.
  const old = await cluster.network.host('n2').listen(SECOND_NODE, (connection) => connection.destroy());
  assert.equal((await passed(cluster, call(cluster, 'x'))).outcome, 'CONNECTION_LOST');
  await old.close();
  const waiting: (() => void)[] = [];
  await listen(cluster, async () => {
    await new Promise<void>((resolve) => waiting.push(resolve));
    return new Uint8Array(0);
  });
  const calls = Array.from({ length: CALLS_MAX }, () => call(cluster, 'wait'));
  await cluster.pass(20);
  assert.equal((await passed(cluster, call(cluster, 'x'))).outcome, 'BUSY');
  await cluster.pass(1000);
  assert.ok(calls.every(({ outcome }) => outcome === 'TIMEOUT'));
  // The callers have disconnected, but their calls are still running.
  assert.equal((await passed(cluster, call(cluster, 'x'))).outcome, 'BUSY');
  waiting.forEach((go) => go());
  await turn();
  const next = call(cluster, 'x');
  await cluster.pass(20);
  waiting.at(-1)?.();
  assert.equal((await passed(cluster, next)).outcome, '');
});

test('a long call works while both ends live, and ends soon when one is gone', async () => {
  const cluster = new Cluster(2);
  let answer = () => {};
  await listen(cluster, async () => {
    await new Promise<void>((resolve) => (answer = resolve));
    return Buffer.from('done');
  });
  const long = call(cluster, 'x', NO_BYTES, 60_000);
  await cluster.pass(20_000);
  answer();
  assert.equal((await passed(cluster, long)).outcome, 'done');
  const lost = call(cluster, 'x', NO_BYTES, 60_000);
  await cluster.pass(100);
  cluster.network.cut('n2', 'n1');
  await cluster.pass(3300);
  assert.equal(lost.outcome, 'CONNECTION_LOST');
});

test('callers that are slow, silent or invalid are disconnected, and do not affect others', async () => {
  const cluster = new Cluster(2);
  const asked: string[] = [];
  await listen(cluster, (name, body) => {
    asked.push(name);
    return echo(name, body, '');
  });
  const opening = encodeCall('x');
  const request = encodeFrame(FrameType.callBody, new Uint8Array(9));
  const tooLarge = new Uint8Array(FRAME_HEADER_BYTES);
  new DataView(tooLarge.buffer).setUint32(0, CALL_BODY_BYTES_MAX + 2, true);
  const cases: readonly { readonly bytes: Uint8Array; readonly closedAfterMs: number }[] = [
    { bytes: new Uint8Array(0), closedAfterMs: 5000 },
    { bytes: opening, closedAfterMs: 5000 },
    { bytes: Buffer.concat([opening, request.subarray(0, 12)]), closedAfterMs: 5000 },
    { bytes: Buffer.from('GET / HTTP/1.1\r\n\r\n'), closedAfterMs: 0 },
    { bytes: request, closedAfterMs: 0 },
    { bytes: Buffer.concat([opening, opening]), closedAfterMs: 0 },
    { bytes: Buffer.concat([opening, tooLarge]), closedAfterMs: 0 },
    { bytes: encodeCall('x'.repeat(65)), closedAfterMs: 0 },
    { bytes: encodeCall(''), closedAfterMs: 0 },
  ];
  for (const [n, { bytes, closedAfterMs }] of cases.entries()) {
    const unknownPeer = new HandWorked(await dial(cluster));
    unknownPeer.connection.write(bytes);
    await cluster.pass(Math.max(20, closedAfterMs - 300));
    assert.equal(unknownPeer.isClosed, closedAfterMs === 0, `case ${n}`);
    await cluster.pass(600);
    assert.ok(unknownPeer.isClosed, `case ${n}`);
  }
  assert.deepEqual(asked, []);
  for (let n = 0; n < CALLS_MAX; n += 1) {
    new HandWorked(await dial(cluster)).connection.write(opening);
  }
  await cluster.pass(20);
  assert.equal((await passed(cluster, call(cluster, 'y'))).outcome, 'BUSY');
  await cluster.pass(5300);
  assert.equal((await passed(cluster, call(cluster, 'y'))).outcome, 'y:');
});

test('the frames of a call, changed, cut or random, end in a value or a ProtocolError', async () => {
  const decoders = [
    { whole: encodeCall('join').subarray(FRAME_HEADER_BYTES), decode: decodeCall },
    {
      whole: encodeCallFailure(new PeerCallError('NO_QUORUM', 'later', true)).subarray(FRAME_HEADER_BYTES),
      decode: decodeCallFailure,
    },
  ];
  const survives = (read: () => unknown) => {
    try {
      read();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
    }
  };
  for (const { whole, decode } of decoders) {
    for (let at = 0; at < whole.length; at += 1) {
      assert.throws(() => decode(whole.subarray(0, at)), ProtocolError);
      for (const change of [0x01, 0x10, 0x80, 0xff]) {
        const bad = whole.slice();
        bad[at] = (bad[at] ?? 0) ^ change;
        survives(() => decode(bad));
      }
    }
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 80 }), (noise) => survives(() => decode(noise))));
    assert.ok(decode(Buffer.concat([whole, Uint8Array.of(7)])), 'a later version may append');
  }
});

const NO_BYTES = new Uint8Array(0);

function dial(cluster: Cluster) {
  return cluster.network.host('n1').connect(SECOND_NODE, 1000);
}

async function passed<T>(cluster: Cluster, state: T): Promise<T> {
  await cluster.pass(20);
  return state;
}
