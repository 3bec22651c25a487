import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkKeyOrder, type KeyRead, type KeyWrite } from './key-order.js';

/** @param values those of the revisions 1, 2 and so on */
function broken(values: readonly (number | undefined)[], ...calls: (KeyWrite | KeyRead)[]): string | undefined {
  let checker: string | undefined;
  const history = values.map((value, at) => ({ revision: at + 1, value }));
  const named = calls.map((call) => ({ ...call, name: call.kind }));
  checkKeyOrder('k', named, history, (name) => (checker = name));
  return checker;
}

type Outcome = NonNullable<KeyWrite['outcome']>;
const set = (number: number, outcome: Outcome): KeyWrite => ({ kind: 'set', number, outcome });
const remove = (outcome: Outcome): KeyWrite => ({ kind: 'delete', outcome });
const get = (seen: number | 'exists'): KeyRead => ({ kind: 'get', seen });
const list = (seen: number): KeyRead => ({ kind: 'list', seen });

test('writes take effect in the order of their calls', () => {
  const increment: KeyWrite = { kind: 'increment', number: 1, outcome: 2 };
  const expire: KeyWrite = { kind: 'expire', outcome: 3 };
  assert.equal(broken([10, 11, 11, undefined], set(10, 1), increment, expire, remove(4), remove(4)), undefined);
  assert.equal(broken([20, 10], set(10, 2), set(20, 1)), 'order of writes');
  assert.equal(broken([10], set(10, 1), remove(0)), 'order of writes');
});

test('a write with an unknown outcome happens before later ones or never, and a refused one never', () => {
  assert.equal(broken([10, 20], set(10, 'unknown'), set(20, 2)), undefined);
  assert.equal(broken([20], set(10, 'unknown'), set(20, 1)), undefined);
  assert.equal(broken([20, 10], set(10, 'unknown'), set(20, 1)), 'order of writes');
  assert.equal(broken([20, 10], set(10, 'unknown'), set(20, 'unknown')), 'order of writes');
  assert.equal(broken([10], set(10, 'unknown'), remove(0)), 'order of writes');
  assert.equal(broken([10], set(10, 'refused')), 'order of writes');
});

test('a get sees each earlier write that has succeeded, and no later one', () => {
  assert.equal(broken([10, 20], set(10, 1), get(1), get('exists'), set(20, 2)), undefined);
  assert.equal(broken([10, 20], set(10, 1), get(0), set(20, 2)), 'order of reads');
  assert.equal(broken([10, 20], set(10, 1), get(2), set(20, 2)), 'order of reads');
  assert.equal(broken([10, undefined], set(10, 1), remove(2), get('exists')), 'order of reads');
  assert.equal(broken([10, 20], set(10, 1), set(20, 'unknown'), get(1)), undefined);
  assert.equal(broken([10, undefined], set(10, 1), remove('unknown'), get(0), set(20, 'refused')), undefined);
});

test('a list sees earlier writes, and may see later ones', () => {
  assert.equal(broken([10, 20], set(10, 1), list(2), set(20, 2)), undefined);
  assert.equal(broken([10, 20], set(10, 1), set(20, 2), list(1)), 'order of reads');
});
