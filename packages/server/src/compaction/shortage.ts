/**
 * When disk or memory runs short, compacting the MVCC history early can free some. But the history may be the only copy
 * of deleted keys, so it should go only where that helps. This file has the two formulas for that: how much history to
 * give up under memory pressure, and the threshold at which a blocked compaction stops waiting. Pure.
 *
 * For example, a node must free 20 MiB of memory, and history takes 100 MiB. Then the oldest 30 % of it go: 20 % for
 * what is missing, and 10 % as a margin. A replica whose history takes no memory keeps all of it.
 */
import type { MemoryShortage } from '../shard/node-budget.js';

/** History that takes more than this share of a replica's memory is always worth compacting in a shortage. */
const WORTHWHILE_SHARE = 0.1;
/** This share is compacted on top of what is missing, so that the shortage does not return at once. */
const SPARE_SHARE = 0.1;

/**
 * The part of a replica's history that must go, from 0 to 1.
 * @param ownShare the part of its memory that a compaction would free
 */
export function shareToCompact({ missingBytes, historyBytes }: MemoryShortage, ownShare: number): number {
  const helps = ownShare > WORTHWHILE_SHARE || (ownShare > 0 && historyBytes > missingBytes);
  return helps ? Math.min(1, missingBytes / Math.max(1, historyBytes) + SPARE_SHARE) : 0;
}

/** A byte of history takes up to this much in the pages of a store. */
export const DISK_PER_HISTORY_BYTE = 2;

/**
 * Whether history decides if a node is full: it takes more than the room that is left, or than the room that is missing.
 * So a compaction stops waiting when half of the room is used up, and has as much time again to free it.
 *
 * @param roomBytes until the node is full; negative beyond that
 */
export function isFillingUp(historyBytes: number, roomBytes: number): boolean {
  return historyBytes > Math.abs(roomBytes);
}
