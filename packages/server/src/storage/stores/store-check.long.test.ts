import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeCloseSession,
  encodeCompact,
  encodeDelete,
  encodeGrantLease,
  encodeKeepSession,
  encodePut,
  encodeRevokeLease,
  encodeSetFeatureLevel,
  encodeStartSession,
} from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { clearChecksums, RECORD_HEADER_BYTES } from '@kvorum/core/kv/record.js';
import { encodeRevisionKey } from '@kvorum/core/kv/revision.js';
import { createStateMachine, type StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Random } from '../../env/env.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { below, createSeededRandom } from '../../env/testing/seeded-random.js';
import { FlushMutex } from './flush-mutex.js';
import { Flusher } from './flusher.js';
import { MemoryRevisionStore } from './memory-revision-store.js';
import type { RevisionStore, StorePut } from '../revision-store.js';
import { type StepLimits, StoreCheck } from './store-check.js';

const NO_LIMITS: StepLimits = { rows: 1e9, bytes: 1e9, ms: 1e9 };
const DAMAGE = { name: 'CorruptError' };

interface Row extends StorePut {
  readonly main: number;
}

/** A state machine that is flushed into a store whose commits take a random time. */
class Bench {
  readonly random: Random;
  readonly store: RevisionStore;
  readonly clock = new ManualClock();
  readonly gate = new FlushMutex();
  readonly machine: StateMachine;
  readonly flusher: Flusher;
  check: StoreCheck | undefined;

  constructor(seed: number) {
    this.random = createSeededRandom(seed);
    const store = new MemoryRevisionStore('s', { commit: () => this.pause(), flush: () => this.pause() });
    this.store = store;
    this.machine = createStateMachine({ store });
    const { clock, gate, machine: source } = this;
    this.flusher = new Flusher(
      {
        ...{ clock, gate, source, store, onFlushed: () => undefined, onFailed: assert.fail },
        beforeCommit: (batch) => this.check?.beforeCommit(batch),
      },
      { rows: 1 + below(this.random, 20), bytes: 1 << 20, ageMsMax: 1000 },
    );
    this.apply(encodeSetFeatureLevel(FEATURE_LEVEL_MAX));
  }

  async pause(): Promise<void> {
    for (let turns = below(this.random, 12); turns > 0; turns -= 1) await Promise.resolve();
  }

  apply(command: Uint8Array): void {
    const { machine } = this;
    const index = machine.appliedIndex + 1;
    let result = machine.apply(buildBatch({ shardTimeMs: index * 1000, wallClockMs: 0 }, [command]), index, 1);
    while (result.status === 'more') result = machine.applyMore();
  }

  /** Changes keys, sessions and leases, and compacts. */
  write(count: number): void {
    const { random, machine } = this;
    for (let at = 0; at < count; at += 1) {
      const key = Uint8Array.of(below(random, 30));
      const id = 1 + below(random, 8);
      const others = [
        () => encodeDelete(key),
        () => encodeCompact(Math.max(1, machine.currentRevision - below(random, 60))),
        () => encodeStartSession(id, 6),
        () => encodeKeepSession(id),
        () => encodeCloseSession(id),
        () => encodeGrantLease(BigInt(id), 1e9),
        () => encodeRevokeLease(BigInt(id)),
      ];
      this.apply(others[below(random, 16)]?.() ?? encodePut(key, random.bytes(below(random, 40))));
    }
    machine.compactSlice(1 + below(random, 20));
    this.flusher.noteApplied();
  }

  async fill(): Promise<this> {
    this.write(100);
    await this.flusher.flush();
    return this;
  }

  rows(): Row[] {
    const rows: Row[] = [];
    this.store.scan(0, 0, (main, sub, record) => {
      rows.push({ main, key: encodeRevisionKey(main, sub), record: record.slice() });
      return true;
    });
    return rows;
  }

  /** Changes the store, but not its meta row. */
  damage(puts: readonly StorePut[], deletes: readonly Uint8Array[] = []): Promise<void> {
    return this.store.commit({ puts, deletes, meta: this.store.readMeta() ?? assert.fail() });
  }

  /** One check, with writes between all its steps. */
  async checkUnderWrites(): Promise<void> {
    const limits = { ...NO_LIMITS, rows: 1 + below(this.random, 6) };
    const { check, rows } = await this.gate.run(() => {
      this.check = new StoreCheck(this, limits);
      return Promise.resolve({ check: this.check, rows: this.rows() });
    });
    let steps = 0;
    do {
      // Rows of side tables may be added ahead of it, but no records.
      assert.ok(steps++ <= rows.length + 16, 'the check ends although more is written than it reads');
      this.write(below(this.random, 16));
      await this.pause();
    } while (check.step());
    assert.equal(
      check.bytes,
      rows.reduce((sum, { record }) => sum + record.length, 0),
    );
  }
}

function flipped({ key, record }: Row, at: number, bit = 0): StorePut {
  return { key, record: record.map((byte, index) => (index === at ? byte ^ (1 << bit) : byte)) };
}

test('a sound store passes under writes and compactions, and each of its rows is counted once', async () => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const bench = await new Bench(seed).fill();
    for (let pass = 0; pass < 3; pass += 1) await bench.checkUnderWrites();
    assert.ok(bench.machine.compactRevision > 0, `seed ${seed}`);
  }
});

test('a changed bit is found under writes, also if its row is replaced or removed before the check gets there', async () => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const bench = await new Bench(seed).fill();
    const { random } = bench;
    const rows = bench.rows();
    const row = rows[below(random, rows.length)] ?? assert.fail();
    // The last byte of a value or a side row: the state machine can go on with that.
    await bench.damage([flipped(row, row.record.length - 1)]);
    await assert.rejects(bench.checkUnderWrites(), DAMAGE, `seed ${seed}`);
  }
});

test('changed, missing and extra rows are found', async () => {
  const sum = 'the records do not match their checksum';
  const { currentRevision } = (await new Bench(1).fill()).machine;
  const own = (sub: number) => `record ${currentRevision}.${sub} does not match its checksum`;
  const cases: readonly [string, (bench: Bench, side: Row, last: Row) => Promise<void>][] = [
    [own(0), (bench, _, last) => bench.damage([flipped(last, 8)])],
    [own(0), (bench, _, last) => bench.damage([flipped(last, RECORD_HEADER_BYTES + 2, 7)])],
    [sum, (bench, side) => bench.damage([flipped(side, RECORD_HEADER_BYTES)])],
    [sum, (bench, _, last) => bench.damage([], [last.key])],
    [sum, (bench, side) => bench.damage([], [side.key])],
    [sum, (bench, side) => bench.damage([{ ...side, key: encodeRevisionKey(0, 99) }])],
    [own(99), (bench, _, last) => bench.damage([{ ...last, key: encodeRevisionKey(last.main, 99) }])],
    [own(99), (bench, _, last) => bench.damage([{ ...last, key: encodeRevisionKey(last.main, 99) }], [last.key])],
    [
      `record ${currentRevision + 1}.0 is above the current revision ${currentRevision}`,
      (bench, _, last) => bench.damage([{ ...last, key: encodeRevisionKey(currentRevision + 1, 0) }]),
    ],
    [`record ${currentRevision}.0 is malformed`, (bench, _, last) => bench.damage([flipped(last, 0)])],
    ['record 0.0 is malformed', (bench) => bench.damage([{ key: encodeRevisionKey(0, 0), record: Uint8Array.of(2) }])],
  ];
  for (const [message, damage] of cases) {
    const bench = await new Bench(1).fill();
    const rows = bench.rows();
    assert.equal(rows[0]?.main, 0);
    await damage(bench, rows[0], rows.at(-1) ?? assert.fail());
    assert.throws(() => new StoreCheck(bench, NO_LIMITS).step(), { ...DAMAGE, message });
  }
});

test('a key that leads back to an earlier row ends the check', async () => {
  const bench = await new Bench(1).fill();
  const last = bench.rows().at(-1) ?? assert.fail();
  // A checksum would show the wrong key first.
  clearChecksums(last.record, 0);
  await bench.damage([{ ...last, key: encodeRevisionKey(last.main, 2 ** 32 - 1) }]);
  const { store, clock } = bench;
  // As in LMDB's keys, `sub` has 32 bits.
  const scan: RevisionStore['scan'] = (main, sub, visit) => store.scan(main, sub >>> 0, visit);
  const wrapping = { scan, get: () => undefined, readMeta: () => store.readMeta() };
  const check = new StoreCheck({ store: wrapping, clock }, { ...NO_LIMITS, rows: 1 });
  const finish = (): void => {
    for (let steps = 0; steps < 1000; steps += 1) check.step();
  };
  assert.throws(finish, { ...DAMAGE, message: `record ${last.main}.0 is out of order` });
});

test('damage in a row that a commit removes does not fail the commit, but the next step', async () => {
  const bench = await new Bench(1).fill();
  const last = bench.rows().at(-1) ?? assert.fail();
  await bench.damage([flipped(last, 0)]);
  const check = new StoreCheck(bench, { ...NO_LIMITS, rows: 1 });
  await check.beforeCommit({ records: () => [], deletes: [last.key] });
  assert.throws(() => check.step(), { ...DAMAGE, message: `record ${last.main}.0 is malformed` });
});

test('each limit ends a step, and also a slice of the work before a commit', async () => {
  const bench = await new Bench(1).fill();
  const rows = bench.rows();
  const sizeOf = (count: number): number => rows.slice(0, count).reduce((sum, { record }) => sum + record.length, 0);
  let nowMs = 0;
  const clock = { nowMs: () => nowMs++, defer: () => undefined };
  for (const limit of [{ rows: 3 }, { bytes: sizeOf(2) + 1 }, { bytes: sizeOf(3) }, { ms: 3 }]) {
    const begin = () => new StoreCheck({ store: bench.store, clock }, { ...NO_LIMITS, ...limit });
    const [stepped, early] = [begin(), begin()];
    assert.equal(stepped.step(), true);
    void early.beforeCommit({ records: () => [], deletes: rows.map(({ key }) => key) });
    assert.deepEqual([stepped.bytes, early.bytes], [sizeOf(3), sizeOf(3)], JSON.stringify(limit));
  }
});
