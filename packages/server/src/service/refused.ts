/** Errors for invalid requests. Nothing was written. `field` is the name that the caller has used. */
import { type ErrorCode, KvorumError } from '@kvorum/protocol';

/** The message ends with what is allowed. */
export function refused(field: string, problem: string, allowed: string, code?: ErrorCode): KvorumError {
  return refusedWith(field, `${problem}; allowed: ${allowed}`, allowed, code);
}

/** For a message that already says what to do. */
export function refusedWith(
  field: string,
  message: string,
  allowed: string,
  code: ErrorCode = 'INVALID_ARGUMENT',
): KvorumError {
  return new KvorumError(code, message, { field, allowed, mayHaveHappened: false });
}

/** @param names fields that exclude each other, as in `ttl and lease` */
export function conflict(field: string, names: string): KvorumError {
  return refusedWith(field, `${names} cannot be combined`, `one of ${names}`);
}
