import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Session } from 'node:inspector/promises';
import { syncBuiltinESMExports } from 'node:module';
import { mock, test } from 'node:test';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import v8, { getHeapSpaceStatistics } from 'node:v8';
import { dedicateHeap, limitCompiler, limitPauses } from './dedicated-heap.js';

const MIB = 1024 * 1024;

/** The CPU time that each measurement finds. */
let usedMs = 0;
mock.method(process, 'cpuUsage', () => ({ user: usedMs * 1_000, system: 0 }));
mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
dedicateHeap();
dedicateHeap();

const youngBytes = (): number => getHeapSpaceStatistics().find((it) => it.space_name === 'new_space')?.space_size ?? 0;

/** Objects that live for a moment, as those of requests do. */
async function makeGarbage(): Promise<void> {
  const living = Array.from<number[]>({ length: 5_000 });
  for (let turn = 0; turn < 100; turn += 1) {
    for (let count = 0; count < 10_000; count += 1) living[count % living.length] = [count, turn];
    await nextTurn();
  }
}

test('the young generation grows only while collections are frequent', async () => {
  usedMs = 60_000;
  await makeGarbage();
  const before = youngBytes();
  // V8 counts only the pages that are in use, which vary a little. Growth doubles the size.
  const hasGrown = (): boolean => youngBytes() > 1.5 * before;
  await makeGarbage();
  assert.ok(!hasGrown(), `from ${before} to ${youngBytes()} bytes`);
  usedMs = 1;
  for (let round = 0; round < 20 && !hasGrown(); round += 1) await makeGarbage();
  assert.ok(hasGrown(), `still ${youngBytes()} bytes`);
});

test('the heap is shrunk once when work ends, and only if it has grown and the pause is short', async () => {
  // What the collection frees is tested with the command, as a real process.
  const collect = mock.method(Session.prototype, 'post', async () => undefined);
  let heldBytes = 0;
  let heapUsed = 128 * MIB;
  mock.method(process, 'memoryUsage', () => ({ heapTotal: heldBytes, heapUsed, arrayBuffers: 0 }));
  const steps = [
    { cpuMs: 400, heldMib: 70, isShrunk: false },
    { cpuMs: 100, heldMib: 70, isShrunk: false },
    { cpuMs: 400, heldMib: 200, isShrunk: false },
    { cpuMs: 100, heldMib: 200, isShrunk: true },
    { cpuMs: 100, heldMib: 300, isShrunk: false },
    { cpuMs: 400, heldMib: 210, isShrunk: false },
    { cpuMs: 100, heldMib: 210, isShrunk: false },
    { cpuMs: 400, heldMib: 220, isShrunk: false },
    { cpuMs: 100, heldMib: 220, isShrunk: true },
  ];
  const look = async (cpuMs: number, heldMib: number): Promise<boolean> => {
    [usedMs, heldBytes] = [cpuMs, heldMib * MIB];
    collect.mock.resetCalls();
    mock.timers.tick(5_000);
    // The collection waits for this module, too.
    await import('node:inspector/promises');
    await nextTurn();
    return collect.mock.callCount() > 0;
  };
  const seen = [];
  for (const { cpuMs, heldMib } of steps) seen.push({ cpuMs, heldMib, isShrunk: await look(cpuMs, heldMib) });
  assert.deepEqual(seen, steps);

  heapUsed += 1;
  assert.deepEqual([await look(400, 300), await look(100, 300)], [false, false]);
  limitPauses(200);
  limitPauses(5000);
  heapUsed = 40 * MIB;
  assert.deepEqual([await look(400, 300), await look(100, 300)], [false, false]);
  heapUsed = 39 * MIB;

  const warn = mock.method(process, 'emitWarning', () => undefined);
  collect.mock.mockImplementation(() => Promise.reject(new Error('denied')));
  const refused = [await look(400, 300), await look(100, 300), await look(400, 400), await look(100, 400)];
  assert.deepEqual(refused, [false, true, false, false]);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments),
    [['kvorum cannot shrink its heap after a load: Error: denied']],
  );
});

test('the compiler is limited for 10 s if the event loop has work, but gets little CPU', (t) => {
  const flag = '--max-inlined-bytecode-size-cumulative=';
  assert.ok(execFileSync(process.execPath, ['--v8-options']).includes(`default: ${flag}920`));
  const set = t.mock.method(v8, 'setFlagsFromString');
  syncBuiltinESMExports();
  let active = 0;
  t.mock.method(performance, 'eventLoopUtilization', () => ({ active }));
  const step = (workMs: number, cpuMs: number, laterMs: number): string => {
    set.mock.resetCalls();
    active += workMs;
    usedMs = cpuMs;
    limitCompiler();
    mock.timers.tick(laterMs);
    return set.mock.calls.map((call) => call.arguments[0].replace(flag, '')).join(' ');
  };
  assert.deepEqual(
    [step(1_000, 400, 0), step(199, 1, 0), step(1, 79, 9_999), step(500, 100, 9_999), step(500, 500, 1)],
    ['', '', '100', '100', '920'],
  );
  process.execArgv.push(`${flag}500`);
  assert.equal(step(500, 100, 10_000), '');
});
