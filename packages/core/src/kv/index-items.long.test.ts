/** A rebuild from a saved index gives the same state as one from the records alone. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import * as command from './command.js';
import { buildBatch } from './entry-codec.js';
import { FEATURE_LEVEL_MAX } from './feature-level.js';
import { Rebuild } from './rebuild.js';
import { RevisionSet } from './revision-set.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';

const NOTHING = new Uint8Array(0);
const LEASES = [1n, 2n ** 63n + 5n];

/** Some are too long for a page, and together they fill several. */
const keyOf = (n: number): Uint8Array => Buffer.from(`${'k'.repeat(n % 5 === 0 ? 300 : 150)}${n % 60}`);

function commandOf(n: number, machine: StateMachine): Uint8Array {
  const key = keyOf(n >>> 8);
  const lease = LEASES[(n >>> 7) & 1] ?? 1n;
  const kind = n % 32;
  if (kind < 12) return command.encodePut(key, new Uint8Array(n % 300));
  if (kind < 16) return command.encodePut(key, NOTHING, { ttlMs: 1 + (n % 1000) });
  if (kind < 19) return command.encodePut(key, NOTHING, { lease });
  if (kind < 21) return command.encodeGrantLease(lease, 5000);
  if (kind < 22) return command.encodeRevokeLease(lease);
  if (kind < 23) return command.encodeExpire(key, 'never');
  if (kind < 31) return command.encodeDelete(key);
  return command.encodeCompact(machine.currentRevision);
}

function apply(machine: StateMachine, ...commands: Uint8Array[]): void {
  machine.apply(buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
}

/** What depends on the index, also after more writes and a compaction. */
function observed(machine: StateMachine): unknown {
  const all = { start: NOTHING, end: undefined };
  const keysAt = (revision: number) => machine.range(all, { revision, keysOnly: true }).rows;
  const dueBy = (keyMs: number) => machine.due({ shardMs: 0, keyMs }, 1000).keys.map(String).sort();
  const seen = [
    [machine.keyCount, machine.sizes, dueBy(500), dueBy(5000), LEASES.map((lease) => machine.leaseKeys(lease))],
    [keysAt(machine.currentRevision), keysAt(Math.max(1, machine.compactRevision))],
  ];
  const puts = Array.from({ length: 30 }, (_, n) => command.encodePut(keyOf(2 * n), NOTHING));
  apply(machine, ...puts);
  apply(machine, command.encodeCompact(machine.currentRevision));
  while (machine.compactSlice());
  return [seen, keysAt(machine.currentRevision), machine.contentHash];
}

function rebuilt(
  store: MemoryStore,
  savedRevision: number,
  parts: Uint8Array[],
  builderBytesMax: number,
): StateMachine {
  const rebuild = new Rebuild({ store }, store.meta, { savedRevision, builderBytesMax });
  store.scan(0, 0, (main, sub, record) => {
    rebuild.add(main, sub, record);
    return true;
  });
  for (const part of parts) {
    rebuild.addSaved(part);
    while (rebuild.indexSlice(1));
  }
  return rebuild.finish();
}

test('writes, deletes and compactions before, during and after a save change nothing of that', async () => {
  const numbers = (maxLength: number) => fc.array(fc.noBias(fc.nat(2 ** 30)), { maxLength, size: 'max' });
  const history = fc.tuple(numbers(200), numbers(40), numbers(80), fc.constantFrom(1, 1500, 1 << 20), fc.boolean());
  const property = fc.property(history, ([before, during, after, partBytes, isBuilderSmall]) => {
    const store = new MemoryStore();
    const machine = store.open();
    const run = (n: number): void => {
      apply(machine, commandOf(n, machine));
      if (n % 3 === 0) machine.compactSlice(1 + (n % 20));
      const batch = machine.takeFlushBatch();
      store.commit(batch);
      machine.flushDone(batch);
    };
    apply(machine, command.encodeSetFeatureLevel(FEATURE_LEVEL_MAX));
    [0, ...before].forEach(run);
    const revision = machine.currentRevision;
    const parts: Uint8Array[] = [];
    const waiting = [...during];
    for (let start: Uint8Array | undefined = NOTHING; start !== undefined;) {
      waiting.splice(0, 4).forEach(run);
      const part = machine.indexPart(start, revision, partBytes);
      parts.push(part.items);
      start = part.nextKey;
    }
    after.forEach(run);
    const fromSaved = rebuilt(store, revision, parts, isBuilderSmall ? 2000 : 1 << 20);
    assert.deepEqual(observed(fromSaved), observed(store.open()));
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test('a set of revisions has exactly what was added, also with many records in one revision', () => {
  const set = new RevisionSet();
  const subsOf = (n: number): number => [0, 1, 0, 3, 200, 64][n % 6] ?? 0;
  for (let n = 0; n < 60; n += 1) for (let sub = 0; sub < subsOf(n); sub += 1) set.add(2 ** 40 + n, 2 * sub);
  for (let n = -1; n <= 60; n += 1)
    for (let sub = 0; sub < 402; sub += 1)
      assert.equal(set.has(2 ** 40 + n, sub), n < 60 && sub % 2 === 0 && sub < 2 * subsOf(n));
});
