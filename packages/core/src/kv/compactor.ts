/**
 * Physical compaction: removes old records, in slices. For each record ≤ C (the compactRevision), in revision order,
 * the key's previous record is removed. A tombstone below C is removed itself, and its index entry too if the key has
 * no newer record. A tombstone exactly at C stays until the next compaction, for watches. Its index entry goes at once:
 * a node whose memory is full may not get another revision before that.
 *
 * Tombstones below C can be removed at once: each is either the newest record ≤ C of its key, or would be removed as
 * the predecessor of a later one. So a predecessor that is a tombstone is already gone.
 *
 * The deletes, the progress and the new content hash are stored by the same flush. A record may stay in the store until
 * then, but must leave the content hash only once. So no record is handled twice, except those at the previous C, see
 * `noteCompaction`.
 */
import { cloneBytes } from '../base/bytes.js';
import { isTombstone, RECORD_HEADER_BYTES, RecordLinks } from './record.js';
import { CorruptError } from './errors.js';
import { lastKeyValue } from './row-reader.js';
import { encodeRevisionKey } from './revision.js';
import { SIDE_ROW_MAIN } from './side-row.js';
import type { ShardState } from './shard-state.js';
import { removeStored, verifyOutline } from './record-checksums.js';

const SUB_MAX = 0xffff_ffff;

/** A record during a scan; its view is valid only until the scan ends. */
interface Scanned {
  readonly main: number;
  readonly sub: number;
  readonly previousMain: number;
  readonly previousSub: number;
  /** The key, if the record is a tombstone. */
  readonly tombstoneKey: Uint8Array | undefined;
}

/** Sets the compactRevision to `revision`. Tombstones at the previous one, which had to stay, are handled again. */
export function noteCompaction(state: ShardState, revision: number): void {
  if (state.compactedMain === state.compactRevision && state.compactRevision > 0) {
    state.revisitMain = state.compactedMain;
    state.revisitSub = state.compactedSub;
    state.compactedMain -= 1;
    state.compactedSub = SUB_MAX;
  }
  state.compactRevision = revision;
  state.isCompacting = true;
}

/** Removes compacted records. */
export class Compactor {
  readonly #state: ShardState;
  readonly #links = new RecordLinks();

  constructor(state: ShardState) {
    this.#state = state;
  }

  /** Handles at most `recordsMax` records; false when there is nothing to do: finished, or stopped by a pin. */
  slice(recordsMax: number): boolean {
    const state = this.#state;
    if (!state.isCompacting || state.isApplying || state.pins.hasBelow(state.compactRevision)) return false;
    const found = this.#scan(recordsMax);
    for (const record of found) this.#handle(record);
    const last = found.at(-1);
    if (last !== undefined && found.length === recordsMax) {
      state.compactedMain = last.main;
      state.compactedSub = last.sub;
      return true;
    }
    state.compactedMain = state.compactRevision;
    state.compactedSub = SUB_MAX;
    state.isCompacting = false;
    state.index.trim();
    state.lifetimes.leaseKeys.trim();
    return true;
  }

  /** The next records ≤ compactRevision, first from the store, then from the ring. */
  #scan(recordsMax: number): Scanned[] {
    const { ring, store, compactRevision, compactedMain, compactedSub } = this.#state;
    const found: Scanned[] = [];
    let main = compactedSub === SUB_MAX ? compactedMain + 1 : compactedMain;
    let sub = compactedSub === SUB_MAX ? 0 : compactedSub + 1;
    if (main === SIDE_ROW_MAIN) {
      main += 1;
      sub = 0;
    }
    const { oldestMain, oldestSub } = ring;
    const isBelowRing = (atMain: number, atSub: number): boolean =>
      atMain < oldestMain || (atMain === oldestMain && atSub < oldestSub);
    if (isBelowRing(main, sub)) {
      store.scan(main, sub, (atMain, atSub, record) => {
        if (atMain > compactRevision || !isBelowRing(atMain, atSub)) return false;
        verifyOutline(atMain, atSub, record);
        found.push(this.#look(atMain, atSub, record));
        return found.length < recordsMax;
      });
      main = oldestMain;
      sub = oldestSub;
    }
    if (found.length === recordsMax) return found;
    ring.scan(main, sub, (atMain, atSub, record) => {
      if (atMain > compactRevision) return false;
      found.push(this.#look(atMain, atSub, record));
      return found.length < recordsMax;
    });
    return found;
  }

  #look(main: number, sub: number, record: Uint8Array): Scanned {
    this.#links.read(record, 0);
    const { previousMain, previousSub } = this.#links;
    let tombstoneKey: Uint8Array | undefined;
    if (isTombstone(record)) {
      if (!lastKeyValue.read(record, RECORD_HEADER_BYTES, record.length))
        throw new CorruptError(`record ${main}.${sub} is malformed`);
      tombstoneKey = cloneBytes(record, lastKeyValue.keyStart, lastKeyValue.keyEnd);
    }
    return { main, sub, previousMain, previousSub, tombstoneKey };
  }

  #handle(record: Scanned): void {
    const state = this.#state;
    const isRevisit = record.main === state.revisitMain && record.sub <= state.revisitSub;
    if (record.previousMain !== 0 && !isRevisit) {
      const previous = state.record(record.previousMain, record.previousSub, verifyOutline);
      if (previous !== undefined && !isTombstone(previous))
        this.#remove(record.previousMain, record.previousSub, previous);
    }
    const { index } = state;
    const isIndexed = record.tombstoneKey !== undefined && index.locate(record.tombstoneKey);
    if (isIndexed && index.state.main === record.main && index.state.sub === record.sub) index.remove();
    if (record.tombstoneKey === undefined || record.main >= state.compactRevision) return;
    this.#remove(record.main, record.sub, state.requireRecord(record.main, record.sub));
  }

  #remove(main: number, sub: number, record: Uint8Array): void {
    removeStored(this.#state.content, main, sub, record);
    this.#state.removedBytes += record.length;
    this.#state.earlierRecords -= 1;
    this.#state.pendingDeletes.push(encodeRevisionKey(main, sub));
  }
}
