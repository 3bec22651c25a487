/** Lists and counts over many keys, most of them deleted. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { encodeCompact, encodeDelete, encodePut, encodeSetFeatureLevel } from './command.js';
import { BATCH_COMMANDS_MAX, buildBatch } from './entry-codec.js';
import { DamagedValueError } from './errors.js';
import { KeyPages } from './key-pages.js';
import type { KeyRange } from './read-types.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';
import { Model, type ModelCommand } from './testing/model.js';
import { encodeTransaction } from './transaction-codec.js';

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const text = (from: Uint8Array): string => Buffer.from(from).toString('latin1');
/** Long keys, so that a few hundred give a tree of three levels. */
const nameOf = (n: number): string => `${'k'.repeat(240)}${String(n).padStart(5, '0')}`;
const numbers = (from: number, count: number): number[] => Array.from({ length: count }, (_, at) => from + at);

function apply(machine: StateMachine, commands: readonly Uint8Array[]): void {
  for (let at = 0; at < commands.length; at += BATCH_COMMANDS_MAX) {
    const entry = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands.slice(at, at + BATCH_COMMANDS_MAX));
    let result = machine.apply(entry, machine.appliedIndex + 1, 1);
    while (result.status === 'more') result = machine.applyMore();
  }
}

function listed(machine: StateMachine, range: KeyRange, revision: number, reverse: boolean): string[] {
  const { rows, nextKey } = machine.range(range, { revision, reverse, rowsMax: 40 });
  const keys = rows.map(({ key }) => text(key));
  if (nextKey === undefined) return keys;
  const rest = reverse ? { ...range, end: Uint8Array.of(...nextKey, 0) } : { ...range, start: nextKey };
  return [...keys, ...listed(machine, rest, revision, reverse)];
}

function counted(machine: StateMachine, range: KeyRange, revision: number): number {
  const { count, nextKey } = machine.count(range, revision, 40);
  return nextKey === undefined ? count : count + counted(machine, { ...range, start: nextKey }, revision);
}

const place = fc.nat(700);
const round = fc.record({
  put: fc.tuple(place, fc.nat(400)),
  deleted: fc.tuple(place, fc.nat(400)),
  after: fc.constantFrom('nothing', 'nothing', 'compact', 'restart'),
  reads: fc.array(fc.tuple(place, fc.option(place), fc.oneof(fc.nat(2), fc.nat(900))), { minLength: 3, maxLength: 3 }),
});

test('lists in both directions and counts equal a simple model at every revision, also after compactions and restarts', async () => {
  const property = fc.property(fc.array(round, { minLength: 6, maxLength: 10 }), (rounds) => {
    const store = new MemoryStore();
    const model = new Model();
    let machine = store.open();
    for (const { put, deleted, after, reads } of rounds) {
      const puts = numbers(...put).map(nameOf);
      const [key, rangeEnd] = [nameOf(deleted[0]), nameOf(deleted[0] + deleted[1])];
      const commands: ModelCommand[] = puts.map((name) => ({ kind: 'put', key: name, value: '', lease: 0n }));
      for (const command of [...commands, { kind: 'delete', key, rangeEnd } as const]) model.apply(command);
      apply(machine, [
        ...puts.map((name) => encodePut(bytes(name), bytes(''))),
        encodeDelete(bytes(key), { rangeEnd: bytes(rangeEnd) }),
      ]);
      if (after === 'compact') {
        const revision = Math.max(1, model.currentRevision - 100);
        model.apply({ kind: 'compact', revision });
        apply(machine, [encodeCompact(revision)]);
        while (machine.compactSlice());
      } else if (after === 'restart') {
        store.commit(machine.takeFlushBatch());
        machine = store.open();
      }
      for (const [from, to, back] of reads) {
        const revision = Math.max(1, model.compactRevision, model.currentRevision - back);
        const range = { start: bytes(nameOf(from)), end: to === null ? undefined : bytes(nameOf(to)) };
        const expected = model.keys(nameOf(from), to === null ? '\0' : nameOf(to), revision);
        assert.deepEqual(listed(machine, range, revision, false), expected);
        assert.deepEqual(listed(machine, range, revision, true), expected.toReversed());
        assert.equal(counted(machine, range, revision), expected.length);
      }
    }
  });
  await fc.assert(property, { numRuns: 25, seed: 28 });
});

/** 100 keys in their order, all in the store. Each is written, but for those that `command` gives another command. */
function inOrder(before: readonly Uint8Array[] = [], command: (n: number) => Uint8Array | undefined = () => undefined) {
  const store = new MemoryStore();
  const writer = store.open();
  const puts = numbers(0, 100).map((n) => command(n) ?? encodePut(bytes(nameOf(n)), bytes('new')));
  apply(writer, [encodeSetFeatureLevel(5), ...before, ...puts]);
  store.commit(writer.takeFlushBatch());
  const machine = store.open();
  const values = (revision = machine.currentRevision): string[] => {
    const found: string[] = [];
    machine.scan({ start: bytes(''), end: undefined }, { revision }, ({ value }) => found.push(text(value)) > 0);
    return found;
  };
  return { store, machine, values };
}

test('keys that were written in their order are read with one scan of the store', (t) => {
  const { store, values } = inOrder();
  const [get, scan] = [t.mock.method(store, 'get'), t.mock.method(store, 'scan')];
  assert.deepEqual(values(), Array(100).fill('new'));
  assert.deepEqual([get.mock.callCount(), scan.mock.callCount()], [32, 1]);
});

test('that scan shows no deleted key, and nothing after the revision', () => {
  const old = numbers(50, 50).map((n) => encodePut(bytes(nameOf(n)), bytes('old')));
  const { machine, values } = inOrder(old, (n) => (n === 60 ? encodeDelete(bytes(nameOf(n))) : undefined));
  assert.deepEqual(values(), Array(99).fill('new'));
  for (const written of [55, 60, 61, 99]) {
    const expected = [...Array(written > 60 ? written - 1 : written).fill('new'), ...Array(100 - written).fill('old')];
    assert.deepEqual(values(machine.currentRevision - 100 + written), expected);
  }
});

test('that scan finds a damaged value', () => {
  const { store, values } = inOrder();
  [...store.records.values()][70]?.fill(0x39, -1);
  assert.throws(values, DamagedValueError);
});

test('a shallow count equals a filtered list at every revision, in slices of any size', async () => {
  const part = fc.constantFrom('/', '.', '0', 'a', 'k'.repeat(300));
  const key = fc.array(part, { maxLength: 4 }).map((parts) => `job/${parts.join('')}`);
  const changes = fc.array(fc.tuple(key, fc.nat(2)), { maxLength: 120, size: 'max' });
  const property = fc.property(changes, fc.integer({ min: 1, max: 50 }), (all, costMax) => {
    const machine = new MemoryStore().open();
    const commands = all.map(([name, kind]) =>
      kind === 0 ? encodeDelete(bytes(name)) : encodePut(bytes(name), bytes('')),
    );
    apply(machine, [encodePut(bytes('job'), bytes('')), encodePut(bytes('job0'), bytes('')), ...commands]);
    for (let revision = machine.currentRevision; revision >= 1; revision -= 7) {
      let count = 0;
      for (let start: Uint8Array | undefined = jobs.start; start !== undefined;) {
        const slice = machine.countShallow({ ...jobs, start }, jobs.start.length, revision, costMax);
        count += slice.count;
        start = slice.nextKey;
      }
      const names = listed(machine, jobs, revision, false).map((name) => name.slice(jobs.start.length));
      assert.equal(count, names.filter((name) => !name.includes('/')).length);
    }
  });
  await fc.assert(property, { numRuns: 25, seed: 28 });
});

test('a slice of a shallow count has fewer keys if they are long', () => {
  const machine = new MemoryStore().open();
  const keys = Array.from({ length: 10 }, (_, n) => bytes(`job/${n}${'x'.repeat(10_000)}`));
  apply(
    machine,
    keys.map((key) => encodePut(key, bytes(''))),
  );
  const slice = machine.countShallow(jobs, jobs.start.length, machine.currentRevision, 100);
  assert.deepEqual(slice, { count: 3, nextKey: Uint8Array.from(keys[3] ?? []) });
});

const jobs = { start: bytes('job/'), end: bytes('job0') };
const jobOf = (n: number): Uint8Array => bytes(`job/${String(n).padStart(6, '0')}`);

/** Three live keys between two runs of deleted ones. After the returned revision, one key is deleted and one added. */
function afterTurnover(deleted: number): { readonly machine: StateMachine; readonly revision: number } {
  const machine = new MemoryStore().open({ ringBytesMax: 64 << 20 });
  const first = deleted / 2;
  apply(machine, [
    ...numbers(0, deleted + 3).map((n) => encodePut(jobOf(n), bytes(''))),
    ...[...numbers(0, first), ...numbers(first + 3, first)].map((n) => encodeDelete(jobOf(n))),
  ]);
  const revision = machine.currentRevision;
  apply(machine, [encodeDelete(jobOf(first)), encodePut(jobOf(deleted + 3), bytes(''))]);
  return { machine, revision };
}

/** How often `run` looks at an entry of the index. */
function entriesRead(t: TestContext, run: () => void): number {
  const spies = [t.mock.method(KeyPages.prototype, 'entryWord'), t.mock.method(KeyPages.prototype, 'entry')];
  run();
  const calls = spies.reduce((sum, { mock }) => sum + mock.callCount(), 0);
  t.mock.restoreAll();
  return calls;
}

test('reads, range comparisons and range deletes look at a few pages, however many keys were deleted', (t) => {
  for (const deleted of [400, 40_000]) {
    const { machine, revision } = afterTurnover(deleted);
    const compare = { key: jobs.start, rangeEnd: jobs.end, target: 'version', result: 'equal', operand: 1 } as const;
    const runs: Record<string, () => void> = {
      list: () => assert.equal(machine.range(jobs).rows.length, 3),
      'older list': () => assert.equal(machine.range(jobs, { revision }).rows.length, 3),
      'older reverse list': () => assert.equal(machine.range(jobs, { revision, reverse: true }).rows.length, 3),
      count: () => assert.deepEqual(machine.count(jobs), { count: 3, nextKey: undefined }),
      'older count': () => assert.deepEqual(machine.count(jobs, revision, 2), { count: 3, nextKey: undefined }),
      comparison: () => apply(machine, [encodeTransaction({ compares: [compare], success: [], failure: [] })]),
      delete: () => apply(machine, [encodeDelete(jobs.start, { rangeEnd: jobs.end })]),
    };
    for (const [name, run] of Object.entries(runs)) {
      const entries = entriesRead(t, run);
      assert.ok(entries > 0 && entries < 1_000, `${name} beside ${deleted} deleted keys read ${entries} entries`);
    }
    assert.equal(machine.keyCount, 0);
  }
});

test('a count at an older revision does not look at keys that were only overwritten since', () => {
  const machine = new MemoryStore().open();
  const puts = numbers(0, 2_000).map((n) => encodePut(jobOf(n), bytes('')));
  apply(machine, puts);
  const revision = machine.currentRevision;
  apply(machine, [...puts, encodeDelete(jobOf(7))]);
  assert.deepEqual(machine.count(jobs, revision, 1), { count: 2_000, nextKey: undefined });
});
