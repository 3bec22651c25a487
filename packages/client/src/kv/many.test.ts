import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'node:test';
import type { KeyValue } from '../base/key-value.js';
import { deletePrefix } from './many.js';

test('a deletion that fails during the listing rejects the call, without an unhandled rejection', async () => {
  const unhandled: unknown[] = [];
  const note = (reason: unknown): number => unhandled.push(reason);
  process.on('unhandledRejection', note);
  const refusal = new Error('refused');
  const client = {
    delete: () => Promise.reject(refusal),
    async *list(): AsyncGenerator<KeyValue> {
      for (const key of ['p/1', 'p/2']) {
        yield { key: Buffer.from(key) } as unknown as KeyValue;
        await nextTurn();
      }
    },
  };
  await assert.rejects(deletePrefix(client, 'p/', {}), refusal);
  await nextTurn();
  process.off('unhandledRejection', note);
  assert.deepEqual(unhandled, []);
});
