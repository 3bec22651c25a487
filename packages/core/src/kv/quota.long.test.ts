import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import * as command from './command.js';
import { buildBatch, checkCommand } from './entry-codec.js';
import { KEY_MEMORY_LEVEL } from './feature-level.js';
import { decodeMeta, encodeMeta, INITIAL_META, isCache, type Quota, WHEN_FULL } from './meta.js';
import { ENTRY_EVICTIONS_MAX } from './quota.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';
import type { Operation } from './transaction.js';
import { encodeTransaction } from './transaction-codec.js';

const LEASE = 7n;
const KEYS = 'abcdefghij'.split('');
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Returns the kinds of the outcomes. Reads between the slices, which moves the position of the index. */
function apply(machine: StateMachine, ...commands: Uint8Array[]): string[] {
  let result = machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  for (; result.status === 'more'; result = machine.applyMore()) machine.get(bytes('a'));
  return result.outcomes.map(({ kind }) => kind);
}

type Lifetime = number | 'never' | 'lease';
type Write =
  | { kind: 'put'; key: string; digits: number; lifetime: Lifetime | 'keep' }
  | { kind: 'increment' | 'delete'; key: string };
type Step =
  | Write
  | { kind: 'expire'; key: string; lifetime: number | 'never' }
  | { kind: 'transaction'; writes: Write[] }
  | { kind: 'quota'; quota: Quota | undefined }
  | { kind: 'upgrade' };

interface Stored {
  readonly value: string;
  readonly lifetime: Lifetime;
}

/** Records of this test are below 128 bytes and revisions, so that sizes are not rounded. */
const sizeOf = (keys: Iterable<Stored>): number =>
  [...keys].reduce((sum, { value, lifetime }) => sum + 59 + value.length + (lifetime === 'lease' ? 2 : 0), 0);

/** Of keys with one byte. */
const memoryOf = (keys: Iterable<Stored>): number =>
  [...keys].reduce((sum, { lifetime }) => sum + (lifetime === 'lease' ? 688 : lifetime === 'never' ? 67 : 121), 0);

class Model {
  /** In the order of their last writes. */
  keys = new Map<string, Stored>();
  quota: Quota | undefined;
  /** The sums that the quota limits. */
  sums = [sizeOf];

  get countedBytes(): number {
    return Math.max(...this.sums.map((sum) => sum(this.keys.values())));
  }

  /** Whether the quota refuses it. */
  run(step: Step): boolean {
    if (step.kind === 'upgrade') {
      this.sums = [sizeOf, memoryOf];
      return false;
    }
    if (step.kind === 'quota') {
      this.quota = step.quota;
      return false;
    }
    const next = new Map(this.keys);
    for (const write of step.kind === 'transaction' ? step.writes : [step]) {
      const { value = '', lifetime = 'never' } = next.get(write.key) ?? {};
      if (write.kind === 'increment' && value.length > 15) return false;
      if (write.kind === 'expire' && (value === '' || lifetime === 'lease')) return false;
      next.delete(write.key);
      if (write.kind === 'increment') next.set(write.key, { value: String(Number(value) + 1), lifetime });
      if (write.kind === 'expire') next.set(write.key, { value, lifetime: write.lifetime });
      if (write.kind === 'put')
        next.set(write.key, {
          value: '9'.repeat(write.digits),
          lifetime: write.lifetime === 'keep' ? lifetime : write.lifetime,
        });
    }
    const old = [...this.keys.values()];
    const stays = ({ lifetime }: Stored): boolean => !isCache(this.quota) || typeof lifetime !== 'number';
    const needed = [...next.values()].filter((one) => stays(one) || (step.kind !== 'expire' && !old.includes(one)));
    const hasLease = (write: Write): boolean =>
      write.kind !== 'increment' && (write.kind === 'put' ? write : this.keys.get(write.key))?.lifetime === 'lease';
    const reserve = step.kind === 'transaction' && step.writes.some(hasLease) ? 65_536 : 0;
    const limit = (this.quota?.maxBytes ?? Number.POSITIVE_INFINITY) + reserve;
    const isNewTtl = step.kind === 'expire' && step.lifetime !== 'never';
    if (!isNewTtl && this.sums.some((sum) => sum(needed) > Math.max(limit, sum(old.filter(stays))))) return true;
    this.keys = next;
    return false;
  }

  evict(): void {
    if (!isCache(this.quota)) return;
    const expiring = [...this.keys].filter(([, { lifetime }]) => typeof lifetime === 'number');
    if (this.quota.whenFull === 'evict') expiring.sort(([, a], [, b]) => Number(a.lifetime) - Number(b.lifetime));
    for (const [key] of expiring) if (this.countedBytes > this.quota.maxBytes) this.keys.delete(key);
  }
}

function operationOf(write: Write): Operation {
  const key = bytes(write.key);
  if (write.kind === 'delete') return { kind: 'delete', key, rangeEnd: undefined };
  if (write.kind !== 'put') return { kind: 'increment', key, by: 1, min: 0, max: 2 ** 52, ttlMs: undefined };
  const { digits, lifetime } = write;
  const ttlMs = lifetime === 'lease' || lifetime === 'never' ? undefined : lifetime;
  return { kind: 'put', key, value: bytes('9'.repeat(digits)), lease: lifetime === 'lease' ? LEASE : 0n, ttlMs };
}

function encode(step: Step): Uint8Array {
  if (step.kind === 'upgrade') return command.encodeSetFeatureLevel(KEY_MEMORY_LEVEL);
  if (step.kind === 'quota') return command.encodeSetQuota(step.quota);
  if (step.kind === 'expire') return command.encodeExpire(bytes(step.key), step.lifetime);
  if (step.kind === 'transaction') {
    // Each delete twice, which must make room only once.
    const success = [...step.writes, ...step.writes.filter(({ kind }) => kind === 'delete')].map(operationOf);
    return encodeTransaction({ compares: [], success, failure: [] });
  }
  const operation = operationOf(step);
  if (operation.kind === 'put') return command.encodePut(operation.key, operation.value, operation);
  return (step.kind === 'delete' ? command.encodeDelete : command.encodeIncrement)(bytes(step.key));
}

const key = fc.constantFrom(...KEYS);
const anyQuota = fc.record({ maxBytes: fc.integer({ min: 60, max: 1_000 }), whenFull: fc.constantFrom(...WHEN_FULL) });
const put = fc.record({
  kind: fc.constant('put' as const),
  key,
  digits: fc.constantFrom(1, 2, 9, 30, 60),
  lifetime: fc.constantFrom<Lifetime | 'keep'>(1, 2, 2, 2, 3, 'never', 'lease', 'keep'),
});
const anyWrite: fc.Arbitrary<Write> = fc.oneof(
  put,
  put,
  fc.record({ kind: fc.constantFrom('increment', 'delete'), key }),
);
const writes = fc.uniqueArray(anyWrite, { maxLength: 4, selector: (write) => write.key });
const anyStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: anyWrite },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('transaction' as const), writes }) },
  fc.record({ kind: fc.constant('expire' as const), key, lifetime: fc.constantFrom(2, 'never' as const) }),
  fc.record({ kind: fc.constant('quota' as const), quota: fc.option(anyQuota, { nil: undefined }) }),
  fc.constant({ kind: 'upgrade' as const }),
);
const anyEntry = fc.record({ steps: fc.array(anyStep, { minLength: 1, maxLength: 4 }), restarts: fc.boolean() });

test('a replica that runs and one that restarts refuse and evict exactly as the model does', async () => {
  const seen = { refused: 0, evicted: 0 };
  const property = fc.property(anyQuota, fc.array(anyEntry, { maxLength: 25, size: 'max' }), (quota, entries) => {
    const model = new Model();
    const store = new MemoryStore();
    const running = new MemoryStore().open();
    let restarted = store.open();
    model.quota = quota;
    for (const one of [running, restarted])
      apply(one, command.encodeSetQuota(quota), command.encodeGrantLease(LEASE, 9));
    for (const { steps, restarts } of entries) {
      const refused = steps.map((step) => model.run(step));
      model.evict();
      for (const machine of [running, restarted]) {
        assert.deepEqual(
          apply(machine, ...steps.map(encode)).map((kind) => kind === 'overQuota'),
          refused,
        );
        assert.deepEqual(
          KEYS.map((name) => new TextDecoder().decode(machine.get(bytes(name))?.value)),
          KEYS.map((name) => model.keys.get(name)?.value ?? ''),
        );
        assert.equal(machine.sizes.liveBytes, sizeOf(model.keys.values()));
        assert.equal(machine.countedBytes, Math.max(sizeOf(model.keys.values()), memoryOf(model.keys.values())));
      }
      assert.deepEqual(restarted.meta, running.meta);
      seen.refused += refused.filter(Boolean).length;
      if (!restarts) continue;
      store.commit(restarted.takeFlushBatch());
      restarted = store.open({ sliceKeysMax: 1 });
    }
    seen.evicted += running.cacheCounts.evictions;
  });
  await fc.assert(property, { seed: 1, numRuns: 330 });
  assert.ok(seen.refused > 300 && seen.evicted > 300, JSON.stringify(seen));
});

test('a value of any size fits exactly into the size that it is reported with', () => {
  for (const length of [0, 127, 128, 5_000, 16_384, 300_001]) {
    const write = command.encodePut(bytes('a'), new Uint8Array(length));
    const free = new MemoryStore().open();
    apply(free, write);
    const limit = (less: number) =>
      command.encodeSetQuota({ maxBytes: free.sizes.liveBytes - less, whenFull: 'refuse' });
    const [, above, , at] = apply(new MemoryStore().open(), limit(1), write, limit(0), write);
    assert.deepEqual([above, at], ['overQuota', 'put'], `${length}`);
  }
});

test('transactions with a lease exceed the quota by at most 64 KiB or 1 %', () => {
  for (const [maxBytes, digits, limit] of [
    [1_024, 500, 66_560],
    [10_000_000, 20_000, 10_100_000],
  ] as const) {
    const machine = new MemoryStore().open();
    apply(machine, command.encodeSetQuota({ maxBytes, whenFull: 'refuse' }), command.encodeGrantLease(LEASE, 9));
    for (let at = 0; at < 600; at += 1)
      apply(
        machine,
        encode({ kind: 'transaction', writes: [{ kind: 'put', key: `${at}`, digits, lifetime: 'lease' }] }),
      );
    const left = limit - machine.sizes.liveBytes;
    assert.ok(left >= 0 && left < digits + 70, `${left}`);
  }
});

test('a refused write of a session can be sent again, and one that happened is not refused later', () => {
  const machine = new MemoryStore().open();
  const limit = (maxBytes: number) => command.encodeSetQuota({ maxBytes, whenFull: 'refuse' });
  const write = command.encodePut(bytes('a'), bytes('1'), {
    session: { session: 5, sequence: 1, firstUnacknowledged: 1 },
  });
  apply(machine, command.encodeStartSession(5, 9));
  assert.deepEqual(
    [1, 99, 1].map((maxBytes) => apply(machine, limit(maxBytes), write)[1]),
    ['overQuota', 'put', 'put'],
  );
  assert.equal(machine.currentRevision, 2);
});

test('an entry evicts all that its writes need, but only a part for a lower quota', () => {
  const machine = new MemoryStore().open();
  const limit = (maxBytes: number) => command.encodeSetQuota({ maxBytes, whenFull: 'evict' });
  for (let at = 0; at < 3 * ENTRY_EVICTIONS_MAX; at += 1)
    apply(machine, command.encodePut(bytes(`${at}`), bytes('1'), { ttlMs: 1 }));
  const { liveBytes } = machine.sizes;
  apply(machine, limit(liveBytes), command.encodePut(bytes('large'), new Uint8Array(liveBytes >> 1)));
  assert.ok(machine.sizes.liveBytes <= liveBytes);
  const { keyCount, currentRevision } = machine;
  apply(machine, limit(1));
  assert.equal(machine.currentRevision, currentRevision + ENTRY_EVICTIONS_MAX, 'no revision has several slots');
  assert.deepEqual([machine.keyCount, machine.hasEvictionsLeft], [keyCount - ENTRY_EVICTIONS_MAX, true]);
  apply(machine, command.encodeCompare());
  assert.deepEqual([machine.keyCount, machine.hasEvictionsLeft], [1, false]);
});

test('each key counts its size, or its memory if that is more', () => {
  const rows = [
    [32, 1, 'never', 114],
    [32, 1, 9, 168],
    [32, 1, 'lease', 876],
    [1_000, 1, 'never', 1_566],
    [1_000, 1, 'lease', 6_684],
    [1, 60, 'never', 119],
  ] as const;
  for (const [keyBytes, digits, lifetime, counted] of rows) {
    const machine = new MemoryStore().open();
    const write = encode({ kind: 'put', key: 'k'.repeat(keyBytes), digits, lifetime });
    const limit = (maxBytes: number) => command.encodeSetQuota({ maxBytes, whenFull: 'refuse' });
    apply(machine, encode({ kind: 'upgrade' }), command.encodeGrantLease(LEASE, 9));
    const [, above, , at] = apply(machine, limit(counted - 1), write, limit(counted), write);
    assert.deepEqual([above, at, machine.countedBytes], ['overQuota', 'put', counted]);
  }
});

test('a cache that is above its quota after the upgrade evicts in steps', () => {
  const machine = new MemoryStore().open();
  for (let at = 0; at < 4 * ENTRY_EVICTIONS_MAX; at += 1)
    apply(machine, command.encodePut(bytes(`${10_000 + at}`), bytes('1'), { ttlMs: 1 }));
  const maxBytes = machine.sizes.liveBytes;
  apply(machine, command.encodeSetQuota({ maxBytes, whenFull: 'evict' }));
  apply(machine, encode({ kind: 'upgrade' }));
  assert.deepEqual([machine.keyCount, machine.hasEvictionsLeft], [3 * ENTRY_EVICTIONS_MAX, true]);
  apply(machine, command.encodeCompare());
  assert.deepEqual([machine.keyCount, machine.hasEvictionsLeft], [Math.floor(maxBytes / 127), false]);
});

test('far above its quota after the upgrade, a shard refuses new keys, but lets workers and deletes pass', () => {
  const machine = new MemoryStore().open();
  const write = (key: string, lifetime: Lifetime = 'never') => encode({ kind: 'put', key, digits: 1, lifetime });
  apply(machine, command.encodeGrantLease(LEASE, 9), write('queues/q/jobs/a'));
  for (let at = 0; at < 2_000; at += 1) apply(machine, write(`leased/${at}`, 'lease'));
  const maxBytes = machine.sizes.liveBytes;
  apply(machine, command.encodeSetQuota({ maxBytes, whenFull: 'refuse' }), encode({ kind: 'upgrade' }));
  assert.ok(machine.countedBytes > 8 * maxBytes);
  const [prefix, marks] = [bytes('queues/q/jobs/'), bytes('queues/q/marks/')];
  const claim = {
    kind: 'claim',
    prefix,
    marks,
    value: bytes('T'),
    lease: LEASE,
    limit: 1,
    tries: undefined,
    namesKey: undefined,
  } as const;
  const marked = {
    key: bytes('queues/q/marks/a'),
    rangeEnd: undefined,
    target: 'version',
    result: 'equal',
    operand: 1,
  } as const;
  const bury: Write[] = [
    { kind: 'delete', key: 'queues/q/jobs/a' },
    { kind: 'put', key: 'queues/q/dead/a-longer-name', digits: 60, lifetime: 'never' },
  ];
  assert.deepEqual(
    apply(
      machine,
      write('leased/1999', 'lease'),
      encode({ kind: 'delete', key: 'leased/1' }),
      write('new'),
      encodeTransaction({ compares: [], success: [claim], failure: [] }),
      encodeTransaction({ compares: [marked], success: bury.map(operationOf), failure: [] }),
    ),
    ['put', 'delete', 'overQuota', 'transaction', 'transaction'],
  );
  assert.ok(machine.get(bytes('queues/q/marks/a')));
});

test('a quota needs a leader and level 5, and keeps its place in the meta row', () => {
  const quota = { maxBytes: 2 ** 50, whenFull: 'evict' } as const;
  assert.throws(() => checkCommand(command.encodeSetQuota(quota)), /only the leader/);
  const old = new MemoryStore().open({ featureLevelMax: 4 });
  assert.throws(() => apply(old, command.encodeSetQuota(quota)), { code: 'FEATURE_LEVEL' });
  const meta = { ...INITIAL_META, featureLevel: 5, quota, gaps: [{ start: 1, end: 9 }], confState: Uint8Array.of(255) };
  const row = Buffer.from(encodeMeta(meta));
  assert.deepEqual([row.toString('hex', 0, 4), row.toString('hex', 120)], ['03050002', '0000000000000400ff']);
  assert.deepEqual(decodeMeta(encodeMeta(meta)), meta);
  assert.deepEqual(
    encodeMeta({ ...meta, featureLevel: 4 }),
    encodeMeta({ ...meta, featureLevel: 4, quota: undefined }),
  );
});

test('evict-oldest needs level 6, which it raises the shard to', () => {
  const quota = { maxBytes: 2 ** 50, whenFull: 'evict-oldest' } as const;
  const old = new MemoryStore().open({ featureLevelMax: 5 });
  assert.throws(() => apply(old, command.encodeSetQuota(quota)), { code: 'FEATURE_LEVEL' });
  const machine = new MemoryStore().open();
  apply(machine, command.encodeSetQuota({ ...quota, whenFull: 'evict' }));
  assert.equal(machine.featureLevel, 5);
  apply(machine, command.encodeSetQuota(quota));
  const row = Buffer.from(encodeMeta(machine.meta));
  assert.deepEqual([row.toString('hex', 0, 4), decodeMeta(row).quota], ['03060003', quota]);
  assert.throws(() => decodeMeta(row.fill(5, 1, 2)), { code: 'BAD_META' });
});

test('thousands of keys go in the order of their writes, whenever the policy was set, and count their memory', () => {
  const count = 5_000;
  const keyOf = (at: number): Uint8Array => bytes(`${count + ((at * 7) % count)}`);
  const limit = (maxBytes: number) => command.encodeSetQuota({ maxBytes, whenFull: 'evict-oldest' });
  for (const setAt of [0, count / 2, count - 1]) {
    const store = new MemoryStore();
    const machine = store.open();
    for (let at = 0; at < count; at += 1) {
      if (at === setAt) apply(machine, limit(2 ** 30));
      apply(machine, command.encodePut(keyOf(at), bytes('1'), { ttlMs: 1 + ((at * 31) % 97) }));
    }
    store.commit(machine.takeFlushBatch());
    for (const one of [machine, store.open()]) {
      apply(one, limit(Math.floor(0.7 * one.sizes.liveBytes)));
      const { keyCount, memoryBytes } = one;
      const firstKept = count - keyCount;
      assert.ok(firstKept > 1_000);
      for (let at = 0; at < count; at += 1) assert.equal(one.get(keyOf(at)) !== undefined, at >= firstKept, `${at}`);
      apply(one, command.encodeSetQuota(undefined));
      assert.equal(memoryBytes - one.memoryBytes, 12 * keyCount);
    }
  }
});
