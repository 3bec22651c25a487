import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import { type KvorumNode, startNode } from '@kvorum/server/internal/embedded/index.js';
import { connect } from '../connect.js';
import type { Kv } from '../kv-interface.js';
import { failure } from '../testing/client-error.js';
import { kvorumStore } from './express-session.js';

/** The part of express-session's `Store` that matters here. */
class Store extends EventEmitter {
  createSession(): string {
    return 'made by express-session';
  }
}
const session = { Store };

async function memoryNode(t: TestContext): Promise<KvorumNode> {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  return node;
}

/** Resolves with the arguments that the callback receives. */
function called<Result>(
  call: (done: (error: unknown, result?: Result) => void) => unknown,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    call((error, result) => (error instanceof Error ? reject(error) : resolve(result)));
  });
}

const HOUR_MS = 3_600_000;
const inHours = (hours: number): Date => new Date(Date.now() + hours * HOUR_MS);

/** The hours until a session expires. */
async function hoursLeft(kv: Kv, id: string): Promise<number | undefined> {
  const row = await kv.get(`session/${id}`);
  return row?.ttlMs === undefined ? undefined : Math.round(row.ttlMs / HOUR_MS);
}

test("the store extends express-session's Store, and has callbacks and promises", async (t) => {
  const store = kvorumStore(session, await memoryNode(t));
  assert.ok(store instanceof Store && store instanceof EventEmitter);
  assert.equal(store.createSession(), 'made by express-session');
  const ann = { cookie: { expires: inHours(1) }, user: 'ann ü😀', visits: [1, null, { at: 2 }] };
  const stored: unknown = JSON.parse(JSON.stringify(ann));
  await called((done) => store.set('a', ann, done));
  await store.set('b/ü ', { cookie: { expires: null } });
  assert.deepEqual([await called((done) => store.get('a', done)), await store.get('a')], [stored, stored]);
  assert.deepEqual([await called((done) => store.get('c', done)), await store.get('c')], [null, null]);
  assert.deepEqual([await called((done) => store.length(done)), await store.length()], [2, 2]);
  assert.deepEqual(await called((done) => store.all(done)), [
    { ...ann, ...JSON.parse(JSON.stringify(ann)), id: 'a' },
    { cookie: { expires: null }, id: 'b/ü ' },
  ]);
  await called((done) => store.destroy('a', done));
  await store.destroy('a');
  assert.equal(await store.get('a'), null);
  await called((done) => store.clear(done));
  assert.equal(await store.length(), 0);
});

test('a session expires with its cookie, or after `ttl` if the cookie has no expiry time', async (t) => {
  const node = await memoryNode(t);
  const store = kvorumStore(session, node, { ttl: '5h' });
  const expected: readonly (readonly [expires: Date | string | null | undefined, hours: number | undefined])[] = [
    [inHours(2), 2],
    [inHours(3).toISOString(), 3],
    [null, 5],
    [undefined, 5],
    ['never', 5],
    [inHours(24 * 365 * 99), 24 * 365 * 99],
    // Longer than kvorum supports, so it never expires.
    [inHours(24 * 365 * 200), undefined],
  ];
  for (const [expires, hours] of expected) {
    await store.set('a', { cookie: { expires } });
    assert.equal(await hoursLeft(node, 'a'), hours, String(expires));
    await store.set('b', { cookie: { expires: inHours(1) } });
    await store.touch('b', { cookie: { expires } });
    assert.equal(await hoursLeft(node, 'b'), hours, `${String(expires)}, touched`);
  }
  for (const over of [inHours(-1), new Date(0)]) {
    await store.set('a', { cookie: { expires: over } });
    await store.touch('b', { cookie: { expires: over } });
    assert.equal(await store.length(), 0);
  }
});

test('a touch changes only the cookie, and skips writes that would change little', async (t) => {
  const node = await memoryNode(t);
  const store = kvorumStore(session, node);
  const write = async (): Promise<number | undefined> => (await node.get('session/a'))?.version;
  await store.set('a', Object.assign({ cookie: { expires: inHours(100) } }, { user: 'ann' }));
  await store.touch('a', Object.assign({ cookie: { expires: inHours(100.9) } }, { user: 'old' }));
  assert.equal(await write(), 1);
  const expires = inHours(102);
  await store.touch('a', Object.assign({ cookie: { expires } }, { user: 'old' }));
  assert.equal(await write(), 2);
  assert.deepEqual(await store.get('a'), { cookie: { expires: expires.toISOString() }, user: 'ann' });
});

test('a touch neither restores a destroyed session nor overwrites a concurrent change', async (t) => {
  const node = await memoryNode(t);
  const store = kvorumStore(session, node);
  const newer = Object.assign({ cookie: { expires: inHours(1) } }, { user: 'newer' });
  /** Another process writes while the session is touched. */
  const touchWhile = async (meanwhile: () => Promise<unknown>): Promise<void> => {
    const late: Pick<Kv, 'get' | 'set' | 'delete' | 'deletePrefix'> = {
      get: async (key) => {
        const found = await node.get(key);
        await meanwhile();
        return found;
      },
      set: (...call) => node.set(...call),
      delete: (...call) => node.delete(...call),
      deletePrefix: (...call) => node.deletePrefix(...call),
    };
    await kvorumStore(session, late as Kv).touch('a', { cookie: { expires: inHours(9) } });
  };
  await store.set('a', { cookie: { expires: inHours(1) } });
  await touchWhile(() => store.set('a', newer));
  assert.deepEqual(await store.get('a'), JSON.parse(JSON.stringify(newer)));
  await touchWhile(() => store.destroy('a'));
  assert.equal(await store.get('a'), null);
  await store.touch('a', newer);
  assert.equal(await store.get('a'), null);
});

test('prefixes separate the sessions of two applications', async (t) => {
  const node = await memoryNode(t);
  const [one, two] = ['one:', 'two:'].map((prefix) => kvorumStore(session, node, { prefix }));
  assert.ok(one !== undefined && two !== undefined);
  for (const store of [one, two]) await store.set('a', { cookie: {} });
  await one.clear();
  assert.deepEqual([await one.length(), await two.length()], [0, 1]);
});

test('an error reaches the callback or the promise, and is never an unhandled rejection', async (t) => {
  const node = await memoryNode(t);
  const store = kvorumStore(session, node.clientAddress);
  await store.set('a', { cookie: {} });
  assert.equal(await node.count(), 1);
  await store.close();
  const code = 'CANCELLED';
  await assert.rejects(
    called((done) => store.get('a', done)),
    { code },
  );
  assert.equal((await failure(store.get('a'))).code, code);
  // As `request.session.destroy()` does.
  void store.destroy('a');
  await failure(store.length());
  await new Promise(setImmediate);
});

test('wrong arguments are refused', () => {
  const make =
    (...given: unknown[]) =>
    () =>
      Reflect.apply(kvorumStore, undefined, given);
  assert.throws(make('localhost'), /: kvorumStore\(session, …\)/);
  assert.throws(
    make(
      session,
      connect('127.0.0.1:1').catch(() => undefined),
    ),
    /add `await` before connect/,
  );
  assert.throws(make(session, 'localhost', { ttl: 'long' }), /ttl is "long"; allowed:/);
  assert.throws(make(session, 'localhost', { ttll: 1 }), /unknown option ttll; allowed: prefix, ttl/);
});
