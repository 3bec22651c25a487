/**
 * One shard's synced log, as its replica and the Raft core read it: term and size of every entry, and the newest
 * entries themselves, up to a size limit. A request for an older one is recorded; the owner of the window reads it from
 * the WAL and provides it. Entries that are compacted here can be removed from the WAL. Others write the WAL.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { countWithin, ENTRY_OVERHEAD_BYTES, type Entry, entryBytes } from '@kvorum/core/raft/entry.js';
import { COMPACTED, type LogStorage, NOT_YET, type UNAVAILABLE } from '@kvorum/core/raft/log-storage.js';
import type { ConfState, Snapshot } from '@kvorum/core/raft/snapshot.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import { LogOutline } from './log-outline.js';
import type { EntryOutlines, LogPosition } from '../../storage/wal/wal.js';

/** The initial content of a window. */
export interface LogWindowStart {
  readonly hardState: HardState;
  readonly confState: ConfState;
  readonly logStart: LogPosition;
  /** The first `count` entries of the log, which are not in memory. Default: none. */
  readonly onDisk?: Pick<EntryOutlines, 'terms' | 'dataBytes'> & { readonly count: number };
  /** The entries after those. */
  readonly entries: readonly Entry[];
}

export interface LogWindowOptions {
  /** Most bytes of entries that {@link LogWindow.trim} keeps in memory; Infinity if there is no log on disk. */
  readonly windowBytes: number;
}

/** Entries [lo, hi) up to `bytesMax`, at least one, that the core has requested and are not in memory. */
export interface WantedEntries {
  readonly lo: number;
  readonly hi: number;
  readonly bytesMax: number;
}

/** Size of one read for one requester: as much as fits into one message. */
const READ_BYTES_MAX = 1024 * 1024;
/** Unused places at the front of the array before it is copied. */
const DEAD_PLACES_MAX = 4096;
/** Kept in memory even if nobody needs it now: after an election, a follower may lack the newest entries. */
const RECENT_BYTES = 256 * 1024;
const nothingRead: readonly (readonly Entry[])[] = [];

/** See the top of the file. Entries are shared: do not change them. */
export class LogWindow implements LogStorage {
  readonly #start: Pick<LogWindowStart, 'hardState' | 'confState'>;
  readonly #outline: LogOutline;
  readonly #options: LogWindowOptions;
  #shareBytes = Number.POSITIVE_INFINITY;
  /** Entries from this index on are in memory. */
  #tailFrom: number;
  /** `places[dead + i]` is the entry at `tailFrom + i`. */
  #places: (Entry | undefined)[] = [];
  #dead = 0;
  #tailBytes = 0;
  /** By first index, so that equal requests share one read. */
  readonly #wanted = new Map<number, WantedEntries>();
  /** Entries that were read back, until the next {@link trim}. */
  #readBack = nothingRead;
  #offered: Snapshot | undefined;
  #isSnapshotWanted = false;

  /** Keeps all of `start.entries` until the first {@link trim}. */
  constructor(start: LogWindowStart, options: LogWindowOptions) {
    this.#start = { hardState: start.hardState, confState: start.confState };
    this.#options = options;
    this.#outline = new LogOutline(start.logStart);
    const { count = 0, terms = [], dataBytes = [] } = start.onDisk ?? {};
    for (let at = 0; at < count; at += 1)
      this.#outline.push(terms[at] ?? 0, (dataBytes[at] ?? 0) + ENTRY_OVERHEAD_BYTES);
    this.#tailFrom = this.#outline.lastIndex + 1;
    for (const entry of start.entries) this.#push(entry);
  }

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return this.#start;
  }

  firstIndex(): number {
    return this.#outline.start.index + 1;
  }

  lastIndex(): number {
    return this.#outline.lastIndex;
  }

  /** Bytes of all entries of the log, as size limits count them. */
  get bytes(): number {
    return this.#outline.bytes;
  }

  /** The same for entries in memory. */
  get bytesInMemory(): number {
    return this.#tailBytes;
  }

  /** Entries start after this position. */
  get startPosition(): LogPosition {
    return this.#outline.start;
  }

  /** The entries in memory: the newest ones. */
  held(): readonly Entry[] {
    return this.#places.filter((entry) => entry !== undefined);
  }

  term(index: number): number | typeof COMPACTED | typeof UNAVAILABLE {
    return this.#outline.term(index);
  }

  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | typeof COMPACTED | typeof NOT_YET {
    if (lo <= this.#outline.start.index) return COMPACTED;
    if (lo >= this.#tailFrom) return this.#fromTail(lo, hi, bytesMax);
    for (const run of this.#readBack) {
      const from = lo - (run[0]?.index ?? 0);
      if (from < 0 || from >= run.length) continue;
      return run.slice(from, from + countWithin(run, from, Math.min(run.length, from + hi - lo), bytesMax));
    }
    const known = this.#wanted.get(lo);
    if (known === undefined || known.bytesMax < bytesMax) this.#wanted.set(lo, { lo, hi, bytesMax });
    return NOT_YET;
  }

  snapshot(): Snapshot | typeof NOT_YET {
    if (this.#offered !== undefined && this.#offered.index >= this.#outline.start.index) return this.#offered;
    this.#isSnapshotWanted = true;
    return NOT_YET;
  }

  /** Size of the entry at `index`, 0 if there is none. */
  bytesAt(index: number): number {
    return this.#outline.bytesAt(index);
  }

  /** Adds synced entries; they replace everything from the first one's index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index <= this.lastIndex() + 1, 'entries must not leave a gap');
    const known = Math.max(0, this.firstIndex() - first.index);
    const fresh = known === 0 ? entries : entries.slice(known);
    const next = fresh[0];
    if (next === undefined) return;
    this.#truncateFrom(next.index);
    for (const entry of fresh) this.#push(entry);
  }

  /** Removes all entries up to `index`, which is at most the last one. */
  compactTo(index: number): void {
    this.#outline.compactTo(index);
    this.#dropUpTo(index);
  }

  /** A snapshot was installed: the log starts after it. */
  restore(position: LogPosition): void {
    this.#outline.restart(position);
    this.#tailFrom = position.index + 1;
    this.#places = [];
    this.#dead = 0;
    this.#tailBytes = 0;
    this.#readBack = nothingRead;
    this.#offered = undefined;
  }

  /**
   * Call it at the end of a turn, when the core has taken its entries. Keeps those from `neededIndex` on, as far as the
   * limit allows, and few older ones: an entry that stays for long is freed only by a full garbage collection.
   */
  trim(neededIndex = 0): void {
    const { windowBytes } = this.#options;
    this.#readBack = nothingRead;
    this.#keep(Math.min(windowBytes, this.#shareBytes));
    if (windowBytes !== Number.POSITIVE_INFINITY) this.#keep(RECENT_BYTES, neededIndex);
  }

  /** The replica's share of the node's memory. Call it between turns. */
  limitTo(shareBytes: number): void {
    this.#shareBytes = shareBytes;
    this.#keep(shareBytes);
  }

  /** Whether entries were requested that are not in memory. */
  get isReadWanted(): boolean {
    return this.#wanted.size > 0;
  }

  /**
   * Returns those requests, once; `provide` must follow, also for entries that are no longer in the log. Ranges may
   * have become empty.
   */
  takeWanted(): WantedEntries[] {
    const wanted = [...this.#wanted.values()].map(({ lo, hi, bytesMax }) => ({
      lo,
      hi: Math.min(hi, this.#tailFrom),
      bytesMax: Math.min(bytesMax, READ_BYTES_MAX),
    }));
    this.#wanted.clear();
    return wanted;
  }

  /**
   * Adds entries that were read from the WAL, each run without gaps. Call the core's `storageReady` right after it, so
   * that all requesters ask again. Entries that were replaced during the read are left out: index and term identify an
   * entry (paper 5.3).
   */
  provide(runs: readonly (readonly Entry[])[]): void {
    this.#wanted.clear();
    this.#readBack = runs.map((run) => {
      const end = run.findIndex(({ index, term }) => this.#outline.term(index) !== term);
      return end < 0 ? run : run.slice(0, end);
    });
  }

  /** True, once, after the core has requested a snapshot that was not available. */
  takeSnapshotWanted(): boolean {
    const isWanted = this.#isSnapshotWanted;
    this.#isSnapshotWanted = false;
    return isWanted;
  }

  /** The snapshot that the core can send from now on; undefined withdraws it. */
  offerSnapshot(snapshot: Snapshot | undefined): void {
    this.#offered = snapshot;
  }

  /** Removes the oldest entries from memory until the rest fits, but none from `keptIndex` on. */
  #keep(bytesMax: number, keptIndex = Number.POSITIVE_INFINITY): void {
    if (this.#tailBytes <= bytesMax) return;
    let index = this.#tailFrom - 1;
    for (let over = this.#tailBytes - bytesMax; over > 0 && index + 1 < keptIndex; over -= this.bytesAt(index))
      index += 1;
    this.#dropUpTo(index);
  }

  #push(entry: Entry): void {
    const bytes = entryBytes(entry);
    this.#outline.push(entry.term, bytes);
    this.#places.push(entry);
    this.#tailBytes += bytes;
  }

  #fromTail(lo: number, hi: number, bytesMax: number): readonly Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    for (let index = lo; index < hi; index += 1) {
      const entry = this.#places[this.#place(index)];
      if (entry === undefined) break;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && found.length > 0) break;
      found.push(entry);
    }
    return found;
  }

  #truncateFrom(index: number): void {
    for (let at = this.lastIndex(); at >= index && at >= this.#tailFrom; at -= 1) {
      this.#tailBytes -= this.bytesAt(at);
      this.#places.pop();
    }
    this.#outline.truncateFrom(index);
    this.#tailFrom = Math.min(this.#tailFrom, index);
  }

  /** Removes entries up to `index` from memory. */
  #dropUpTo(index: number): void {
    for (let at = this.#tailFrom; at <= index; at += 1) {
      const entry = this.#places[this.#place(at)];
      if (entry !== undefined) this.#tailBytes -= entryBytes(entry);
      this.#places[this.#place(at)] = undefined;
    }
    const dropped = Math.max(0, index + 1 - this.#tailFrom);
    this.#tailFrom += dropped;
    this.#dead += dropped;
    if (this.#dead < DEAD_PLACES_MAX) return;
    this.#places = this.#places.slice(this.#dead);
    this.#dead = 0;
  }

  #place(index: number): number {
    return this.#dead + index - this.#tailFrom;
  }
}
