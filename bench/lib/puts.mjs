// Keys of 16 bytes and a value of 256 bytes, to fill a store.

const KEY_BYTES = 16;
export const VALUE = new Uint8Array(256).fill(120);
const HEX = '0123456789abcdef';

/** `count` different keys of 16 bytes in random order, in one array. */
export function makeKeys(count) {
  const keys = new Uint8Array(count * KEY_BYTES);
  for (let n = 0; n < count; n += 1) {
    // With an odd factor, the first half is different for every n.
    const first = Math.imul(n, 0x9e3779b1) >>> 0;
    const second = Math.imul(n ^ 0x55555, 0x85ebca77) >>> 0;
    for (let at = 0; at < 8; at += 1) {
      keys[n * KEY_BYTES + at] = HEX.charCodeAt((first >>> (4 * at)) & 15);
      keys[n * KEY_BYTES + 8 + at] = HEX.charCodeAt((second >>> (4 * at)) & 15);
    }
  }
  return keys;
}

/** The key at position `n`, as a view. */
export function keyAt(keys, n) {
  return keys.subarray(n * KEY_BYTES, (n + 1) * KEY_BYTES);
}
