import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeU32 } from '../base/bytes.js';
import {
  encodeDelete,
  encodeExpire,
  encodeGrantLease,
  encodePut,
  encodeSetFeatureLevel,
  encodeStartSession,
  type SessionStamp,
  TTL_MS_MAX,
} from './command.js';
import { levelOfCommand, roomNeeded } from './command-table.js';
import { buildBatch, checkCommand } from './entry-codec.js';
import { ENTRY_COPY_BYTES_MAX } from './execution.js';
import type { Outcome } from './outcome.js';
import { MemoryStore } from './testing/memory-store.js';

const TERM = 1;
const SESSION = 9;
const key = Buffer.from('key');
const value = Buffer.from('value');
const stamp = (sequence: number): SessionStamp => ({ session: SESSION, sequence, firstUnacknowledged: 1 });

class Shard {
  readonly store = new MemoryStore();
  machine = this.store.open({});
  nowMs = 0;
  /** How often the last entry paused. */
  pauses = 0;

  constructor(...before: Uint8Array[]) {
    this.apply(...before, encodeSetFeatureLevel(4), encodeStartSession(SESSION, 10));
  }

  apply(...commands: Uint8Array[]): readonly Outcome[] {
    const entry = buildBatch({ shardTimeMs: this.nowMs, wallClockMs: 0 }, commands);
    let result = this.machine.apply(entry, this.machine.appliedIndex + 1, TERM);
    for (this.pauses = 0; result.status === 'more'; this.pauses += 1) result = this.machine.applyMore();
    return result.outcomes;
  }

  /** Afterwards everything is only in the store. */
  reopen(): void {
    this.store.commit(this.machine.takeFlushBatch());
    this.machine = this.store.open({});
  }
}

test('an expire needs feature level 4 and disk space, and its bytes are checked', () => {
  for (const ttlMs of [1, TTL_MS_MAX, 'never'] as const) {
    const command = encodeExpire(key, ttlMs, stamp(1));
    checkCommand(command);
    assert.deepEqual([levelOfCommand(command), roomNeeded(command)], [4, 'room']);
    const longer = Uint8Array.of(...command, 0);
    writeU32(longer, 4, longer.length - 8);
    assert.throws(() => checkCommand(longer), /bytes after the key/);
  }
  for (const ttlMs of [0, TTL_MS_MAX + 1]) assert.throws(() => checkCommand(encodeExpire(key, ttlMs)), /out of range/);
});

test('a delete that the leader proposed for the old deadline does not end the key', () => {
  for (const ttlMs of [500, 'never'] as const) {
    const shard = new Shard();
    shard.apply(encodePut(key, value, { ttlMs: 100 }));
    shard.nowMs = 99;
    shard.apply(encodeExpire(key, ttlMs));
    shard.nowMs = 100;
    assert.deepEqual(shard.apply(encodeDelete(key, { expiredInTerm: TERM })), [
      { kind: 'delete', revision: 3, deleted: 0 },
    ]);
    assert.equal(shard.machine.get(key)?.deadlineMs, ttlMs === 'never' ? 0 : 599);
  }
});

test('a key at its deadline does not come back: it ends once, as an expired key', () => {
  const shard = new Shard();
  shard.apply(encodePut(key, value, { ttlMs: 100 }));
  shard.nowMs = 100;
  const missing = { kind: 'expire', result: 'missing', revision: 3 };
  assert.deepEqual(
    shard.apply(encodeExpire(key, 'never'), encodeExpire(key, 500), encodeDelete(key, { expiredInTerm: TERM })),
    [missing, missing, { kind: 'delete', revision: 3, deleted: 0 }],
  );
  const seen: unknown[] = [];
  shard.machine.history(
    { from: { main: 3, sub: 0 } },
    ({ isTombstone, isExpired }) => seen.push([isTombstone, isExpired]) > 0,
  );
  assert.deepEqual(seen, [[true, true]]);
});

test('a repeated expire gets its first result and changes nothing, also from a stored session', () => {
  const shard = new Shard();
  const [leased, absent] = [Buffer.from('leased'), Buffer.from('absent')];
  shard.apply(encodeGrantLease(5n, 9_000), encodePut(key, value), encodePut(leased, value, { lease: 5n }));
  const commands = [key, leased, absent].map((name, at) => encodeExpire(name, 1_000, stamp(at + 1)));
  const first = shard.apply(...commands);
  assert.deepEqual(
    first,
    ['changed', 'hasLease', 'missing'].map((result) => ({ kind: 'expire', result, revision: 4 })),
  );
  shard.nowMs = 500;
  shard.apply(encodePut(leased, value), encodePut(absent, value));
  shard.reopen();
  assert.deepEqual(shard.apply(...commands), first);
  assert.deepEqual(
    [key, leased, absent].map((name) => shard.machine.get(name)?.deadlineMs),
    [1_000, 0, 0],
  );
});

test('a key that names a lease from before leases existed can get a time to live', () => {
  const shard = new Shard(encodePut(key, value, { lease: 7n }));
  assert.deepEqual(shard.apply(encodeExpire(key, 100)), [{ kind: 'expire', result: 'changed', revision: 3 }]);
  const { lease, deadlineMs } = shard.machine.get(key) ?? assert.fail();
  assert.deepEqual([lease, deadlineMs], [0n, 100]);
});

test('an entry copies large values in slices and up to its limit; the next entry runs the rest', () => {
  const shard = new Shard();
  const large = Buffer.alloc(1 << 20, 'abc');
  const fitting = ENTRY_COPY_BYTES_MAX / large.length;
  shard.apply(encodePut(key, large));
  shard.reopen();
  const commands = Array.from({ length: fitting + 1 }, (_, at) => encodeExpire(key, 1_000 + at, stamp(at + 1)));
  const kinds = shard.apply(...commands, encodePut(value, value)).map(({ kind }) => kind);
  assert.deepEqual(kinds, [...Array(fitting).fill('expire'), 'entryFull', 'put']);
  assert.equal(shard.pauses, fitting - 1);
  assert.deepEqual(shard.apply(...commands).at(-1), { kind: 'expire', result: 'changed', revision: fitting + 4 });
  const row = shard.machine.get(key) ?? assert.fail();
  assert.deepEqual([row.version, row.deadlineMs, large.equals(row.value)], [fitting + 2, 1_000 + fitting, true]);
});

test('the value stays the same when its new record takes the memory of its old one', () => {
  const shard = new Shard();
  shard.machine = shard.store.open({ ringBytesMax: 4 << 20 });
  shard.apply(encodeSetFeatureLevel(4));
  // Two of these do not fit into one arena of the ring, and the ring keeps two flushed arenas.
  const large = Buffer.alloc(600_000, 'abc');
  for (const name of [key, value]) shard.apply(encodePut(name, large));
  // A revision above 127 takes another byte, so the new record's head reaches into the old record's value.
  shard.apply(...Array.from({ length: 200 }, () => encodePut(value, value)));
  const batch = shard.machine.takeFlushBatch();
  shard.store.commit(batch);
  shard.machine.flushDone(batch);
  shard.apply(encodeExpire(key, 1_000));
  assert.equal(large.compare(shard.machine.get(key)?.value ?? assert.fail()), 0);
});
