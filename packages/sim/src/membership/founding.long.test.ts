import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from '../run-kinds.js';
import { foundings } from './draw-founding.js';

/** Faults that meet no cluster test nothing. */
const LEADER_MS_MAX = 5_000;

for (const founding of foundings) {
  test(`a cluster that begins with "${founding}" has a leader early in its run`, async () => {
    const lines: string[] = [];
    const fixed = {
      founding,
      nodes: 3,
      expectedNodes: 3,
      faults: ['clientReset'],
      electionTimeoutMs: 300,
      heartbeatMs: 60,
    } as const;
    await runSeed(1, { fixed, steps: 30_000, print: (line) => lines.push(line) });
    const line = lines.find((one) => one.includes('"role":"leader"')) ?? 'no leader';
    assert.ok(Number.parseFloat(line) < LEADER_MS_MAX, line);
  });
}
