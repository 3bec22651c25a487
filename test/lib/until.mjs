/** Polling in real time, for conditions without an event. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 40;

/** Calls `probe` until it returns anything but undefined, even 0 or false. Resolves with undefined after the time. */
export async function until(timeoutMs, probe, { pollMs = POLL_MS } = {}) {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const found = await probe();
    if (found !== undefined) return found;
    if (performance.now() > endMs) return undefined;
    await sleep(pollMs);
  }
}

/** Asserts that `probe` returns a truthy value in time, and resolves with it. */
export async function requireSoon(probe, what, { timeoutMs, pollMs }) {
  const found = await until(timeoutMs, async () => (await probe()) || undefined, { pollMs });
  assert.ok(found, `waited ${timeoutMs} ms in vain for ${what}`);
  return found;
}
