import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import * as adapters from 'socket.io-adapter';
import { ClientError } from '../base/errors.js';
import { numbered, startApp, startPair, untilError, untilJoined } from '../testing/socket-io-rig.js';
import { memoryKv, memoryNode } from '../testing/suite-node.js';
import { kvorumAdapter } from './socket-io.js';

const KEY = 'socket.io/messages';
const unknownOutcome = (): ClientError => new ClientError('TIMEOUT', 'no answer', { mayHaveHappened: true });
const ids = (sockets: readonly { id?: string | undefined }[]): unknown[] => sockets.map(({ id }) => String(id)).sort();

test('broadcasts follow rooms, exceptions and the flag local', async (t) => {
  const { a, b, ann, bob } = await startPair(t, await memoryKv(t));
  a.io.in(String(bob.socket.id)).socketsJoin('red');
  a.io.to('red').emit('red');
  a.io.except('red').emit('not red');
  a.io.local.emit('local');
  a.io.socketsLeave('red');
  a.io.to('red').emit('nobody');
  a.io.emit('all');
  assert.deepEqual(await ann.until(3), [['not red'], ['local'], ['all']]);
  assert.deepEqual(await bob.until(2), [['red'], ['all']]);
  a.io.disconnectSockets();
  await waitFor(() => ann.socket.disconnected && bob.socket.disconnected, 'both to be disconnected');
  assert.deepEqual([a.errors, b.errors], [[], []]);
});

test('clients of another server get the same values as those of the sender', async (t) => {
  const { a, ann, bob } = await startPair(t, await memoryKv(t));
  const bytes = Uint8Array.of(0, 10, 255, 7);
  const document = { toJSON: () => ({ id: 'a\nb', file: Buffer.of(9) }) };
  const plain = [new Date(0), undefined, { type: 'Buffer', data: [1] }, '\u{1f600}'];
  const large = randomBytes(1_000_000);
  a.io.emit('values', bytes.subarray(1, 3), { deep: [bytes.buffer, Buffer.alloc(0)] }, document, plain, large);
  const expected = [
    'values',
    Buffer.of(10, 255),
    { deep: [Buffer.from(bytes), Buffer.alloc(0)] },
    { id: 'a\nb', file: Buffer.of(9) },
    ['1970-01-01T00:00:00.000Z', null, { type: 'Buffer', data: [1] }, '\u{1f600}'],
    large,
  ];
  assert.deepEqual([await ann.until(1), await bob.until(1)], [[expected], [expected]]);
});

test('acknowledgements, fetchSockets and serverSideEmit reach all servers', async (t) => {
  const { a, b, ann, bob } = await startPair(t, await memoryKv(t));
  // Socket.IO never clears the timer of an acknowledgement, which would keep this process.
  const schedule = setTimeout;
  t.mock.method(globalThis, 'setTimeout', (...args: Parameters<typeof setTimeout>) => schedule(...args).unref());
  ann.socket.on('ask', (answer) => answer('ann'));
  bob.socket.on('ask', (answer) => answer(Buffer.of(1)));
  assert.deepEqual(new Set(await a.io.timeout(30_000).emitWithAck('ask')), new Set(['ann', Buffer.of(1)]));
  for (const socket of await b.io.local.fetchSockets()) socket.data.name = 'bob';
  const sockets = await a.io.fetchSockets();
  assert.deepEqual(ids(sockets), ids([ann.socket, bob.socket]));
  assert.deepEqual(sockets[1]?.data, { name: 'bob' });
  assert.deepEqual(
    await new Promise((done) => sockets[1]?.timeout(30_000).emit('ask', (_: unknown, got: unknown) => done(got))),
    Buffer.of(1),
  );
  b.io.on('double', (number: number, answer: (result: number) => void) => answer(2 * number));
  assert.deepEqual(await a.io.serverSideEmitWithAck('double', 21), [42]);
  await b.io.close();
  assert.deepEqual(ids(await a.io.fetchSockets()), [ann.socket.id]);
});

test('a dynamic namespace finds the other servers at once, and leaves no key', async (t) => {
  const kv = await memoryKv(t);
  const start = () => startApp(t, kv, {}, { cleanupEmptyChildNamespaces: true });
  const [a, b] = [await start(), await start()];
  const found: Promise<unknown[]>[] = [];
  for (const { io } of [a, b]) io.of(/^\/team/).on('connection', ({ nsp }) => found.push(nsp.fetchSockets().then(ids)));
  const keys = (): Promise<number> => kv.count({ prefix: 'socket.io/servers/' });
  const [ann, outsider] = [await a.visit('/team/{1}'), await a.visit('/team/{1}/x')];
  await waitFor(async () => (await keys()) === 4, 'a key for each namespace');
  const bob = await b.visit('/team/{1}');
  assert.deepEqual(await found[2], ids([ann.socket, bob.socket]));
  b.io.of('/team/{1}').emit('team');
  b.io.emit('root');
  assert.deepEqual(await ann.until(1), [['team']]);
  a.io.of('/team/{1}/x').emit('own');
  assert.deepEqual(await outsider.until(1), [['own']]);
  for (const { socket } of [ann, bob, outsider]) socket.close();
  await waitFor(async () => (await keys()) === 2, 'only the keys of the main namespace');
  assert.deepEqual([a.errors, b.errors], [[], []]);
});

test('a namespace whose name is too long for a key is reported, and its requests time out', async (t) => {
  const a = await startApp(t, await memoryKv(t));
  await assert.rejects(a.io.of('x'.repeat(70_000)).timeout(1).fetchSockets(), /timeout reached/);
  await untilError(a, /out of reach: .*key/);
});

test('a failure that all namespaces meet is reported once', async (t) => {
  const kv = (await memoryKv(t)).prefix('');
  const set = t.mock.method(kv, 'set', () => Promise.reject(unknownOutcome()));
  const a = await startApp(t, kv);
  for (const name of ['/a', '/b']) a.io.of(name);
  await waitFor(() => set.mock.callCount() >= 3, 'a write for each namespace');
  assert.deepEqual(a.errors.map(String), ['Error: kvorum/socket.io: the other servers are out of reach: no answer']);
});

test('a burst takes few writes, and leaves one key that expires', async (t) => {
  const kv = await memoryKv(t);
  const { a, bob } = await startPair(t, kv);
  for (let at = 0; at < 5_000; at += 1) a.io.emit('n', at);
  assert.deepEqual(await bob.until(5_000), numbered(5_000));
  const { version, ttlMs = Number.NaN } = (await kv.get(KEY)) ?? assert.fail();
  assert.ok(version === 2 && ttlMs <= 60_000, `${version} writes, ${ttlMs} ms`);
  assert.equal(await kv.count(), 3);
});

test('own sockets do not wait for the store, and keep the order of all emits', async (t) => {
  const kv = (await memoryKv(t)).prefix('');
  const { a, ann } = await startPair(t, kv);
  const stuck = Promise.withResolvers<never>();
  t.mock.method(kv, 'set', () => stuck.promise);
  t.mock.method(kv, 'list', () => assert.fail('a local call has asked the store'));
  a.io.socketsJoin('red');
  a.io.to('red').emit('n', 0);
  a.io.sockets.sockets.get(String(ann.socket.id))?.emit('n', 1);
  assert.deepEqual(await ann.until(2), numbered(2));
  assert.equal((await a.io.local.fetchSockets()).length, 1);
  stuck.reject(unknownOutcome());
});

test('a write with an unknown outcome is neither lost nor doubled, whether it has happened or not', async (t) => {
  const kv = await memoryKv(t);
  const flaky = kv.prefix('');
  const { a, b, bob } = await startPair(t, flaky, kv);
  const outcomes = ['happened', 'lost', 'answered', 'happened', 'answered'];
  t.mock.method(flaky, 'set', async (...write: Parameters<typeof kv.set>) => {
    const outcome = write[0] === KEY ? outcomes.shift() : undefined;
    const result = outcome === 'lost' ? undefined : await kv.set(...write);
    if (outcome === 'happened' || outcome === 'lost') throw unknownOutcome();
    return result;
  });
  for (let at = 0; at < 3; at += 1) {
    a.io.emit('n', at);
    await bob.until(at + 1);
  }
  assert.deepEqual([bob.events, outcomes, a.errors, b.errors], [numbered(3), [], [], []]);
});

test('after retryFor, the sender and the receiver learn of the loss, and later messages arrive', async (t) => {
  const kv = await memoryKv(t);
  const cutOff = kv.prefix('');
  const { a, b, bob } = await startPair(t, cutOff, kv, { retryFor: 1 });
  a.io.emit('first');
  await bob.until(1);
  const set = t.mock.method(cutOff, 'set', () => Promise.reject(unknownOutcome()));
  a.io.emit('lost');
  a.io.emit('lost');
  const { cause } = await untilError(a, /^kvorum\/socket.io: 2 of this server's messages may not have .*: no answer$/);
  assert.ok(cause instanceof ClientError);
  set.mock.restore();
  a.io.emit('later');
  assert.deepEqual(await bob.until(2), [['first'], ['later']]);
  await untilError(b, /has missed messages/);
});

test('while the store fails, fetchSockets rejects instead of leaving out the other servers', async (t) => {
  const kv = await memoryKv(t);
  const closed = kv.prefix('');
  const { a } = await startPair(t, closed, kv);
  await closed.close();
  await assert.rejects(a.io.timeout(1).fetchSockets(), /timeout reached/);
  await untilError(a, /this server may miss messages.*close\(\) was called/);
  await untilError(a, /1 of this server's messages.*close\(\) was called/);
});

test('a message that is too large or no JSON is a warning by default, and costs no other message', async (t) => {
  const { a, bob } = await startPair(t, await memoryKv(t), undefined, { onError: undefined });
  const warned = t.mock.method(process, 'emitWarning', () => undefined);
  const repeating = 'x'.repeat(2_000_000);
  a.io.emit('before');
  a.io.emit('too large', randomBytes(1_600_000));
  a.io.serverSideEmit('no JSON', 1n);
  a.io.emit('compressed', repeating);
  assert.deepEqual(await bob.until(2), [['before'], ['compressed', repeating]]);
  const [json, large] = warned.mock.calls.map(({ arguments: [error] }) => error as Error);
  assert.match(String(json), /1 of this server's messages .*BigInt/);
  assert.equal(Reflect.get(large?.cause ?? {}, 'code'), 'REQUEST_TOO_LARGE');
});

test('the stored form is read; a foreign value and a listener that throws are reported, and stop nothing', async (t) => {
  const kv = await memoryKv(t);
  const a = await startApp(t, kv);
  const ann = await a.visit();
  await waitFor(() => kv.count({ prefix: 'socket.io/servers/%2F/' }).then(Boolean), 'the key of the server');
  a.io.on('throw', () => assert.fail('as this test wants'));
  const sender = '6f1c1f0e-0000-4000-8000-000000000000';
  const thrown = '{"type":9,"data":{"packet":["throw"]},"uid":"u","nsp":"/"}';
  const packet = `{"type":2,"data":["file","${sender}AQI="]}`;
  const broadcast = `{"type":3,"data":{"packet":${packet},"opts":{"rooms":[],"except":[]}},"uid":"u","nsp":"/"}`;
  await kv.set(KEY, 'something else');
  await kv.set(KEY, `${sender}\n7\n[${thrown},${broadcast}]`);
  assert.deepEqual(await ann.until(1), [['file', Buffer.of(1, 2)]]);
  assert.deepEqual(
    a.errors.map(({ cause }) => (cause as Error).name),
    ['SyntaxError', 'AssertionError'],
  );
});

test('applications with different prefixes are apart, also if one begins with the other', async (t) => {
  const kv = await memoryKv(t);
  const shop = await startPair(t, kv, kv, { prefix: 'app/' });
  const chat = await startPair(t, kv.prefix('app/'), undefined, { prefix: 'chat/' });
  await untilJoined([shop.a, shop.b]);
  shop.a.io.emit('shop');
  await shop.bob.until(1);
  chat.a.io.emit('chat');
  await chat.bob.until(1);
  shop.a.io.emit('shop');
  assert.deepEqual([await shop.bob.until(2), chat.bob.events], [[['shop'], ['shop']], [['chat']]]);
});

test('close sends what waits, and leaves a client open that was passed in', async (t) => {
  const kv = await memoryKv(t);
  const { a, bob } = await startPair(t, kv);
  a.io.emit('bye');
  await a.io.close();
  assert.equal((await kv.get(KEY))?.version, 1);
  assert.deepEqual([await bob.until(1), a.errors], [[['bye']], []]);
});

test('connectionStateRecovery gets a warning, and events keep their arguments', async (t) => {
  const kv = await memoryKv(t);
  const warned = once(process, 'warning');
  const start = () => startApp(t, kv, {}, { connectionStateRecovery: {} });
  const [a, b] = [await start(), await start()];
  assert.match(String(await warned), /recovers no connection state/);
  await untilJoined([a, b]);
  const [ann, bob] = [await a.visit(), await b.visit()];
  a.io.emit('n', 0);
  assert.deepEqual([await ann.until(1), await bob.until(1)], [numbered(1), numbered(1)]);
});

test('it refuses a cache, which would evict the keys by which servers find each other', async (t) => {
  const node = await memoryNode(t);
  await node.cluster.keyspaces.create('pages', { maxBytes: '1MiB', whenFull: 'evict' });
  const a = await startApp(t, node.keyspace('pages'));
  await untilError(a, /out of reach: the keyspace pages is a cache/);
  a.io.emit('lost');
  await untilError(a, /1 of this server's messages.*pages is a cache/);
  await assert.rejects(a.io.timeout(1).fetchSockets(), /timeout reached/);
  assert.equal(await node.keyspace('pages').count(), 0);
});

test('wrong arguments are refused by name', () => {
  const wrong = { prefix: 1, retryFor: 'soon', onError: 'log', key: 'socket.io' };
  for (const [field, value] of Object.entries(wrong))
    assert.throws(() => kvorumAdapter(adapters, undefined, { [field]: value }), { code: 'INVALID_ARGUMENT', field });
  assert.throws(() => kvorumAdapter(adapters.ClusterAdapter as never), { field: 'library' });
});
