import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOptions } from './options.js';
import { ordersOf } from './order.js';
import { repeatArguments } from './output.js';
import { kindOf, runKinds } from './run-kinds.js';
import { incidentOf } from './splits/last-split.js';

const orders = (args: string) => ordersOf(readOptions(args.replaceAll("'", '').split(' ')));

test('any ten consecutive seeds make at least two runs of each kind, and 100 groups', () => {
  for (let base = 0; base < 30; base += 1) {
    const dealt = orders(`--seeds 10 --base-seed ${base}`);
    for (const kind of runKinds) assert.ok(dealt.filter(({ fixed }) => kindOf(fixed) === kind).length >= 2, kind.name);
    assert.equal(dealt.flatMap(({ groups }) => groups).length, 100);
  }
});

test('the dealt runs with splits meet every incident', () => {
  const all = orders('--seeds 30');
  const splits = all.filter(({ fixed }) => kindOf(fixed).name === 'splits');
  assert.deepEqual(
    new Set(splits.map(({ seed }) => incidentOf(seed))),
    new Set(all.map(({ seed }) => incidentOf(seed))),
  );
});

test('a knob above 0 selects its kind, and the operator comes before splits', () => {
  assert.equal(kindOf({ nodes: 3, keyspaces: 0, replacements: undefined }).name, 'usual');
  assert.equal(kindOf({ keyspaces: 1, replacements: 0 }).name, 'keyspaces');
  assert.equal(kindOf({ operatorActions: 4, targetShards: 4 }).name, 'operator');
});

test('the command that is printed for a failed run makes that run, and no other', () => {
  for (const order of [...orders('--seeds 15 --twice'), ...orders('--seed 3 --nodes 5 --steps 9')])
    assert.deepEqual(orders(repeatArguments(order)), [{ ...order, groups: [] }]);
});
