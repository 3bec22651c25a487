/**
 * The memory that a quota counts for a live key: the table in docs/memory.md, in whole bytes. The memory that a replica
 * really uses will not do, because it depends on the shape of its index, and so on when it last restarted.
 *
 * The state machine checks quotas with this formula, so a change of it needs a new feature level.
 */
export function keyMemory(keyBytes: number, hasTtl: boolean, hasLease: boolean): number {
  const inIndex = 66 + keyBytes + (keyBytes >>> 1);
  if (hasTtl) return inIndex + 54;
  return hasLease ? 4 * inIndex + 420 : inIndex;
}
