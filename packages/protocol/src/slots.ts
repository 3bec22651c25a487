/** The slots of a sharded keyspace, as in the Redis Cluster specification ("Key distribution model", "Hash tags"). */

export const slotCount = 16_384;

const OPEN = 0x7b;
const CLOSE = 0x7d;

/** CRC16 with the polynomial 0x1021 (XMODEM), of each single byte. */
const crcOfByte = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0);
  return crc;
});

/** From the key's tag if it has one, else from the whole key. */
export function slotOf(key: Uint8Array): number {
  const close = tagEnd(key);
  return close < 0 ? hash(key, 0, key.length) : hash(key, key.indexOf(OPEN) + 1, close);
}

/** Whether the first `{` is followed by at least one byte and then a `}`. All keys that begin so have one slot. */
export function hasTag(key: Uint8Array): boolean {
  return tagEnd(key) >= 0;
}

/**
 * The slot of all keys from `start` to below `end`; undefined if they can have several.
 * @param end undefined: no end
 */
export function slotOfRange(start: Uint8Array, end: Uint8Array | undefined): number | undefined {
  if (end === undefined) return undefined;
  const shares = (length: number): boolean => start.subarray(0, length).every((byte, at) => end[at] === byte);
  if (end.length === start.length + 1 && end.at(-1) === 0 && shares(start.length)) return slotOf(start);
  const close = tagEnd(start);
  if (close < 0 || !shares(close)) return undefined;
  const isWithinTag = end[close] === CLOSE || (end[close] === CLOSE + 1 && end.length === close + 1);
  return isWithinTag ? slotOf(start) : undefined;
}

/** A lease holds only keys of one slot, which is the low 14 bits of its id. */
export function slotOfLease(lease: bigint): number {
  return Number(lease % BigInt(slotCount));
}

/** The position of the `}` that ends the tag; -1 if there is no tag. */
function tagEnd(key: Uint8Array): number {
  const open = key.indexOf(OPEN);
  const close = open < 0 ? -1 : key.indexOf(CLOSE, open + 1);
  return close > open + 1 ? close : -1;
}

function hash(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  for (let at = start; at < end; at += 1) crc = ((crc << 8) & 0xffff) ^ (crcOfByte[(crc >> 8) ^ (bytes[at] ?? 0)] ?? 0);
  return crc % slotCount;
}
