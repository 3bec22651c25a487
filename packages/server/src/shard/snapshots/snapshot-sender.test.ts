import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { newMessage } from '@kvorum/core/raft/message.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import { confStateOf, type Snapshot } from '@kvorum/core/raft/snapshot.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import type { OutgoingSnapshot, Transport } from '../../transport/transport.js';
import { encodeConfState } from '../configuration/conf-state-codec.js';
import type { OpenReader } from '../state/replica-state.js';
import { SnapshotSender, type SnapshotSource } from './snapshot-sender.js';

/** A store whose snapshot is at an index. */
function sourceAt(appliedIndex: number, close: () => void) {
  const confState = encodeConfState(confStateOf([1, 2, 3]));
  const meta = encodeMeta({ ...INITIAL_META, appliedIndex, appliedTerm: 1, confState });
  return { meta, scan: () => undefined, close };
}

/** A replica whose store is at `flushedIndex`; each transfer ends as given. */
function setup(end: 'installed' | 'refused' | 'lost' | ((snapshot: OutgoingSnapshot) => Promise<'installed'>)) {
  const world = { flushedIndex: 10, openSources: 0, firstIndex: 11, isHung: false };
  const readers: Omit<OpenReader, 'readMs'>[] = [];
  const offers: (number | undefined)[] = [];
  const reports: [number, boolean][] = [];
  const state = {
    flushedIndex: 0,
    flush: () => Promise.resolve(),
    openSnapshot: () => {
      let isOpen = true;
      const close = (): void => {
        if (isOpen) world.openSources -= 1;
        isOpen = false;
      };
      world.openSources += 1;
      return { source: sourceAt(world.flushedIndex, close), storeBytes: 1 };
    },
    track: (source: unknown, reader: OpenReader) => {
      readers.push(reader);
      return source;
    },
  };
  const raw = {
    storageReady: () => undefined,
    reportSnapshot: (to: number, isDelivered: boolean) => reports.push([to, isDelivered]),
  } as unknown as RawNode;
  const replica = {
    shard: 1,
    state,
    confHistory: { lastIndex: 0 },
    log: {
      offerSnapshot: (snapshot: Snapshot | undefined) => offers.push(snapshot?.index),
      firstIndex: () => world.firstIndex,
    },
    guard: {
      async *untilCorrupt(chunks: AsyncIterable<Uint8Array>) {
        // As if the store were large.
        for await (const chunk of chunks) yield* Array.from({ length: 30 }, () => chunk);
      },
    },
    notifyCore: (notify: (core: RawNode) => void) => notify(raw),
  } as unknown as SnapshotSource;
  const transport = {
    sendSnapshot: (_to: number, _shard: number, snapshot: OutgoingSnapshot) =>
      end === 'lost'
        ? Promise.reject(new Error('cannot connect', { cause: new Error('no route') }))
        : Promise.resolve(typeof end === 'string' ? end : end(snapshot)),
  } as unknown as Transport;
  const fail = (error: unknown): void => assert.fail(String(error));
  const logged: unknown[] = [];
  const log = { ...silentLog, info: (_: string, fields: unknown) => void logged.push(fields) };
  const deps = { clock: new ManualClock(), log, transport: () => transport, fail, hasHungDisk: () => world.isHung };
  return {
    world,
    state,
    readers,
    offers,
    reports,
    logged,
    clock: deps.clock,
    sender: new SnapshotSender(replica, deps),
  };
}

test('an offered snapshot that became too old is replaced by a newer one', () => {
  const { world, offers, sender } = setup('installed');
  sender.want();
  world.flushedIndex = 20;
  sender.want();
  assert.deepEqual(offers, [10, undefined, 20]);
  assert.equal(world.openSources, 1);
});

/** Sends a snapshot whose transfer ends like this; returns what the core was told, and how to continue. */
async function sentWith(end: 'installed' | 'refused' | 'lost') {
  const { sender, reports } = setup(end);
  await sendTo(sender, 2);
  return { sender, reports };
}

async function sendTo(sender: SnapshotSender, to: number): Promise<void> {
  sender.want();
  const snapshot = { index: 10, term: 1, confState: confStateOf([1, 2, 3]), data: new Uint8Array(0) };
  sender.send({ ...newMessage('MsgSnap', to), snapshot });
  await new Promise(setImmediate);
}

test('the reason of failed transfers is logged once for each receiver', async () => {
  const { sender, logged } = setup('lost');
  for (const to of [2, 3, 2, 3]) await sendTo(sender, to);
  assert.deepEqual(
    logged,
    [2, 3].map((to) => ({ shard: 1, to, reason: 'cannot connect: no route' })),
  );
});

test('a receiver that refuses a snapshot does not get the next one at once', async () => {
  assert.deepEqual((await sentWith('installed')).reports, [[2, true]]);
  const { sender, reports } = await sentWith('refused');
  for (let tick = 1; tick < 10; tick += 1) sender.tick();
  assert.deepEqual(reports, []);
  sender.tick();
  assert.deepEqual(reports, [[2, true]]);
  for (let tick = 1; tick < 30; tick += 1) sender.tick();
  await sender.close();
  assert.equal(reports.length, 1);
});

test('a failed transfer is not tried again at once', async () => {
  const { sender, reports } = await sentWith('lost');
  for (let tick = 1; tick < 10; tick += 1) sender.tick();
  assert.deepEqual(reports, []);
  sender.tick();
  assert.deepEqual(reports, [[2, false]]);
  await sender.close();
});

test('an unreported refusal is reported at the end', async () => {
  const { sender, reports } = await sentWith('refused');
  await sender.close();
  assert.deepEqual(reports, [[2, true]]);
});

test('after its ten minutes, a transfer goes on while it advances and the log continues it', async () => {
  for (const [trouble, fromMinute, expected] of [
    ['none', 0, 'installed after 60'],
    ['stall', 20, 'given up after 21'],
    ['stall', 1, 'given up after 11'],
    ['short log', 20, 'given up after 21'],
    ['short log', 1, 'given up after 10'],
  ] as const) {
    let outcome = '';
    const { sender, clock, world } = setup(async ({ chunks, signal }) => {
      const minutes = (): number => clock.nowMs() / 60_000;
      for await (const _ of chunks) {
        if (trouble === 'short log' && minutes() >= fromMinute) world.firstIndex = 12;
        do clock.advance(60_000);
        while (trouble === 'stall' && minutes() >= fromMinute && signal?.aborted === false && minutes() < 100);
        if (signal?.aborted === true) break;
      }
      outcome = `${signal?.aborted === true ? 'given up' : 'installed'} after ${minutes()}`;
      return 'installed';
    });
    await sendTo(sender, 2);
    assert.deepEqual([outcome, clock.timerCount], [expected, 0], `${trouble} from minute ${fromMinute}`);
  }
});

/** A receiver that takes one chunk, or all, and then does nothing. */
function stuck(takesAll: boolean) {
  return async ({ chunks, signal }: OutgoingSnapshot): Promise<'installed'> => {
    const aborted = new Promise((resolve) => signal?.addEventListener('abort', resolve));
    const iterator = chunks[Symbol.asyncIterator]();
    while ((await iterator.next()).done !== true && takesAll);
    await aborted;
    throw new Error(String(signal?.reason));
  };
}

async function ticks(sender: SnapshotSender, count = 20): Promise<void> {
  for (let tick = 0; tick < count; tick += 1) {
    sender.tick();
    await new Promise(setImmediate);
  }
}

test('a node whose disk hangs gets no snapshot until it works again', async () => {
  const { sender, world, reports } = setup(() => assert.fail('it was sent'));
  world.isHung = true;
  await sendTo(sender, 2);
  await ticks(sender);
  assert.deepEqual([world.openSources, sender.stateOf(2), reports], [0, 'postponed', []]);
  world.isHung = false;
  sender.tick();
  assert.deepEqual([sender.stateOf(2), reports], [undefined, [[2, false]]]);
});

test('a transfer ends when the disk of its receiver has hung for a minute, also during the install', async () => {
  for (const takesAll of [false, true]) {
    const { sender, world, clock, logged } = setup(stuck(takesAll));
    await sendTo(sender, 2);
    for (const [isHung, ms] of [
      [false, 0],
      [true, 59_000],
      [false, takesAll ? 3_600_000 : 60_000],
      [true, 59_000],
    ] as const) {
      world.isHung = isHung;
      clock.advance(ms);
      await ticks(sender, 2);
      assert.equal(sender.stateOf(2), 'running');
    }
    clock.advance(1_000);
    await ticks(sender, 2);
    assert.deepEqual([sender.stateOf(2), world.openSources], ['postponed', 0]);
    assert.deepEqual(logged.at(-1), { shard: 1, to: 2, reason: 'the disk of that node hangs' });
  }
});

test('after each transfer that the disk has ended, the next one waits twice as long, but only under writes', async () => {
  const { sender, state, readers, reports, clock } = setup(stuck(false));
  for (const [writeSeconds, expected] of [
    [1_000, 30],
    [1_000, 60],
    [1_000, 120],
    [1_000, 240],
    [1_000, 300],
    [20, 23],
  ] as const) {
    await sendTo(sender, 2);
    readers.pop()?.end('no room');
    state.flushedIndex += 1;
    await ticks(sender);
    let seconds = 0;
    for (; reports.length === 0; sender.tick()) {
      assert.equal(sender.stateOf(2), 'postponed');
      clock.advance(1_000);
      seconds += 1;
      if (seconds <= writeSeconds) state.flushedIndex += 1;
    }
    assert.deepEqual([seconds, reports.splice(0)], [expected, [[2, false]]]);
  }
});
