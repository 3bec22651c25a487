/** The `timeoutMs` of a node's methods, which may be text as in the client. */
import { readMs } from '@kvorum/client/internal/base/quantity.js';
import { KvorumError } from '@kvorum/protocol';

/** Milliseconds, or text such as `'5s'`. */
export type Timeout = number | string;

/** Throws INVALID_ARGUMENT for text that is not a time. The range of a number is left to the caller. */
export function readTimeout(timeout: Timeout): number {
  if (typeof timeout !== 'string') return timeout;
  const ms = readMs(timeout);
  if (ms !== undefined && ms >= 1) return ms;
  const allowed = "1 ms or more, in milliseconds or like '5s'";
  const message = `timeoutMs is ${JSON.stringify(timeout)}; allowed: ${allowed}`;
  throw new KvorumError('INVALID_ARGUMENT', message, { field: 'timeoutMs', allowed });
}
