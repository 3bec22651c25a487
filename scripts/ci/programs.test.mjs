import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whenAptIsFree } from './programs.mjs';

const LOCKED = 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)';

/** Fails with each of the messages, then succeeds. */
const failing = (messages) => async () => {
  if (messages.length > 0) throw new Error(messages.shift());
};

test("an installer waits for apt's lock", async () => {
  const messages = [LOCKED, LOCKED];
  await whenAptIsFree(failing(messages), { pauseMs: 0 });
  assert.deepEqual(messages, []);
});

test('an installer gives up after its time, and at once after any other failure', async () => {
  await assert.rejects(whenAptIsFree(failing([LOCKED]), { waitMsMax: 0 }), /held by process 7/);
  await assert.rejects(whenAptIsFree(failing(['E: Unable to locate package'])), /Unable to locate/);
});
