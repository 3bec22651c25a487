import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Server } from '../../node/server.js';
import { catchAckBeforeSync, seed } from './catch-mutant.js';
import { cutPower } from './cut-power.js';
import type { ProcessLife } from '../machines/machine.js';
import { World } from '../machines/world.js';

test('one node: nothing acknowledged is missing after 150 power failures', async (t) => {
  const { violation, ...counts } = await cutPower({ seed, nodes: 1, cuts: 150 });
  assert.equal(violation?.message, undefined);
  assert.ok(counts.acknowledged > 2500 && counts.flushes > 50 && counts.duringStart > 10, JSON.stringify(counts));
  t.diagnostic(JSON.stringify(counts));
});

test('one node: acknowledging before the sync is noticed', (t) => catchAckBeforeSync(t, 1, seed));

/** Each step is small, so that the power fails soon after the response. */
const newWorld = () => new World({ seed, step: { ms: 1, ticks: 40 } });

async function nodeOf(world: World, life: ProcessLife): Promise<Server> {
  await world.until(() => life.node !== undefined || life.failure !== undefined, 'the node');
  assert.ok(life.node !== undefined, life.failure?.message);
  return life.node;
}

test('a cluster of one: a power failure after each of 200 acknowledgements loses none', async () => {
  const world = newWorld();
  const node = () => ({ dataDir: 'data', clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 8192 });
  const machine = world.addMachine('node', { node, syncTicks: 120 });
  const writer = await nodeOf(world, machine.start());
  for (let i = 1; i <= 200; i += 1) {
    const { revision } = await world.drive(writer.put(`key-${i % 20}`, `value-${i}`));
    const after = newWorld();
    const again = await nodeOf(after, machine.copyAfterCut(after).start());
    const { kv } = await after.drive(again.get(`key-${i % 20}`));
    assert.deepEqual([new TextDecoder().decode(kv?.value), kv?.modRevision], [`value-${i}`, revision]);
    after.end();
  }
  world.end();
});
