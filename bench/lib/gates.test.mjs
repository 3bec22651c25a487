import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../scripts/lib/root.mjs';
import { parse, visit } from '../../scripts/lib/source.mjs';

/** Targets for elapsed time that can't be replaced by CPU time, each with a reason. */
const ON_THE_CLOCK = [
  ['jobs, concurrency', 'a ratio to BullMQ in the same run; users compare the rate'],
  ['at once to two servers', 'a ratio to the adapter for Redis in the same run; users wait for the burst'],
];

/** The names of figures with a target for elapsed time, or for something per elapsed time. */
function timedByTheClock(path, text) {
  const found = [];
  visit(parse({ path, text }).program, (node) => {
    if (node.type !== 'CallExpression' || node.callee.name !== 'figure' || node.arguments.length < 4) return;
    const [name, , unit] = node.arguments.map(({ start, end }) => text.slice(start, end));
    const isTime = /^'(µs|ms|s|[^']*\/s)\b/.test(unit);
    if (isTime && !`${name} ${unit}`.includes('CPU')) found.push(name);
  });
  return found;
}

test('targets of benches are for CPU time or counts, not for elapsed time', () => {
  const folder = join(root, 'bench');
  const names = readdirSync(folder)
    .filter((file) => file.endsWith('.mjs'))
    .flatMap((file) => timedByTheClock(file, readFileSync(join(folder, file), 'utf8')));
  const unexcused = names.filter((name) => !ON_THE_CLOCK.some(([known]) => name.includes(known)));
  assert.deepEqual(unexcused, []);
  for (const [known] of ON_THE_CLOCK)
    assert.ok(
      names.some((name) => name.includes(known)),
      `${known} is gone`,
    );
});

test('a target for elapsed time is found', () => {
  const found = (text) => timedByTheClock('a.mjs', text);
  assert.deepEqual(found("figure('puts', rate, '/s', { least: 9 });"), ["'puts'"]);
  assert.deepEqual(found("figure('a put', ms, 'ms', { most: 9 });"), ["'a put'"]);
  assert.deepEqual(found("figure('a put', cpu, 'µs CPU', { most: 9 });\nfigure('rows', n, 'rows', { most: 9 });"), []);
  assert.deepEqual(found("figure('puts', rate, '/s');"), []);
});
