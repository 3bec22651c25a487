import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodePut, encodeSetFeatureLevel } from './command.js';
import { buildBatch, checkCommand } from './entry-codec.js';
import { DecodeError, FeatureLevelError } from './errors.js';
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from './feature-level.js';
import { decodeMeta, encodeMeta, INITIAL_META } from './meta.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';

const entryOf = (...commands: Uint8Array[]): Uint8Array => buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, commands);
const put = encodePut(Buffer.from('k'), Buffer.from('v'));

function applyNext(machine: StateMachine, entry: Uint8Array): void {
  machine.apply(entry, machine.appliedIndex + 1, 1);
}

test('a command raises the feature level, its outcome reports it, and it never falls', () => {
  const machine = new MemoryStore().open({ featureLevelMax: 9 });
  assert.equal(machine.featureLevel, FEATURE_LEVEL_MIN);
  const levels = [3, 2, 3, 9].map((level) =>
    machine.apply(entryOf(encodeSetFeatureLevel(level)), machine.appliedIndex + 1, 1),
  );
  const outcome = (featureLevel: number) => ({
    status: 'done',
    outcomes: [{ kind: 'featureLevel', revision: 1, featureLevel }],
  });
  assert.deepEqual(levels, [3, 3, 3, 9].map(outcome));
  assert.equal(machine.featureLevel, 9);
});

test('an entry or a store above the supported level is refused, and the error says to use a newer version', () => {
  const store = new MemoryStore();
  const machine = store.open({ featureLevelMax: 1 });
  const isTooOld = (error: unknown): boolean =>
    error instanceof FeatureLevelError &&
    /feature level 2; this version reads up to 1\): upgrade kvorum/.test(error.message);
  assert.throws(() => applyNext(machine, entryOf(encodeSetFeatureLevel(2))), isTooOld);
  assert.equal(machine.featureLevel, 1);
  store.meta = { ...INITIAL_META, featureLevel: 2 };
  assert.throws(() => store.open({ featureLevelMax: 1 }), isTooOld);
  store.meta = { ...INITIAL_META, featureLevel: FEATURE_LEVEL_MAX + 1 };
  assert.throws(() => store.open(), FeatureLevelError);
});

test('meta rows keep the first format at level 1, and get one that older versions refuse above', () => {
  assert.deepEqual([...encodeMeta(INITIAL_META).subarray(0, 4)], [1, 0, 0, 0]);
  const raised = encodeMeta({ ...INITIAL_META, featureLevel: 2 });
  assert.deepEqual([...raised.subarray(0, 4)], [2, 2, 0, 0]);
  assert.equal(decodeMeta(raised).featureLevel, 2);
  for (const start of [
    [2, 0],
    [2, 1],
    [1, 2],
    [3, 3],
  ]) {
    const wrong = raised.slice();
    wrong.set(start);
    assert.throws(() => decodeMeta(wrong), DecodeError);
  }
});

test('levels out of range are refused, and no node forwards such a command', () => {
  for (const level of [0, 1, 256]) {
    assert.throws(() => applyNext(new MemoryStore().open(), entryOf(encodeSetFeatureLevel(level))), DecodeError);
  }
  assert.throws(() => checkCommand(encodeSetFeatureLevel(2)), /only the leader may propose/);
});

/**
 * What a replica does after an entry: nothing, a flush, a restart from its store, or copying another replica's state.
 */
type Turn = 'on' | 'flush' | 'restart' | 'copy';

test('replicas agree on the level at each index, with any flushes, restarts and snapshots', async () => {
  const levelsMax = 6;
  const entries = fc.array(fc.oneof(fc.constant(0), fc.integer({ min: 2, max: levelsMax })), {
    minLength: 1,
    maxLength: 30,
  });
  const turns = fc.array(fc.tuple(fc.nat(2), fc.constantFrom<Turn>('on', 'flush', 'restart', 'copy')), {
    maxLength: 60,
  });
  await fc.assert(
    fc.property(entries, turns, (levels, steps) => {
      const log = levels.map((level) => (level === 0 ? entryOf(put) : entryOf(put, encodeSetFeatureLevel(level), put)));
      const expected = levels.map((_, at) => Math.max(1, ...levels.slice(0, at + 1)));
      const replicas = [0, 1, 2].map(() => new Replica(levelsMax));
      const check = ({ machine }: Replica): void => {
        const { appliedIndex, featureLevel } = machine;
        assert.equal(featureLevel, expected[appliedIndex - 1] ?? 1, `at index ${appliedIndex}`);
      };
      for (const [at, turn] of steps) {
        const replica = replicas[at] ?? new Replica(levelsMax);
        const entry = log[replica.machine.appliedIndex];
        if (entry !== undefined) applyNext(replica.machine, entry);
        replica.take(turn, replicas[(at + 1) % replicas.length] ?? replica);
        check(replica);
      }
    }),
  );
});

class Replica {
  store = new MemoryStore();
  machine: StateMachine;
  readonly #levelsMax: number;

  constructor(levelsMax: number) {
    this.#levelsMax = levelsMax;
    this.machine = this.#open();
  }

  take(turn: Turn, other: Replica): void {
    if (turn === 'flush') this.flush();
    if (turn === 'copy') {
      other.flush();
      this.store = other.store.fork();
    }
    if (turn === 'restart' || turn === 'copy') this.machine = this.#open();
  }

  flush(): void {
    const cut = this.machine.takeFlushBatch();
    this.store.commit(cut);
    this.machine.flushDone(cut);
  }

  #open(): StateMachine {
    return this.store.open({ featureLevelMax: this.#levelsMax });
  }
}
