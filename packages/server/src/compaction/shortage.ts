/** How much history is given up for lack of memory. It may be the only copy of deleted keys, so only where that helps. Pure. */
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
