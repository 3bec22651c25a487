/** Shows that power-failure tests notice a node that acknowledges before the sync. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { cutPower } from './cut-power.js';

const RUNS_MAX = 20;
const CUTS_PER_RUN = 60;

/** Runs with `ack-before-sync` until a lost write is noticed; fails if none is. */
export async function catchAckBeforeSync(t: TestContext, nodes: number, seed: number): Promise<void> {
  let cuts = 0;
  for (let run = 0; run < RUNS_MAX; run += 1) {
    const report = await cutPower({ seed: seed + run, nodes, cuts: CUTS_PER_RUN, testing: { ackBeforeSync: true } });
    cuts += report.cuts;
    if (report.violation?.kind !== 'lost') continue;
    t.diagnostic(`ack-before-sync: caught after ${cuts} cuts: ${report.violation.message}`);
    return;
  }
  assert.fail(`ack-before-sync went unnoticed through ${cuts} cuts`);
}

/** A failure names its seed, which repeats the run. */
export const seed = Number(process.env['KVORUM_SEED'] ?? 1);
