import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import fc from 'fast-check';
import { KeyOrder } from './key-order.js';
import type { WriteOperation } from './operation.js';

const newOrder = () => new KeyOrder({ isSupported: () => true, resume: () => undefined, readFor: () => undefined });
const prefixOf = (text: string) => ({ bytes: Buffer.from(text), isPrefix: true });
const writeOf = (key: string) => ({ kind: 'write', request: { key: Buffer.from(key) } }) as unknown as WriteOperation;

test('a list waits for the earlier writes of its keys, and for no others', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 3, size: 'max' });
  const step = fc.tuple(fc.constantFrom('write', 'list', 'end'), text);
  const property = fc.asyncProperty(fc.array(step, { maxLength: 80, size: 'max' }), async (steps) => {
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

for (const [name, prefixAt] of [
  ['all keys', () => ''],
  ['the keys that are written', () => 'key/'],
  ['other keys', (at: number) => `user/${1_000_000 + at}/`],
] as const) {
  test(`beside a growing backlog of writes, each list of ${name} costs the same`, async () => {
    const looksFor = async (count: number): Promise<number> => {
      const order = newOrder();
      let looks = 0;
      const lists = [];
      const writes = Array.from({ length: count }, (_, at) => writeOf(`key/${at}`));
      for (const [at, write] of writes.entries()) {
        order.enter(write);
        const [key = assert.fail('the write has no key')] = write.openKeys ?? [];
        const { bytes } = key;
        const get = (): Uint8Array => {
          looks += 1;
          return bytes;
        };
        Object.defineProperty(key, 'bytes', { get });
        lists.push(Promise.resolve(order.untilWritten(prefixOf(prefixAt(at)))));
      }
      for (const write of writes) order.end(write, undefined);
      await Promise.all(lists);
      return looks;
    };
    const [few, many] = [await looksFor(200), await looksFor(2_000)];
    assert.ok(many <= 10 * few, `${few} looks at keys for 200 lists, and ${many} for 2,000`);
  });
}
