import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import { type Failure, isOfServer } from '../servers/failure.js';
import { decideRetry, mayHaveHappened, type RetryCase } from './retry.js';

const read: RetryCase = { isWrite: false, isOnce: false, isMaybeDone: false };
const bare: RetryCase = { isWrite: true, isOnce: false, isMaybeDone: false };
const inSession: RetryCase = { isWrite: true, isOnce: true, isMaybeDone: false };

/** An error from a server (the write may or may not have happened), or from the connection. */
function failed(code: ErrorCode, from: 'answer' | 'connection', isNotDone: boolean): Failure {
  return { error: new KvorumError(code, code), isAnswer: from === 'answer', isNotDone };
}

test('reads, writes with a session, and writes that certainly did not happen are retried', () => {
  const rows: [Failure, string, string, string][] = [
    // Columns: the failure, then the decision for a read, a write without a session, and a write with one.
    [failed('UNAVAILABLE', 'answer', true), 'elsewhere', 'elsewhere', 'elsewhere'],
    [failed('UNAVAILABLE', 'answer', false), 'again', 'fail', 'again'],
    [failed('UNAVAILABLE', 'connection', true), 'elsewhere', 'elsewhere', 'elsewhere'],
    [failed('UNAVAILABLE', 'connection', false), 'again', 'fail', 'again'],
    [failed('TIMEOUT', 'connection', false), 'again', 'fail', 'again'],
    [failed('TIMEOUT', 'answer', true), 'elsewhere', 'elsewhere', 'elsewhere'],
    [failed('STOPPED', 'answer', true), 'elsewhere', 'elsewhere', 'elsewhere'],
    [failed('CORRUPT', 'answer', true), 'elsewhere', 'elsewhere', 'elsewhere'],
    [failed('CORRUPT', 'answer', false), 'again', 'fail', 'again'],
    [failed('TOO_MANY_REQUESTS', 'answer', true), 'again', 'again', 'again'],
    [failed('INTERNAL', 'connection', false), 'again', 'fail', 'again'],
    [failed('INTERNAL', 'answer', false), 'fail', 'fail', 'fail'],
    [failed('INVALID_ARGUMENT', 'answer', true), 'fail', 'fail', 'fail'],
    [failed('INVALID_ARGUMENT', 'connection', false), 'fail', 'fail', 'fail'],
    [failed('ROUTE_NOT_FOUND', 'connection', false), 'fail', 'fail', 'fail'],
    [failed('CONDITION_FAILED', 'answer', true), 'fail', 'fail', 'fail'],
    [failed('COMPACTED', 'answer', true), 'fail', 'fail', 'fail'],
    [failed('NO_SPACE', 'answer', true), 'fail', 'fail', 'fail'],
    [failed('SEQUENCE_REFUSED', 'answer', true), 'fail', 'fail', 'fail'],
    [failed('SESSION_EXPIRED', 'answer', true), 'fail', 'fail', 'newSession'],
  ];
  for (const [failure, ...expected] of rows) {
    const found = [read, bare, inSession].map((call) => decideRetry(call, failure));
    assert.deepEqual(found, expected, `${failure.error.code} ${failure.isAnswer} ${failure.isNotDone}`);
  }
});

test('a damaged value is asked for again, unless it is damaged on all nodes', () => {
  const decisions = [{ field: 'value' }, { field: 'value', allowed: 'a new value, or a delete' }].map((details) => {
    const failure = { error: new KvorumError('CORRUPT', '', details), isAnswer: true, isNotDone: true };
    return [decideRetry(read, failure), isOfServer(failure)];
  });
  assert.deepEqual(decisions, [
    ['elsewhere', true],
    ['fail', false],
  ]);
});

test('a write whose first attempt may have happened never moves to another session', () => {
  const expired = failed('SESSION_EXPIRED', 'answer', true);
  assert.equal(decideRetry({ ...inSession, isMaybeDone: true }, expired), 'fail');
  assert.equal(mayHaveHappened({ ...inSession, isMaybeDone: true }, expired), true);
  assert.equal(mayHaveHappened(inSession, expired), false);
});

test('a failed write may have happened unless all attempts are known to have failed, or a condition was not met', () => {
  const rows: [RetryCase, Failure, boolean][] = [
    [read, failed('UNAVAILABLE', 'connection', false), false],
    [bare, failed('UNAVAILABLE', 'connection', false), true],
    [bare, failed('INVALID_ARGUMENT', 'answer', true), false],
    [inSession, failed('NO_SPACE', 'answer', true), false],
    [{ ...inSession, isMaybeDone: true }, failed('NO_SPACE', 'answer', true), true],
    [{ ...inSession, isMaybeDone: true }, failed('CONDITION_FAILED', 'answer', true), false],
  ];
  for (const [call, failure, expected] of rows) assert.equal(mayHaveHappened(call, failure), expected);
});
