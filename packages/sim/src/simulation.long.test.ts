import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { readSeedsFile } from './seeds-file.js';
import { runSeed } from './run-kinds.js';

/** Only two seeds; continuous integration runs others with every change. */
test('clusters keep their guarantees under faults, serve again, and their replicas become equal', async () => {
  for (const seed of [1, 4]) {
    const report = await runSeed(seed);
    assert.deepEqual(report.violations, [], `npm run sim -- --seed ${seed}`);
    assert.ok(report.acknowledged > 0 && report.lines > 0);
  }
});

test('the same seed gives the same event log, and a shortened run is its beginning', async () => {
  const lines: string[] = [];
  const beginning: string[] = [];
  const steps = 40_000;
  const first = await runSeed(5, { steps, print: (line) => lines.push(line) });
  const second = await runSeed(5, { steps });
  assert.deepEqual(first.violations, []);
  assert.ok(first.knobs.apiClients > 0, 'real clients are in it');
  assert.deepEqual([second.digest, second.lines], [first.digest, lines.length]);
  const cut = await runSeed(5, { steps: 20_000, print: (line) => beginning.push(line) });
  assert.deepEqual([cut.steps, cut.violations], [20_000, []]);
  assert.ok(beginning.length > 1000 && beginning.length < lines.length);
  assert.deepEqual(beginning, lines.slice(0, beginning.length));
});

/** Continuous integration runs them. Each bug also has its own test. */
test('the file of seeds that found bugs is valid', () => {
  assert.ok(readSeedsFile(fileURLToPath(new URL('../seeds.txt', import.meta.url))).length > 0);
});

test('a run in which too little happens fails', async () => {
  // Clients that pause for ten seconds.
  const { violations } = await runSeed(4, { fixed: { thinkMs: 10_000, clients: 1 } });
  const messages = violations.filter(({ checker }) => checker === 'enough happens').map(({ message }) => message);
  assert.ok(messages.some((message) => /^\d+ acknowledged in .* at least 500 are asked for in 30 s$/.test(message)));
});
