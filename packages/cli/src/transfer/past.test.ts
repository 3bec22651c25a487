/** `export --at` against a node that answers as the test says. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { CommandError } from '../command-error.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { findPosition, readPast } from './past.js';

const MINUTE_MS = 60_000;

test('--at takes a revision, a cursor, an age or a time', () => {
  const now = new Date(2030, 0, 31, 12).getTime();
  const time = (timeMs: number) => ({ timeMs, isAge: false });
  const expected = {
    '10': { revision: 10 },
    '1a-2s-0W35s.1.0.3-7d': { cursor: '1a-2s-0W35s.1.0.3-7d' },
    '1-2-0D1Wcn4-9s_0.3.0.1m': { cursor: '1-2-0D1Wcn4-9s_0.3.0.1m' },
    '1h30m': { timeMs: now - 90 * MINUTE_MS, isAge: true },
    '9:30': time(now - 150 * MINUTE_MS),
    '23:59:30': time(new Date(2030, 0, 30, 23, 59, 30).getTime()),
    '2030-01-29 11:00': time(new Date(2030, 0, 29, 11).getTime()),
    '2030-01-29T11:00:00.250Z': time(Date.UTC(2030, 0, 29, 11, 0, 0, 250)),
    '2030-01-29T11:00+02:00': time(Date.UTC(2030, 0, 29, 9)),
  };
  for (const [text, past] of Object.entries(expected)) assert.deepEqual(readPast(text, now), past, text);
  const wrong = ['', '0', '-10m', '10x', '1.5', '25:00', '2029-02-30T10:00Z', '2029-01-31', '9'.repeat(16), '99999d'];
  for (const text of wrong) assert.throws(() => readPast(text, now), /Allowed: an age/, text);
  assert.throws(() => readPast('2030-02-02T10:00Z', now), /in the future/);
});

/** `answer` gets the age that was asked for, and gives the fields of the answer. */
async function nodeThat(t: TestContext, answer: (ageMs: number) => object) {
  const server = createServer(({ url = '' }, response) => {
    const fields = answer(Number(/age=(\d+)ms/.exec(url)?.[1]));
    response.end(
      JSON.stringify({ isCompacted: false, uptimeMs: 10 * MINUTE_MS, now: new Date().toISOString(), ...fields }),
    );
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const endpoint = [String((server.address() as AddressInfo).port)];
  return (ageMs: number, isAge = true) =>
    findPosition(createTestTerminal().terminal, { endpoint }, "a'b", { timeMs: Date.now() - ageMs, isAge });
}

const failsWith = (code: string, text: RegExp) => (error: unknown) => {
  assert.ok(error instanceof CommandError);
  assert.equal(error.code, code);
  assert.match(`${error.message}\n${error.hint}`, text);
  return true;
};

test('a time may be uncertain by a minute, or by a tenth of its age', async (t) => {
  let gapMs = 0;
  const find = await nodeThat(t, (ageMs) => ({
    before: { revision: 5, ageMs: ageMs + gapMs },
    after: { revision: 9, ageMs: 0 },
  }));
  for (const [ageMs, mostMs] of [
    [1000, MINUTE_MS],
    [60 * MINUTE_MS, 6 * MINUTE_MS],
  ] as const) {
    gapMs = mostMs - 10_000;
    assert.equal((await find(ageMs)).revision, 5);
    gapMs = mostMs + 10_000;
    await assert.rejects(find(ageMs), failsWith('TIME_UNCERTAIN', /before it.*--at 5\n.*after it.*--at 9$/));
  }
});

test('a position that is old enough only by the wall clock is not called a later one', async (t) => {
  const ageMs = 60 * MINUTE_MS;
  const find = await nodeThat(t, () => ({ before: { revision: 5, ageMs }, after: { revision: 9, ageMs } }));
  await assert.rejects(find(1000), failsWith('TIME_UNCERTAIN', /--at 5\nIf the nodes were suspended.*--at 9$/));
});

test('a time is not passed by the clock of this machine, nor by that of the node', async (t) => {
  let aheadMs = 0;
  const find = await nodeThat(t, (ageMs) => ({
    before: { revision: ageMs, ageMs },
    now: new Date(Date.now() + aheadMs).toISOString(),
  }));
  for (aheadMs of [20_000, -20_000])
    assert.ok(Number((await find(1000, false)).revision) >= 1000 + Math.max(0, aheadMs));
  for (aheadMs of [5 * MINUTE_MS, -5 * MINUTE_MS]) {
    await assert.rejects(find(1000, false), failsWith('TIME_UNCERTAIN', /clocks .* s apart/));
    assert.ok(Number((await find(1000)).revision) < MINUTE_MS);
    // That is before the node's start.
    await assert.rejects(find(11 * MINUTE_MS), failsWith('TIME_UNCERTAIN', /s apart.*correct it and try again/s));
  }
});

test('the time that a request takes does not make the state later', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 2e12 });
  const find = await nodeThat(t, (ageMs) => {
    t.mock.timers.tick(3000);
    return { before: { revision: Date.now() - ageMs, ageMs } };
  });
  assert.ok(Number((await find(MINUTE_MS)).revision) <= 2e12 - MINUTE_MS);
});

test('compacted history gets a way out', async (t) => {
  const compacted = await nodeThat(t, () => ({ isCompacted: true, after: { cursor: 'c', ageMs: 5 } }));
  const advice = /oldest known.*--at c\n.*kvorum import FILE.backup --only 'a'\\''b' --skip-existing/;
  await assert.rejects(compacted(MINUTE_MS), failsWith('COMPACTED', advice));
});
