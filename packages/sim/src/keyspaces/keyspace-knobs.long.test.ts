import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyspaceFailpoints, leaveFailpoints } from '../faults/failpoint-deal.js';
import { dealKinds } from '../run-kinds.js';
import { drawKeyspaceKnobs, keyspaceKnobs, mustLeave } from './keyspace-knobs.js';

const hasKeyspaceRun = (seed: number) => dealKinds(seed).some(({ name }) => name === 'keyspaces');

test('the runs with keyspaces of any fifty consecutive seeds have each failpoint and each rare fault', () => {
  for (const base of [0, 1, 2, 777, 123_456_789]) {
    const seeds = Array.from({ length: 50 }, (_, i) => base + i).filter(hasKeyspaceRun);
    const runs = seeds.map((seed) => drawKeyspaceKnobs(seed, keyspaceKnobs));
    assert.deepEqual(
      new Set(runs.flatMap(({ failpoints }) => failpoints)),
      new Set([...keyspaceFailpoints, ...leaveFailpoints]),
    );
    assert.deepEqual(new Set(runs.flatMap(({ sureFaults }) => sureFaults)), new Set(['silentCorruption', 'wipe']));
    assert.ok(seeds.some((seed) => mustLeave(seed, keyspaceKnobs)));
    assert.ok(runs.filter(({ faults }) => faults.includes('powerCut')).length >= 2);
    assert.ok(runs.every(({ shards }) => shards >= 2));
    assert.ok(runs.some(({ idleMinutes }) => idleMinutes > 0));
  }
});
