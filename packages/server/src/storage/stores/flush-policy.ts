/** Decides when a shard is flushed to its store. Pure. */

/** Thresholds that start a flush. */
export interface FlushPolicy {
  /** Number of rows (records to write, deletes of compaction). */
  readonly rows: number;
  /** Size of the records. */
  readonly bytes: number;
  /** Age in milliseconds of any unflushed change, even of the applied index alone. */
  readonly ageMsMax: number;
}

/** 2,000 rows take 1–2 µs each in one transaction; the age limits how much a start has to apply again. */
export const DEFAULT_FLUSH_POLICY: FlushPolicy = { rows: 2_000, bytes: 4 * 1024 * 1024, ageMsMax: 1_000 };

/** The unflushed part of a shard. */
export interface Unflushed {
  readonly rows: number;
  readonly bytes: number;
  /** Whether the applied index is ahead of the last flush. */
  readonly isIndexAhead: boolean;
}

/** `now`: flush; `later`: check again at the maximum age; `clean`: nothing to do. */
export type FlushDue = 'now' | 'later' | 'clean';

/** Decides from the unflushed part and its age (0 if it is new). */
export function flushDue(policy: FlushPolicy, unflushed: Unflushed, dirtyForMs: number): FlushDue {
  if (unflushed.rows === 0 && !unflushed.isIndexAhead) return 'clean';
  const isMuch = unflushed.rows >= policy.rows || unflushed.bytes >= policy.bytes;
  return isMuch || dirtyForMs >= policy.ageMsMax ? 'now' : 'later';
}
