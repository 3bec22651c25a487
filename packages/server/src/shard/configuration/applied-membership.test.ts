import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfHistory } from './applied-membership.js';

const conf = (n: number): Uint8Array => Uint8Array.of(n);

test('a log start is stored with the ConfState of its own index', () => {
  const history = new ConfHistory({ index: 0, confState: conf(0) });
  history.note(5, conf(5));
  history.note(9, conf(9));
  assert.deepEqual(
    [0, 4, 5, 8, 9, 100].map((index) => history.at(index)?.[0]),
    [0, 0, 5, 5, 9, 9],
  );
  assert.equal(history.lastIndex, 9);
  history.forgetBefore(7);
  assert.deepEqual([history.at(4), history.at(7)?.[0], history.at(9)?.[0]], [undefined, 5, 9]);
  history.restart(20, conf(20));
  assert.deepEqual([history.at(19), history.at(20)?.[0]], [undefined, 20]);
});
