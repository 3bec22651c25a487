import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { z } from 'zod';
import { frozenCopy } from './config-values.js';

test('no reader can change the settings, and the defaults stay those of the program', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  const defaults = { mail: { to: ['office'] }, max: 1 };
  const config = await kv.config('app/', defaults);
  const changed: string[] = [];
  config.onChange(({ name }) => changed.push(name));
  assert.throws(() => config.values.mail.to.push('customer'), TypeError);
  assert.equal(Object.isFrozen(defaults.mail.to), false);
  await assert.rejects(config.set('mail', config.values.mail), {
    code: 'INVALID_ARGUMENT',
    message: /structuredClone\(config\.values\.mail\)/,
  });
  const mail = structuredClone(config.values.mail);
  mail.to.push('sales');
  await config.set('mail', mail);
  assert.throws(() => config.values.mail.to.push('customer'), TypeError);
  await config.set('mail', Object.freeze({ to: ['shop'] }));
  await config.set('max', 2);
  assert.deepEqual([config.values, changed], [{ mail: { to: ['shop'] }, max: 2 }, ['mail', 'mail', 'max']]);
});

test('other objects from a schema stay as they are', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  const schema = z.object({ bots: z.object({ name: z.string().transform((text) => new RegExp(text, 'g')) }) });
  const { values } = await kv.config('app/', { bots: { name: 'bot' } }, { schema });
  assert.deepEqual([Object.isFrozen(values.bots), values.bots.name.test('a bot')], [true, true]);
});

test('a copy has the same cycles, prototypes and fields', () => {
  const value = { ...JSON.parse('{"__proto__":{"a":1}}'), bare: Object.create(null), list: [] };
  value.list.push(value);
  assert.deepEqual(frozenCopy(value), value);
});
