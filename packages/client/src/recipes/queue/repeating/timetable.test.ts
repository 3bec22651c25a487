import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { KeyValue } from '../../../base/key-value.js';
import { Timetable } from './timetable.js';

function rowOf(nextAtMs: number, modRevision: number): KeyValue {
  const value = new TextEncoder().encode(JSON.stringify({ every: 100, nextAtMs, value: 0 }));
  return new KeyValue(new Uint8Array(), value, { createRevision: 1, modRevision, version: 1 }, modRevision);
}

test('it has the newest row of each key, by time and then by key', async () => {
  const steps = fc.array(fc.tuple(fc.nat(9), fc.option(fc.nat(4)), fc.nat(20), fc.nat(10)), { size: 'medium' });
  await fc.assert(
    fc.property(steps, (all) => {
      const [table, model] = [new Timetable(), new Map<number, { text: string; revision: number }>()];
      for (const [name, atMs, revision, count] of all) {
        table.set(String(name), atMs === null ? undefined : rowOf(atMs, revision));
        if (atMs === null) model.delete(name);
        else if (revision > (model.get(name)?.revision ?? -1)) model.set(name, { text: `${atMs} ${name}`, revision });
        if (count < 5) continue;
        const expected = [...model.values()].map(({ text }) => text).sort();
        assert.deepEqual(
          table.first(count).map(({ dueAtMs, key }) => `${dueAtMs} ${key}`),
          expected.slice(0, count),
        );
      }
    }),
  );
});

test('a tick looks at few of 20,000 idle schedules', () => {
  const table = new Timetable();
  for (let at = 0; at < 20_000; at += 1) table.set(`r${at}`, rowOf(1_000 + at, 1));
  const seen = new Set<string>();
  for (const entry of table.first(20_000)) {
    const { key, dueAtMs } = entry;
    Object.defineProperty(entry, 'dueAtMs', { get: () => seen.add(key) && dueAtMs });
  }
  for (const atMs of [1, 2]) table.set('busy', rowOf(atMs, atMs));
  assert.equal(table.first(1)[0]?.dueAtMs, 2);
  assert.ok(seen.size <= 30, `${seen.size} schedules`);
});
