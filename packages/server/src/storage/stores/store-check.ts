/**
 * Checks a store while commits to it continue: the hashes of the rows that it had at the beginning must add up to the
 * content hash of the meta row of that moment. That finds a changed, missing or extra row, as a start does.
 *
 * It holds no read transaction, which would keep pages from those commits. Instead it reads the rows in order, a step at
 * a time. The order of a sum does not matter, so a row that a commit is about to change or remove is counted early, and
 * skipped later. New records have later revisions than all that count, and cost nothing.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { FlushBatch } from '@kvorum/core/kv/flush-batch.js';
import { decodeMeta, INITIAL_META, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { isRecordHeader } from '@kvorum/core/kv/record.js';
import { revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { isSideRow, SIDE_ROW_MAIN } from '@kvorum/core/kv/side-row.js';
import { ContentHash } from '@kvorum/core/kv/state-hash.js';
import { addStored, type OnDamagedValue, verifyOutline } from '@kvorum/core/kv/record-checksums.js';
import type { Clock } from '../../env/env.js';
import type { RevisionStore } from '../revision-store.js';

/** A step ends with the row that reaches one of these. */
export interface StepLimits {
  readonly rows: number;
  readonly bytes: number;
  /** For pages that have to be read from the disk. */
  readonly ms: number;
}

export interface StoreCheckDeps {
  readonly store: Pick<RevisionStore, 'get' | 'scan' | 'readMeta'>;
  readonly clock: Pick<Clock, 'nowMs' | 'defer'>;
  /** With it, a damaged value does not fail the check. */
  readonly onDamagedValue?: OnDamagedValue | undefined;
}

/** One check of one store. */
export class StoreCheck {
  /** Size of the rows that were counted. */
  bytes = 0;
  readonly #deps: StoreCheckDeps;
  readonly #limits: StepLimits;
  readonly #meta: ShardMeta;
  readonly #sum = new ContentHash({ low: 0, high: 0 });
  /** The steps have passed this row and all before it. */
  #lastMain = SIDE_ROW_MAIN;
  #lastSub = -1;
  /** Rows after that one which the steps must skip: for each `main`, their `sub`s. */
  #countedEarly = new Map<number, Set<number>>();
  /** What went wrong before a commit; the next step throws it. */
  #failure: { readonly error: unknown } | undefined;

  /**
   * No commit may be running. From now on, await {@link beforeCommit} before each one.
   * @throws CorruptError, DecodeError, StoreError
   */
  constructor(deps: StoreCheckDeps, limits: StepLimits) {
    this.#deps = deps;
    this.#limits = limits;
    const meta = deps.store.readMeta();
    this.#meta = meta === undefined ? INITIAL_META : decodeMeta(meta);
    const { currentRevision } = this.#meta;
    deps.store.scan(currentRevision + 1, 0, (main, sub) =>
      fail(main, sub, `is above the current revision ${currentRevision}`),
    );
  }

  /**
   * Counts the next rows. False if they were the last, and the store is sound.
   * @throws CorruptError, StoreError
   */
  step(): boolean {
    if (this.#failure !== undefined) throw this.#failure.error;
    const hasRoom = this.#beginStep();
    let isMore = false;
    this.#deps.store.scan(this.#lastMain, this.#lastSub + 1, (main, sub, row) => {
      if (main > this.#meta.currentRevision) return false;
      // Otherwise a damaged key could send the steps back for ever.
      if (this.#isPassed(main, sub)) fail(main, sub, 'is out of order');
      this.#lastMain = main;
      this.#lastSub = sub;
      if (this.#countedEarly.get(main)?.has(sub) !== true) this.#count(main, sub, row);
      isMore = !hasRoom(row.length);
      return !isMore;
    });
    if (isMore) return true;
    const { low, high } = this.#sum.value;
    if (low === this.#meta.contentHash.low && high === this.#meta.contentHash.high) return false;
    throw new CorruptError('the records do not match their checksum');
  }

  /** Counts the rows that the batch changes or removes, unless the steps have passed them. Never rejects. */
  async beforeCommit(batch: Pick<FlushBatch, 'records' | 'deletes'>): Promise<void> {
    // The records that earlier commits removed cannot return, unlike rows of side tables.
    this.#countedEarly = new Map([[SIDE_ROW_MAIN, this.#countedEarly.get(SIDE_ROW_MAIN) ?? new Set()]]);
    try {
      let hasRoom = this.#beginStep();
      for (const key of changedKeys(batch)) {
        if (hasRoom(this.#countEarly(revisionKeyMain(key), revisionKeySub(key)))) continue;
        await new Promise<void>((resolve) => this.#deps.clock.defer(resolve));
        hasRoom = this.#beginStep();
      }
    } catch (error) {
      this.#failure ??= { error };
    }
  }

  /** Returns the bytes that it has read. */
  #countEarly(main: number, sub: number): number {
    if (main > this.#meta.currentRevision || this.#isPassed(main, sub)) return 0;
    const subs = this.#countedEarly.get(main) ?? new Set();
    if (subs.has(sub)) return 0;
    // Also if there is no such row: the commit may create it.
    this.#countedEarly.set(main, subs.add(sub));
    const row = this.#deps.store.get(main, sub);
    if (row !== undefined) this.#count(main, sub, row);
    return row?.length ?? 0;
  }

  #count(main: number, sub: number, row: Uint8Array): void {
    if (!(main === SIDE_ROW_MAIN ? isSideRow(row) : isRecordHeader(row))) fail(main, sub, 'is malformed');
    verifyOutline(main, sub, row);
    addStored(this.#sum, main, sub, row, this.#deps.onDamagedValue);
    this.bytes += row.length;
  }

  #isPassed(main: number, sub: number): boolean {
    return main < this.#lastMain || (main === this.#lastMain && sub <= this.#lastSub);
  }

  /** Returns a function that takes the size of each row, and says whether the step has room for another. */
  #beginStep(): (rowBytes: number) => boolean {
    const { clock } = this.#deps;
    const untilMs = clock.nowMs() + this.#limits.ms;
    let { rows, bytes } = this.#limits;
    return (rowBytes) => {
      rows -= 1;
      bytes -= rowBytes;
      return rows > 0 && bytes > 0 && clock.nowMs() < untilMs;
    };
  }
}

/** The keys of a batch, without those of its new records. */
function* changedKeys(batch: Pick<FlushBatch, 'records' | 'deletes'>): Generator<Uint8Array> {
  for (const { key } of batch.records()) {
    if (revisionKeyMain(key) !== SIDE_ROW_MAIN) break;
    yield key;
  }
  yield* batch.deletes;
}

function fail(main: number, sub: number, what: string): never {
  throw new CorruptError(`record ${main}.${sub} ${what}`);
}
