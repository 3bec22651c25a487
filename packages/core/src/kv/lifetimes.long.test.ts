/**
 * Transactions, counters, leases and expiring keys against a model. Longer than 400 lines because the tests share one
 * replica with its model, which runs every kind of step.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  encodeAdvanceKeyTime,
  encodeDelete,
  encodeExpire,
  encodeGrantLease,
  encodeIncrement,
  encodeKeepLease,
  encodePut,
  encodeRevokeLease,
  encodeSetFeatureLevel,
} from './command.js';
import { buildBatch } from './entry-codec.js';
import { KEY_TIME_LEVEL, LIFETIMES_LEVEL } from './feature-level.js';
import type { Outcome } from './outcome.js';
import type { Row } from './read-types.js';
import type { StateMachine } from './state-machine.js';
import { LifetimeModel, type ModelKey } from './testing/lifetime-model.js';
import { MemoryStore } from './testing/memory-store.js';
import { type Compare, type Operation, type Transaction, transactionProblem } from './transaction.js';
import { encodeTransaction } from './transaction-codec.js';

const TERM = 3;
const options = { ringBytesMax: 2 << 20, sliceKeysMax: 2 };
const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const text = (from: Uint8Array): string => Buffer.from(from).toString('latin1');

const KEYS = ['a', 'b', 'c', 'd', 'e'];
const key = fc.constantFrom(...KEYS);
const range = fc.constantFrom(undefined, undefined, 'c', 'e', '\0');
const lease = fc.constantFrom(0n, 0n, 5n, 6n, (1n << 64n) - 1n);
const ttl = fc.constantFrom(undefined, undefined, 'keep' as const, 30, 100);
const value = fc.constantFrom('x', '', '7', '-3', '007', '9007199254740993');
const rangeEnd = range.map((end) => (end === undefined ? undefined : bytes(end)));

const put = fc.record({ key, value, lifetime: fc.oneof(fc.record({ lease }), fc.record({ ttlMs: ttl })) });

const compare: fc.Arbitrary<Compare> = fc
  .tuple(
    key.map(bytes),
    rangeEnd,
    fc.constantFrom('equal', 'notEqual', 'less', 'greater'),
    fc.oneof(
      fc.record({ target: fc.constantFrom('version', 'createRevision', 'modRevision'), operand: fc.nat(4) }),
      fc.record({ target: fc.constant('value'), operand: value.map(bytes) }),
      fc.record({ target: fc.constant('lease'), operand: lease }),
    ),
  )
  .map(([first, end, result, target]) => ({ key: first, rangeEnd: end, result, ...target }));

const operation: fc.Arbitrary<Operation> = fc.letrec<{ operation: Operation; transaction: Transaction }>((tie) => ({
  operation: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.record({ kind: fc.constant('get' as const), key: key.map(bytes), rangeEnd }),
    put.map(({ key: name, value: what, lifetime }) => ({
      kind: 'put' as const,
      key: bytes(name),
      value: bytes(what),
      lease: 'lease' in lifetime ? lifetime.lease : 0n,
      ttlMs: 'ttlMs' in lifetime ? lifetime.ttlMs : undefined,
    })),
    fc.record({ kind: fc.constant('delete' as const), key: key.map(bytes), rangeEnd }),
    fc.record({
      kind: fc.constant('increment' as const),
      key: key.map(bytes),
      by: fc.integer({ min: -9, max: 9 }),
      min: fc.constantFrom(Number.MIN_SAFE_INTEGER, -5),
      max: fc.constantFrom(Number.MAX_SAFE_INTEGER, 8),
      ttlMs: fc.constantFrom(undefined, 50),
    }),
    fc.record({ kind: fc.constant('transaction' as const), transaction: tie('transaction') }),
  ),
  transaction: fc.record({
    compares: fc.array(compare, { maxLength: 2 }),
    success: fc.array(tie('operation'), { maxLength: 4 }),
    failure: fc.array(tie('operation'), { maxLength: 3 }),
  }),
})).operation;

const transaction = fc.record({
  compares: fc.array(compare, { maxLength: 2 }),
  success: fc.array(operation, { maxLength: 5 }),
  failure: fc.array(operation, { maxLength: 3 }),
});

const step = fc.oneof(
  { weight: 4, arbitrary: put.map((args) => ({ kind: 'put' as const, ...args })) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('delete' as const), key, end: range }) },
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('transaction' as const), transaction }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('increment' as const),
      key,
      by: fc.integer({ min: -9, max: 9 }),
      ttlMs: fc.constantFrom(undefined, 50),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('setTtl' as const),
      key,
      ttlMs: fc.constantFrom('never' as const, 1, 30, 100),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('grant' as const), id: lease, ttlMs: fc.constantFrom(40, 90) }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('keep' as const, 'revoke' as const), id: lease }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(40) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('advance' as const), ms: fc.integer({ min: -20, max: 60 }) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('expire' as const), isOld: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('cut' as const, 'done' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('crash' as const) }) },
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** One replica with its store and log, and the model. */
class Bench {
  readonly model = new LifetimeModel();
  readonly log: Uint8Array[] = [];
  store = new MemoryStore();
  machine: StateMachine = this.store.open(options);
  #cut: ReturnType<StateMachine['takeFlushBatch']> | undefined;

  constructor() {
    this.apply(encodeSetFeatureLevel(KEY_TIME_LEVEL));
  }

  apply(...commands: Uint8Array[]): readonly Outcome[] {
    const entry = buildBatch({ shardTimeMs: this.model.nowMs, wallClockMs: 0 }, commands);
    this.log.push(entry);
    return applyAll(this.machine, entry);
  }

  run(next: Step): void {
    const { model } = this;
    switch (next.kind) {
      case 'put': {
        const { key: name, value: what, lifetime } = next;
        const expected = model.put(name, { value: what, ...lifetime });
        const ttlMs = 'ttlMs' in lifetime ? lifetime.ttlMs : undefined;
        const encoded = { ...('lease' in lifetime ? lifetime : {}), ...(ttlMs === undefined ? {} : { ttlMs }) };
        return this.#check([encodePut(bytes(name), bytes(what), encoded)], [expected]);
      }
      case 'delete': {
        const end = next.end === undefined ? {} : { rangeEnd: bytes(next.end) };
        return this.#check([encodeDelete(bytes(next.key), end)], [model.delete(next.key, next.end)]);
      }
      case 'increment': {
        const expected = model.increment(next.key, next.by, 20, next.ttlMs);
        const { by, ttlMs } = next;
        const encoded = encodeIncrement(bytes(next.key), { by, max: 20, ...(ttlMs === undefined ? {} : { ttlMs }) });
        return this.#check([encoded], [expected]);
      }
      case 'setTtl':
        return this.#check([encodeExpire(bytes(next.key), next.ttlMs)], [model.expire(next.key, next.ttlMs)]);
      case 'transaction':
        return this.#transaction(next.transaction);
      case 'grant':
        if (next.id !== 0n) this.#check([encodeGrantLease(next.id, next.ttlMs)], [model.grant(next.id, next.ttlMs)]);
        return;
      case 'keep':
        if (next.id !== 0n) this.#check([encodeKeepLease(next.id)], [model.keep(next.id)]);
        return;
      case 'revoke':
        if (next.id !== 0n) this.#check([encodeRevokeLease(next.id)], [model.revoke(next.id)]);
        return;
      case 'wait':
        model.nowMs += next.ms;
        return;
      case 'advance':
        this.apply(encodeAdvanceKeyTime(Math.max(0, model.aheadMs + next.ms)));
        model.aheadMs += Math.max(0, next.ms);
        return;
      case 'expire':
        return this.#expire(next.isOld ? TERM - 1 : TERM);
      case 'cut':
        this.#cut ??= this.machine.takeFlushBatch();
        return;
      case 'done':
        if (this.#cut === undefined) return;
        this.store.commit(this.#cut);
        this.machine.flushDone(this.#cut);
        this.#cut = undefined;
        return;
      case 'crash':
        this.#cut = undefined;
        this.machine = this.store.open(options);
        for (const entry of this.log.slice(this.machine.appliedIndex)) applyAll(this.machine, entry);
    }
  }

  /** Compares the state machine with the model, at the current and at old revisions. */
  compare(): void {
    const { machine, model } = this;
    assert.deepEqual(rowsOf(machine), [...model.keys].sort(byKey));
    assert.equal(machine.keyCount, model.keys.size);
    assert.equal(machine.leaseCount, model.leases.size);
    const firstOf = (all: Iterable<{ readonly deadlineMs: number }>): number =>
      Math.min(...[...all].map(({ deadlineMs }) => deadlineMs).filter((at) => at > 0));
    assert.deepEqual(machine.nextDeadlines, {
      shardMs: firstOf(model.leases.values()),
      keyMs: firstOf(model.keys.values()),
    });
    for (const [id, known] of model.leases) {
      assert.deepEqual(machine.lease(id), { id, ...known, owner: 0 });
      const attached = [...model.keys].filter(([, { lease: of }]) => of === id).map(([name]) => name);
      assert.deepEqual(machine.leaseKeys(id).map(text), attached.sort());
    }
    assert.deepEqual(
      new Map(machine.leases(0, 100).leases.map(({ id, ttlMs, deadlineMs }) => [id, { ttlMs, deadlineMs }])),
      new Map(model.leases),
    );
  }

  #check(commands: Uint8Array[], expected: unknown[]): void {
    assert.deepEqual(this.apply(...commands), expected);
  }

  /** Afterwards its reads must see what the model saw during the transaction. */
  #transaction(next: Transaction): void {
    if (transactionProblem(next) !== undefined) return;
    const expected = this.model.transaction(next);
    const [outcome] = this.apply(encodeTransaction(next));
    if (outcome?.kind !== 'transaction') return assert.deepEqual(outcome, expected);
    const wanted = expected['results'];
    assert.ok(Array.isArray(wanted));
    const reads = outcome.results.filter((_, at) => wanted[at] === 'read');
    const results = outcome.results.map((result, at) => (wanted[at] === 'read' ? 'read' : result));
    assert.deepEqual({ ...outcome, results }, expected);
    for (const [at, subEnd] of reads.entries()) {
      const seen = [...(this.model.seen[at] ?? [])].sort(byKey);
      assert.deepEqual(rowsOf(this.machine, outcome.revision, subEnd), seen);
      const all = { start: bytes('a'), end: undefined };
      assert.equal(this.machine.count(all, outcome.revision, 100, subEnd).count, seen.length);
      for (const name of KEYS) {
        const row = this.machine.get(bytes(name), outcome.revision, subEnd);
        assert.equal(row === undefined ? undefined : text(row.value), this.model.seen[at]?.get(name)?.value);
      }
    }
  }

  /** Ends what has expired, in one batch, as the leader of `term` does. */
  #expire(term: number): void {
    const { machine, model } = this;
    const { keys, leases } = machine.due(model.now, 100);
    const expected = model.due();
    assert.deepEqual([new Set(keys.map(text)), new Set(leases)], [new Set(expected.keys), new Set(expected.leases)]);
    if (keys.length + leases.length === 0) return;
    const commands = [
      ...keys.map((name) => encodeDelete(name, { expiredInTerm: term })),
      ...leases.map((id) => encodeRevokeLease(id, term)),
    ];
    const { revision } = model;
    const refused = [
      ...keys.map(() => ({ kind: 'delete', revision, deleted: 0 })),
      ...leases.map(() => ({ kind: 'leaseNotFound', revision })),
    ];
    if (term !== TERM) return this.#check(commands, refused);
    this.#check(commands, [...keys.map((name) => model.delete(text(name))), ...leases.map((id) => model.revoke(id))]);
  }
}

function applyAll(machine: StateMachine, entry: Uint8Array): readonly Outcome[] {
  let result = machine.apply(entry, machine.appliedIndex + 1, TERM);
  while (result.status === 'more') result = machine.applyMore();
  return result.outcomes;
}

function byKey([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

function stateOf({ value: what, createRevision, modRevision, version, lease: of, deadlineMs }: Row): ModelKey {
  return { value: text(what), createRevision, modRevision, version, lease: of, deadlineMs };
}

/** All rows, read with and without values. */
function rowsOf(machine: StateMachine, revision = machine.currentRevision, subEnd?: number): [string, ModelKey][] {
  const at = { revision, ...(subEnd === undefined ? {} : { subEnd }) };
  const all = { start: bytes('a'), end: undefined };
  const rows = machine.range(all, at).rows.map((row): [string, ModelKey] => [text(row.key), stateOf(row)]);
  const withoutValues = machine.range(all, { ...at, keysOnly: true }).rows;
  assert.deepEqual(
    withoutValues.map((row) => [text(row.key), stateOf(row)]),
    rows.map(([name, state]) => [name, { ...state, value: '' }]),
  );
  return rows;
}

test('random transactions, counters, leases and expiring keys equal a simple model after flushes and crashes, with equal hashes on all replicas', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
      const bench = new Bench();
      for (const next of steps) {
        bench.run(next);
        bench.compare();
      }
      for (const [revision, keys] of bench.model.past)
        assert.deepEqual(rowsOf(bench.machine, revision), [...keys].sort(byKey));
      const other = new MemoryStore().open({ ...options, sliceKeysMax: 1_000 });
      for (const entry of bench.log) applyAll(other, entry);
      assert.deepEqual(bench.machine.stateHashes, other.stateHashes);
      bench.run({ kind: 'done' });
      bench.run({ kind: 'cut' });
      bench.run({ kind: 'done' });
      assert.deepEqual(bench.store.open(options).stateHashes, other.stateHashes);
    }),
    { numRuns: 150 },
  );
});

test('thousands of leases reuse the lowest places, and end with all their keys, in slices', () => {
  const bench = new Bench();
  const { model } = bench;
  const idOf = (n: number): bigint => (BigInt(n) * 0x9e37_79b9_7f4a_7c15n) & ((1n << 64n) - 1n);
  const grant = (n: number): Uint8Array => encodeGrantLease(idOf(n), 1_000 + n);
  bench.apply(...Array.from({ length: 900 }, (_, n) => grant(n + 1)));
  bench.apply(...Array.from({ length: 900 }, (_, n) => encodePut(bytes(`k${n}`), bytes(''), { lease: idOf(n + 1) })));
  bench.apply(...Array.from({ length: 300 }, (_, n) => encodeRevokeLease(idOf(3 * n + 1))));
  bench.apply(...Array.from({ length: 900 }, (_, n) => grant(n + 1_001)));
  assert.equal(bench.machine.leaseCount, 1_500);
  for (let n = 1; n <= 1_900; n += 1) {
    const isThere = n <= 900 ? n % 3 !== 1 : n > 1_000;
    assert.equal(bench.machine.lease(idOf(n))?.ttlMs, isThere ? 1_000 + n : undefined);
  }
  bench.run({ kind: 'cut' });
  bench.run({ kind: 'done' });
  const places = [...bench.store.records.keys()].filter((name) => name.startsWith('0000000000000000'));
  assert.deepEqual(
    [places.length, places.sort().at(-1)],
    [1_500, `0000000000000000${(2 ** 24 + 1_499).toString(16).padStart(8, '0')}`],
  );
  assert.deepEqual(bench.store.open(options).stateHashes, bench.machine.stateHashes);
  model.nowMs = 5_000;
  for (;;) {
    const { leases } = bench.machine.due(model.now, 100);
    if (leases.length === 0) break;
    bench.apply(...leases.map((id) => encodeRevokeLease(id, TERM)));
  }
  assert.deepEqual([bench.machine.leaseCount, bench.machine.keyCount], [0, 0]);
});

test('the history distinguishes expired keys from deleted ones', () => {
  const bench = new Bench();
  const names = ['own deadline', 'lease', 'deleted', 'revoked'];
  bench.apply(encodeGrantLease(1n, 10), encodeGrantLease(2n, 10));
  const [own = '', leased = '', deleted = '', revoked = ''] = names;
  bench.apply(
    encodePut(bytes(own), bytes(''), { ttlMs: 10 }),
    encodePut(bytes(leased), bytes(''), { lease: 1n }),
    encodePut(bytes(deleted), bytes(''), { ttlMs: 10 }),
    encodePut(bytes(revoked), bytes(''), { lease: 2n }),
  );
  bench.model.nowMs = 10;
  bench.apply(
    encodeDelete(bytes(own), { expiredInTerm: TERM }),
    encodeRevokeLease(1n, TERM),
    encodeDelete(bytes(deleted)),
    encodeRevokeLease(2n),
  );
  const seen: unknown[] = [];
  bench.machine.history({ from: { main: 6, sub: 0 } }, (record) => {
    seen.push([text(record.key), record.isTombstone, record.isExpired]);
    return true;
  });
  assert.deepEqual(seen, [
    [own, true, true],
    [leased, true, true],
    [deleted, true, false],
    [revoked, true, false],
  ]);
});

test('a key that named a lease before leases existed belongs to the lease that is later granted with that id', () => {
  const machine = new MemoryStore().open(options);
  const apply = (...commands: Uint8Array[]): readonly Outcome[] =>
    applyAll(machine, buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands));
  const outcomes = apply(
    encodePut(bytes('old'), bytes(''), { lease: 7n }),
    encodeSetFeatureLevel(LIFETIMES_LEVEL),
    encodePut(bytes('new'), bytes(''), { lease: 7n }),
    encodeGrantLease(7n, 10),
    encodeRevokeLease(7n),
  );
  assert.deepEqual(
    outcomes.map(({ kind }) => kind),
    ['put', 'featureLevel', 'leaseNotFound', 'lease', 'leaseRevoked'],
  );
  assert.equal(machine.keyCount, 0);
});

test('lease ids that the shard chooses were never used before', () => {
  const bench = new Bench();
  const [first] = bench.apply(encodeGrantLease(0n, 5));
  assert.ok(first?.kind === 'lease' && first.lease > 0n);
  const next = first.lease + 1_024n;
  const outcomes = bench.apply(encodeGrantLease(0n, 5));
  assert.deepEqual(outcomes, [{ ...first, lease: next }]);
  bench.apply(encodeGrantLease(next + 1_024n * 2n, 5));
  assert.deepEqual(bench.apply(encodeGrantLease(0n, 5)), [{ ...first, lease: next + 1_024n * 2n + 1n }]);
});
