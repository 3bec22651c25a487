/** A log on a memory disk, and short helpers for input and output. */
import assert from 'node:assert/strict';
import { MemoryDisk } from '../../../env/testing/memory-disk.js';
import { ManualClock } from '../../../env/testing/manual-clock.js';
import { silentLog } from '../../../env/silent-log.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import { openWal } from '../open-wal.js';
import type { LoadedShard, RecoveredShard, ShardAppend, Wal, WalOptions } from '../wal.js';

export const WAL_DIR = '/wal';

/** Small segments, no reserve. */
export const SMALL: Partial<WalOptions> = {
  segmentBytes: 4096,
  batchBytesMax: 2048,
  reserveBytes: 0,
  copyForwardBytes: 1 << 30,
};

export interface OpenedFixture {
  readonly wal: Wal;
  readonly disk: MemoryDisk;
  readonly clock: ManualClock;
  /** With the entries as they were read back after the start. */
  readonly recovered: ReadonlyMap<number, LoadedShard>;
  readonly isFresh: boolean;
  readonly failures: Error[];
  readonly space: boolean[];
  /** Unused bytes of the stores; 0 at first. */
  readonly stores: { unusedBytes: number };
}

export async function newDisk(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDir(WAL_DIR);
  return disk;
}

export async function openFixture(
  disk: MemoryDisk,
  options: Partial<WalOptions> = SMALL,
  directory = WAL_DIR,
): Promise<OpenedFixture> {
  const failures: Error[] = [];
  const space: boolean[] = [];
  const stores = { unusedBytes: 0 };
  const clock = new ManualClock();
  const events = {
    onFailure: (error: Error) => failures.push(error),
    onSpace: (isNoSpace: boolean) => space.push(isNoSpace),
  };
  const deps = { disk, clock, log: silentLog, unusedStoreBytes: () => stores.unusedBytes };
  const opened = await openWal(deps, directory, { ...SMALL, ...options }, events);
  const recovered = new Map<number, LoadedShard>();
  for (const [shard, found] of opened.recovered) recovered.set(shard, await load(opened.wal, shard, found));
  return { ...opened, recovered, disk, clock, failures, space, stores };
}

async function load(
  wal: Wal,
  shard: number,
  { terms, dataBytes, confChanges, ...head }: RecoveredShard,
): Promise<LoadedShard> {
  const lo = head.logStart.index + 1;
  const all = terms.length === 0 ? [] : await wal.readEntries(shard, lo, lo + terms.length, Number.POSITIVE_INFINITY);
  assert.deepEqual(
    Array.from(terms),
    all.map(({ term }) => term),
  );
  assert.ok(
    all.every(({ data }, at) => ((dataBytes[at] ?? -1) - data.length) >> 3 === 0),
    'sizes, with padding',
  );
  assert.deepEqual(
    confChanges,
    all.filter(({ type }) => type !== 'normal').map(({ index }) => index),
  );
  return { ...head, entries: all };
}

/** An append that resolves when it is durable. */
export function write(wal: Wal, ...updates: ShardAppend[]): Promise<void> {
  return new Promise((resolve) => wal.append(updates, resolve));
}

export function entry(index: number, term: number, size = 8): Entry {
  const data = new Uint8Array(size);
  for (let at = 0; at < size; at++) data[at] = (index * 31 + term * 7 + at) & 0xff;
  return { index, term, type: 'normal', data };
}

export function entries(lo: number, hi: number, term: number, size = 8): Entry[] {
  return Array.from({ length: hi - lo }, (_, at) => entry(lo + at, term, size));
}

export function state(term: number, vote: number, commit: number): HardState {
  return { term, vote, commit };
}

/** `index:term` of each entry. */
export function shape(shard: LoadedShard | RecoveredShard | undefined): string {
  if (shard === undefined) return '';
  if ('entries' in shard) return shard.entries.map((one) => `${one.index}:${one.term}`).join(' ');
  return Array.from(shard.terms, (term, at) => `${shard.logStart.index + 1 + at}:${term}`).join(' ');
}
