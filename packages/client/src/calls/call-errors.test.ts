import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { failureOf } from '../servers/failure.js';
import { timeoutError } from './call-errors.js';
import { newOperation, type Operation } from './operation.js';

test("the error for a write that may have happened omits the server's advice to retry", () => {
  for (const advice of ['try again', 'send the request to another node']) {
    const last = new KvorumError('UNAVAILABLE', `no leader; ${advice}`);
    const messageOf = (isMaybeDone: boolean): string =>
      timeoutError({ ...newOperation({ kind: 'write', timeoutMs: 5 } as Operation), isMaybeDone }, last).message;
    assert.match(messageOf(true), /may or may not have happened; one attempt failed with: no leader$/);
    assert.equal(
      messageOf(false),
      `nothing was changed: no attempt succeeded within 5 ms; last error: ${last.message}`,
    );
  }
});

test('a timeout quotes the timeout of a server, but not the deadline of its own attempt', () => {
  const read = newOperation({ kind: 'get', timeoutMs: 5 } as Operation);
  const deadline = Object.assign(new Error('the call timed out (deadline exceeded)'), { code: 4, delivery: 'unknown' });
  assert.equal(timeoutError(read, failureOf(deadline).error).message, 'no answer within 5 ms');
  const answer = new KvorumError('TIMEOUT', 'no quorum answered');
  assert.equal(timeoutError(read, answer).message, 'no answer within 5 ms; last error: no quorum answered');
});
