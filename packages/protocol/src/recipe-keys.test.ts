import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as keys from './recipe-keys.js';

const CANDIDATE = `${keys.candidateIdPrefix(255n)}1`;

test('keys have the names that released versions use, and are recognized below any prefix', () => {
  for (const [key, released] of [
    [keys.recipePrefix('lock', 'a/b') + CANDIDATE, 'locks/a/b/~00000000000000ff-1'],
    [keys.recipePrefix('election', 'a') + keys.sortableHex(255), 'elections/a/00000000000000ff'],
    [keys.indexKey(keys.indexPrefix('lock', 'a/%', 0), 'new', 'x'), 'lock-order/a%2F%25/new/x'],
    [keys.indexKey(keys.indexPrefix('election', '{a/b}/c', 5), 'at', 'x'), 'election-order/{a/b}%2Fc/at/x'],
    [keys.queueKey(keys.recipePrefix('queue', 'a/b'), 'jobs', 'x'), 'queues/a/b/jobs/x'],
    [keys.queueKey(keys.recipePrefix('queue', 'a'), 'repeat', 'x'), 'queues/a/repeat/x'],
  ] as const) {
    assert.equal(key, released);
    assert.deepEqual([key, `app/${key}`, `my${key}`].map(keys.isClaimOrJobKey), [true, true, false], key);
  }
  assert.deepEqual(Object.values(keys.rateLimitKeys('a', 5)), [
    'limits/a',
    'limit-periods/first/a',
    'limit-periods/5/a',
  ]);
  assert.deepEqual(['elections/2024/results', 'queues/a/active/x', 'queues/jobs/x'].filter(keys.isClaimOrJobKey), []);
});

test('the parts of a key are read back', () => {
  assert.deepEqual(['locks/a', 'app:queues/locks/', 'blocks/a'].map(keys.prefixBeforeRecipe), ['', 'app:', undefined]);
  const ids = [CANDIDATE, keys.soleCandidateId(255n), '00000000000000ff', 'b'];
  assert.deepEqual(
    ids.map((id) => keys.leaseOfCandidate(`locks/a/${id}`)),
    [255n, 255n, undefined, undefined],
  );
  assert.equal(keys.isClaimOrJobKey(`locks/a/${keys.soleCandidateId(255n)}`), true);
  assert.deepEqual(['a/ids/x', 'a/jobs/dead/x', 'a/other/x'].map(keys.queueNameIn), ['a', 'a/jobs', undefined]);
  assert.equal(keys.unescapeName(keys.escapeName('a/%2F%25')), 'a/%2F%25');
});

test('a copy writes jobs after other keys, and then groups, but not what only looks like one', () => {
  const rows = [
    ['queues/q/parked/x', ''],
    ['queues/q/options/x', ''],
    ['queues/q/jobs/x', ''],
    ['queues/q/groups/a', 'x:x%:a'],
    ['queues/q/groups/a', 'ann'],
  ] as const;
  assert.deepEqual(
    rows.map(([key, value]) => keys.copyPassOf(key, value)),
    ['others', 'others', 'jobs', 'groups', 'others'],
  );
});
