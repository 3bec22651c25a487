import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { connect } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { memoryKv, memoryNode } from '../testing/suite-node.js';
import { KeyvKvorum } from './keyv.js';

/** A store as Keyv 5 uses it: it reads `opts` first. */
function ofKeyv5(store: KeyvKvorum): KeyvKvorum {
  assert.ok(store.opts.dialect);
  return store;
}

const DAY_MS = 86_400_000;
/** The expiry argument of `set` in each Keyv version, and the days until the key expires (0: at once). */
const times: readonly (readonly [ofKeyv5: number | undefined, ofKeyv6: () => number | undefined, days: number])[] = [
  [undefined, () => undefined, Number.POSITIVE_INFINITY],
  [0, () => undefined, Number.POSITIVE_INFINITY],
  [DAY_MS, () => Date.now() + DAY_MS, 1],
  [DAY_MS - 0.5, () => Date.now() + DAY_MS - 0.5, 1],
  [-1, () => Date.now() - 1, 0],
  [-DAY_MS, () => 0, 0],
  [Number.POSITIVE_INFINITY, () => Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
  [Number.MAX_SAFE_INTEGER, () => Number.MAX_SAFE_INTEGER, Number.POSITIVE_INFINITY],
];

test('a key expires when Keyv says, with the arguments of either version', async (t) => {
  const kv = await memoryKv(t);
  const [five, six] = [ofKeyv5(new KeyvKvorum(kv, { prefix: '5' })), new KeyvKvorum(kv, { prefix: '6' })];
  const daysLeft = async (key: string): Promise<number> => {
    const row = await kv.get(key);
    return row === undefined ? 0 : Math.ceil((row.ttlMs ?? Number.POSITIVE_INFINITY) / DAY_MS);
  };
  for (const [ttl, expires, days] of times) {
    for (const store of [five, six]) await store.set('a', 'old');
    assert.equal(await five.set('a', 'new', ttl), true);
    assert.equal(await six.set('a', 'new', expires()), true);
    assert.deepEqual([await daysLeft('5:a'), await daysLeft('6:a')], [days, days], `ttl ${ttl}`);
    await five.setMany([{ key: 'b', value: 'new', ttl }]);
    await six.setMany([{ key: 'b', value: 'new', expires: expires() }]);
    assert.deepEqual([await daysLeft('5:b'), await daysLeft('6:b')], [days, days], `ttl ${ttl} of many`);
  }
});

test('namespaces never share keys, whatever their names', async (t) => {
  const kv = await memoryKv(t);
  await kv.set('keyw', 'not of Keyv');
  const namespaces = [undefined, 'a', 'a:', 'a:b', 'a%3Ab', 'b', 'ü😀'];
  const keys = ['', ':', 'b:c', 'c', '%', '/', '\n\0', 'ü😀'];
  const stores = namespaces.map((namespace) => Object.assign(new KeyvKvorum(kv), { namespace }));
  for (const store of stores) {
    await store.setMany(keys.map((key) => ({ key, value: `${store.namespace} ${key}` })));
  }
  const contentOf = async (store: KeyvKvorum): Promise<unknown> => {
    const content = new Map<string, string>();
    for await (const [key, value] of store.iterator()) content.set(key, value);
    return content;
  };
  for (const [at, store] of stores.entries()) {
    const content = new Map(keys.map((key) => [key, `${store.namespace} ${key}`]));
    assert.deepEqual(await contentOf(store), content);
    assert.deepEqual(await store.getMany([...keys, 'none']), [...content.values(), undefined]);
    await store.clear();
    assert.deepEqual(await contentOf(store), new Map());
    for (const other of stores.slice(at + 1))
      assert.deepEqual(
        await other.hasMany(keys),
        keys.map(() => true),
      );
  }
  assert.equal(await kv.count(), 1);
});

test('deletions return what each version expects', async (t) => {
  const kv = await memoryKv(t);
  const [five, six] = [ofKeyv5(new KeyvKvorum(kv)), new KeyvKvorum(kv)];
  const deleted = async (store: KeyvKvorum, keys: readonly string[]): Promise<unknown> => {
    await store.set('a', '1');
    return store.deleteMany(keys);
  };
  assert.deepEqual([await deleted(five, ['a']), await deleted(five, ['a', 'b'])], [true, false]);
  assert.deepEqual([await deleted(six, ['a']), await deleted(six, ['a', 'b'])], [[true], [true, false]]);
  assert.deepEqual([await six.delete('a'), await six.has('a')], [false, false]);
});

test('calls for many keys are batched', async (t) => {
  const node = await memoryNode(t);
  const client = await connect(node.clientAddress);
  t.after(() => client.close());
  const store = new KeyvKvorum(client);
  const keys = Array.from({ length: 2_000 }, (_, at) => String(at));
  await store.setMany(keys.map((key) => ({ key, value: key })));
  assert.deepEqual(await store.getMany(keys), keys);
  await store.clear();
  assert.equal(await node.count(), 0);
  const [server] = client.stats().servers;
  assert.ok(server !== undefined);
  const { reads, writes, batches } = server;
  assert.ok((reads + writes) / batches > 100, `${reads} reads and ${writes} writes in ${batches} messages`);
});

test('Keyv gets each error once', async (t) => {
  const kv = await memoryKv(t);
  const heard: unknown[] = [];
  const [five, six] = [ofKeyv5(new KeyvKvorum(kv)), new KeyvKvorum(kv)];
  // Without a listener, the event would be thrown.
  assert.equal((await failure(five.get('a'.repeat(70_000)))).code, 'KEY_TOO_LARGE');
  for (const store of [five, six]) store.on('error', (error) => heard.push(error));
  // Keyv 5 does not report this error itself.
  const error = await failure(five.get('a'.repeat(70_000)));
  assert.deepEqual(heard, [error]);
  await failure(six.get('a'.repeat(70_000)));
  await failure(five.set('a', { value: 1 }));
  assert.equal(heard.length, 1);
});

test('disconnect() closes only a connection that the store opened', async (t) => {
  const node = await memoryNode(t);
  await new KeyvKvorum(node).disconnect();
  const own = new KeyvKvorum(node.clientAddress);
  await own.set('a', '1');
  assert.equal(await new KeyvKvorum(node).get('a'), '1');
  await own.disconnect();
  await own.disconnect();
  assert.equal((await failure(own.get('a'))).code, 'CANCELLED');
});

test('wrong arguments are refused', () => {
  const make =
    (...given: unknown[]) =>
    () =>
      Reflect.construct(KeyvKvorum, given);
  assert.throws(make(connect('127.0.0.1:1').catch(() => undefined)), /add `await` before connect\(\)/);
  assert.throws(make({ client: 1 }), /the address to connect to must be a string or a list of strings/);
  assert.throws(make(null), /the address to connect to must be a string or a list of strings/);
  assert.throws(make('a b'), /is not a valid address/);
  assert.throws(make('a', { prefx: 'b' }), /unknown option prefx; allowed: prefix/);
});

/** Uses its store as Keyv 4, 5 and 6 do. */
class Keyv extends EventEmitter {
  constructor(store: KeyvKvorum, namespace: string) {
    super();
    store.on('error', (error) => this.emit('error', error));
    store.namespace = namespace;
  }
}

test('a second Keyv with another namespace is refused, but not a new name', async (t) => {
  const store = new KeyvKvorum(await memoryKv(t));
  const wrapper = new (class extends EventEmitter {
    readonly forward = (error: unknown) => this.emit('error', error);
  })();
  store.on('error', wrapper.forward);
  assert.ok(new Keyv(store, 'users'));
  assert.throws(() => new Keyv(store, 'pages'), { code: 'INVALID_ARGUMENT', message: /a KeyvKvorum for each Keyv/ });
  assert.equal(store.namespace, 'users');
  store.on('error', (error) => console.error(error));
  store.namespace = 'people';
  assert.ok(new Keyv(store, 'people'));
});

/** Since 6.3, Keyv reads the namespace if it has none. */
class Keyv63 extends EventEmitter {
  readonly namespace: string | undefined;

  constructor(store: KeyvKvorum, namespace: string | undefined) {
    super();
    assert.ok(store.capabilities.compatible);
    store.on('error', (error) => this.emit('error', error));
    if (namespace !== undefined) store.namespace = namespace;
    this.namespace = namespace ?? store.namespace;
  }
}

test('two of Keyv 6.3 share a store only with the same namespace, or if neither has one', async (t) => {
  const kv = await memoryKv(t);
  for (const first of [undefined, 'a']) {
    for (const second of [undefined, 'a', 'b']) {
      const store = new KeyvKvorum(kv);
      assert.ok(new Keyv63(store, first));
      if (first === second) assert.ok(new Keyv63(store, second));
      else assert.throws(() => new Keyv63(store, second), /a KeyvKvorum for each Keyv/);
      assert.equal(store.namespace, first);
    }
  }
});

for (const [code, bytes] of [
  ['REQUEST_TOO_LARGE', 2_000_000],
  ['NO_SPACE', 1_200_000],
] as const) {
  test(`after ${code}, the old entry is gone if both have a ttl, and the others of the call are written`, async (t) => {
    const node = await memoryNode(t);
    await node.cluster.keyspaces.create('small', { maxBytes: '1MiB' });
    const store = ofKeyv5(new KeyvKvorum(node.keyspace('small')));
    const large = 'x'.repeat(bytes);
    for (const [oldTtl, ttl, left] of [
      [DAY_MS, DAY_MS, undefined],
      [undefined, DAY_MS, 'old'],
      [DAY_MS, undefined, 'old'],
    ] as const) {
      await store.set('a', 'old', oldTtl);
      await assert.rejects(store.set('a', large, ttl), { code });
      assert.equal(await store.get('a'), left);
    }
    await assert.rejects(
      store.setMany([
        { key: 'a', value: large, ttl: DAY_MS },
        { key: 'b', value: 'new' },
      ]),
      { code },
    );
    assert.deepEqual(await store.getMany(['a', 'b']), [undefined, 'new']);
  });
}
