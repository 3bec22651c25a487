/** Callers in commands, and owners in rows. What a caller may do is tested in the server's `lease-rights.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  encodeGrantLease,
  encodeJoinSession,
  encodeKeepLease,
  encodeKeepSession,
  encodePut,
  encodeRevokeLease,
  encodeRevokeLeaseWithin,
  encodeSetFeatureLevel,
  encodeStartSession,
} from './command.js';
import { levelOfCommand, roomNeeded } from './command-table.js';
import { buildBatch, checkCommand } from './entry-codec.js';
import { DecodeError } from './errors.js';
import { withCaller } from './owners.js';
import { decodeSession, encodeSession } from './session-codec.js';
import { SIDE_ROW_HEADER_BYTES } from './side-row.js';
import { createStateMachine, type StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';
import { encodeTransaction } from './transaction-codec.js';

const ann = { id: 2 ** 53 - 2, isRoot: false };
const bob = { id: 7, isRoot: false };
const key = Uint8Array.of(1);
const hex = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('hex');

function apply(machine: StateMachine, ...commands: readonly Uint8Array[]): readonly string[] {
  const result = machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  assert.ok(result.status === 'done');
  return result.outcomes.map(({ kind }) => kind);
}

test('a caller comes before the body, and needs feature level 4', () => {
  const command = withCaller(encodeKeepSession(5), bob);
  assert.equal(hex(command), '060001001000000007000000000000000500000000000000');
  assert.deepEqual([levelOfCommand(encodeKeepSession(5)), levelOfCommand(command)], [1, 4]);
  const put = { kind: 'put', key, value: key, lease: 0n, ttlMs: undefined } as const;
  const stamp = { session: 1, sequence: 1, firstUnacknowledged: 1 };
  assert.equal(
    roomNeeded(withCaller(encodeTransaction({ compares: [], success: [put], failure: [] }, stamp), bob)),
    'room',
  );
});

test('a caller counts only for its own command of an entry', () => {
  const keep = encodeKeepLease(1n);
  const commands = [withCaller(encodeGrantLease(1n, 1_000), ann), withCaller(keep, bob), keep];
  assert.deepEqual(apply(new MemoryStore().open(), ...commands), ['lease', 'denied', 'lease']);
});

test('owners are stored, also one who has taken a session, and are part of the content hash', () => {
  const hashes = [ann, bob].map((owner) => {
    const other = owner === ann ? bob : ann;
    const store = new MemoryStore();
    const machine = store.open();
    const created = [encodeGrantLease(1n, 1_000), encodeStartSession(1, 9)].map((each) => withCaller(each, owner));
    apply(machine, encodeSetFeatureLevel(4), ...created, encodeGrantLease(2n, 1_000), encodeStartSession(2, 9));
    store.commit(machine.takeFlushBatch());
    const second = store.open();
    apply(second, withCaller(encodeKeepSession(2), owner));
    store.commit(second.takeFlushBatch());
    const third = store.open();
    const kept = [encodeKeepLease(1n), encodeKeepSession(1), encodeKeepLease(2n), encodeKeepSession(2)];
    const by = (caller: typeof ann) => apply(third, ...kept.map((each) => withCaller(each, caller)));
    assert.deepEqual(by(other), ['denied', 'denied', 'lease', 'denied']);
    assert.deepEqual(by(owner), ['lease', 'sessionKept', 'lease', 'sessionKept']);
    return third.contentHash;
  });
  assert.notDeepEqual(hashes[0], hashes[1]);
});

test('from feature level 5 on, a user who opens sessions without end loses only their own', () => {
  for (const [level, expected] of [
    [4, 'sessionRefused'],
    [5, 'sessionKept'],
  ] as const) {
    const hashes = [false, true].map((restarts) => {
      const store = new MemoryStore();
      let machine = store.open();
      const start = (id: number, owner: typeof ann) => withCaller(encodeStartSession(id, 5), owner);
      const keep = (id: number, owner: typeof ann) => withCaller(encodeKeepSession(id), owner);
      apply(machine, encodeSetFeatureLevel(level), start(1, ann), start(2, ann));
      for (const id of [3, 4, 5]) apply(machine, encodeStartSession(id, 5), keep(id, bob));
      store.commit(machine.takeFlushBatch());
      if (restarts) machine = store.open();
      for (let id = 6; id < 20; id += 1) apply(machine, start(id, bob));
      assert.deepEqual(apply(machine, keep(1, ann)), [expected]);
      return machine.contentHash;
    });
    assert.deepEqual(hashes[0], hashes[1]);
  }
});

test('the rows of an owned lease and session keep their bytes', () => {
  const store = new MemoryStore();
  const machine = store.open();
  apply(machine, withCaller(encodeGrantLease(1n, 2), bob), withCaller(encodeStartSession(3, 9), bob));
  store.commit(machine.takeFlushBatch());
  const bodyOf = (sub: number): string => hex(store.get(0, sub)?.subarray(SIDE_ROW_HEADER_BYTES));
  const u64s = (...numbers: number[]): string => hex(new Uint8Array(BigUint64Array.from(numbers, BigInt).buffer));
  assert.deepEqual([bodyOf(1 << 24), bodyOf(0)], [u64s(1, 2, 2, 7), u64s(3, 1, 0, 2 ** 32, 7)]);
});

test('a changed or cut row of an owned session is refused, or is the only encoding of its state', () => {
  const row = encodeSession({ id: 1, owner: 7, firstUnacknowledged: 1, usedAtMs: 0, outcomes: new Map() });
  for (let at = SIDE_ROW_HEADER_BYTES; at < row.length; at += 1) {
    assert.equal(decodeSession(row.subarray(0, at)), undefined);
    for (const byte of [0, 1, 2, 255]) {
      const changed = row.map((old, index) => (index === at ? byte : old));
      const session = decodeSession(changed);
      if (session !== undefined) assert.deepEqual(encodeSession(session), changed);
    }
  }
});

test('a revocation happens exactly if its ranges have all keys of the lease', async () => {
  const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 12 }), { maxLength: 6 });
  const property = fc.property(numbers, numbers, (keys, bounds) => {
    bounds.sort((a, b) => a - b);
    const ranges = bounds.flatMap((start, at) => {
      const end = bounds[at + 1];
      return at % 2 === 1 ? [] : { start: Uint8Array.of(start), end: end === undefined ? end : Uint8Array.of(end) };
    });
    const machine = new MemoryStore().open();
    const puts = keys.map((each) => encodePut(Uint8Array.of(each), key, { lease: 1n }));
    apply(machine, encodeSetFeatureLevel(4), encodeGrantLease(1n, 1_000), ...puts);
    const isCovered = keys.every((each) => bounds.filter((bound) => bound <= each).length % 2 === 1);
    assert.deepEqual(
      [...apply(machine, withCaller(encodeRevokeLeaseWithin(1n, ranges), bob)), machine.keyCount],
      isCovered ? ['leaseRevoked', 0] : ['denied', keys.length],
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('a changed or cut revocation is refused, or can be applied', () => {
  const within = encodeRevokeLeaseWithin(1n, [{ start: key, end: Uint8Array.of(2) }]);
  assert.throws(() => checkCommand(within), DecodeError);
  assert.throws(() => checkCommand(withCaller(encodeRevokeLease(1n, 1), bob)), DecodeError);
  const command = withCaller(within, bob);
  const machine = new MemoryStore().open();
  for (let at = 1; at < command.length; at += 1) {
    assert.throws(() => checkCommand(command.subarray(0, at)), DecodeError);
    for (const byte of [0, 1, 2, 3, 255]) {
      const changed = command.map((old, index) => (index === at ? byte : old));
      try {
        checkCommand(changed);
      } catch (error) {
        assert.ok(error instanceof DecodeError);
        continue;
      }
      assert.equal(apply(machine, encodeGrantLease(1n, 9), encodePut(key, key, { lease: 1n }), changed).length, 3);
    }
  }
});

test('the reserve of leases begins with feature level 5, because older replicas would refuse them', () => {
  const machine = createStateMachine({ store: new MemoryStore() });
  machine.leaseShares.limit = 1;
  const grants = [ann, ann, bob].map((caller) => withCaller(encodeGrantLease(0n, 1_000), caller));
  apply(machine, encodeSetFeatureLevel(4));
  assert.deepEqual(apply(machine, ...grants), ['lease', 'leaseRefused', 'leaseRefused']);
  apply(machine, encodeSetFeatureLevel(5));
  assert.deepEqual(apply(machine, ...grants), ['leaseRefused', 'leaseRefused', 'lease']);
});

test('joining a session again opens no second one, evicts none, and is only for its owner', () => {
  const join = (caller: typeof ann) => withCaller(encodeJoinSession(5, 2), caller);
  const machine = new MemoryStore().open();
  apply(machine, encodeSetFeatureLevel(5), encodeStartSession(1, 2));
  assert.deepEqual(apply(machine, join(ann), join(ann), join(bob)), ['sessionOpened', 'sessionOpened', 'denied']);
  assert.deepEqual(apply(machine, ...[1, 5, 6].map(encodeKeepSession)), [
    'sessionKept',
    'sessionKept',
    'sessionRefused',
  ]);
});
