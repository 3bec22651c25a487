/** The `timeoutMs` of a node's methods, which is a `Duration` as in the client. */
import { shownOption } from '@kvorum/client/internal/base/call-options-check.js';
import { adviceForTime, type Duration, readDuration, wholeMs } from '@kvorum/client/internal/base/quantity.js';
import { KvorumError } from '@kvorum/protocol';

/** Throws INVALID_ARGUMENT for what is not a time. The range of a number is left to the caller. */
export function readTimeout(timeout: Duration): number {
  if (typeof timeout === 'number') return timeout;
  const ms = wholeMs(readDuration(timeout) ?? 0);
  if (ms >= 1) return ms;
  const allowed = "1 ms or more, in milliseconds or like '5s'";
  const message = `timeoutMs is ${shownOption(timeout)}; allowed: ${allowed}${adviceForTime(timeout)}`;
  throw new KvorumError('INVALID_ARGUMENT', message, { field: 'timeoutMs', allowed });
}
