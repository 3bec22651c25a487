import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { encodeCompact, encodePut, encodeSetFeatureLevel, encodeSetHistoryId } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { BASE_LEVEL, LIFETIMES_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { HELD_MS_MAX } from '../compaction/limits.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import type { LeaseHold } from '../shard/reads/leader-lease.js';
import type { FailureReason } from '../shard/outcome.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { createExecute } from './execute.js';
import { noChecks } from './authorizer.js';
import { defaultLimits } from './request-limits.js';
import { createKv } from './kv-facade.js';
import type { KeyValue, Listing, PutOptions } from './kv-service.js';
import { fullPages, type ListRequest } from './list-pages.js';
import { operations } from './operations/operations.js';
import { TURN_MS } from './read-scheduler.js';
import { ShardKvService } from './shard-kv-service.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A service over one state machine: reads are allowed and commands applied at once. */
class Rig {
  readonly clock: ManualClock;
  machine = createStateMachine({ store: EMPTY_STORE });
  unreadable: FailureReason | undefined;
  stalenessMs: number | undefined;
  /** Leases for the next reads, one after the other; then none. */
  holds: LeaseHold[] = [];
  /** For each barrier, whether it could have used a lease. */
  readonly barriers: boolean[] = [];
  readonly service: ShardKvService;
  readonly kv = createKv(
    createExecute({ authorizer: noChecks, limits: defaultLimits, findService: () => this.service }),
  );

  constructor(clock = new ManualClock()) {
    this.clock = clock;
    const shard: ShardAccess = {
      hasLeader: () => true,
      propose: () => assert.fail('no command is expected'),
      readBarrier: (_timeoutMs, onReady, mayUseLease) => {
        this.barriers.push(mayUseLease);
        const hold = mayUseLease ? this.holds.shift() : undefined;
        queueMicrotask(() => onReady(undefined, hold));
      },
      mayReadAtOnce: () => false,
      machine: () => this.unreadable ?? this.machine,
      stalenessMs: () => this.stalenessMs,
      now: () => ({ shardMs: 0, keyMs: 0 }),
      knowsTime: () => true,
      timeMarks: () => [],
      uncountedMsSince: () => 0,
      hasCaughtUp: () => true,
      isInTouch: () => true,
      onChange: () => () => undefined,
      keepsDamagedValues: () => false,
      foundCorrupt: () => undefined,
      openBackup: () => Promise.resolve('catchingUp'),
    };
    this.service = new ShardKvService(
      { shard, clock: this.clock, random: createSeededRandom(1) },
      { requestTimeoutMs: 1000 },
    );
    this.apply(encodeSetHistoryId(1));
    for (let key = 0; key < 3000; key += 1) this.apply(encodePut(bytes(`key${key}`), bytes('value')));
  }

  apply(command: Uint8Array): void {
    const { machine } = this;
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]), machine.appliedIndex + 1, 1);
  }

  /** Whether physical compaction can finish. */
  canCompact(): boolean {
    for (let slice = 0; slice < 1000 && this.machine.isCompacting; slice += 1) this.machine.compactSlice();
    return !this.machine.isCompacting;
  }
}

async function restOf(pages: AsyncIterator<readonly KeyValue[]>): Promise<number> {
  let rows = 0;
  for (let page = await pages.next(); page.done !== true; page = await pages.next()) rows += page.value.length;
  return rows;
}

async function begun(rig: Rig): Promise<{ listing: Listing; pages: AsyncIterator<readonly KeyValue[]> }> {
  const listing = await rig.kv.list();
  const pages = listing.pages[Symbol.asyncIterator]();
  await pages.next();
  return { listing, pages };
}

test('a list protects its revision from compaction for a while, even without a reader, but not for ever', async () => {
  const rig = new Rig();
  const { pages } = await begun(rig);
  await rig.kv.list();
  rig.apply(encodePut(bytes('key0'), bytes('newer')));
  rig.apply(encodeCompact(rig.machine.currentRevision));
  rig.clock.advance(HELD_MS_MAX - 1);
  assert.equal(rig.canCompact(), false);
  rig.clock.advance(1);
  assert.equal(rig.canCompact(), true);
  await assert.rejects(restOf(pages), { code: 'COMPACTED' });
});

test('a list that was read to its end, stopped early or ended by the node releases everything', async () => {
  const rig = new Rig();
  const read = await begun(rig);
  assert.equal(await restOf(read.pages), 2000);
  const left = await begun(rig);
  await left.pages.return?.();
  await rig.kv.list();
  rig.service.close();
  rig.apply(encodePut(bytes('key0'), bytes('newer')));
  rig.apply(encodeCompact(rig.machine.currentRevision));
  assert.equal(rig.canCompact(), true);
});

test('a compaction keeps what a list needs, also one stopped with a cursor, until five minutes after its start', async () => {
  const rig = new Rig();
  const revision = rig.machine.currentRevision;
  const write = (): void => rig.apply(encodePut(bytes('key0'), bytes('newer')));
  const neededFrom = (): Promise<number> => rig.service.compactable(rig.machine.currentRevision);
  write();
  assert.equal(await neededFrom(), revision + 1, 'nobody reads');
  const open = await begun(rig);
  write();
  assert.equal(await neededFrom(), revision + 1);
  assert.equal(await restOf(open.pages), 2000);
  assert.equal(await neededFrom(), revision + 2);

  const cut = await rig.kv.list({ limit: 10 });
  assert.equal(await restOf(cut.pages[Symbol.asyncIterator]()), 10);
  write();
  rig.clock.advance(HELD_MS_MAX - 1);
  assert.equal(await neededFrom(), cut.revision);
  const next = await rig.kv.list({ limit: 10, revision: cut.revision, from: cut.nextKey() });
  assert.equal(await restOf(next.pages[Symbol.asyncIterator]()), 10);
  rig.clock.advance(20_000);
  assert.equal(await neededFrom(), revision + 3, 'a page after the first holds nothing longer');
});

test('a short list or count takes no pin and no timer, unless its reader may continue it', async () => {
  const final = { ...fullPages, endsAtLimit: true };
  const cases: readonly (readonly ['list' | 'count', ListRequest, isHeld: boolean])[] = [
    ['count', {}, false],
    ['list', { prefix: bytes('key299') }, false],
    ['list', { prefix: bytes('none') }, false],
    ['list', { limit: 20, page: final }, false],
    ['list', { limit: 20, page: final, revision: 2_000 }, false],
    ['list', { limit: 20 }, true],
    // Such a page may have to wait for memory, and is then read again.
    ['list', { limit: 500, page: final }, true],
    // A merged list may stop before it has used the page of this part.
    ['list', { prefix: bytes('key299'), page: { rows: 100, bytes: 10_000 } }, true],
  ];
  for (const [name, request, isHeld] of cases) {
    const rig = new Rig();
    const timers = rig.clock.timerCount;
    await operations[name].run(rig.service, request, undefined, undefined, undefined, undefined);
    rig.apply(encodePut(bytes('key0'), bytes('newer')));
    const { currentRevision } = rig.machine;
    rig.apply(encodeCompact(currentRevision));
    const isWaitedFor = (await rig.service.compactable(currentRevision)) < currentRevision;
    assert.deepEqual(
      [rig.clock.timerCount > timers, !rig.canCompact(), isWaitedFor],
      [isHeld, isHeld, isHeld],
      JSON.stringify(request),
    );
  }
});

test('many short lists and counts at once take turns, and each shows the revision that it names', async () => {
  const rig = new Rig(new ManualClock({ isStepped: true }));
  let [reads, slowMs] = [0, 0];
  const nowMs = rig.clock.nowMs.bind(rig.clock);
  rig.clock.nowMs = () => nowMs() + slowMs;
  for (const name of ['scan', 'count'] as const) {
    const read = rig.machine[name].bind(rig.machine) as (...args: unknown[]) => never;
    rig.machine[name] = (...args: unknown[]) => {
      [reads, slowMs] = [reads + 1, slowMs + 1];
      return read(...args);
    };
  }
  const [prefix, first] = [bytes('new'), rig.machine.currentRevision];
  const list = async () => {
    const { pages, revision } = await rig.kv.list({ prefix });
    return { count: await restOf(pages[Symbol.asyncIterator]()), revision };
  };
  const all = Array.from({ length: 20 }, (_, at) => (at % 2 === 0 ? list() : rig.kv.count({ prefix })));
  for (let turn = 1; reads < all.length; turn += 1) {
    await setImmediate();
    assert.equal(reads, turn * TURN_MS);
    rig.apply(encodePut(bytes(`new${turn}`), prefix));
    rig.apply(encodeCompact(rig.machine.currentRevision));
    assert.ok(rig.canCompact());
    rig.clock.runDeferred();
  }
  for (const { count, revision } of await Promise.all(all)) assert.equal(count, revision - first);
});

test('a list of a state that a snapshot replaced ends with an error that can be retried', async () => {
  const rig = new Rig();
  const { pages } = await begun(rig);
  rig.machine = createStateMachine({ store: EMPTY_STORE });
  await assert.rejects(restOf(pages), { code: 'UNAVAILABLE' });
});

test('a node that has stopped or failed, or is installing a snapshot, answers no read from memory', async () => {
  const rig = new Rig();
  const { pages } = await begun(rig);
  const cases = [
    ['stopping', 'STOPPED'],
    ['failed', 'STOPPED'],
    ['catchingUp', 'UNAVAILABLE'],
  ] as const;
  for (const [reason, code] of cases) {
    rig.unreadable = reason;
    await assert.rejects(rig.kv.get(bytes('key1'), { consistency: 'serializable' }), { code });
    await assert.rejects(rig.kv.list({ consistency: 'serializable' }), { code });
  }
  await assert.rejects(restOf(pages), { code: 'UNAVAILABLE' });
});

test('a list by prefix shows the keys with it, also for a prefix in a Buffer', async () => {
  const rig = new Rig();
  for (const prefix of [bytes('key299'), Buffer.from('key299')]) {
    assert.deepEqual(await rig.kv.count({ prefix }), { count: 11, revision: rig.machine.currentRevision });
    const listing = await rig.kv.list({ prefix });
    assert.equal(await restOf(listing.pages[Symbol.asyncIterator]()), 11);
  }
});

test('a list has the keys from `from` to before `end`, within its prefix, and a complete one holds nothing', async () => {
  const rig = new Rig();
  for (const [prefix, from, end, rows] of [
    ['', 'key2990', 'key2993', 3],
    ['key299', '', 'key2993', 4],
    ['key299', 'key2998', '', 2],
    ['key299', 'a', 'z', 11],
    ['key299', 'z', '', 0],
    ['', 'key2993', 'key2990', 0],
  ] as const) {
    const listing = await rig.kv.list({ prefix: bytes(prefix), from: bytes(from), end: bytes(end) });
    const name = `${prefix} ${from} ${end}`;
    assert.equal(await restOf(listing.pages[Symbol.asyncIterator]()), rows, name);
    rig.apply(encodePut(bytes('key0'), bytes('newer')));
    assert.equal(await rig.service.compactable(rig.machine.currentRevision), rig.machine.currentRevision, name);
  }
});

test('a value read under a lease is returned if the lease is still held afterwards; otherwise a round of heartbeats confirms it', async () => {
  const rig = new Rig();
  let reads = 0;
  const get = rig.machine.getValue.bind(rig.machine);
  rig.machine.getValue = (...args) => {
    reads += 1;
    return get(...args);
  };
  let readsWhenAsked = 0;
  const hold = (isHeld: boolean): LeaseHold => ({
    isHeld: () => {
      readsWhenAsked = reads;
      return isHeld;
    },
  });
  rig.holds = [hold(true)];
  assert.equal((await rig.kv.get(bytes('key1'))).kv?.version, 1);
  assert.deepEqual([reads, readsWhenAsked, rig.barriers], [1, 1, [true]]);

  rig.holds = [hold(false)];
  assert.equal((await rig.kv.get(bytes('key1'))).kv?.version, 1);
  assert.deepEqual([reads, readsWhenAsked, rig.barriers], [3, 2, [true, true, false]]);
});

test('lists, counts and errors can also depend on a lease; a backup never does', async () => {
  const rig = new Rig();
  const lapsed: LeaseHold = { isHeld: () => false };
  rig.holds = [lapsed, lapsed, lapsed];
  const { pages } = await begun(rig);
  await pages.return?.();
  assert.equal((await rig.kv.count()).count, 3000);
  await assert.rejects(rig.kv.get(bytes('key1'), { revision: 1_000_000 }), { code: 'FUTURE_REVISION' });
  assert.deepEqual(rig.barriers, [true, false, true, false, true, false]);
  rig.apply(encodeCompact(2000));
  assert.ok(rig.canCompact(), 'what was pinned in vain was let go');
  await assert.rejects(rig.kv.backup());
  assert.equal(rig.barriers.at(-1), false);
});

test('a read with maxStaleness is answered at once or refused with the known age, without asking other nodes', async () => {
  const rig = new Rig();
  const bounded = { consistency: 'maxStaleness', maxStalenessMs: 100 } as const;
  const cases: readonly (readonly [known: number | undefined, says: RegExp | undefined])[] = [
    [undefined, /this node cannot confirm that its data is at most 100 ms old/],
    [0, undefined],
    [100, undefined],
    [100.5, /the data on this node is up to 101 ms old, but the maximum staleness of the request is 100 ms/],
  ];
  for (const [known, message] of cases) {
    rig.stalenessMs = known;
    for (const read of [() => rig.kv.get(bytes('key1'), bounded), () => rig.kv.count(bounded)]) {
      if (message === undefined) await read();
      else {
        const details = { field: 'maxStalenessMs' };
        await assert.rejects(read(), { code: 'UNAVAILABLE', retryable: true, message, details });
      }
    }
  }
  assert.deepEqual(rig.barriers, []);
  rig.stalenessMs = 0;
  rig.unreadable = 'corrupt';
  await assert.rejects(rig.kv.get(bytes('key1'), bounded), { code: 'CORRUPT' });
});

test('below their level, leases and ttls are not proposed, and fail at the end of their timeout', async () => {
  const { kv, clock } = new Rig();
  const put = (options: PutOptions) => kv.put(bytes('key'), bytes('value'), options);
  for (const options of [
    { lease: 7n },
    { ttlMs: 1_000 },
    { ttlMs: 'keep' as const },
    { ttlMs: 1_000, timeoutMs: 60 },
  ]) {
    const refused = assert.rejects(put(options), { code: 'TIMEOUT', details: { mayHaveHappened: false } });
    clock.advance(options.timeoutMs ?? 1_000);
    await refused;
  }
});

test('a command above the base level is refused soon, because an older node may run for long', async () => {
  const rig = new Rig();
  rig.apply(encodeSetFeatureLevel(BASE_LEVEL));
  const refusal = { code: 'UNAVAILABLE', message: /upgrade older nodes/, details: { mayHaveHappened: false } };
  const refused = assert.rejects(
    rig.service.propose(encodeSetFeatureLevel(1), undefined, undefined, BASE_LEVEL + 1),
    refusal,
  );
  rig.clock.advance(500);
  await refused;
});

test('a write that needs a feature level waits for it, as after the start of a cluster', async () => {
  const rig = new Rig();
  const waiting = assert.rejects(rig.kv.grantLease(1_000), /no command is expected/, 'it is proposed');
  rig.clock.advance(700);
  rig.apply(encodeSetFeatureLevel(LIFETIMES_LEVEL));
  rig.clock.advance(50);
  await waiting;
});

test('in a new cluster, the wait for a history id ends with the timeout of the request', async () => {
  const rig = new Rig();
  rig.machine = createStateMachine({ store: EMPTY_STORE });
  const ended: string[] = [];
  const ready = rig.service.checkServing(100).then(() => ended.push('ready'));
  const session = assert
    .rejects(rig.kv.openSession({ timeoutMs: 100 }), { code: 'TIMEOUT', details: { mayHaveHappened: false } })
    .then(() => ended.push('session'));
  const patient = assert.rejects(rig.kv.openSession(), /no command is expected/).then(() => ended.push('patient'));
  const advance = async (ms: number): Promise<void> => {
    await setImmediate();
    rig.clock.advance(ms);
    await setImmediate();
  };
  await advance(80);
  assert.equal(ended.length, 0);
  // Before its deadline, which would cancel the call without a reason.
  await advance(15);
  assert.deepEqual(ended, ['session']);
  await advance(5);
  assert.deepEqual(ended, ['session', 'ready']);
  rig.apply(encodeSetFeatureLevel(BASE_LEVEL));
  await advance(5);
  await Promise.all([ready, session, patient]);
});

test('the key and value of a get belong to the program: they share no memory with the request or other results', async () => {
  const key = bytes('key1');
  const { kv } = await new Rig().kv.get(key);
  key.fill(0);
  assert.deepEqual([kv?.key, kv?.value], [bytes('key1'), bytes('value')]);
  assert.deepEqual([kv?.key.buffer.byteLength, kv?.value.buffer.byteLength], [4, 5]);
});
