import assert from 'node:assert/strict';
import test from 'node:test';
import {
  encodeCloseSession,
  encodeCompact,
  encodeDelete,
  encodeExpireSessions,
  encodeKeepSession,
  encodeOpenSession,
  encodePut,
  encodeStartSession,
  RANGE_END_OPEN,
  type SessionStamp,
} from './command.js';
import { CorruptError } from './errors.js';
import type { Outcome } from './outcome.js';
import { SESSION_WINDOW } from './session-codec.js';
import { Bench, bytes, refused } from './testing/session-bench.js';

test('an idle session takes little memory, and still answers each repeat, also after a restart', () => {
  const bench = new Bench();
  const [session, other] = [bench.open(), bench.open()];
  const emptyBytes = bench.machine.memoryBytes;
  const putAll = () =>
    Array.from({ length: SESSION_WINDOW }, (_, at) => {
      if (at % 37 === 0) bench.put(other, at + 1, 'x', at + 1);
      return bench.put(session, at + 1, 'x');
    });
  const outcomes = putAll();
  for (const mustRestart of [false, true]) {
    bench.nowMs += 1_000;
    bench.apply(encodeKeepSession(other));
    bench.flush();
    if (mustRestart) bench.restart();
    const packedBytes = bench.machine.memoryBytes - emptyBytes;
    assert.ok(packedBytes > 0 && packedBytes < 1_024, `${packedBytes} bytes`);
    assert.deepEqual(putAll(), outcomes);
  }
  bench.apply(encodeCloseSession(session));
  bench.open();
  assert.equal(bench.machine.memoryBytes, emptyBytes);
});

test('one compaction frees the memory of keys that the last revision has deleted, also after a restart', () => {
  const bench = new Bench();
  const { memoryBytes, indexBytes } = bench.machine;
  for (const keyBytes of [200, 300, 200]) {
    for (let key = 0; key < 1_500; key += 1) bench.apply(encodePut(bytes(String(key).padEnd(keyBytes)), bytes('x')));
    assert.ok(bench.machine.memoryBytes > 1_500 * keyBytes);
    bench.apply(encodeDelete(bytes('0'), { rangeEnd: RANGE_END_OPEN }));
    bench.apply(encodeCompact(bench.machine.currentRevision));
    while (bench.machine.compactSlice());
    bench.flush();
    assert.deepEqual([bench.machine.memoryBytes, bench.machine.indexBytes], [memoryBytes, indexBytes]);
  }
  bench.restart();
  assert.deepEqual([bench.machine.memoryBytes, bench.machine.recordCount], [memoryBytes, 1_500]);
});

test('a write that is sent again gets the same answer and changes nothing', () => {
  const bench = new Bench();
  const session = bench.open();
  const first = bench.put(session, 1, 'a');
  assert.deepEqual(first, { kind: 'put', revision: 2, createRevision: 2, version: 1 });
  bench.put(session, 2, 'b');
  assert.deepEqual(bench.put(session, 1, 'a'), first);
  assert.equal(bench.value, 'b');
  assert.equal(bench.machine.currentRevision, 3);
});

test('a repeated compare-and-set or delete has its first outcome, even if the key has changed since', () => {
  const bench = new Bench();
  const id = bench.open();
  const stamp = (sequence: number): SessionStamp => ({ session: id, sequence, firstUnacknowledged: 1 });
  const create = encodePut(bytes('key'), bytes('a'), { ifAbsent: true, session: stamp(1) });
  const fail = encodePut(bytes('key'), bytes('b'), { ifModRevision: 9, session: stamp(2) });
  const remove = encodeDelete(bytes('key'), { session: stamp(3) });
  const removeAll = encodeDelete(bytes('a'), { rangeEnd: RANGE_END_OPEN, session: stamp(4) });
  const more = ['k1', 'k2', 'k3', 'k4', 'k5'].map((key) => encodePut(bytes(key), bytes('1')));
  const outcomes = bench.apply(create, fail, remove, ...more, removeAll);
  assert.deepEqual(
    [outcomes[0], outcomes[1], outcomes[2], outcomes.at(-1)],
    [
      { kind: 'put', revision: 2, createRevision: 2, version: 1 },
      { kind: 'conditionFailed', revision: 2, modRevision: 2 },
      { kind: 'delete', revision: 3, deleted: 1 },
      { kind: 'delete', revision: 9, deleted: 5 },
    ],
  );
  bench.apply(...more);
  assert.deepEqual(bench.apply(create, fail, remove, removeAll), [...outcomes.slice(0, 3), outcomes.at(-1)]);
  assert.equal(bench.machine.keyCount, 5);
});

test('writes that were acknowledged, or are too far ahead, are refused and never executed', () => {
  const bench = new Bench();
  const session = bench.open();
  for (let sequence = 1; sequence <= 5; sequence += 1) bench.put(session, sequence, `${sequence}`);
  bench.put(session, 6, 'six', 4);
  const revision = bench.machine.currentRevision;
  assert.deepEqual(bench.put(session, 3, 'again'), refused('sequenceAcknowledged', revision));
  assert.equal(bench.put(session, 4, 'again')?.kind, 'put');
  assert.deepEqual(bench.put(session, 4 + SESSION_WINDOW, 'far'), refused('sequenceBeyondWindow', revision));
  assert.equal(bench.value, 'six');
  assert.equal(bench.put(session, 3 + SESSION_WINDOW, 'last in the window')?.kind, 'put');
});

test('after a session was closed or idle for too long, its writes are refused and never executed', () => {
  const bench = new Bench();
  const [idle, used, kept, closed] = [bench.open(), bench.open(), bench.open(), bench.open()];
  bench.apply(encodeCloseSession(closed));
  bench.nowMs = 999;
  bench.put(used, 1, 'a');
  bench.apply(encodeKeepSession(kept));
  assert.equal(bench.machine.hasIdleSessions(1_000, 999), false);
  bench.nowMs = 1_000;
  assert.equal(bench.machine.hasIdleSessions(1_000, 1_000), true);
  assert.deepEqual(bench.apply(encodeExpireSessions(1_000)), [{ kind: 'sessionsEnded', revision: 2, sessions: 1 }]);
  for (const gone of [idle, closed, 77]) {
    assert.deepEqual(bench.put(gone, 1, 'b'), refused('sessionExpired', 2));
    assert.deepEqual(bench.apply(encodeKeepSession(gone)), [refused('sessionExpired', 2)]);
    assert.deepEqual(bench.apply(encodeCloseSession(gone)), [{ kind: 'sessionsEnded', revision: 2, sessions: 0 }]);
  }
  assert.equal(bench.value, 'a');
  assert.equal(bench.machine.sessionCount, 2);
});

test('a full table evicts the session that was idle longest, the same one after a restart', () => {
  for (const restarts of [false, true]) {
    const bench = new Bench();
    const start = (id: number): Outcome | undefined => bench.apply(encodeStartSession(id, 3))[0];
    for (const id of [30, 20, 10]) start(id);
    bench.nowMs = 1;
    bench.put(30, 1, 'a');
    bench.flush();
    if (restarts) bench.restart();
    assert.deepEqual(start(40), { kind: 'sessionOpened', revision: 2, session: 40 });
    assert.deepEqual(bench.put(20, 1, 'b'), refused('sessionExpired', 2));
    start(50);
    const kept = [10, 30, 40, 50].map((id) => bench.apply(encodeKeepSession(id))[0]?.kind);
    assert.deepEqual(kept, ['sessionRefused', 'sessionKept', 'sessionKept', 'sessionKept']);
  }
});

test('two sessions never share an id, even if a node draws it twice', () => {
  const id = Number.MAX_SAFE_INTEGER;
  const opened = new Bench().apply(encodeStartSession(id, 3), encodeStartSession(id, 3));
  assert.deepEqual(
    opened.map((outcome) => outcome.kind === 'sessionOpened' && outcome.session),
    [id, 1],
  );
});

test('the command of earlier feature levels is refused at the limit, and its ids are never reused', () => {
  const bench = new Bench();
  const opened = bench.apply(encodeOpenSession(2), encodeOpenSession(2), encodeOpenSession(2));
  assert.deepEqual(opened[2], refused('tooManySessions', 1));
  const [first, second] = opened;
  assert.ok(first?.kind === 'sessionOpened' && second?.kind === 'sessionOpened' && first.session !== second.session);
  bench.apply(encodeCloseSession(first.session));
  assert.ok(![first.session, second.session].includes(bench.open(2)));
  assert.equal(bench.put(second.session, 1, 'a')?.kind, 'put');
});

test('sessions survive a restart, from the store and from the log', () => {
  const bench = new Bench();
  const session = bench.open();
  const first = bench.put(session, 1, 'a');
  bench.flush();
  const second = bench.put(session, 2, 'b');
  bench.restart();
  assert.equal(bench.machine.appliedIndex, 3);
  assert.deepEqual([bench.put(session, 1, 'x'), bench.put(session, 2, 'x')], [first, second]);
  bench.apply(encodeCloseSession(session));
  bench.flush();
  assert.equal(bench.store.open().sessionCount, 0);
});

test('opening a store detects a flipped bit in a session, and a missing one', () => {
  const bench = new Bench();
  const session = bench.open();
  bench.put(session, 1, 'a');
  bench.flush();
  const [key, row] = [...bench.store.records].find(([name]) => name.startsWith('0000000000000000')) ?? [];
  assert.ok(key !== undefined && row !== undefined);
  for (let at = 0; at < row.length; at += 1) {
    const damaged = bench.store.fork();
    const copy = row.slice();
    copy[at] = (copy[at] ?? 0) ^ 4;
    damaged.records.set(key, copy);
    assert.throws(() => damaged.open(), CorruptError, `byte ${at}`);
  }
  const lossy = bench.store.fork();
  lossy.records.delete(key);
  assert.throws(() => lossy.open(), CorruptError);
});
