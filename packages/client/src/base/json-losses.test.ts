import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { encodeJson } from './json-value.js';

const lossy = [
  [{ user: { roles: new Set(['admin']) } }, 'value.user.roles is a Set'],
  [runInNewContext('new Map()'), 'value is a Map'],
  [[1, Promise.resolve()], 'value[1] is a promise'],
  [{ 'a\nb': Number.NaN }, 'value["a\\nb"] is NaN'],
  [{ list: [{ min: Number.NEGATIVE_INFINITY }] }, 'value.list[0].min is infinite'],
] as const;

test('each kind of loss causes one warning with its path, and is refused when strict', (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => undefined);
  for (const [value, start] of [...lossy, ...lossy]) {
    assert.equal(encodeJson(value, false), JSON.stringify(value));
    assert.throws(
      () => encodeJson(value, true),
      (error: Error) => error.message.startsWith(`${start},`),
    );
  }
  assert.deepEqual(
    mock.calls.map((call) => String(call.arguments[0]).split(',')[0]),
    lossy.map(([, start]) => `kvorum: ${start}`),
  );
});

test('values that JSON can hold, or that choose their form, pass', () => {
  const chosen = Object.assign(new Set([1]), { toJSON: () => [1] });
  const value = { at: new Date(0), none: null, missing: undefined, empty: Object.create(null), text: 'NaN', chosen };
  assert.equal(encodeJson(value, true), JSON.stringify(value));
});

test('strictJson holds for every call that writes JSON', async (t) => {
  const node = await testNode({ strictJson: true });
  t.after(() => node.close());
  const kv = node.prefix('app/');
  const config = await kv.config('settings/', { sizes: [1] });
  const value = [Number.NaN];
  for (const write of [
    () => kv.json.set('a', value),
    () => kv.json.update('a', () => value),
    () => kv.txn().json.set('a', value).commit(),
    () => config.set('sizes', value),
  ]) {
    await assert.rejects(async () => write(), { code: 'INVALID_ARGUMENT', message: /^value\[0\] is NaN/ });
  }
  assert.equal(await node.count(), 0);
});
