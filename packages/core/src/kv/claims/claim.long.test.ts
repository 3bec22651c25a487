import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import * as commands from '../command.js';
import { levelOfCommand, roomNeeded } from '../command-table.js';
import { buildBatch, checkCommand } from '../entry-codec.js';
import { DecodeError } from '../errors.js';
import { KeyBudget } from '../key-writer.js';
import type { Outcome } from '../outcome.js';
import { MemoryStore } from '../testing/memory-store.js';
import type { Operation } from '../transaction.js';
import { encodeTransaction } from '../transaction-codec.js';
import { type ClaimOperation, endOfPrefix } from './claim.js';
import { PREFIX_CACHE_BYTES_MAX } from './prefix-cache.js';
import { RangeSet, RANGES_MAX } from './range-set.js';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const text = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString();
const range = { prefix: bytes('j/'), marks: bytes('m/') };
const claim = (limit: number, more: Partial<ClaimOperation> = {}): ClaimOperation => ({
  kind: 'claim',
  ...range,
  limit,
  value: bytes('me'),
  lease: 1n,
  tries: bytes('t/'),
  namesKey: bytes('names'),
  ...more,
});
const put = (key: string, value = ''): Operation => ({
  kind: 'put',
  key: bytes(key),
  value: bytes(value),
  lease: 0n,
  ttlMs: undefined,
});
const remove = (key: string): Operation => ({ kind: 'delete', key: bytes(key), rangeEnd: undefined });
const txn = (...success: Operation[]): Uint8Array => encodeTransaction({ compares: [], success, failure: [] });
const numbered = (start: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${start}${100_000 + at}`);
const grant = commands.encodeGrantLease(1n, 60_000);

/** Pauses after each key that it passes, so the pauses count its work. */
class Shard {
  readonly store = new MemoryStore();
  machine = this.store.open({ sliceKeysMax: 1 });
  pauses = 0;
  onPause = (): unknown => undefined;

  constructor(keys: readonly string[] = []) {
    this.apply(commands.encodeSetFeatureLevel(5), commands.encodeStartSession(9, 10), grant);
    this.add(keys);
  }

  apply(...batch: Uint8Array[]): Outcome | undefined {
    let result = this.machine.apply(
      buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, batch),
      this.machine.appliedIndex + 1,
      1,
    );
    for (; result.status === 'more'; result = this.machine.applyMore()) {
      this.pauses += 1;
      this.onPause();
    }
    return result.outcomes.at(-1);
  }

  add(keys: readonly string[], value = ''): void {
    this.apply(txn(...keys.map((key) => put(key, value))));
  }

  /** The names that the last operation claims. */
  take(...operations: Operation[]): string[] {
    const outcome = this.apply(txn(...operations));
    assert.ok(outcome?.kind === 'transaction');
    return outcome.results.at(-3) === 0 ? [] : text(this.machine.get(bytes('names'))?.value).split('/');
  }

  /** By a plain list. */
  names(prefix: string, revision = this.machine.currentRevision): string[] {
    const { rows } = this.machine.range({ start: bytes(prefix), end: endOfPrefix(bytes(prefix)) }, { revision });
    return rows.map(({ key }) => text(key).slice(prefix.length)).filter((name) => !name.includes('/'));
  }

  count(revision = this.machine.currentRevision, costMax = 2): { count: number; slices: number } {
    const total = { count: 0, slices: 0 };
    for (let start: Uint8Array | undefined = range.prefix; start !== undefined; total.slices += 1) {
      const slice = this.machine.countShallow({ start, end: bytes('j0') }, 2, revision, costMax);
      total.count += slice.count;
      start = slice.nextKey;
    }
    return total;
  }

  unclaimed(budget: number, of = range): number | undefined {
    return this.machine.countUnclaimed(of, 63, Object.assign(new KeyBudget(), { left: budget }));
  }

  reopen(): void {
    this.store.commit(this.machine.takeFlushBatch());
    this.machine = this.store.open({ sliceKeysMax: 1 });
  }
}

test('a claim writes marks, tries and names at one revision; an empty one writes nothing', () => {
  const shard = new Shard(['j/a', 'j/b', 'j/c', 'm/b', 't/c']);
  const done = { kind: 'transaction', revision: 3, succeeded: true };
  assert.deepEqual(shard.apply(txn(claim(5, { lease: 2n }))), { kind: 'leaseNotFound', revision: 2 });
  assert.deepEqual(shard.apply(txn(claim(5))), { ...done, results: [2, 0, 0] });
  const written = [0, 1, 2, 3, 4].map((sub) => shard.machine.writtenRow(3, sub, bytes('')));
  assert.deepEqual(
    written.map((row) => `${text(row?.key)}=${text(row?.value)} ${row?.version} ${row?.lease}`),
    ['m/a=me 1 1', 'm/c=me 1 1', 't/a= 1 0', 't/c= 2 0', 'names=a/c 1 1'],
  );
  assert.deepEqual(shard.apply(txn(claim(5))), { ...done, results: [0, 0, 1] });
});

test('a repeated claim has the same outcome, also after a restart', () => {
  const shard = new Shard(['j/a', 'j/b']);
  const stamp = { session: 9, sequence: 1, firstUnacknowledged: 1 };
  const command = encodeTransaction({ compares: [], success: [claim(1)], failure: [] }, stamp);
  const first = shard.apply(command);
  shard.reopen();
  assert.deepEqual([shard.apply(command), shard.names('m/')], [first, ['a']]);
});

test('claims and counts agree with a plain list, whatever the cache has seen', async () => {
  const key = fc.tuple(
    fc.constantFrom('j/', 'j/', 'm/', 't/'),
    fc.constantFrom('', 'a', 'a\0', 'a/x', 'a0', 'b', 'c', 'd'),
  );
  const step = fc.record({
    writes: fc.uniqueArray(
      fc.tuple(
        key.map((parts) => parts.join('')),
        fc.boolean(),
      ),
      { selector: ([name]) => name, maxLength: 4 },
    ),
    action: fc.constantFrom('claim', 'claim', 'count', 'count', 'look', 'revoke', 'reopen', 'compact'),
    number: fc.integer({ min: 1, max: 4 }),
  });
  const property = fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), (steps) => {
    const shard = new Shard();
    shard.onPause = () => shard.unclaimed(2);
    const free = (): string[] => shard.names('j/').filter((name) => !shard.names('m/').includes(name));
    for (const { writes, action, number } of steps) {
      const { machine } = shard;
      const operations = writes.map(([name, isPut]) => (isPut ? put(name) : remove(name)));
      const changed = writes.flatMap(([name, isPut]) => (isPut || machine.get(bytes(name)) ? [name.slice(2)] : []));
      const expected = free().filter((name) => !changed.includes(name));
      if (action === 'claim') assert.deepEqual(shard.take(...operations, claim(number)), expected.slice(0, number));
      else shard.apply(txn(...operations));
      const revision = Math.max(1, machine.compactRevision, machine.currentRevision + 1 - number ** 2);
      if (action === 'count') assert.equal(shard.count(revision).count, shard.names('j/', revision).length);
      if (action === 'look') assert.equal(shard.unclaimed(number) ?? free().length, free().length);
      if (action === 'revoke') shard.apply(commands.encodeRevokeLease(1n), grant);
      if (action === 'reopen' && number === 1) shard.reopen();
      if (action === 'compact' && shard.apply(commands.encodeCompact(revision))) machine.compactSlice();
    }
  });
  await fc.assert(property, { numRuns: 60 });
});

test('a full set of ranges still has every key, in order', async () => {
  const keys = await fc.sample(fc.uint8Array({ minLength: 1, maxLength: 3 }), { numRuns: 4 * RANGES_MAX, seed: 1 });
  const set = new RangeSet();
  for (const key of keys) set.add(key);
  let ranges = 1;
  for (const key of keys.sort((a, b) => Buffer.compare(a, b))) {
    for (; set.first !== undefined && Buffer.compare(set.first.end, key) <= 0; ranges += 1) set.advance(set.first.end);
    assert.ok(set.first !== undefined && Buffer.compare(set.first.start, key) <= 0);
  }
  assert.ok(ranges >= RANGES_MAX / 2 && ranges <= RANGES_MAX);
});

test('claims and counts take the same steps at ten times the size, also after a burst of new keys', () => {
  const [small, large] = [500, 5_000].map((size) => {
    const shard = new Shard(['j/a', 'm/a', 'j/z', 'm/z'].flatMap((start) => numbered(start, size)));
    assert.deepEqual(shard.take(claim(1)), []);
    assert.ok(shard.pauses >= 2 * size && shard.count(undefined, 10).slices >= size / 5, 'the first ones go in slices');
    shard.pauses = 0;
    shard.add(numbered('j/n', 600));
    shard.apply(txn(remove('m/a100007'), remove('m/z100300')));
    const taken = Array.from({ length: 12 }, () => shard.take(claim(63))).flat();
    assert.deepEqual(taken, ['a100007', ...numbered('n', 600), 'z100300']);
    assert.deepEqual(shard.count(), { count: 2 * size + 600, slices: 1 });
    return shard.pauses;
  });
  assert.equal(large, small);
});

test('the cache has a limit, and a dropped prefix is searched again', () => {
  const shard = new Shard(['j/a']);
  shard.take(claim(1));
  const before = shard.machine.memoryBytes;
  for (const name of numbered('x', 5_000)) shard.unclaimed(9, { ...range, prefix: bytes(`${name}/`) });
  assert.ok(shard.machine.memoryBytes - before <= PREFIX_CACHE_BYTES_MAX);
  shard.apply(txn(remove('m/a')));
  assert.deepEqual(shard.take(claim(1)), ['a']);
});

test('a claim stops at 1 MiB but takes one key, and skips keys above 60,000 bytes', () => {
  const shard = new Shard(['j/x'.padEnd(60_001, 'x'), 'j/y'.padEnd(60_000, 'y')]);
  shard.add(['j/a'], 'v'.repeat(1_200_000));
  shard.add(['j/b', 'j/c', 'j/d'], 'v'.repeat(400_000));
  const taken = [1, 2, 3, 4].map(() =>
    shard
      .take(claim(63))
      .map(([first]) => first)
      .join(''),
  );
  assert.deepEqual(taken, ['a', 'bc', 'dy', '']);
});

test('the claims of one entry cannot write without limit', () => {
  const shard = new Shard(numbered('j/', 4).map((key) => key.padEnd(50_000)));
  const claims = numbered('m', 40).map((marks) => txn(claim(63, { marks: bytes(`${marks}/`) })));
  assert.equal(shard.apply(...claims)?.kind, 'entryFull');
});

test('at its quota, claims take what fits into the reserve, and all keys can be worked off', () => {
  const shard = new Shard(numbered('j/', 1_000));
  const maxBytes = shard.machine.sizes.liveBytes;
  shard.apply(commands.encodeSetQuota({ maxBytes, whenFull: 'refuse' }), txn(remove('j/100999'), put('x')));
  assert.equal(shard.apply(txn(claim(1, { lease: 0n })))?.kind, 'overQuota');
  while (shard.apply(txn(claim(63)))?.kind === 'transaction') assert.ok(shard.names('m/').length < 999);
  assert.ok(shard.machine.sizes.liveBytes <= maxBytes + 65_536);
  assert.deepEqual(shard.take(put('x'), claim(1)), []);
  for (let held = shard.names('m/'); held.length > 0;)
    held = shard.take(...held.flatMap((name) => ['j/', 'm/', 't/'].map((kind) => remove(kind + name))), claim(63));
  assert.deepEqual(shard.names('j/'), []);
});

for (const [level, forClaims, forWorkers] of [
  [5, 65_536, 0],
  [6, 200_000, 265_536],
] as const) {
  test(`at level ${level}, claims may exceed a quota by ${forClaims} bytes, and other writes of workers by ${forWorkers}`, () => {
    const shard = new Shard(numbered('j/', 2_500));
    const maxBytes = 200_000;
    const over = () => shard.machine.sizes.liveBytes - maxBytes;
    const fill = (keyOf: (at: number) => string): void => {
      for (let at = 0; shard.apply(txn(put(keyOf(at))))?.kind === 'transaction'; at += 1) assert.ok(at < 10_000);
    };
    // No step here adds as many as 150 bytes.
    const assertAt = (bytes: number) => assert.ok(over() <= bytes && over() > bytes - 150, `${over()} of ${bytes}`);
    shard.apply(commands.encodeSetFeatureLevel(level), commands.encodeSetQuota({ maxBytes, whenFull: 'refuse' }));
    fill((at) => `queues/q/jobs/${at}`);
    assertAt(0);
    while (shard.apply(txn(claim(63)))?.kind === 'transaction');
    assertAt(forClaims);
    const look = (value: string) => commands.encodePut(bytes('queues/q/look/now'), bytes(value), { ttlMs: 1 });
    assert.deepEqual(
      ['x', ''].map((value) => shard.apply(look(value))?.kind),
      ['overQuota', level === 5 ? 'overQuota' : 'put'],
    );
    fill((at) => `queues/q/dead/${at}`);
    assertAt(Math.max(forClaims, forWorkers));
    shard.apply(commands.encodeRevokeLease(1n), grant);
    assert.equal(
      shard.apply(txn({ ...put('lock'), lease: 1n } as Operation))?.kind,
      level === 5 ? 'transaction' : 'overQuota',
    );
  });
}

test('a claim needs level 5 and disk space, and a bad one is never proposed', () => {
  const longer = (extra: number): Uint8Array => bytes('m/'.padStart(2 + extra));
  checkCommand(
    txn(claim(63, { value: new Uint8Array(1_024), marks: longer(1_024), tries: undefined, namesKey: undefined })),
  );
  const good = txn(claim(1));
  assert.deepEqual([levelOfCommand(good), roomNeeded(good)], [5, 'reserve']);
  const wrongFields = [
    { limit: 0 },
    { limit: 64 },
    { value: new Uint8Array(1_025) },
    { marks: longer(1_025) },
    { prefix: bytes('j') },
    { marks: range.prefix },
    { tries: bytes('m/t/') },
    { namesKey: bytes('j/n') },
  ];
  for (const bad of [
    ...wrongFields.map((fields) => txn(claim(1, fields))),
    txn(claim(1), put('a')),
    txn(remove('names'), claim(1)),
    txn({ kind: 'transaction', transaction: { compares: [], success: [], failure: [claim(1)] } }),
    good.with(1, 0),
  ])
    assert.throws(() => checkCommand(bad), DecodeError);
  for (const changed of [0, 1, 5, 47, 255].flatMap((byte) => [...good.keys()].map((at) => good.with(at, byte)))) {
    try {
      checkCommand(changed);
    } catch (error) {
      assert.ok(error instanceof DecodeError);
    }
  }
});
