/**
 * Arguments and results of reads. Bytes in results are views into the memory ring or the store, valid until the next
 * apply, flush or compaction on the same state machine. Copy what you keep.
 */

/** One KeyValue at one revision. */
export interface Row {
  /** The canonical mvccpb.KeyValue bytes. */
  readonly keyValue: Uint8Array;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** Lease id, unsigned; 0n for none. */
  readonly lease: bigint;
  /** When the key expires, in ms of key time. 0: never, or with its lease. */
  readonly deadlineMs: number;
}

/** A row of a scan. It is valid until the next read, and `key` and `value` make a new view each time. */
export interface ScannedRow extends Row {
  /** The bytes of its key and value. */
  readonly size: number;
}

/** A lease ends at its deadline, together with its keys. */
export interface Lease {
  /** Unsigned, never 0n. */
  readonly id: bigint;
  readonly ttlMs: number;
  /** In ms of shard time. */
  readonly deadlineMs: number;
  /** See `owners.ts`. */
  readonly owner: number;
}

/** A moment on both clocks of a shard (`meta.ts`), in ms. */
export interface ShardTimes {
  /** Leases and sessions end by it. */
  readonly shardMs: number;
  /** Keys with a time to live end by it. */
  readonly keyMs: number;
}

/** Keys [start, end). */
export interface KeyRange {
  readonly start: Uint8Array;
  /** First key after the range; undefined for everything from `start` on. */
  readonly end: Uint8Array | undefined;
}

/** A part of all leases, in any order. */
export interface LeaseSlice {
  readonly leases: readonly Lease[];
  /** Of each lease in the table. */
  readonly places: readonly number[];
  /** Where the next slice starts; undefined at the end. */
  readonly next: number | undefined;
}

/** What has expired: the leader ends it with `encodeDelete` and `encodeRevokeLease`. */
export interface Due {
  readonly keys: readonly Uint8Array[];
  readonly leases: readonly bigint[];
}

/** Where to read, and how much. */
export interface RangeOptions {
  /** Revision to read at, by default the current one. To read in several slices, `pin` it first. */
  readonly revision?: number;
  /** Only records of `revision` with a lower `sub` are visible: what a read within a transaction saw. Default: all. */
  readonly subEnd?: number;
  /** Return rows with an empty value and no KeyValue bytes. At the current revision this reads no records. */
  readonly keysOnly?: boolean;
  /** Begin at the end of the range, and return the highest key first. */
  readonly reverse?: boolean;
  /** Most rows in this slice. Default 1,000. */
  readonly rowsMax?: number;
  /** The slice ends with the row that reaches this total size of KeyValues. Default 1 MiB. */
  readonly bytesMax?: number;
  /** Cost limit of this slice, at least 1: it always looks at one key. The default takes about 5 ms. */
  readonly costMax?: number;
}

/** Rows in key order, or in reverse. */
export interface RangeSlice extends SliceEnd {
  readonly rows: readonly Row[];
}

export interface SliceEnd {
  /** The first key of the next slice (a copy), also in reverse; undefined at the end. The next slice may be empty. */
  readonly nextKey: Uint8Array | undefined;
  readonly revision: number;
  /** Cost of the slice, including keys that it skipped because they are too new. */
  readonly cost: number;
}

/** A part of a count. At the current revision one call counts everything without a scan. */
export interface CountSlice {
  readonly count: number;
  readonly nextKey: Uint8Array | undefined;
}

/** Keeps a revision readable: no record that a read at `revision` needs is removed. Don't hold it for long. */
export interface Pin {
  readonly revision: number;
  /** Can be called more than once. */
  release(): void;
}

/** How well a cache works. */
export interface CacheCounts {
  /** Reads of a single key that found it. */
  readonly hits: number;
  /** Reads of a single key that did not find it. */
  readonly misses: number;
  /** Keys that were deleted to make room. */
  readonly evictions: number;
}
