/**
 * Turns whatever a handler has thrown into the error text and stack that are stored with the failed job. JavaScript can
 * throw any value, also a huge or cyclic one, so both are cut to a size that can be stored.
 */
import { toBytes } from '../../../base/bytes.js';

/** Longer text is cut, so that the letter can be stored. */
export const REASON_CHARACTERS_MAX = 4_096;
export const STACK_CHARACTERS_MAX = 4_096;
/**
 * The size of a short reason as JSON, with its quotes. With such a reason, a letter is less than twice as large as the
 * smallest job.
 */
const SHORT_REASON_BYTES = 42;
/** How many errors a reason names. This bound also ends cycles. */
const ERRORS_MAX = 16;

/**
 * The message of an error, followed by the messages of its `errors` and its `cause`. Other objects are shown as JSON.
 */
export function reasonOf(thrown: unknown): string {
  let errorsLeft = ERRORS_MAX;
  const describe = (error: unknown): string => {
    errorsLeft -= 1;
    if (errorsLeft < 0) return '';
    if (typeof error !== 'object' || error === null) return String(error);
    const { name, message, code, errors, cause }: Partial<Record<string, unknown>> = error as Record<string, unknown>;
    // Errors of another realm, as in Jest, are no instances of Error.
    if (!(error instanceof Error) && !('stack' in error)) return jsonOf(error);
    const parts = Array.isArray(errors) ? errors.slice(0, ERRORS_MAX).map(describe) : [];
    let text = typeof message === 'string' ? message : '';
    for (const more of [[...new Set(parts)].filter(Boolean).join('; '), cause === undefined ? '' : describe(cause)]) {
      if (!text.includes(more)) text = text === '' ? more : `${text}: ${more}`;
    }
    return text === '' ? String(code ?? name) : text;
  };
  let text: string;
  try {
    text = describe(thrown);
  } catch {
    text = 'the job threw a value that cannot be read';
  }
  return cut(text, REASON_CHARACTERS_MAX);
}

/**
 * The stack of what was thrown, or undefined if it has none. A long message is cut, so that it leaves room for the
 * calls.
 */
export function stackOf(thrown: unknown): string | undefined {
  try {
    const { stack }: { readonly stack?: unknown } = Object(thrown);
    if (typeof stack !== 'string' || stack === '') return undefined;
    const callsAt = stack.length > STACK_CHARACTERS_MAX ? Math.max(0, stack.indexOf('\n    at ')) : 0;
    return cut(cut(stack.slice(0, callsAt), STACK_CHARACTERS_MAX / 4) + stack.slice(callsAt), STACK_CHARACTERS_MAX);
  } catch {
    // The job's reason already says that the value cannot be read.
    return undefined;
  }
}

/** Shortens a reason for a letter that has no room for more. */
export function shortReason(reason: string): string {
  const fits = (text: string): boolean => toBytes('reason', JSON.stringify(text)).length <= SHORT_REASON_BYTES;
  if (fits(reason)) return reason;
  const characters = Array.from(reason.slice(0, SHORT_REASON_BYTES));
  while (!fits(`${characters.join('')}…`)) characters.pop();
  return `${characters.join('')}…`;
}

function cut(text: string, charactersMax: number): string {
  return text.length > charactersMax ? `${text.slice(0, charactersMax - 1)}…` : text;
}

/** Unlike `JSON.stringify`, it accepts cycles and bigints. */
function jsonOf(object: object): string {
  const seen = new Set<unknown>();
  const text = JSON.stringify(object, (_, value: unknown) => {
    if (typeof value === 'bigint') return String(value);
    if (value instanceof Error) return value.message;
    if (typeof value !== 'object' || value === null) return value;
    if (seen.has(value)) return '[repeated]';
    seen.add(value);
    return value;
  });
  const { toString } = object as { readonly toString?: unknown };
  const hasOwnText = typeof toString === 'function' && toString !== Object.prototype.toString && !Array.isArray(object);
  return hasOwnText && !String(toString.call(object)).startsWith('[object ') ? String(toString.call(object)) : text;
}
