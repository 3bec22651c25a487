import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oldDataAdvice } from './removal-watch.js';

for (const [states, advice] of [
  [[], /you can delete it$/],
  [['active', 'dropping'], /you can delete it$/],
  [['active', 'restoring'], /^keep the old data .* kvorum recover --save FILE$/],
] as const) {
  test(`the advice on old data, with the keyspaces [${states.join(', ')}]`, () => {
    assert.match(oldDataAdvice(states.map((state) => ({ state }))), advice);
  });
}
