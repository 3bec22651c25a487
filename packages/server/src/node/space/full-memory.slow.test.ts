/** Further cases of `full-memory.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '../start.js';
import { LARGE, Rig, SMALL } from './testing/memory-rig.js';

for (const memories of [
  [SMALL, SMALL, SMALL],
  [LARGE, SMALL, SMALL],
]) {
  test(`nodes with ${memories.join(', ')}: claims pass when they are full, but only within a reserve`, async (t) => {
    const rig = await Rig.of(t, ...memories);
    await rig.addJobs();
    await rig.untilWarning(3, 'MEMORY_FULL', /start its workers.*delete keys/);
    for (let round = 0; round < 2; round += 1) {
      await rig.pass(3_000);
      const { id } = await rig.drive(rig.node(3).kv.grantLease(600_000));
      let claims = 0;
      await assert.rejects(
        async () => {
          for (; claims < 60; claims += 1) await rig.claim(id);
        },
        { code: 'NO_SPACE' },
      );
      assert.ok(claims >= 10, `only ${claims} claims`);
      await rig.drive(rig.node(3).kv.revokeLease(id));
    }
  });

  test(`nodes with ${memories.join(', ')}: history stays until giving it up ends the shortage`, async (t) => {
    const rig = await Rig.of(t, ...memories);
    await assert.rejects(rig.fill(200), { code: 'NO_SPACE' });
    await rig.deleteDownTo(rig.keys - 2);
    await rig.pass(10_000);
    assert.equal(rig.replica(1).machine?.compactRevision, 0);
    await rig.deleteDownTo(100);
    await rig.pass(10_000);
    await rig.fill(101);
    assert.match(rig.lines.join(), /deleted history early/);
  });
}

for (const [keys, way] of [
  [175, 'the log'],
  [600, 'a snapshot'],
] as const) {
  test(`a small follower pauses, and catches up by ${way} when the keys fit again`, async (t) => {
    const rig = await Rig.of(t, LARGE, LARGE, SMALL);
    await rig.fill(keys);
    await rig.untilWarning(3, 'REPLICA_PAUSED', /1 replica .* memory/);
    const linesBefore = rig.lines.length;
    await rig.drive(rig.node(1).kv.compact(await rig.deleteDownTo(90)));
    await rig.untilNoWarning(3);
    await rig.pass(1_000);
    assert.deepEqual(rig.replica(3).machine?.stateHashes, rig.replica(1).machine?.stateHashes);
    assert.equal(rig.lines.slice(linesBefore).join().includes('sending all data'), way === 'a snapshot');
  });
}

test('a follower that starts far over its budget gets past a missed put to the deletes', async (t) => {
  const rig = await Rig.of(t, LARGE, LARGE, LARGE);
  await rig.fill(200);
  await rig.pass(6_000);
  rig.machine(3).kill();
  await rig.start(3, { memoryBytes: SMALL, walSegmentBytes: 1 << 20, join: '10.0.0.1' });
  await rig.untilWarning(3, 'REPLICA_PAUSED', /1 replica .* memory/);
  await rig.fill(201);
  await rig.drive(rig.node(1).kv.compact(await rig.deleteDownTo(90)));
  await rig.untilNoWarning(3);
});

test('a paused follower that is needed again gets deletes, but no more puts', async (t) => {
  const rig = await Rig.of(t, LARGE, LARGE, SMALL);
  await rig.fill(175);
  assert.ok(rig.replica(3).isPaused);
  rig.machine(2).kill();
  await rig.deleteDownTo(174);
  await assert.rejects(rig.fill(200), { code: 'NO_SPACE', message: /the memory for keys is full on node 3 / });
  await rig.deleteDownTo(170);
});

test('without a disk, values count too', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: 'off', memoryBytes: SMALL });
  t.after(() => node.close());
  await assert.rejects(
    async () => {
      for (let key = 0; key < 100_000; key += 1) await node.put(String(key), new Uint8Array(4_000));
    },
    { code: 'NO_SPACE' },
  );
  assert.ok((node.status().shards[1]?.keys ?? Number.NaN) < 50_000);
});
