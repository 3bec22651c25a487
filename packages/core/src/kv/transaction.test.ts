import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeDelete,
  encodeGrantLease,
  encodeIncrement,
  encodeOpenSession,
  encodePut,
  encodeRevokeLease,
  encodeSetFeatureLevel,
  encodeStartSession,
  FLAG_LEVEL_4,
} from './command.js';
import { isPriority, levelOfCommand, roomNeeded } from './command-table.js';
import { buildBatch, checkCommand } from './entry-codec.js';
import { DecodeError } from './errors.js';
import type { Outcome } from './outcome.js';
import { MemoryStore } from './testing/memory-store.js';
import { type Compare, type Operation, type Transaction, transactionProblem } from './transaction.js';
import { encodeTransaction, TransactionDecoder } from './transaction-codec.js';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const put = (key: string, value = 'v'): Operation => ({
  kind: 'put',
  key: bytes(key),
  value: bytes(value),
  lease: 0n,
  ttlMs: undefined,
});
const remove = (key: string, end?: string): Operation => ({
  kind: 'delete',
  key: bytes(key),
  rangeEnd: end === undefined ? undefined : bytes(end),
});
const get = (key: string): Operation => ({ kind: 'get', key: bytes(key), rangeEnd: undefined });
const increment = (key: string, by = 1, min = Number.MIN_SAFE_INTEGER, ttlMs?: number): Operation => ({
  kind: 'increment',
  key: bytes(key),
  by,
  min,
  max: Number.MAX_SAFE_INTEGER,
  ttlMs,
});
const all = (...success: Operation[]): Transaction => ({ compares: [], success, failure: [] });
const either = (success: Operation[], failure: Operation[]): Operation => ({
  kind: 'transaction',
  transaction: { compares: [], success, failure },
});
const times = (count: number, operation: (at: number) => Operation): Operation[] =>
  Array.from({ length: count }, (_, at) => operation(at));

function nested(depth: number): Transaction {
  return depth === 1 ? all() : all({ kind: 'transaction', transaction: nested(depth - 1) });
}

test('a transaction that may write a key twice, is too large or nested too deeply is refused', () => {
  const cases: readonly (readonly [Transaction, string | undefined])[] = [
    [all(put('a'), put('b'), get('a'), remove('c', 'd')), undefined],
    [all(put('a'), put('a')), 'duplicateKey'],
    [all(put('b'), put('ab'), put('a')), undefined],
    [all(put('b'), put('a'), put('c'), put('b')), 'duplicateKey'],
    [all(put('a'), remove('a')), 'duplicateKey'],
    [all(increment('a'), increment('b'), get('a')), undefined],
    [all(increment('a'), increment('a')), 'duplicateKey'],
    [all(put('a'), increment('a')), 'duplicateKey'],
    [all(remove('a', 'c'), either([], [increment('b')])), 'duplicateKey'],
    [all(remove('a', 'c'), put('b')), 'duplicateKey'],
    [all(put('b'), remove('a', '\0')), 'duplicateKey'],
    [all(put('c'), remove('a', 'c')), undefined],
    [all(remove('a', 'c'), remove('b')), undefined],
    [{ ...all(put('a')), failure: [put('a')] }, undefined],
    [all(either([put('a')], [put('a')])), undefined],
    [all(either([put('a')], []), put('a')), 'duplicateKey'],
    [all(remove('a', 'c'), either([], [put('b')])), 'duplicateKey'],
    [all(either([put('a')], []), either([], [put('a')])), 'duplicateKey'],
    [all(...times(128, (at) => put(`${at}`))), undefined],
    [all(...times(129, (at) => put(`${at}`))), 'tooManyOperations'],
    [
      all(
        either(
          times(127, (at) => put(`${at}`)),
          [],
        ),
      ),
      undefined,
    ],
    [
      all(
        either(
          times(127, (at) => put(`${at}`)),
          [get('a')],
        ),
      ),
      'tooManyOperations',
    ],
    [nested(8), undefined],
    [nested(9), 'tooDeep'],
  ];
  for (const [transaction, problem] of cases) {
    assert.equal(transactionProblem(transaction), problem);
    const check = (): void =>
      checkCommand(encodeTransaction(transaction, { session: 1, sequence: 1, firstUnacknowledged: 1 }));
    if (problem === undefined) check();
    else assert.throws(check, { code: 'BAD_COMMAND' });
  }
  const checkOwn = (count: number): void => checkCommand(encodeTransaction(all(...times(count, (at) => put(`${at}`)))));
  checkOwn(10_000);
  assert.throws(() => checkOwn(10_001), { code: 'BAD_COMMAND' });
});

test('an entry with many transactions is applied in slices, which end between them', () => {
  const machine = new MemoryStore().open({ ringBytesMax: 2 << 20, sliceKeysMax: 200 });
  const txns = Array.from({ length: 5 }, (_, txn) =>
    encodeTransaction(all(...times(100, (at) => put(`${txn}/${at}`)))),
  );
  const entry = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [encodeSetFeatureLevel(3), ...txns]);
  const first = machine.currentRevision;
  const done: number[] = [];
  let result = machine.apply(entry, 1, 1);
  for (; result.status === 'more'; result = machine.applyMore()) done.push(machine.currentRevision - first);
  assert.deepEqual(done, [2, 4]);
  assert.deepEqual(
    result.outcomes.slice(1).map(({ revision }) => revision - first),
    [1, 2, 3, 4, 5],
  );
});

test('transactions are read back as encoded; with any changed byte they are refused or have that very encoding', () => {
  const key = bytes('key');
  const compares: Compare[] = [
    { target: 'version', result: 'less', key, rangeEnd: undefined, operand: 2 ** 52 },
    { target: 'value', result: 'equal', key, rangeEnd: bytes('z'), operand: bytes('value') },
    { target: 'lease', result: 'notEqual', key, rangeEnd: undefined, operand: (1n << 64n) - 1n },
  ];
  const puts = [undefined, 'keep', 5].map((ttlMs) => ({ ...put('k'), ttlMs }) as Operation);
  const success = [
    ...puts,
    { ...put('k'), lease: 1n << 63n } as Operation,
    remove('a', 'b'),
    get('x'),
    increment('n', -2, -9, 5),
    increment('m'),
  ];
  const transaction = { compares, success, failure: [either([put('a')], [remove('a')])] };
  const encoded = encodeTransaction(transaction);
  const head = 8;
  assert.deepEqual(new TransactionDecoder().decode(encoded, head, encoded.length, 'BAD_COMMAND'), transaction);
  let accepted = 0;
  for (let at = head; at < encoded.length; at += 1) {
    for (const bit of [1, 2, 16, 128]) {
      const damaged = encoded.slice();
      damaged[at] = (damaged[at] ?? 0) ^ bit;
      try {
        const read = new TransactionDecoder().decode(damaged, head, damaged.length, 'BAD_COMMAND');
        assert.deepEqual(encodeTransaction(read), damaged);
        accepted += 1;
      } catch (error) {
        assert.ok(error instanceof DecodeError, String(error));
      }
    }
  }
  assert.ok(accepted > 50);
});

test('every kind of write happens once in its session, also after a restart, and its outcome is stored completely', () => {
  const store = new MemoryStore();
  let machine = store.open();
  const apply = (...commands: Uint8Array[]): readonly Outcome[] => {
    const result = machine.apply(buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
    assert.ok(result.status === 'done');
    return result.outcomes;
  };
  const [, opened] = apply(encodeSetFeatureLevel(3), encodeOpenSession(5), encodePut(bytes('text'), bytes('x')));
  assert.ok(opened?.kind === 'sessionOpened');
  const stamp = (sequence: number) => ({ session: opened.session, sequence, firstUnacknowledged: 1 });
  const commands = [
    encodeIncrement(bytes('n'), { by: -7, session: stamp(1) }),
    encodeIncrement(bytes('n'), { by: -1, min: -7, session: stamp(2) }),
    encodeIncrement(bytes('text'), { session: stamp(3) }),
    encodeTransaction(all(put('a'), get('a'), remove('a\0', 'z'), either([get('a')], [])), stamp(4)),
    encodePut(bytes('b'), bytes(''), { lease: 9n, session: stamp(5) }),
    encodeTransaction({ compares: [], success: [{ ...put('c'), lease: 9n } as Operation], failure: [] }, stamp(6)),
  ];
  const outcomes = apply(...commands);
  assert.deepEqual(outcomes, [
    { kind: 'increment', revision: 3, value: -7 },
    { kind: 'incrementRefused', reason: 'outOfBounds', revision: 3, value: -7 },
    { kind: 'incrementRefused', reason: 'notANumber', revision: 3, value: 0 },
    // The nested read sees all writes, the first one only the put.
    { kind: 'transaction', revision: 4, succeeded: true, results: [1, 4, 1, 2, 1, 2 ** 32] },
    { kind: 'leaseNotFound', revision: 4 },
    { kind: 'leaseNotFound', revision: 4 },
  ]);
  const cut = machine.takeFlushBatch();
  store.commit(cut);
  machine = store.open();
  apply(encodePut(bytes('n'), bytes('5')));
  assert.deepEqual(apply(...commands), outcomes);
  assert.equal(Buffer.from(machine.get(bytes('n'))?.value ?? []).toString(), '5');
});

test('a read-only transaction uses no revision, and sees the newest one completely', () => {
  const machine = new MemoryStore().open();
  const entry = buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, [
    encodePut(bytes('a'), bytes('1')),
    encodeTransaction(all(get('a'), remove('b'))),
  ]);
  const result = machine.apply(entry, 1, 1);
  assert.ok(result.status === 'done');
  assert.deepEqual(result.outcomes[1], { kind: 'transaction', revision: 2, succeeded: true, results: [2 ** 32, 0] });
  assert.equal(machine.get(bytes('a'), 2, 2 ** 32)?.modRevision, 2);
});

test('an empty range is compared like a key that does not exist', () => {
  const cases: readonly (readonly [Pick<Compare, 'target' | 'result' | 'operand'>, boolean])[] = [
    [{ target: 'version', result: 'equal', operand: 0 }, true],
    [{ target: 'version', result: 'greater', operand: 0 }, false],
    [{ target: 'createRevision', result: 'less', operand: 1 }, true],
    [{ target: 'modRevision', result: 'notEqual', operand: 0 }, false],
    [{ target: 'lease', result: 'equal', operand: 0n }, true],
    [{ target: 'value', result: 'equal', operand: bytes('') }, false],
    [{ target: 'value', result: 'notEqual', operand: bytes('x') }, false],
  ];
  const machine = new MemoryStore().open();
  // A deleted key counts as one that doesn't exist.
  const before = [encodePut(bytes('b'), bytes('')), encodeDelete(bytes('b')), encodePut(bytes('c'), bytes(''))];
  for (const rangeEnd of [undefined, bytes('c')]) {
    const commands = cases.map(([compare]) =>
      encodeTransaction({ ...all(), compares: [{ ...compare, key: bytes('b'), rangeEnd } as Compare] }),
    );
    const entry = buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, [...before, ...commands]);
    const result = machine.apply(entry, machine.appliedIndex + 1, 1);
    assert.ok(result.status === 'done');
    const succeeded = result.outcomes
      .slice(before.length)
      .map((outcome) => 'succeeded' in outcome && outcome.succeeded);
    assert.deepEqual(
      succeeded,
      cases.map(([, holds]) => holds),
    );
  }
});

test('a node without disk space refuses commands that store data, but accepts deletes', () => {
  const key = bytes('k');
  const storing = [
    encodePut(key, key),
    encodeIncrement(key),
    encodeGrantLease(0n, 1),
    encodeTransaction(all(put('a'))),
  ];
  const others = [encodeDelete(key), encodeTransaction(all(get('a'), remove('a'))), encodeRevokeLease(1n)];
  assert.deepEqual([...storing, ...others].map(roomNeeded), ['room', 'room', 'lease', 'room', 'none', 'none', 'none']);
  assert.equal(roomNeeded(encodeTransaction(all(either([], [put('a')])))), 'room');
});

test('new commands need feature level 3, and only the leader may end expired keys', () => {
  const key = bytes('k');
  const expiries = [encodeDelete(key, { expiredInTerm: 2 }), encodeRevokeLease(4n, 2)];
  const others = [
    encodeIncrement(key),
    encodeTransaction(all()),
    encodeGrantLease(0n, 1),
    encodePut(key, key, { ttlMs: 1 }),
    encodePut(key, key, { ttlMs: 'keep' }),
  ];
  for (const command of [...expiries, ...others]) assert.equal(levelOfCommand(command), 3);
  assert.deepEqual([encodePut(key, key, { lease: 5n }), encodeSetFeatureLevel(3)].map(levelOfCommand), [3, 2]);
  for (const command of others) checkCommand(command);
  for (const command of expiries) assert.throws(() => checkCommand(command), /only the leader may end/);
  assert.deepEqual([...expiries, ...others].map(isPriority), [false, true, false, false, false, false, false]);
});

test('a transaction with an increment needs feature level 4 and disk space, and its flag must say so', () => {
  const command = encodeTransaction({ ...all(), failure: [either([], [increment('n')])] });
  assert.deepEqual([levelOfCommand(command), roomNeeded(command)], [4, 'room']);
  for (const each of [command, encodeTransaction(all(put('a')))]) {
    checkCommand(each);
    each[1] = (each[1] ?? 0) ^ FLAG_LEVEL_4;
    assert.throws(() => checkCommand(each), /wrong flag for its level/);
  }
});

test('a transaction with more than 128 operations needs feature level 4: older leaders refuse it as malformed', () => {
  const levelOf = (count: number): number => {
    const puts = Array.from({ length: count - 1 }, (_, n) => put(`${n}`));
    const command = encodeTransaction(all(either(puts, [])));
    checkCommand(command);
    return levelOfCommand(command);
  };
  assert.deepEqual([levelOf(128), levelOf(129)], [3, 4]);
});

test('a refused increment stops its whole transaction; sessions repeat sums and refusals, also after a restart', () => {
  const store = new MemoryStore();
  let machine = store.open();
  const apply = (...commands: Uint8Array[]): readonly Outcome[] => {
    const result = machine.apply(buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
    assert.ok(result.status === 'done');
    return result.outcomes;
  };
  apply(encodeSetFeatureLevel(4), encodeStartSession(9, 5), encodePut(bytes('text'), bytes('x')));
  const commands = [
    all(increment('n', -7), increment('top', Number.MAX_SAFE_INTEGER)),
    all(put('a'), remove('s', 'tf'), increment('m'), increment('n', -1, -7)),
    all(put('a'), either([increment('text')], [increment('m')])),
    all(increment('top')),
  ].map((each, at) => encodeTransaction(each, { session: 9, sequence: at + 1, firstUnacknowledged: 1 }));
  const outcomes = apply(...commands);
  const refused = { kind: 'transactionRefused', revision: 3 };
  assert.deepEqual(outcomes, [
    { kind: 'transaction', revision: 3, succeeded: true, results: [-7, Number.MAX_SAFE_INTEGER] },
    { ...refused, reason: 'outOfBounds', value: -7, part: 1 },
    { ...refused, reason: 'notANumber', value: 0, part: 0 },
    { ...refused, reason: 'outOfBounds', value: Number.MAX_SAFE_INTEGER, part: 0 },
  ]);
  assert.deepEqual([machine.keyCount, machine.currentRevision], [3, 3]);
  store.commit(machine.takeFlushBatch());
  machine = store.open();
  apply(encodePut(bytes('n'), bytes('5')), encodeDelete(bytes('text')));
  assert.deepEqual(apply(...commands), outcomes);
  assert.equal(machine.currentRevision, 5);
});
