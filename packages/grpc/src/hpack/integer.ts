/** Writes integers with a prefix (RFC 7541, 5.1). The block reader reads them. */

/** The maximum number of octets in an integer below 2^32. */
export const INTEGER_BYTES_MAX = 6;

/**
 * Writes `value` (below 2^32) at `at`. The first octet also has `flags`, which leave `prefixBits` free. Returns the
 * offset after the integer. Needs room for {@link INTEGER_BYTES_MAX}.
 */
export function writeInteger(out: Uint8Array, at: number, flags: number, prefixBits: number, value: number): number {
  const prefixMax = (1 << prefixBits) - 1;
  if (value < prefixMax) {
    out[at] = flags | value;
    return at + 1;
  }
  let end = at;
  out[end++] = flags | prefixMax;
  let rest = value - prefixMax;
  while (rest >= 0x80) {
    out[end++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  out[end++] = rest;
  return end;
}
