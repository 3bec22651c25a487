/**
 * Reads a log after any kind of stop, by one rule. When the power failed, at most one batch was being written, and it
 * was not acknowledged. So behind the last complete batch there may be pieces of exactly one later batch, which started
 * right there: an incomplete end, which is cut. Any other valid record behind it proves that acknowledged data is lost:
 * the log is damaged, and nothing is changed.
 */
import type { Disk } from '../../env/disk.js';
import type { Failpoints } from '../../env/failpoints.js';
import { RECORD_TYPE } from './record.js';
import { Replay } from './replay.js';
import { findStrays, type ReadState, readBatch, type Stray } from './scan.js';
import {
  checkSegment,
  isZero,
  removeTemporary,
  type Segment,
  SEGMENT_HEADER_BYTES,
  SegmentReader,
  segmentNumber,
  segmentPath,
} from './segment-file.js';
import type { LoadedShard, ShardId } from './wal.js';
import { WalDamagedError } from './wal-errors.js';

const ZEROS_BYTES = 1024 * 1024;

/** What a recovery uses. */
export interface RecoveryDeps {
  readonly disk: Disk;
  readonly failpoints?: Failpoints | undefined;
}

/** A log that was read and repaired. */
export interface RecoveredLog {
  readonly replay: Replay;
  /** In order; the last one is written next. Empty if there was no log. */
  readonly segments: readonly Segment[];
  /** An empty segment after the last one. */
  readonly prepared: Segment | undefined;
  /** Position of the next batch in the last segment. */
  readonly tailOffset: number;
  readonly nextBatch: number;
  readonly chain: number;
}

/**
 * Reads the log in `directory`, cuts an incomplete end, and syncs. It verifies every record, but keeps no entry in
 * memory. Rejects with WalDamagedError or WalVersionError before it changes anything.
 */
export async function recoverLog(deps: RecoveryDeps, directory: string): Promise<RecoveredLog> {
  const { disk } = deps;
  const scan = new LogScan(new Replay(false));
  const segments: Segment[] = [];
  await findSegments(disk, directory, segments);
  await readSegments(disk, segments, scan);
  deps.failpoints?.hit('recoveryBeforeRepair');
  await removeTemporary(disk, directory);
  return repair(deps, directory, segments, scan);
}

/** The readable part of a log, damaged or not. */
export interface ReadableLog {
  readonly shards: ReadonlyMap<ShardId, LoadedShard>;
  /** Why the rest cannot be read. */
  readonly damage: WalDamagedError | undefined;
}

/**
 * Reads the log in `directory` up to its end or to the first damage, without changes. Rejects with WalVersionError or
 * DiskError.
 */
export async function readLog(disk: Disk, directory: string): Promise<ReadableLog> {
  const scan = new LogScan(new Replay(true));
  const segments: Segment[] = [];
  const damages: WalDamagedError[] = [];
  const note = (error: unknown): void => {
    if (!(error instanceof WalDamagedError)) throw error;
    damages.push(error);
  };
  await findSegments(disk, directory, segments).catch(note);
  await readSegments(disk, segments, scan).catch(note);
  return { shards: scan.replay.loaded(), damage: damages[0] };
}

async function readSegments(disk: Disk, segments: readonly Segment[], scan: LogScan): Promise<void> {
  const reader = new SegmentReader(disk);
  for (const segment of segments) {
    const content = await reader.read(segment);
    checkSegment(content, segment.path, segment.number);
    scan.read(segment, content);
  }
  scan.finish();
}

/** Fills `segments` up to the first missing one. */
async function findSegments(disk: Disk, directory: string, segments: Segment[]): Promise<void> {
  const numbers = (await disk.list(directory)).flatMap((name) => segmentNumber(name) ?? []);
  for (const number of numbers.sort((a, b) => a - b)) {
    const path = segmentPath(directory, number);
    const last = segments.at(-1);
    if (last !== undefined && number !== last.number + 1) {
      throw new WalDamagedError(path, 0, `log file ${last.number + 1}, which comes before this file, is missing`);
    }
    const file = await disk.open(path, 'read');
    segments.push({ number, path, bytes: await file.size() });
    await file.close();
  }
}

/** Reads one segment after the other. */
class LogScan {
  readonly replay: Replay;
  state: ReadState = { batch: 0, chain: undefined };
  /** The end of the last complete batch, and its bytes; undefined in a log without one. */
  end: { readonly segment: Segment; readonly offset: number; readonly batch: Uint8Array } | undefined;
  batchMax = 0;
  /** Segments with only zeros after the last complete batch. */
  readonly blank = new Set<number>();
  #stray: { readonly segment: Segment; readonly stray: Stray } | undefined;
  #isEnded = false;

  constructor(replay: Replay) {
    this.replay = replay;
  }

  read(segment: Segment, bytes: Uint8Array): void {
    let at = SEGMENT_HEADER_BYTES;
    let lastStart = at;
    while (!this.#isEnded) {
      const batch = readBatch(bytes, at, segment.number, this.state);
      if (batch === undefined) break;
      this.#requireNoStray();
      if (at === SEGMENT_HEADER_BYTES && batch.records[0]?.type !== RECORD_TYPE.tableHead) {
        throw new WalDamagedError(segment.path, at, 'the first record is missing');
      }
      this.#apply(segment, batch);
      lastStart = at;
      at = batch.end;
    }
    // A copy, because the next segment is read into the same memory.
    if (at > lastStart) this.end = { segment, offset: at, batch: bytes.slice(lastStart, at) };
    if (isZero(bytes.subarray(at))) this.blank.add(segment.number);
    else this.#examine(segment, at, findStrays(bytes, at, segment.number));
    // A segment without a complete batch ends the log; nothing valid may follow.
    if (at === SEGMENT_HEADER_BYTES) this.#isEnded = true;
    this.end ??= { segment, offset: SEGMENT_HEADER_BYTES, batch: new Uint8Array(0) };
  }

  finish(): void {
    if (this.end === undefined) return;
    const { segment, offset } = this.end;
    const isEmpty = offset === SEGMENT_HEADER_BYTES;
    if (isEmpty && segment.number !== 1)
      throw new WalDamagedError(segment.path, offset, 'the log files that come before this file are missing');
    const wrong = this.replay.check();
    if (wrong !== undefined) throw new WalDamagedError(segment.path, offset, wrong);
  }

  #apply(segment: Segment, batch: NonNullable<ReturnType<typeof readBatch>>): void {
    for (const record of batch.records) {
      const wrong = this.replay.apply(record);
      if (wrong !== undefined) throw new WalDamagedError(segment.path, record.offset, wrong);
    }
    this.state = batch.state;
    this.batchMax = batch.state.batch;
  }

  /**
   * Stray records are pieces of the one incomplete batch if they agree on it, and it started at `at`, the end of the
   * log.
   */
  #examine(segment: Segment, at: number, strays: readonly Stray[]): void {
    const [stray, another] = strays;
    if (stray === undefined) return;
    this.#requireNoStray();
    this.#stray = { segment, stray };
    this.batchMax = Math.max(this.batchMax, stray.batch);
    if (another !== undefined || this.#isEnded || !this.#startsAtEnd(segment, at, stray)) this.#requireNoStray();
  }

  #startsAtEnd(segment: Segment, at: number, stray: Stray): boolean {
    if (stray.batch <= this.state.batch || stray.batchStart !== at) return false;
    // A batch goes to a new segment if the old one has no space; the rest of that is then still zero.
    const end = this.end?.segment ?? segment;
    if (end.number !== segment.number && !this.blank.has(end.number)) return false;
    const isFirst = stray.offset === stray.batchStart;
    return !isFirst || this.state.chain === undefined || stray.chain === this.state.chain;
  }

  /** A stray record followed by anything valid is not an incomplete end. */
  #requireNoStray(): void {
    if (this.#stray === undefined) return;
    const { segment, stray } = this.#stray;
    const where = this.end ?? { segment, offset: SEGMENT_HEADER_BYTES };
    throw new WalDamagedError(
      where.segment.path,
      where.offset,
      `writes after this point cannot be read from this node (next valid record: ${segment.path}, offset ${stray.offset}, batch ${stray.batch})`,
    );
  }
}

/** Makes the disk match what was read: nothing after the end, and everything synced. */
async function repair(
  deps: RecoveryDeps,
  directory: string,
  segments: readonly Segment[],
  scan: LogScan,
): Promise<RecoveredLog> {
  const { disk, failpoints } = deps;
  const { replay, end, state, batchMax } = scan;
  if (end === undefined) return { replay, segments: [], prepared: undefined, tailOffset: 0, nextBatch: 1, chain: 0 };
  // A killed process may leave unsynced names.
  await disk.syncDir(directory);
  // A first segment without a batch is not in use: its first batch has to begin with its table.
  const lastUsed = end.offset === SEGMENT_HEADER_BYTES ? 0 : end.segment.number;
  const kept = segments.filter((segment) => segment.number <= lastUsed);
  let prepared: Segment | undefined;
  // From the last one down, each removal synced, so that a crash in between leaves no gap.
  for (const segment of segments.slice(kept.length).reverse()) {
    if (segment.number === lastUsed + 1 && scan.blank.has(segment.number)) {
      prepared = segment;
      continue;
    }
    failpoints?.hit('recoveryBeforeRemove');
    await disk.remove(segment.path);
    failpoints?.hit('recoveryAfterRemove');
    await disk.syncDir(directory);
  }
  if (lastUsed > 0) await syncTail(deps, end.segment, end, scan.blank.has(lastUsed));
  // Higher than any number that may ever have been written, even if its batch left no trace.
  const nextBatch = Math.max(batchMax, state.batch + 1) + 1;
  return { replay, segments: kept, prepared, tailOffset: end.offset, nextBatch, chain: state.chain ?? 0 };
}

/**
 * A killed process may leave bytes that are written but not synced. They were read, so they are synced now. After a
 * *failed* sync, the system may take such bytes for clean and never write them; only the last batch can be in that
 * state, so it is written again.
 */
async function syncTail(
  { disk, failpoints }: RecoveryDeps,
  segment: Segment,
  { offset, batch }: { readonly offset: number; readonly batch: Uint8Array },
  isBlankBehind: boolean,
): Promise<void> {
  const file = await disk.open(segment.path, 'write');
  try {
    if (batch.length > 0) await file.write(offset - batch.length, batch);
    if (!isBlankBehind) {
      failpoints?.hit('recoveryBeforeZeroing');
      const zeros = new Uint8Array(Math.min(ZEROS_BYTES, segment.bytes - offset));
      for (let at = offset; at < segment.bytes; at += zeros.length) {
        await file.write(at, zeros.subarray(0, Math.min(zeros.length, segment.bytes - at)));
      }
    }
    failpoints?.hit('recoveryBeforeSync');
    await file.sync();
    failpoints?.hit('recoveryAfterSync');
  } finally {
    await file.close();
  }
}
