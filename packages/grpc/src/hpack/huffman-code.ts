/**
 * The Huffman code of RFC 7541, appendix B. The code is canonical: codes count up through the symbols of each length,
 * shortest first, so the lengths define the whole code.
 */

/** Length of each symbol's code in bits, as one base-36 digit: for the 256 octets and the end of string. */
const LENGTHS =
  'dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca' +
  'd67777777777777777777777878djde6f56565666577666567655677777fbeds' +
  'kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn' +
  'qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq' +
  'u';

/** The end-of-string symbol, which is not allowed in a string. */
export const END_OF_STRING = 256;
/** Length of the shortest code: a string decodes to at most 8 / 5 of its octets. */
export const CODE_BITS_MIN = 5;
/** Length of the longest code. */
export const CODE_BITS_MAX = 30;

/** Length of each symbol's code. */
export const codeBits: Uint8Array = Uint8Array.from(LENGTHS, (digit) => Number.parseInt(digit, 36));
/** The code of each symbol, in the low bits. */
export const codes: Uint32Array = canonicalCodes();

function canonicalCodes(): Uint32Array {
  const result = new Uint32Array(codeBits.length);
  let code = 0;
  for (let bits = CODE_BITS_MIN; bits <= CODE_BITS_MAX; bits++) {
    for (let symbol = 0; symbol < codeBits.length; symbol++) if (codeBits[symbol] === bits) result[symbol] = code++;
    code *= 2;
  }
  return result;
}
