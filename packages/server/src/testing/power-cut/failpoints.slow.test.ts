/** Further cases of `failpoints.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Failpoint, failpoints } from '../../env/failpoints.js';
import { seed } from './catch-mutant.js';
import { FailpointRun } from './cut-at-failpoint.js';
import { CutWorld } from './cut-world.js';
import type { Machine } from '../machines/machine.js';
import { isOfCreation } from './failpoint-kinds.js';

test("power failures at every failpoint of a directory's creation: the node starts anew", async () => {
  for (const name of failpoints.filter(isOfCreation)) {
    const run = new FailpointRun({ seed, nodes: 3 });
    try {
      assert.ok(await run.cutAt(name), name);
    } finally {
      run.world.end();
    }
  }
});

/**
 * A node that gets one put and loses power at a point of it: its content after the next start, and whether a client got
 * a response.
 */
async function putAndCutAt(point: Failpoint, ofSeed: number): Promise<{ isThere: boolean; isAnswered: boolean }> {
  let armed: Failpoint | undefined;
  const world = new CutWorld({
    seed: ofSeed,
    nodes: 1,
    onHit: (machine, name) => {
      if (name !== armed) return;
      armed = undefined;
      machine.cut();
    },
  });
  const nodeOf = async ({ life }: Machine) => {
    await world.until(() => life?.node !== undefined && world.isRecovered(), 'the node');
    assert.ok(life?.node !== undefined);
    return life.node;
  };
  const [machine] = world.machines;
  assert.ok(machine !== undefined);
  try {
    machine.start();
    const node = await nodeOf(machine);
    // Finishes the writes of its start, which are not tested here.
    await world.steps(50);
    armed = point;
    let isAnswered = false;
    const { life } = machine;
    // A response needs a connection, which ends with the process.
    const answered = () => (isAnswered ||= life?.isAlive === true);
    node.put('key', 'value').then(answered, answered);
    await world.until(() => armed === undefined, point);
    await world.steps(200);
    machine.start();
    const again = await nodeOf(machine);
    let found: boolean | undefined;
    void again.get('key').then(({ kv }) => (found = kv !== undefined));
    await world.until(() => found !== undefined, 'the read');
    return { isThere: found === true, isAnswered };
  } finally {
    world.end();
  }
}

test('nothing of a process has an effect after the power failure, though its code runs to the end of the turn', async () => {
  let kept = 0;
  const seeds = Array.from({ length: 10 }, (_, i) => i + 1);
  for (const one of seeds) {
    assert.deepEqual(await putAndCutAt('walBeforeWrite', one), { isThere: false, isAnswered: false });
    assert.deepEqual(await putAndCutAt('walAfterSync', one), { isThere: true, isAnswered: false });
    assert.deepEqual(await putAndCutAt('applyAfter', one), { isThere: true, isAnswered: false });
    const { isThere, isAnswered } = await putAndCutAt('walBeforeSync', one);
    assert.equal(isAnswered, false);
    if (isThere) kept += 1;
  }
  assert.ok(kept > 0 && kept < seeds.length, 'a write that is not synced may be there or not');
});
