/** A name server that is slow, silent, or does not know the name. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { HELD_NAME, holdLookups } from '@kvorum/grpc/internal/node/testing/held-lookups.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect, createClient } from './connect.js';
import { createNodeDeps } from './node/node-deps.js';

const IN_LOOKUP = /; timed out during the DNS lookup for held\.invalid:\d+; check the name servers$/;

async function start(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  const address = node.clientAddress ?? assert.fail();
  return { address, named: address.replace('127.0.0.1', HELD_NAME), lookups: holdLookups(t) };
}

test('all attempts share one lookup, their errors name it, and its late answer is used', async (t) => {
  ignorePauses(t);
  const { named, lookups } = await start(t);
  const client = createClient(named, { dialTimeoutMs: 200, connectionsPerServer: 3 });
  t.after(() => client.close());
  await Promise.all([
    assert.rejects(connect(named, { connectTimeoutMs: 100 }), { code: 'UNAVAILABLE', message: IN_LOOKUP }),
    assert.rejects(connect(named, { connectTimeoutMs: 700, dialTimeoutMs: 50 }), { message: IN_LOOKUP }),
    assert.rejects(client.get('k', { timeoutMs: 100 }), { code: 'TIMEOUT', message: IN_LOOKUP }),
    assert.rejects(client.get('k', { timeoutMs: 700 }), { code: 'TIMEOUT', message: IN_LOOKUP }),
    assert.rejects(client.set('k', 'v', { timeoutMs: 700 }), { mayHaveHappened: false, message: IN_LOOKUP }),
  ]);
  assert.ok(lookups.running() <= 2, 'a busy machine may have begun the second lookup');
  // No call waits now, and a further lookup would never end.
  lookups.answer();
  await client.set('k', 'v');
});

test('a client with default options connects although its first lookup gets no answer', async (t) => {
  const { named, lookups } = await start(t);
  const connecting = connect(named);
  await lookups.started();
  lookups.answerNew();
  const client = await connecting;
  t.after(() => client.close());
  await client.set('k', 'v');
  assert.equal(lookups.running(), 1);
});

test('a lookup is not named as the cause while another connection to the node is open', async (t) => {
  const { named, lookups } = await start(t);
  const options = { seeds: [named], tls: undefined, dialTimeoutMs: 60_000, keepaliveMs: 60_000 };
  const channel = createNodeDeps({ ...options, connectionsPerServer: 2 }).connections.open(named);
  t.after(() => channel.close());
  // Each call opens one of the connections.
  const count = () => channel.unary(kvMethods.count.path, new Uint8Array(), { timeoutMs: 60_000 });
  const problems: boolean[] = [];
  for (let opened = 0; opened < 2; opened += 1) {
    const answer = count();
    await lookups.started();
    problems.push(channel.lookupProblem !== undefined);
    lookups.answer();
    await answer;
  }
  assert.deepEqual(problems, [true, false]);
});

test('a lookup that hangs does not keep a client from its other addresses', async (t) => {
  const { address, named } = await start(t);
  for (const target of [
    [named, address],
    [address, named],
  ]) {
    const client = await connect(target);
    await client.set('k', 'v');
    await client.close();
  }
});

test('a silent name takes only one thread while another server answers', async (t) => {
  const { address, named, lookups } = await start(t);
  const options = { seeds: [], tls: undefined, dialTimeoutMs: 60_000, keepaliveMs: 60_000, connectionsPerServer: 1 };
  const { connections } = createNodeDeps(options);
  const working = connections.open(address);
  const silent = connections.open(named);
  t.after(() => Promise.all([working.close(), silent.close()]));
  const count = (channel: typeof silent, timeoutMs = 60_000) =>
    channel.unary(kvMethods.count.path, new Uint8Array(), { timeoutMs });
  await count(working);
  await assert.rejects(count(silent, 1_300));
  assert.equal(lookups.running(), 1);
  lookups.answerNew();
  await working.close();
  await count(silent);
});

test('an error tells an unknown name from a refused connection', async (t) => {
  ignorePauses(t);
  const lookups = holdLookups(t);
  const [port] = await freePorts(1);
  for (const [code, message] of [
    ['ENOTFOUND', /the DNS lookup of held\.invalid failed: getaddrinfo ENOTFOUND/],
    [undefined, /connect ECONNREFUSED [\d.:]+\)?$/],
  ] as const) {
    const answering = setInterval(() => lookups.answer(code), 1);
    t.after(() => clearInterval(answering));
    await assert.rejects(connect(`${HELD_NAME}:${port}`, { connectTimeoutMs: 500 }), { message });
    clearInterval(answering);
  }
});
