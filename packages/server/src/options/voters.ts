/** The number of voters of a cluster: odd, because one more tolerates no more failures. */

/** The allowed numbers. */
export const wantedVotersAllowed = [1, 3, 5, 7] as const;

/** What `auto` begins with. */
export const AUTO_VOTERS_MIN = 3;

/** What an operator can ask for. With `auto`, the number rises with the replicas of keyspaces. */
export const voterChoices = ['auto', ...wantedVotersAllowed] as const;

/** The highest odd number up to `count`, at least 1. */
export function oddUpTo(count: number): number {
  return count % 2 === 1 ? count : Math.max(1, count - 1);
}

/** The lowest allowed number from `count` on, or the highest allowed one. */
export function wantedVotersFor(count: number): number {
  return wantedVotersAllowed.find((wanted) => wanted >= count) ?? 7;
}

/** The number that a new cluster begins with. */
export function firstCountOf(voters: number | 'auto'): number {
  return voters === 'auto' ? AUTO_VOTERS_MIN : voters;
}
