/** Sessions against a model. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { encodeCloseSession, encodeDelete, encodeExpireSessions, encodePut, type SessionStamp } from './command.js';
import type { Outcome } from './outcome.js';
import { EMPTY_STORE } from './ports.js';
import { createStateMachine } from './state-machine.js';
import { applyEntry, Bench, bytes, refused } from './testing/session-bench.js';

/** The model of a session. Sessions are numbered in the order in which they were opened. */
interface ModelSession {
  first: number;
  usedAtMs: number;
  readonly outcomes: Map<number, Outcome>;
}

const stepArbitrary = fc.oneof(
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('open' as const) }) },
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('write' as const),
      session: fc.nat(5),
      sequence: fc.integer({ min: 1, max: 12 }),
      acknowledged: fc.nat(12),
      isDelete: fc.boolean(),
      isConditional: fc.boolean(),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('close' as const), session: fc.nat(5) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(60) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('expire' as const) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('flush' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const) }) },
);

test('random sessions equal a simple model after flushes and restarts, with equal hashes on another replica', async () => {
  await fc.assert(
    fc.property(fc.array(stepArbitrary, { maxLength: 120, size: 'max' }), (steps) => {
      const bench = new Bench();
      const ids: number[] = [];
      const model = new Map<number, ModelSession>();
      for (const step of steps) {
        if (step.kind === 'flush') bench.flush();
        if (step.kind === 'restart') bench.restart();
        if (step.kind === 'wait') bench.nowMs += step.ms;
        if (step.kind === 'open' && model.size < 4) {
          const id = bench.open();
          ids.push(id);
          model.set(id, { first: 1, usedAtMs: bench.nowMs, outcomes: new Map() });
        }
        if (step.kind === 'expire') {
          bench.apply(encodeExpireSessions(100));
          for (const [id, { usedAtMs }] of model) if (usedAtMs + 100 <= bench.nowMs) model.delete(id);
        }
        if (step.kind !== 'write' && step.kind !== 'close') continue;
        const id = ids.at(-1 - step.session) ?? 1;
        if (step.kind === 'close') {
          bench.apply(encodeCloseSession(id));
          model.delete(id);
          continue;
        }
        const session = {
          session: id,
          sequence: step.sequence,
          firstUnacknowledged: Math.max(1, step.sequence - step.acknowledged),
        };
        const before = bench.machine.currentRevision;
        const command = step.isDelete
          ? encodeDelete(bytes('key'), { session })
          : encodePut(bytes('key'), bytes('v'), { session, ...(step.isConditional ? { ifAbsent: true } : {}) });
        const [outcome] = bench.apply(command);
        assert.ok(outcome !== undefined);
        checkWrite(model.get(id), session, outcome, bench, before);
      }
      const { machine, log } = bench;
      const other = createStateMachine({ store: EMPTY_STORE });
      for (const entry of log) applyEntry(other, entry);
      assert.equal(machine.sessionCount, model.size);
      assert.deepEqual(machine.stateHashes, other.stateHashes);
      bench.flush();
      assert.deepEqual(bench.store.open().stateHashes, other.stateHashes);
    }),
    { numRuns: 150 },
  );
});

function checkWrite(
  known: ModelSession | undefined,
  stamp: SessionStamp,
  outcome: Outcome,
  bench: Bench,
  revisionBefore: number,
): void {
  const hasChanged = bench.machine.currentRevision !== revisionBefore;
  if (known === undefined) {
    assert.deepEqual(outcome, refused('sessionExpired', revisionBefore));
    assert.equal(hasChanged, false);
    return;
  }
  known.usedAtMs = bench.nowMs;
  known.first = Math.max(known.first, stamp.firstUnacknowledged);
  if (stamp.sequence < known.first) {
    assert.deepEqual(outcome, refused('sequenceAcknowledged', revisionBefore));
    assert.equal(hasChanged, false);
    return;
  }
  const stored = known.outcomes.get(stamp.sequence);
  if (stored !== undefined) {
    assert.deepEqual(outcome, stored);
    assert.equal(hasChanged, false);
    return;
  }
  assert.notEqual(outcome.kind, 'sessionRefused');
  known.outcomes.set(stamp.sequence, outcome);
}
