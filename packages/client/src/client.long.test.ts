/** The client against one real node, with much data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { start } from './testing/client-rig.js';

test('many keys are read, counted, and deleted by prefix', async (t) => {
  const { client } = await start(t);
  const keys = Array.from({ length: 2_500 }, (_, at) => `p/${at}`);
  await Promise.all([...keys, 'q'].map((key) => client.set(key, key)));
  assert.deepEqual(
    (await client.getMany(['p/7', 'nothing', 'q'])).map((found) => found?.text()),
    ['p/7', undefined, 'q'],
  );
  assert.deepEqual([await client.count(), await client.count({ prefix: 'p/1', limit: 9 })], [2_501, 9]);
  const { deleted, revision } = await client.deletePrefix('p/');
  assert.deepEqual([deleted, await client.count()], [2_500, 1]);
  assert.equal((await client.get('q'))?.revision, revision);
  assert.deepEqual(await client.deletePrefix('p/'), { deleted: 0, revision: 0 });
});

test('a batch whose answer would be too large is split', async (t) => {
  const { client } = await start(t, { timeoutMs: 60_000, attemptTimeoutMs: 60_000 });
  const value = new Uint8Array(1024 * 1024).fill(7);
  const keys = Array.from({ length: 18 }, (_, at) => `large/${at}`);
  await Promise.all(keys.map((key) => client.set(key, value)));
  const found = await Promise.all(keys.map((key) => client.get(key)));
  assert.deepEqual(
    found.map((each) => each?.value.length),
    keys.map(() => value.length),
  );
});
