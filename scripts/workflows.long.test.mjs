import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from './lib/run.mjs';

test('the workflows pass actionlint', async (t) => {
  const { code, output } = await run('actionlint', []);
  if (code === 127) return t.skip('actionlint is not installed');
  assert.equal(code, 0, output);
});
