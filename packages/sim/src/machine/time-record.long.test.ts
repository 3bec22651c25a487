import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StagedCluster } from '../testing/staged-cluster.js';
import { TimeRecord } from './time-record.js';

const CASES = [
  { jumpMs: 3_600_000, restarts: true, misledStarts: 1 },
  { jumpMs: 3_600_000, restarts: false, misledStarts: 0 },
  { jumpMs: 0, restarts: true, misledStarts: 0 },
];

for (const { jumpMs, restarts, misledStarts } of CASES) {
  test(`between two samples, a jump of ${jumpMs} ms ${restarts ? 'with' : 'without'} a restart`, async (t) => {
    const staged = await StagedCluster.form(1, { nodes: 1 });
    t.after(() => staged.close());
    await staged.run(1_000);
    const record = new TimeRecord(staged.cluster);
    record.look();
    for (const machine of staged.machines) {
      machine.pace.wallOffsetMs += jumpMs;
      if (!restarts) continue;
      machine.kill();
      machine.start();
    }
    await staged.run(2_000);
    record.look();
    assert.equal(record.misledStarts.length, misledStarts);
  });
}
