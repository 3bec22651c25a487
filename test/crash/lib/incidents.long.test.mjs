import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createChance } from '../../lib/chance.mjs';
import { planIncidents, runIncident } from './incidents.mjs';

/** Three nodes that only record what happens to them. */
function fakeCluster() {
  const killed = [];
  const cluster = {
    ids: [1, 2, 3],
    leader: () => Promise.resolve(2),
    kill: (ids) => {
      killed.push(ids);
      return Promise.resolve();
    },
    startMissing: () => Promise.resolve(true),
  };
  return { cluster, killed };
}

test('every ten rounds have every kind of incident, and the same seed gives the same plan', () => {
  const plan = [...planIncidents(30, createChance(5), () => true)];
  assert.equal(plan.length, 30);
  assert.deepEqual(plan, [...planIncidents(30, createChance(5), () => true)]);
  for (const from of [0, 10, 20]) {
    const kinds = new Set(plan.slice(from, from + 10));
    assert.deepEqual([...kinds].sort(), ['again at start', 'all', 'any', 'follower', 'leader', 'overlap', 'two']);
  }
});

test('rounds are added until there is enough', () => {
  const done = [];
  for (const kind of planIncidents(10, createChance(5), () => done.length >= 13)) done.push(kind);
  assert.equal(done.length, 13);
});

test('incidents kill the planned nodes', async () => {
  const all = fakeCluster();
  assert.equal(await runIncident('all', all.cluster, createChance(1)), 3);
  assert.deepEqual(all.killed, [[1, 2, 3]]);
  const leader = fakeCluster();
  assert.equal(await runIncident('leader', leader.cluster, createChance(1)), 1);
  assert.deepEqual(leader.killed, [[2]]);
});
