/** Whether something still grows. Pure. */

/**
 * Splits the samples into thirds, and compares the median of the last with that of the second. The first is the
 * warm-up, in which caches and logs fill. Medians ignore peaks, and a leak shows with what it adds in a third of the run.
 */
export function growthOf(samples) {
  const third = Math.floor(samples.length / 3);
  const before = middleOf(samples.slice(-2 * third, -third));
  const after = middleOf(samples.slice(-third));
  return { before, after, growth: after - before };
}

function middleOf(samples) {
  return samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)];
}
