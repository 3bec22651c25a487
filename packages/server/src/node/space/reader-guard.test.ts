import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../env/testing/manual-clock.js';
import type { OpenReader } from '../../shard/state/replica-state.js';
import { FreeSpace } from '../../storage/free-space.js';
import { ReaderGuard } from './reader-guard.js';

/** Sizes in megabytes; the reserve is 160, and a segment of the log 10. */
interface Situation {
  readonly free: number;
  /** A second. */
  readonly written: number;
  /** `adds`: the writes are new keys, so the reader keeps nothing. */
  readonly load?: 'overwrites' | 'adds';
  readonly unused?: number;
  readonly stalls?: true;
  /** The disk of node 4 hangs. */
  readonly to?: number;
}

/** Its reader keeps nothing, so it is never ended, whatever the other one does. */
const idleShard = {
  shard: 2,
  state: {
    readers: new Set([{ to: undefined, readMs: 0, end: assert.fail }]),
    store: { store: { keptBytes: () => 0, unusedBytes: () => 0 } },
  },
};

/** Lets a reader stay open for ten minutes, or until it is ended or the disk has run out. */
async function read({ free, written, load = 'overwrites', unused = 0, stalls, to }: Situation) {
  const clock = new ManualClock();
  const disk = { free, unused, kept: 0, appendedBytes: 0 };
  const options = { diskReserveBytes: 160, walSegmentBytes: 10 };
  const space = new FreeSpace({ space: async () => ({ freeBytes: disk.free, totalBytes: 0 }) }, options, 'wal');
  const reasons: string[] = [];
  const logged: string[] = [];
  const end = (reason: string): void => {
    reasons.push(reason);
    readers.clear();
  };
  const reader = { to, readMs: 0, end };
  const readers = new Set<OpenReader>([reader]);
  const store = { keptBytes: () => disk.kept, unusedBytes: () => disk.unused };
  const receiver = { state: 'snapshot' };
  const nodeLog = { isNoSpace: free < 160 };
  const guard = new ReaderGuard({
    ...{ options, space, metrics: { wal: disk }, lifecycle: { fail: assert.ifError } },
    env: { clock, log: { warn: (message: string) => logged.push(message) } },
    loop: {
      all: [{ shard: 1, state: { readers, store: { store } } }, idleShard],
      shard: () => ({ progress: () => new Map([[to, receiver]]) }),
      hasHungDisk: (nodeId: number) => nodeId === 4,
    },
    storage: { nodeLog, unusedBytes: () => disk.unused },
  } as unknown as ConstructorParameters<typeof ReaderGuard>[0]);
  while (reasons.length === 0 && disk.free > 0 && clock.nowMs() < 600_000) {
    const [bytes, reused] = [written / 10, Math.min(disk.unused, written / 10)];
    Object.assign(disk, { free: disk.free - bytes + reused, unused: disk.unused - reused });
    disk.appendedBytes += bytes;
    if (load === 'overwrites') disk.kept += bytes;
    clock.advance(100);
    if (stalls !== true) reader.readMs = clock.nowMs();
    guard.tick(clock.nowMs());
    await space.measure();
  }
  assert.deepEqual(logged, reasons);
  return { clock, guard, receiver, space, reason: reasons[0], free: Math.round(disk.free) };
}

test('a transfer ends only if its reader is about to fill the disk', async () => {
  const cases: readonly [string, Situation, freeAtEnd: number | 'never'][] = [
    ['with room', { free: 10_000, written: 10 }, 'never'],
    ['with room, stalled', { free: 100_000, written: 10, stalls: true }, 'never'],
    ['slow: a segment and three seconds before the reserve', { free: 1_000, written: 10 }, 198],
    ['stalled: at half of the room', { free: 2_160, written: 10, stalls: true }, 1_159],
    ['stalled, and the disk fills within the minute', { free: 400, written: 10, stalls: true }, 198],
    ['to a hung disk: at half of the room, within the minute', { free: 560, written: 10, to: 4 }, 359],
    ['new data fills the disk', { free: 1_000, written: 10, load: 'adds' }, 'never'],
    ['near the reserve, without writes', { free: 165, written: 0 }, 'never'],
    ['near the reserve, while the store has unused pages', { free: 165, written: 1, unused: 1_000 }, 'never'],
    ['begun on a full disk: it may use a part of the reserve', { free: 155, written: 5 }, 124],
  ];
  for (const [name, situation, expected] of cases) {
    const { reason, free } = await read(situation);
    assert.equal(reason === undefined ? 'never' : free, expected, name);
  }
});

test('the log and health say which transfer was ended and why, and do not advise more disk', async () => {
  assert.match(
    (await read({ free: 400, written: 10 })).reason ?? '',
    /^ended a backup, .* was too slow.* Make it again/,
  );
  const { clock, guard, reason } = await read({ free: 2_160, written: 10, stalls: true, to: 3 });
  assert.match(reason ?? '', /^ended a copy for node 3, .* made no progress.* tried again later/);
  guard.tick(clock.nowMs() + 5 * 60_000 - 1);
  assert.deepEqual(guard.warnings(), [{ code: 'TRANSFER_ENDED', message: reason }]);
  guard.tick(clock.nowMs() + 5 * 60_000);
  assert.deepEqual(guard.warnings(), []);
});

test('the warning of a copy ends when its receiver has caught up', async () => {
  const { clock, guard, receiver } = await read({ free: 400, written: 10, to: 3 });
  guard.tick(clock.nowMs());
  assert.equal(guard.warnings().length, 1);
  receiver.state = 'replicate';
  guard.tick(clock.nowMs());
  assert.deepEqual(guard.warnings(), []);
});

test('the disk is almost full shortly before the log would say so; unused pages count as for the log', async () => {
  for (const [situation, isAlmostFull] of [
    [{ free: 240, written: 0.1 }, false],
    [{ free: 225, written: 0.1 }, true],
    [{ free: 165, written: 0.1, unused: 1_000 }, false],
    [{ free: 85, written: 0.1, unused: 1_000 }, true],
  ] as const)
    assert.equal(
      (await read({ ...situation, load: 'adds' })).space.isAlmostFull,
      isAlmostFull,
      JSON.stringify(situation),
    );
});
