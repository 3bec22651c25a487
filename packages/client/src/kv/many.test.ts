import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'node:test';
import type { Bytes } from '../base/bytes.js';
import { ClientError } from '../base/errors.js';
import { KeyPrefix } from '../base/key-prefix.js';
import type { KeyValue } from '../base/key-value.js';
import { deletePrefix, getMany } from './many.js';

const plain = { prefix: KeyPrefix.none, isSharded: () => false, clock: { nowMs: () => 0 } };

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
  await assert.rejects(deletePrefix(client, plain, 'p/', {}), refusal);
  await nextTurn();
  process.off('unhandledRejection', note);
  assert.deepEqual(unhandled, []);
});

test('a deletion that fails after others have succeeded does not say that nothing was changed', async () => {
  const refusal = new ClientError('UNAVAILABLE', 'no leader');
  for (const [failing, expected] of [
    [['p/1', 'p/2'], { message: 'no leader', mayHaveHappened: false }],
    [
      ['p/1'],
      { code: 'UNAVAILABLE', message: /^only some keys .* \(at least 1\).*: no leader$/, mayHaveHappened: true },
    ],
  ] as const) {
    const client = {
      delete: (key: Bytes) =>
        failing.some((name) => name === key)
          ? Promise.reject(refusal)
          : Promise.resolve({ deleted: true, revision: 2 }),
      list: () => Readable.from([{ key: 'p/1' }, { key: 'p/2' }]),
    };
    await assert.rejects(deletePrefix(client, plain, 'p/', {}), expected);
  }
});

test('getMany reads a long list in groups, so that no read times out while it waits for its turn', async () => {
  const keys = Array.from({ length: 25_000 }, (_, at) => String(at));
  const open = { now: 0, most: 0 };
  const get = async (key: Bytes): Promise<KeyValue> => {
    open.now += 1;
    open.most = Math.max(open.most, open.now);
    await Promise.resolve();
    open.now -= 1;
    return { key, value: '' } as unknown as KeyValue;
  };
  const rows = await getMany({ get, getPage: () => undefined }, plain, keys, {});
  assert.deepEqual(
    rows.map((row) => row?.key),
    keys,
  );
  assert.equal(open.most, 10_000);
});

test('getMany reads with gets if a page meets shards that the client did not know', async () => {
  const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
  const client = {
    get: async (key: Bytes) => ({ key: Buffer.from(key), value: Buffer.alloc(0) }) as unknown as KeyValue,
    getPage: () => Promise.reject(new ClientError('CROSS_SLOT', 'several slots')),
  };
  const rows = await getMany(client, plain, keys, {});
  assert.deepEqual(
    rows.map((row) => String(row?.key)),
    keys,
  );
});
