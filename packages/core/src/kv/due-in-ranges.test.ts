import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { compareBytes } from '../base/bytes.js';
import { encodeDelete, encodeGrantLease, encodePut, encodeSetFeatureLevel } from './command.js';
import { buildBatch } from './entry-codec.js';
import { FEATURE_LEVEL_MAX } from './feature-level.js';
import { createStateMachine, type StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';

const keyOf = (number: number): Uint8Array => Uint8Array.of(number >> 8, number);
const rangeOf = (from: number, to: number) => ({ start: keyOf(from), end: keyOf(to) });
const put = (number: number, lifetime = {}): Uint8Array => encodePut(keyOf(number), keyOf(0), lifetime);

/** At time 0, with `others` keys beyond all ranges that end after 1 ms. */
function machineWith(others: number, commands: readonly Uint8Array[]): StateMachine {
  const machine = createStateMachine({ store: new MemoryStore() });
  const expiring = Array.from({ length: others }, (_, at) => put(60_000 + at, { ttlMs: 1 }));
  for (const command of [encodeSetFeatureLevel(FEATURE_LEVEL_MAX), ...expiring, ...commands])
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]), machine.appliedIndex + 1, 1);
  return machine;
}

test('the index shows an expired key in small ranges exactly if the search for all expired keys finds one there', async () => {
  const key = fc.nat(8);
  const lifetime = fc.constantFrom({}, { ttlMs: 1000 }, { ttlMs: 2000 }, { lease: 1n }, { lease: 2n ** 63n });
  const command = fc.oneof(
    fc.tuple(key, lifetime).map(([number, own]) => put(number, own)),
    key.map((number) => encodeDelete(keyOf(number))),
  );
  const range = fc.tuple(key, key).map(([from, to]) => rangeOf(from, to));
  const time = fc.constantFrom(999, 1000, 1999, 2000);
  const times = fc.record({ shardMs: time, keyMs: time });
  const grants = [encodeGrantLease(1n, 1000), encodeGrantLease(2n ** 63n, 2000)];
  await fc.assert(
    fc.property(
      fc.array(command, { minLength: 8 }),
      fc.array(range, { maxLength: 3 }),
      times,
      (commands, ranges, now) => {
        const machine = machineWith(6, [...grants, ...commands]);
        const { keys, leases } = machine.due(now, 100);
        const hasExpired = [...keys, ...leases.flatMap((id) => machine.leaseKeys(id))].some((found) =>
          ranges.some(({ start, end }) => compareBytes(found, start) >= 0 && compareBytes(found, end) < 0),
        );
        assert.equal(machine.mayHaveDue(ranges, now), hasExpired);
      },
    ),
  );
});

for (const [expired, keysMax] of [
  [1, 7],
  [10, 79],
  [1000, 1992],
] as const) {
  test(`beside ${expired} expired keys, the index is searched for a range of at most ${keysMax} keys`, () => {
    const machine = machineWith(
      expired,
      Array.from({ length: keysMax + 1 }, (_, at) => put(at)),
    );
    const now = { shardMs: 1, keyMs: 1 };
    assert.equal(machine.mayHaveDue([rangeOf(0, keysMax)], now), false);
    assert.equal(machine.mayHaveDue([rangeOf(0, keysMax + 1)], now), true);
  });
}
