/** Which copy of a shard a recovery takes, in a stopped cluster and in a running one. Pure. */

export interface Copy {
  readonly isCorrupt: boolean;
  readonly hasDamagedValues?: boolean | undefined;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/**
 * Negative if `a` is better. Of two logs, the one with the later last entry (term first, then index) has every entry
 * that the other one knows to be committed: the rule by which voters judge candidates (Raft, section 5.4.1). A corrupt
 * copy comes last. Of equal logs, one without damaged values is better.
 */
export function compareCopies(a: Copy, b: Copy): number {
  const byDamage = Number(a.hasDamagedValues === true) - Number(b.hasDamagedValues === true);
  return Number(a.isCorrupt) - Number(b.isCorrupt) || b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || byDamage;
}
