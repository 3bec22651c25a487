import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Failpoint, failpoints } from '../../env/failpoints.js';
import { seed } from './catch-mutant.js';
import { FailpointRun } from './cut-at-failpoint.js';
import { isOfCreation } from './failpoint-kinds.js';

/** Not reached by a running node: restore-cuts.long.test.ts. */
const isOfRestore = (name: Failpoint) => name.startsWith('restore');
/** Nothing is corrupt here: corruption-mark.test.ts. */
const isOfCorruption = (name: Failpoint) => name.startsWith('corrupt');

/** Data is moved only when a node starts anew: member-directory.test.ts. */
const isOfMoves = (name: Failpoint) => name.startsWith('move');
/** Only with keyspaces: node/replicas/power-cuts.long.test.ts. */
const isOfPlaced = (name: Failpoint) => name.startsWith('replica');

test('power failures at every failpoint of a node: nothing acknowledged is missing', async (t) => {
  const run = new FailpointRun({ seed, nodes: 3 });
  const missed: Failpoint[] = [];
  try {
    for (const name of failpoints) {
      if (isOfCreation(name) || isOfRestore(name) || isOfCorruption(name) || isOfMoves(name) || isOfPlaced(name))
        continue;
      if (!(await run.cutAt(name))) missed.push(name);
    }
  } finally {
    run.world.end();
  }
  assert.deepEqual(missed, [], `KVORUM_SEED=${seed} gives the same run`);
  t.diagnostic([...run.hits].map(([name, count]) => `${name} ${count}`).join(', '));
});
