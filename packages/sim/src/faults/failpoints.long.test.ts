import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { runSeed } from '../run-kinds.js';
import { dealFailpoints, usualFailpoints } from './failpoint-deal.js';

test('any fifty consecutive seeds have every failpoint several times', () => {
  for (const base of [0, 1, 777, 123_456_789]) {
    const dealt = new Map<Failpoint, number>();
    for (let seed = base; seed < base + 50; seed += 1) {
      for (const name of dealFailpoints(seed, 3)) dealt.set(name, (dealt.get(name) ?? 0) + 1);
    }
    for (const name of usualFailpoints) assert.ok((dealt.get(name) ?? 0) >= 4, name);
  }
});

test('after a power failure at a failpoint, the process has no effect, and the cluster keeps its guarantees', async () => {
  const failpoints: readonly Failpoint[] = [
    'walBeforeWrite',
    'walAfterSync',
    'applyAfter',
    'flushBeforeCommit',
    'hardStateBeforeWrite',
  ];
  const lines: string[] = [];
  const fixed = { nodes: 3, failpoints, faults: ['slowLink'] as const };
  const report = await runSeed(11, { fixed, print: (line) => lines.push(line) });
  assert.deepEqual(report.violations, []);
  for (const name of failpoints) {
    const count = report.failpoints.find((one) => one.name === name);
    assert.ok(count !== undefined && count.cuts > 0 && count.hits >= count.cuts, name);
  }
  assertSilence(lines);
});

/** A machine writes no log message between a power failure and its next start. */
function assertSilence(lines: readonly string[]): void {
  const off = new Set<string>();
  let cuts = 0;
  for (const line of lines) {
    const [, who = '', ...what] = line.split(' ');
    const said = what.join(' ');
    if (said.startsWith('start ')) off.delete(who);
    assert.ok(!off.has(who), line);
    if (said === 'power cut') {
      off.add(who);
      cuts += 1;
    }
  }
  assert.ok(cuts > 0);
}
