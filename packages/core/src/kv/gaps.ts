/**
 * Revisions that a restore has skipped. The cluster that made the backup may have used them for writes that are lost, so
 * nothing can be read at them. The history on both sides of a gap stays readable, and a watch runs across it.
 */
import type { RevisionGap } from './meta.js';

/** The end of the gap that `revision` is in; undefined if it is in none. */
export function gapEndAt(gaps: readonly RevisionGap[], revision: number): number | undefined {
  for (const { start, end } of gaps) if (start < revision && revision < end) return end;
  return undefined;
}
