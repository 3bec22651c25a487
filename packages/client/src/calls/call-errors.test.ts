import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { timeoutError } from './call-errors.js';
import { newState, type Operation } from './operation.js';

test('a write that may have happened quotes no advice to repeat it', () => {
  for (const advice of ['try again', 'send the request to another node']) {
    const last = new KvorumError('UNAVAILABLE', `no leader; ${advice}`);
    const messageOf = (isMaybeDone: boolean): string =>
      timeoutError({ ...newState(), kind: 'set', timeoutMs: 5, isMaybeDone } as Operation, last).message;
    assert.match(messageOf(true), /may have been carried out; one attempt failed with: no leader$/);
    assert.equal(
      messageOf(false),
      `nothing was changed: no attempt succeeded within 5 ms; last error: ${last.message}`,
    );
  }
});
