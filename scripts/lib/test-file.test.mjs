import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outcome } from './testing/outcomes.mjs';

test('passes and skips with the reason', async () => {
  const { tests } = await outcome("test('good', () => {}); test('later', { skip: 'no strace' }, () => {});");
  assert.deepEqual(tests, ['good passed', 'later skipped no strace']);
});

test('failures in suites and subtests count once', async () => {
  const { tests, errors } = await outcome(`
    describe('s', () => test('bad', () => { throw new Error('boom'); }));
    test('outer', async (t) => { await t.test('inner', () => { throw new Error('boom'); }); });`);
  assert.deepEqual(tests, ['bad failed', 'inner failed']);
  assert.match(errors[0].error, /^Error: boom/);
});

test("notes of tests are kept, the runner's summary is not", async () => {
  const { tests, notes } = await outcome("test('good', (t) => t.diagnostic('took 3 s'));");
  assert.deepEqual([tests, notes], [['good passed'], ['took 3 s']]);
});

test('FC_SEED is the seed of properties', async (t) => {
  const { env } = process;
  t.after(() => Object.assign(process, { env }));
  process.env = { ...env, FC_SEED: '42' };
  const { notes } = await outcome(`import * as fc from ${JSON.stringify(import.meta.resolve('fast-check'))};
    test('a', (t) => fc.assert(fc.property(fc.nat(), () => false)).catch(({ message }) => t.diagnostic(/seed: (\\d+)/.exec(message)[1])));`);
  assert.deepEqual(notes, ['42']);
});

test("a file that can't be loaded or ends its process counts as failed", async () => {
  const broken = await outcome("console.log('seen'); throw new Error('does not load');");
  assert.equal(broken.tests.at(-1)?.includes('failed'), true);
  assert.match(broken.output, /seen/);
  const dying = await outcome("test('good', () => {}); test('dies', () => process.exit(3));");
  assert.equal(dying.tests.at(-1), 'the file itself failed');
});
