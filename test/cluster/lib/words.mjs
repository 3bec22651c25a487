/** Formats figures. */

export function seconds(ms) {
  return `${(ms / 1000).toFixed(ms < 10_000 ? 2 : 1)} s`;
}

export function percent(share) {
  return `${(share * 100).toFixed(2)} %`;
}

/** Shares from 0 to 1, as "70, 72, 69 %". */
export function percents(shares) {
  return `${shares.map((share) => Math.round(100 * share)).join(', ')} %`;
}
