import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { definite } from '../shard/outcome.js';
import { failureError, withoutAdvice } from './public-errors.js';

test('only a write that may have happened gets a warning before the advice to send it elsewhere', () => {
  const inDoubt = { ...definite('stopping'), mayHaveHappened: true };
  const plain = 'the node is stopping; send the request to another node';
  assert.equal(failureError(definite('stopping'), true).message, plain);
  assert.equal(failureError(inDoubt, false).message, plain);
  assert.equal(
    failureError(inDoubt, true).message,
    'the node is stopping; the write may have happened, so check before you send it to another node',
  );
});

test('a failure can be quoted without its advice; any other error is quoted whole', () => {
  assert.equal(withoutAdvice(failureError(definite('overloaded'), false)), 'too many requests are waiting');
  assert.equal(withoutAdvice(failureError(definite('stopping'), false)), 'the node is stopping');
  assert.equal(withoutAdvice(new KvorumError('UNAVAILABLE', 'busy; try again')), 'busy; try again');
});
