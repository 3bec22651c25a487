import assert from 'node:assert/strict';
import { test } from 'node:test';

async function wallMsAfterLoading(copy: string): Promise<number> {
  const { wallMs }: { wallMs: () => number } = await import(new URL(`./real-time.js?${copy}`, import.meta.url).href);
  return wallMs();
}

test('fake timers that were there first do not change the wall clock', async (t) => {
  const beforeMs = Date.now();
  t.mock.timers.enable({ apis: ['Date'], now: 7 });
  assert.ok((await wallMsAfterLoading('fake')) >= beforeMs);
});

test('a preloaded script can move the wall clock', async (t) => {
  t.mock.method(Date, 'now', () => 7);
  assert.equal(await wallMsAfterLoading('moved'), 7);
});
