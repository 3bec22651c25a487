/** Seeded random numbers: the same seed makes the same choices. The timing of real processes still differs. */

/** Random choices from a seed (mulberry32). */
export function createChance(seed) {
  let state = seed >>> 0;
  const next = () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  };
  const below = (count) => Math.floor(next() * count);
  /** True in this share of the calls. */
  const isHit = (share) => next() < share;
  /** An integer in [low, high]. */
  const integer = (low, high) => low + below(high - low + 1);
  const pick = (items) => items[below(items.length)];
  const shuffled = (items) => {
    const copy = [...items];
    for (let i = copy.length - 1; i > 0; i--) {
      const j = integer(0, i);
      [copy[i], copy[j]] = [copy[j], copy[i]];
    }
    return copy;
  };
  /** An independent generator, so that more numbers in one part do not change another. */
  const fork = () => createChance(integer(0, 0xffff_ffff));
  return { below, isHit, integer, pick, shuffled, fork };
}
