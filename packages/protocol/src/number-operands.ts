/** Which operands of a transaction's comparisons are numbers. The client, the command and the HTTP API agree on it. */

/** Leading zeros are there to make bytes compare in the right order, so such text is left to that. */
const PLAIN_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;

/** Whether text stands for a number in a comparison with this operator. */
export function comparesAsNumber(operator: unknown, operand: unknown): boolean {
  return (operator === '<' || operator === '>') && typeof operand === 'string' && PLAIN_NUMBER.test(operand);
}

/** What {@link digitsOf} takes, for messages. */
export const numbersAllowed = 'text, or a number between -2^53 and 2^53 without an exponent; write others out as text';

/** Undefined for NaN, for a number with an exponent, and for one so large that it has lost digits. */
export function digitsOf(number: number): string | undefined {
  const text = String(number);
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER && PLAIN_NUMBER.test(text) ? text : undefined;
}
