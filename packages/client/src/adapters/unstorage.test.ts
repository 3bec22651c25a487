import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { ClientError } from '../base/errors.js';
import { failure } from '../testing/client-error.js';
import { memoryKv, memoryNode } from '../testing/suite-node.js';
import kvorumDriver, { type ItemOptions } from './unstorage.js';

test('items of every type are read as they were written', async (t) => {
  const kv = await memoryKv(t);
  const driver = kvorumDriver({ kv, base: 'unstorage' });
  const text = 'ü😀\n\0';
  await driver.setItem('a:b', text);
  assert.deepEqual([await driver.hasItem('a:b'), await driver.getItem('a:b')], [true, text]);
  assert.equal((await kv.get('unstorage:a:b'))?.text(), text);
  await driver.removeItem('a:b');
  assert.deepEqual([await driver.hasItem('a:b'), await driver.getItem('a:b')], [false, null]);
  assert.deepEqual([await driver.getItemRaw('a:b'), await driver.getMeta('a:b')], [null, null]);
  const bytes = new Uint8Array([0, 0xff, 0x80, 1]);
  const raw: readonly (readonly [value: unknown, stored: Uint8Array])[] = [
    [bytes, bytes],
    [bytes.buffer, bytes],
    [Buffer.from(bytes), bytes],
    [new DataView(bytes.buffer, 1, 2), bytes.subarray(1, 3)],
    [new Uint16Array([0x2020]), Buffer.from('  ')],
    [text, Buffer.from(text)],
    [{ a: [1] }, Buffer.from('{"a":[1]}')],
    [null, Buffer.from('null')],
  ];
  for (const [value, stored] of raw) {
    await driver.setItemRaw('raw', value);
    assert.deepEqual(await driver.getItemRaw('raw'), Buffer.from(stored));
  }
  for (const value of [new Blob(['a']), new Map([[1, 2]]), undefined, Symbol('a')]) {
    assert.equal((await failure(driver.setItemRaw('raw', value))).field, 'value');
  }
  await driver.setItems([
    { key: 'x', value: '1' },
    { key: 'y', value: '2' },
  ]);
  const found = await driver.getItems([{ key: 'y' }, { key: 'none' }, { key: 'x' }]);
  assert.deepEqual(
    found.map(({ key, value }) => [key, value]),
    [
      ['y', '2'],
      ['none', null],
      ['x', '1'],
    ],
  );
});

test('keys are listed and cleared within a base', async (t) => {
  const kv = await memoryKv(t);
  await kv.set('a', 'not of unstorage');
  const [plain, one, two] = ['unstorage', 'one', 'one:two:'].map((base) => kvorumDriver({ kv, base }));
  assert.ok(plain !== undefined && one !== undefined && two !== undefined);
  for (const driver of [plain, one, two]) for (const key of ['a', 'a:b', 'ab']) await driver.setItem(key, '1');
  assert.deepEqual(await one.getKeys(), ['a', 'a:b', 'ab', 'two:a', 'two:a:b', 'two:ab']);
  assert.deepEqual(await two.getKeys('a:'), ['a:b']);
  await two.clear('a:');
  assert.deepEqual(await two.getKeys(), ['a', 'ab']);
  await one.clear();
  assert.deepEqual([await one.getKeys(), await two.getKeys()], [[], []]);
  assert.deepEqual(await plain.getKeys(), ['a', 'a:b', 'ab']);
  // Without a base, an item is a key of that name.
  assert.deepEqual(await kvorumDriver({ kv, base: '' }).getKeys(), [
    'a',
    'unstorage:a',
    'unstorage:a:b',
    'unstorage:ab',
  ]);
});

test('`ttl` is in seconds, whether set per item or on the driver', async (t) => {
  const kv = await memoryKv(t);
  const times: readonly (readonly [ofAll: ItemOptions['ttl'], ofItem: ItemOptions['ttl'], left: unknown])[] = [
    [undefined, undefined, {}],
    [undefined, 0, {}],
    [undefined, 60, { ttl: 60 }],
    [undefined, 59.5, { ttl: 60 }],
    [60, undefined, { ttl: 60 }],
    [60, 30, { ttl: 30 }],
    [60, 0, {}],
    [undefined, Number.POSITIVE_INFINITY, {}],
    [undefined, -1, null],
    ['10m', undefined, { ttl: 600 }],
    ['10m', '60', { ttl: 60 }],
    ['10m', '0', {}],
    ['10m', '0s', null],
  ];
  for (const [ofAll, ttl, left] of times) {
    const driver = kvorumDriver({ kv, ttl: ofAll, base: 'unstorage' });
    await driver.setItem('a', '1', { ttl });
    await driver.setItemRaw('b', '1', { ttl });
    await driver.setItems([{ key: 'c', value: '1', options: { ttl } }]);
    await driver.setItems([{ key: 'd', value: '1' }], { ttl });
    await driver.setItems([{ key: 'e', value: '1', options: { ttl: undefined } }], { ttl });
    for (const key of ['a', 'b', 'c', 'd', 'e']) {
      assert.deepEqual(await driver.getMeta(key), left, `${key}, ttl ${ttl} of ${ofAll}`);
    }
  }
});

test('a watch reports changes by others until it is ended', async (t) => {
  const kv = await memoryNode(t);
  const driver = kvorumDriver({ url: kv.clientAddress, base: 'unstorage' });
  t.after(() => driver.dispose());
  const seen: string[] = [];
  const { promise: last, resolve: notifyLast } = Promise.withResolvers<void>();
  const unwatch = await driver.watch((event, key) => seen.push(`${event} ${key}`));
  await driver.watch((_, key) => key === 'last' && notifyLast());
  await kv.set('unstorage:a:b', '1');
  await kv.set('other', '1');
  await kv.delete('unstorage:a:b');
  await kv.set('unstorage:c', '1');
  await kv.set('unstorage:last', '1');
  await last;
  assert.deepEqual(seen, ['update a:b', 'remove a:b', 'update c', 'update last']);
  unwatch();
  await driver.setItem('d', '1');
  assert.equal(seen.length, 4);
});

test('a watch continues after a compaction, and warns when it fails', async () => {
  const failures = [new ClientError('COMPACTED', 'forgotten'), new ClientError('INTERNAL', 'broken')];
  const watch = (): unknown => ({
    started: async () => 1,
    async *events() {
      yield { type: 'put', key: Buffer.from(`unstorage:${failures.length}`) };
      throw failures.shift() ?? new Error('the watch was opened too often');
    },
  });
  const kv = { get: () => undefined, deletePrefix: () => undefined, watch };
  const warned = once(process, 'warning');
  const seen: string[] = [];
  await kvorumDriver({ kv: kv as never, base: 'unstorage' }).watch((event, key) => seen.push(`${event} ${key}`));
  assert.match(String((await warned)[0]), /a watch in the unstorage driver failed: ClientError: broken/);
  assert.deepEqual(seen, ['update 2', 'update 1']);
});

test('dispose() ends all watches, and closes only a connection that the driver opened', async (t) => {
  const kv = await memoryNode(t);
  const own = kvorumDriver({ url: kv.clientAddress, base: 'unstorage' });
  const given = kvorumDriver({ kv, base: 'unstorage' });
  for (const driver of [own, given]) {
    await driver.watch(() => assert.fail('told after the end'));
    await driver.dispose();
    await driver.dispose();
  }
  await given.setItem('a', '1');
  assert.equal((await failure(own.getItem('a'))).code, 'CANCELLED');
  assert.equal((await failure(own.watch(() => undefined))).code, 'CANCELLED');
});

test('a timestamp in seconds is refused as a ttl, and a missing base with the way to keep the items', async (t) => {
  const kv = await memoryKv(t);
  assert.throws(() => kvorumDriver({ kv, base: 'a', ttl: Date.now() / 1_000 + 600 }), /looks like a timestamp/);
  assert.throws(() => kvorumDriver(Object({ kv })), /base: 'unstorage' keeps the items/);
});
