/** What a failed call means for code that may repeat it. */
import { ClientError } from './errors.js';

const refusals: ReadonlySet<string> = new Set(['INVALID_ARGUMENT', 'REQUEST_TOO_LARGE', 'NO_SPACE']);

/** Whether the servers were away or busy, so that the same call can succeed later. */
export function isTransient(error: unknown): boolean {
  return error instanceof ClientError && error.retryable && !refusals.has(error.code);
}

export function mayHaveHappened(error: unknown): boolean {
  return error instanceof ClientError && error.mayHaveHappened;
}

/** Whether nothing was written because of what the request holds, so that a part of it can still succeed. */
export function isContentRefused(error: unknown): boolean {
  return error instanceof ClientError && refusals.has(error.code) && !error.mayHaveHappened;
}
