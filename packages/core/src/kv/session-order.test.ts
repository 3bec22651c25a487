/** Writes that follow others of their session. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  encodeDelete,
  encodeGrantLease,
  encodePut,
  encodeSetFeatureLevel,
  encodeSetQuota,
  type SessionStamp,
} from './command.js';
import { levelOfCommand, roomNeeded } from './command-table.js';
import { checkCommand } from './entry-codec.js';
import { DecodeError } from './errors.js';
import type { WriteOutcome } from './outcome.js';
import { withCaller } from './owners.js';
import { encodeSession } from './session-codec.js';
import { Bench, bytes, refused } from './testing/session-bench.js';
import { encodeTransaction } from './transaction-codec.js';

function start(level = 8) {
  const bench = new Bench();
  bench.apply(encodeSetFeatureLevel(level));
  const session = bench.open();
  const stamp = (sequence: number, after?: number[], firstUnacknowledged = 1): SessionStamp => ({
    session,
    sequence,
    firstUnacknowledged,
    after,
  });
  const put = (value: string, ...numbers: Parameters<typeof stamp>) =>
    bench.apply(encodePut(bytes('key'), bytes(value), { session: stamp(...numbers) }))[0];
  return { bench, stamp, put };
}

test('the stamp has the distance to each earlier write, and needs level 8', () => {
  const stamp = { session: 1, sequence: 1_000, firstUnacknowledged: 2, after: [999, 2] };
  const command = encodeDelete(bytes('k'), { session: stamp });
  const numbers = '0100000000000000' + 'e803000000000000' + '0200000000000000';
  assert.equal(Buffer.from(command).toString('hex'), `0210000221000000${numbers}0100e603010000006b`);
  assert.equal(levelOfCommand(withCaller(command, { id: 7, isRoot: false })), 8);
  const put = { kind: 'put', key: bytes('k'), value: bytes('v'), lease: 0n, ttlMs: undefined } as const;
  assert.equal(roomNeeded(encodeTransaction({ compares: [], success: [put], failure: [] }, stamp)), 'room');
  for (const after of [[1_000], [0]])
    assert.throws(() => checkCommand(encodeDelete(bytes('k'), { session: { ...stamp, after } })), DecodeError);
});

test('a write is refused until all that it follows have an outcome, or are acknowledged', () => {
  const { bench, put } = start();
  assert.deepEqual(put('c', 3, [1, 2]), refused('earlierWriteMissing', 1));
  put('a', 1);
  assert.deepEqual(put('c', 3, [1, 2]), refused('earlierWriteMissing', 2));
  put('b', 2, [1]);
  assert.equal(put('c', 3, [1, 2])?.kind, 'put');
  assert.equal(put('e', 5, [4], 5)?.kind, 'put');
  assert.deepEqual([put('d', 4), bench.value], [refused('sequenceAcknowledged', 5), 'e']);
});

for (const level of [7, 8]) {
  test(`at level ${level}, a refusal by a quota or for a lease ${level === 8 ? 'stays' : 'is not stored'}`, () => {
    const { bench, stamp, put } = start(level);
    const [ann, bob] = [
      { id: 2 ** 53 - 2, isRoot: false },
      { id: 7, isRoot: false },
    ];
    bench.apply(encodeSetQuota({ maxBytes: 2 ** 10, whenFull: 'evict' }), withCaller(encodeGrantLease(5n, 1_000), bob));
    const leased = encodePut(bytes('key'), bytes(''), { lease: 5n, session: stamp(2) });
    const first = [put('x'.repeat(5_000), 1), ...bench.apply(withCaller(leased, ann))];
    assert.deepEqual(
      first.map((outcome) => outcome?.kind),
      ['overQuota', 'denied'],
    );
    bench.apply(encodeSetQuota(undefined));
    bench.flush();
    bench.restart();
    const again = [put('x'.repeat(5_000), 1), ...bench.apply(leased)];
    if (level === 8) assert.deepEqual(again, first);
    else
      assert.deepEqual(
        again.map((outcome) => outcome?.kind),
        ['put', 'put'],
      );
  });
}

test('a write without credentials can use a lease after its client has signed in', () => {
  const { bench, stamp } = start();
  const [nobody, bob] = [
    { id: 0, isRoot: false },
    { id: 7, isRoot: false },
  ];
  const leased = encodePut(bytes('key'), bytes(''), { lease: 5n, session: stamp(1) });
  const outcomes = bench.apply(
    withCaller(encodeGrantLease(5n, 1_000), bob),
    withCaller(leased, nobody),
    withCaller(leased, bob),
  );
  assert.deepEqual(
    outcomes.map(({ kind }) => kind),
    ['lease', 'denied', 'put'],
  );
});

test('stored refusals have the bytes of refused transactions, which 0.7.0 reads in a backup', () => {
  const rowOf = (outcome: WriteOutcome) =>
    encodeSession({ id: 1, owner: 0, firstUnacknowledged: 1, usedAtMs: 0, outcomes: new Map([[1, outcome]]) });
  const old = { kind: 'transactionRefused', revision: 3, value: 9, part: 2 ** 29 } as const;
  assert.deepEqual(
    rowOf({ kind: 'denied', what: 'lease', revision: 3, caller: 9 }),
    rowOf({ ...old, reason: 'notANumber' }),
  );
  const quota = { maxBytes: 9, whenFull: 'refuse' } as const;
  assert.deepEqual(rowOf({ kind: 'overQuota', revision: 3, quota }), rowOf({ ...old, reason: 'outOfBounds' }));
});
