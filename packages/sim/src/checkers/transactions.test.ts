import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Operation, SeenKey } from '../workload/history.js';
import type { TxnCompare, TxnRequest, TxnResult, TxnStep } from '../workload/txn-words.js';
import type { FinalState } from './acknowledged-writes.js';
import { reportsOf, Script } from './testing/script.js';
import { checkTransactions } from './transactions.js';

const put = (key: string, value: string): TxnStep => ({ kind: 'put', key, value });
const get = (key: string): TxnStep => ({ kind: 'get', key });
const wrote = (createRevision: number, version = 1): TxnResult => ({ kind: 'put', createRevision, version });
const row = (key: string, value: string, modRevision: number, createRevision = modRevision, version = 1): SeenKey => ({
  key,
  value,
  modRevision,
  createRevision,
  version,
});
const saw = (...rows: readonly SeenKey[]): TxnResult => ({ kind: 'rows', rows });
const isAt = (key: string, operand: number): TxnCompare => ({ key, target: 'modRevision', operator: '=', operand });

/** A transaction: its steps if the comparisons are true, or `failure`. */
const txn = (success: readonly TxnStep[], compares: readonly TxnCompare[] = [], failure: readonly TxnStep[] = []) =>
  ({ kind: 'txn', compares, success, failure }) satisfies TxnRequest;

const done = (revision: number, results: readonly TxnResult[], succeeded = true) =>
  ({ kind: 'committed', revision, succeeded, results }) as const;

/** Everything that exists at the end. */
function finalOf(revision: number, ...rows: readonly SeenKey[]): FinalState {
  return { revision, compactRevision: 0, get: (key) => rows.find((one) => one.key === key) };
}

/** What is reported for a history; without a final state, the run was cut short. */
function on(play: (script: Script) => void, final?: FinalState): string[] {
  const script = new Script();
  play(script);
  return reportsOf((report) => checkTransactions(script.operations, final, report));
}

/** Writes a and b at revision 2. */
function writeBoth(script: Script): Operation {
  return script.record(txn([put('a', '1'), put('b', '1')]), done(2, [wrote(2), wrote(2)]));
}

const both = [row('a', '1', 2), row('b', '1', 2)];

test('transactions: accepts reads, both branches, deletes and versions that fit', () => {
  const play = (script: Script): void => {
    writeBoth(script);
    const append = txn([put('a', '[2'), get('a')], [isAt('a', 2)], [get('a')]);
    script.record(append, done(3, [wrote(2, 2), saw(row('a', '[2', 3, 2, 2))]));
    script.record(txn([put('a', '3')], [isAt('a', 2)], [get('a')]), done(3, [saw(row('a', '[2', 3, 2, 2))], false));
    const clear = txn([{ kind: 'deletePrefix', prefix: 'b' }, { kind: 'list', prefix: '' }, put('c', '4')]);
    script.record(clear, done(4, [{ kind: 'deleted', deleted: 1 }, saw(), wrote(4)]));
    script.record(txn([{ kind: 'delete', key: 'b' }, get('b')]), done(4, [{ kind: 'deleted', deleted: 0 }, saw()]));
  };
  assert.deepEqual(on(play, finalOf(4, row('a', '[2', 3, 2, 2), row('c', '4', 4))), []);
});

test('transactions: a comparison of a prefix is true for all its keys, or false', () => {
  const compare = (key: string, operand: number): TxnCompare => ({ ...isAt(key, operand), isPrefix: true });
  const play = (script: Script): void => {
    script.record(txn([put('a1', '1'), put('a2', '1')]), done(2, [wrote(2), wrote(2)]));
    script.record(txn([put('a2', '2')], [compare('a', 2), compare('b', 0)]), done(3, [wrote(2, 2)]));
    script.record(txn([], [compare('a', 2)]), done(3, [], false));
  };
  assert.deepEqual(on(play), []);
});

test('transactions: one without an answer happened completely, or not at all', () => {
  const asked = (script: Script): void => {
    writeBoth(script);
    script.answer(script.ask(txn([put('a', '2'), put('b', '2')])), { kind: 'unknown', code: 'TIMEOUT' });
  };
  assert.deepEqual(on(asked, finalOf(2, ...both)), []);
  const late = [row('a', '2', 7, 2, 2), row('b', '2', 7, 2, 2)];
  assert.deepEqual(on(asked, finalOf(7, ...late)), []);
  assert.deepEqual(on(asked, finalOf(7, row('a', '2', 7, 2, 2), row('b', '1', 2))), [
    'in the end b is 1 (revision 2, created at 2, version 1), not 2 (revision 7, created at 2, version 2): of revision 7 only a part is there, as a',
  ]);
});

const anomalies: readonly (readonly [name: string, expected: RegExp, play: (script: Script) => void, FinalState?])[] = [
  [
    'a part of a transaction is read',
    /operation 1 at revision 2: b is absent, not 1 .*: of revision 2 only a part is there, as a/,
    (script) => {
      writeBoth(script);
      script.record(txn([get('a'), get('b')]), done(2, [saw(row('a', '1', 2)), saw()]));
    },
  ],
  [
    'a write is lost: two change what both have read',
    /operation 2 took the wrong branch at revision 4: .*"operand":2.* does not hold/,
    (script) => {
      writeBoth(script);
      const first = script.ask(txn([put('a', '2')], [isAt('a', 2)]));
      const second = script.ask(txn([put('a', '3')], [isAt('a', 2)]));
      script.answer(first, done(3, [wrote(2, 2)]));
      script.answer(second, done(4, [wrote(2, 3)]));
    },
  ],
  [
    'write skew: each changes what the other has read',
    /operation 2 took the wrong branch at revision 4/,
    (script) => {
      writeBoth(script);
      const first = script.ask(txn([put('a', '2')], [isAt('b', 2)]));
      const second = script.ask(txn([put('b', '3')], [isAt('a', 2)]));
      script.answer(first, done(3, [wrote(2, 2)]));
      script.answer(second, done(4, [wrote(2, 2)]));
    },
  ],
  [
    'the branch for what does not hold, though all holds',
    /operation 1 took the wrong branch at revision 2: all of its comparisons hold/,
    (script) => {
      writeBoth(script);
      script.record(txn([get('a')], [isAt('a', 2)]), done(2, [], false));
    },
  ],
  [
    'a read of what is older than an answer',
    /operation 2 stands at revision 2, though 3 was told before it was asked/,
    (script) => {
      writeBoth(script);
      script.record(txn([put('a', '2')]), done(3, [wrote(2, 2)]));
      script.record(txn([get('a')]), done(2, [saw(row('a', '1', 2))]));
    },
  ],
  [
    'a read of what is overwritten',
    /operation 2 at revision 3: a is 1 .*, not 2/,
    (script) => {
      writeBoth(script);
      script.record(txn([put('a', '2')]), done(3, [wrote(2, 2)]));
      script.record(txn([get('a')]), done(3, [saw(row('a', '1', 2))]));
    },
  ],
  [
    'a read of what was told not to have happened',
    /operation 1 saw a = 1 of revision 2, which operation 0 was told not to have written/,
    (script) => {
      script.record(txn([put('a', '1')]), { kind: 'refused', code: 'UNAVAILABLE' });
      script.record(txn([get('a')]), done(2, [saw(row('a', '1', 2))]));
    },
  ],
  [
    'a read of what nobody wrote',
    /operation 0 saw a = 9 of revision 2, which nobody wrote/,
    (script) => void script.record(txn([get('a')]), done(2, [saw(row('a', '9', 2))])),
  ],
  [
    'carried out twice: at two revisions',
    /operation 0 was carried out twice, at revisions 2 and 3/,
    (script) => {
      writeBoth(script);
      script.record(txn([get('a')]), done(3, [saw(row('a', '1', 3, 2, 2))]));
    },
  ],
  [
    'carried out twice: the receipt is written again',
    /operation 0 was carried out twice/,
    (script) => void script.record(txn([put('receipt/1.1', 'success')]), done(3, [wrote(2, 2)])),
    finalOf(3, row('receipt/1.1', 'success', 3, 2, 2)),
  ],
  [
    'two transactions at one revision',
    /operations 0 and 1 both wrote revision 2/,
    (script) => {
      const [first, second] = [script.ask(txn([put('a', '1')])), script.ask(txn([put('b', '2')]))];
      script.answer(first, done(2, [wrote(2)]));
      script.answer(second, done(2, [wrote(2)]));
    },
  ],
  [
    'a transaction and another write at one revision',
    /operations 0 and 1 both wrote revision 2/,
    (script) => {
      const [first, second] = [script.ask({ kind: 'put', key: 'k', value: '1' }), script.ask(txn([put('b', '2')]))];
      script.answer(first, { kind: 'written', revision: 2, createRevision: 2, version: 1 });
      script.answer(second, done(2, [wrote(2)]));
    },
  ],
  ['an acknowledged transaction is gone in the end', /in the end a is absent, not 1/, writeBoth, finalOf(2)],
  [
    'a put that tells a wrong version',
    /it was told \{.*"version":2\}, not \{.*"version":1\}/,
    (script) => void script.record(txn([put('a', '1')]), done(2, [wrote(2, 2)])),
  ],
];

for (const [name, expected, play, final] of anomalies) {
  test(`transactions: finds ${name}`, () => {
    assert.match(on(play, final)[0] ?? 'nothing', expected);
  });
}

test('transactions: if a run was cut short, only those before the first unknown one are checked', () => {
  const play = (script: Script): void => {
    writeBoth(script);
    script.ask(txn([{ kind: 'delete', key: 'a' }, put('c', '2')]));
    script.record(txn([get('a')]), done(3, [saw()]));
  };
  assert.deepEqual(on(play), []);
});
