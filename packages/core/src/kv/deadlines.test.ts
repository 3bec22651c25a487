import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Deadlines } from './deadlines.js';

test('the due rows are the first ones, by deadline and then by age', async () => {
  const small = fc.integer({ min: 1, max: 8 });
  const rows = fc.array(fc.record({ timeMs: small, main: small, isRemoved: fc.boolean() }), {
    maxLength: 200,
    size: 'max',
  });
  await fc.assert(
    fc.property(rows, fc.nat(9), fc.nat(100), (given, nowMs, rowsMax) => {
      const deadlines = new Deadlines();
      const all = given.map((row, sub) => ({ ...row, sub, slot: deadlines.set(0, row.timeMs, row.main, sub) }));
      for (const { slot, isRemoved } of all) if (isRemoved) deadlines.set(slot, 0, 0, 0);
      const due = all.filter(({ timeMs, isRemoved }) => !isRemoved && timeMs <= nowMs);
      due.sort((a, b) => a.timeMs - b.timeMs || a.main - b.main);
      assert.deepEqual(
        deadlines.due(nowMs, rowsMax),
        due.slice(0, rowsMax).map(({ main, sub }) => ({ main, sub })),
      );
    }),
  );
});
