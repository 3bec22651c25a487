/**
 * When a node lacks room because of its history, and how much of that is given up for lack of memory. It may be the only
 * copy of deleted keys, so only where that helps. Pure.
 */
import type { MemoryShortage } from '../shard/node-budget.js';

/** The least part of a replica's memory that is worth its history. */
const WORTHWHILE_SHARE = 0.1;
/** Goes beyond what is missing, so that the shortage does not return at once. */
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
