import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { KeyOrder } from './key-order.js';
import type { GetOperation, WriteOperation } from './operation.js';

const newOrder = () => new KeyOrder({ resume: () => undefined, readFor: () => undefined });
const prefixOf = (text: string) => ({ bytes: Buffer.from(text), isPrefix: true });
const writeOf = (key: string) => ({ kind: 'write', request: { key: Buffer.from(key) } }) as unknown as WriteOperation;
const getOf = (key: string) => ({ kind: 'get', key: Buffer.from(key) }) as unknown as GetOperation;

test('a list waits for the earlier writes of its keys, and for no others', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 3, size: 'max' });
  const step = fc.tuple(fc.constantFrom('write', 'list', 'end'), text);
  const property = fc.property(fc.array(step, { maxLength: 80, size: 'max' }), async (steps) => {
    const order = newOrder();
    const open: { key: string; write: WriteOperation }[] = [];
    const lists: { earlier: typeof open; isOver: boolean }[] = [];
    for (const [kind, key] of steps) {
      if (kind === 'write') {
        const write = writeOf(key);
        open.push({ key, write });
        order.enter(write);
      } else if (kind === 'list') {
        const list = { earlier: open.filter((one) => one.key.startsWith(key)), isOver: false };
        lists.push(list);
        void Promise.resolve(order.untilWritten(prefixOf(key))).then(() => (list.isOver = true));
      } else {
        // The writes of one key end in their order.
        const at = open.findIndex((one) => one.key.startsWith(key));
        if (at >= 0) for (const { write } of open.splice(at, 1)) order.end(write, undefined);
      }
      await nextTurn();
      for (const { earlier, isOver } of lists) assert.equal(isOver, !earlier.some((one) => open.includes(one)));
    }
  });
  await fc.assert(property);
});

for (const [calls, callOf, name, prefixAt] of [
  ['writes', writeOf, 'all keys', () => ''],
  ['writes', writeOf, 'their keys', () => 'key/'],
  ['gets', getOf, 'their keys', () => 'key/'],
  ['writes', writeOf, 'other keys', (at: number) => `user/${1_000_000 + at}/`],
] as const) {
  test(`beside a growing backlog of ${calls}, each list of ${name} costs the same`, async () => {
    const looksFor = async (count: number): Promise<number> => {
      const order = newOrder();
      let looks = 0;
      const lists = [];
      const backlog = Array.from({ length: count }, (_, at) => callOf(`key/${at}`));
      for (const [at, call] of backlog.entries()) {
        order.enter(call);
        const [key = assert.fail('the call has no key')] = call.openKeys ?? [];
        const { bytes } = key;
        const get = (): Uint8Array => {
          looks += 1;
          return bytes;
        };
        Object.defineProperty(key, 'bytes', { get });
        lists.push(Promise.resolve(order.untilWritten(prefixOf(prefixAt(at)))));
      }
      for (const call of backlog) order.end(call, undefined);
      await Promise.all(lists);
      return looks;
    };
    const [few, many] = [await looksFor(200), await looksFor(2_000)];
    assert.ok(many <= 10 * few, `${few} looks at keys for 200 lists, and ${many} for 2,000`);
  });
}

test('lists that wait for one slow write do not keep the writes that have ended', async () => {
  setFlagsFromString('--expose-gc');
  const order = newOrder();
  const slow = writeOf('key/slow');
  order.enter(slow);
  const ended = Array.from({ length: 300 }, (_, at) => {
    const write = writeOf(`key/${at}`);
    order.enter(write);
    if (at % 3 === 0) void order.untilWritten(prefixOf('key/'));
    order.end(write, undefined);
    return new WeakRef(write);
  });
  await nextTurn();
  runInNewContext('gc()');
  // A write that was open when a list was made may stay, and so may the last few.
  assert.deepEqual(
    ended.filter((write, at) => at % 3 !== 0 && at < 297 && write.deref() !== undefined),
    [],
  );
  order.end(slow, undefined);
});
