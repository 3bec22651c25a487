import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@kvorum/server/internal/env/testing/memory-disk.js';
import type { FaultKind, FixedKnobs } from '../knobs.js';
import { runSeed } from '../run-kinds.js';
import { fewFeatures } from '../few-features.js';
import { stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';

/** Only these faults, often, on five nodes, until all have happened. */
function often(faults: readonly FaultKind[]): FixedKnobs {
  // Leases and expiring keys depend on clocks.
  const timed = faults.includes('clockJump') ? { lifeEveryMs: 500, transactions: 0.2 } : {};
  return { ...fewFeatures, ...timed, nodes: 5, firstVoters: 5, faults, faultEveryMs: 300, faultLastsMs: 300 };
}

/** Several kinds together, to save time; `--shrink` finds out which of them breaks something. */
for (const kinds of [
  ['diskSlow', 'diskStall', 'failedRead', 'failedWrite'],
  ['failedSync', 'failedAppend', 'fullDisk', 'hostTrouble'],
  ['bitFlip', 'zeroedSector', 'misdirectedWrite'],
  ['cutOneWay', 'splitNodes', 'bridge', 'chain'],
  ['swizzle', 'resetLink', 'slowLink', 'isolateLeader'],
  ['pause', 'clockJump', 'clockDrift'],
  ['cpuStarved', 'wipe', 'processKill'],
] as const) {
  test(`${kinds.join(', ')}: all happen, and the cluster keeps its guarantees`, async () => {
    const seen = new Tally();
    const missing = (): readonly FaultKind[] => kinds.filter((kind) => seen.count(kind) === 0);
    for (let seed = 1; seed <= 4 && missing().length > 0; seed += 1) {
      const { faults, violations } = await runSeed(seed, { fixed: often(kinds), steps: 20_000 });
      assert.deepEqual(violations, []);
      seen.addAll(faults);
    }
    assert.deepEqual(missing(), []);
  });
}

test('a power failure loses, tears and reorders unsynced data, and names in directories', async () => {
  const seen: Record<string, number> = {};
  for (let seed = 1; seed <= 50; seed += 1) {
    const disk = new MemoryDisk();
    const file = await disk.open('/f', 'create');
    for (let i = 0; i < 4; i += 1) await file.write(4096 * i, new Uint8Array(4096).fill(i + 1));
    disk.cut(stream(seed, 'cut'), seen);
  }
  const fates = ['lost', 'torn', 'reordered', 'nameLost'];
  for (const fate of fates) assert.ok((seen[fate] ?? 0) > 0, `${fate} among ${JSON.stringify(seen)}`);
});

test('streams are delayed and split anywhere, and some chunks arrive much later', async () => {
  const fixed = {
    faults: ['slowLink'] as const,
    founding: 'static' as const,
    nodes: 3,
    splitProbability: 0.3,
    datagramLoss: 0,
    datagramDoubling: 0,
    membershipEveryMs: 0,
    firstVoters: 3,
  };
  const { counts, violations } = await runSeed(1, { fixed, steps: 20_000 });
  assert.deepEqual(violations, []);
  const counted = new Map(counts);
  assert.ok((counted.get('split chunks') ?? 0) > 100);
  assert.ok((counted.get('network spikes') ?? 0) > 10);
});

test('a wiped node of a static cluster is refused under its old id, and never counts again', async () => {
  let refused = 0;
  for (let seed = 1; seed <= 4 && refused === 0; seed += 1) {
    const { counts, violations } = await runSeed(seed, { fixed: often(['wipe']), steps: 20_000 });
    assert.deepEqual(violations, []);
    refused = new Map(counts).get('node failed: identityRefused') ?? 0;
  }
  assert.ok(refused > 0);
});

test('clocks that jump by an hour, or run at half or one and a half times the speed, break nothing', async () => {
  const fixed = { ...often(['clockJump', 'clockDrift']), faultEveryMs: 100 };
  const seen = new Tally();
  const isEnough = () => seen.count('clockJump') > 100 && seen.count('clockDrift') > 100;
  for (let seed = 1; seed <= 5 && !isEnough(); seed += 1) {
    const { faults, violations } = await runSeed(seed, { fixed, steps: 40_000 });
    assert.deepEqual(violations, []);
    seen.addAll(faults);
  }
  assert.ok(isEnough());
});
