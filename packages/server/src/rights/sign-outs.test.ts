import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_RIGHTS, type Rights } from './rights.js';
import { hasEnded, SIGN_OUTS_PER_USER_MAX, withSignOut } from './sign-outs.js';
import { SIGN_IN_MS } from './tokens.js';

const USER = 7;

function afterSignOuts(ids: readonly string[], wallMs: number, before = NO_RIGHTS): Rights {
  const next = (rights: Rights, id: string): Rights => ({
    ...rights,
    signOuts: new Map([[USER, withSignOut(rights, USER, id, wallMs)]]),
  });
  return ids.reduce(next, before);
}

const ended = (rights: Rights, ids: readonly string[]) => ids.filter((id) => hasEnded(rights, USER, id));

test('up to the limit only the named sign-ins end, and above it also those before the oldest', () => {
  const ids = Array.from({ length: SIGN_OUTS_PER_USER_MAX }, (_, at) => `${100 + at}-a`);
  const others = ['99-b', '100-b', '101-b', '999-b'];
  const full = afterSignOuts(ids, 1_000);
  assert.deepEqual(ended(full, [...ids, ...others]), ids);
  const above = afterSignOuts(['998-a'], 1_000, full);
  assert.deepEqual(ended(above, [...ids, '998-a', ...others]), [...ids, '998-a', '99-b', '100-b']);
  assert.equal(above.signOuts.get(USER)?.ids.size, SIGN_OUTS_PER_USER_MAX);
  assert.deepEqual([hasEnded(above, USER + 1, '99-b'), hasEnded(above, USER, undefined)], [false, false]);
});

test('an expired sign-in stays ended without taking room, also after the clock is set back', () => {
  const first = afterSignOuts(['100-a'], 100);
  assert.deepEqual(ended(afterSignOuts(['200-a'], 100 + SIGN_IN_MS, first), ['99-b', '100-a']), ['100-a']);
  const later = afterSignOuts(['200-a'], 101 + SIGN_IN_MS, first);
  assert.deepEqual(later.signOuts.get(USER), { beforeMs: 101, ids: new Set(['200-a']) });
  assert.deepEqual(ended(afterSignOuts(['300-a'], 0, later), ['100-a', '101-b', '200-a']), ['100-a', '200-a']);
});
