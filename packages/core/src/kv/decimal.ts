/** Decimal numbers in values, read exactly. The state machine compares them, so a change needs a new feature level. */

/** Longer text is no number. This limits the cost of one comparison. */
export const DECIMAL_BYTES_MAX = 1_000;

const DECIMAL = /^(-?\d+)(?:\.(\d+))?$/;
const SCALE = BigInt(`1${'0'.repeat(DECIMAL_BYTES_MAX)}`);

/**
 * A number such as `-7`, `007` or `99.50`, times a power of ten that makes each one an integer. Undefined for anything
 * else, such as `1e3`, `.5` or `7\n`.
 */
export function scaledDecimal(bytes: Uint8Array): bigint | undefined {
  if (bytes.length > DECIMAL_BYTES_MAX) return undefined;
  const [, whole, fraction = ''] = DECIMAL.exec(String.fromCharCode(...bytes)) ?? [];
  return whole === undefined
    ? undefined
    : (BigInt(whole + fraction) * SCALE) / BigInt(`1${'0'.repeat(fraction.length)}`);
}
