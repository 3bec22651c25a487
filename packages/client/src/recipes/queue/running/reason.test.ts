import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { REASON_CHARACTERS_MAX, reasonOf, shortReason, STACK_CHARACTERS_MAX, stackOf } from './reason.js';

test('a reason names what went wrong, whatever was thrown', () => {
  const refused = new Error('connect ECONNREFUSED');
  const ownCause = new Error('again');
  ownCause.cause = ownCause;
  const cycle: Record<string, unknown> = { size: 7n };
  cycle['self'] = cycle;
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const cases: readonly (readonly [unknown, string])[] = [
    [new Error('no'), 'no'],
    ['text', 'text'],
    [undefined, 'undefined'],
    [new TypeError('fetch failed', { cause: refused }), 'fetch failed: connect ECONNREFUSED'],
    [new Error('sending: connect ECONNREFUSED', { cause: refused }), 'sending: connect ECONNREFUSED'],
    [new AggregateError([refused, refused, new Error('timeout')]), 'connect ECONNREFUSED; timeout'],
    [new Error('a', { cause: new AggregateError([{ status: 503 }], 'b') }), 'a: b: {"status":503}'],
    [new RangeError(), 'RangeError'],
    [Object.assign(new Error(), { code: 'EPIPE' }), 'EPIPE'],
    [runInNewContext('new Error("other realm")'), 'other realm'],
    [{ code: 'ECONNREFUSED', error: refused }, '{"code":"ECONNREFUSED","error":"connect ECONNREFUSED"}'],
    [Object.assign(Object.create(null), { a: 1 }), '{"a":1}'],
    [{ toString: () => 'own text' }, 'own text'],
    [ownCause, 'again'],
    [cycle, '{"size":"7","self":"[repeated]"}'],
    [proxy, 'the job threw a value that cannot be read'],
    ['x'.repeat(REASON_CHARACTERS_MAX), 'x'.repeat(REASON_CHARACTERS_MAX)],
    ['x'.repeat(REASON_CHARACTERS_MAX + 1), `${'x'.repeat(REASON_CHARACTERS_MAX - 1)}…`],
  ];
  for (const [thrown, reason] of cases) assert.equal(reasonOf(thrown), reason);
});

test('a stack is cut to its limit, and keeps its calls behind a long message', () => {
  const error = new Error('no');
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  assert.equal(stackOf(error), error.stack);
  for (const thrown of ['text', null, { stack: 7 }, proxy]) assert.equal(stackOf(thrown), undefined);
  assert.equal(stackOf({ stack: 'x'.repeat(9_999) })?.length, STACK_CHARACTERS_MAX);
  assert.match(stackOf(new Error('x'.repeat(9_999))) ?? '', /^Error: x{1016}…\n {4}at .*reason\.test/);
});

test('a short reason has at most 40 bytes as JSON, and no half characters', () => {
  const reasons = ['x'.repeat(40), 'x'.repeat(41), '😀'.repeat(30), '"'.repeat(21)];
  assert.deepEqual(reasons.map(shortReason), [
    reasons[0],
    `${'x'.repeat(37)}…`,
    `${'😀'.repeat(9)}…`,
    `${'"'.repeat(18)}…`,
  ]);
});
