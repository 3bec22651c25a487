/** Errors for invalid requests. Nothing was written. `field` is the name that the caller has used. */
import { adviceForTime, timeAsText } from '@kvorum/client/internal/base/quantity.js';
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import type { FailureReason } from '../shard/outcome.js';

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

/** Tells errors of one code apart, for interfaces that have their own texts. It is not forwarded between nodes. */
export type ErrorReason = FailureReason | 'duplicateKey' | 'tooDeep' | 'tooManyOperations';

const reasons = new WeakMap<KvorumError, ErrorReason>();

export function withReason(error: KvorumError, reason: ErrorReason): KvorumError {
  reasons.set(error, reason);
  return error;
}

export function reasonOf(error: KvorumError): ErrorReason | undefined {
  return reasons.get(error);
}

/** @param names fields that exclude each other, as in `ttl and lease` */
export function conflict(field: string, names: string): KvorumError {
  return refusedWith(field, `${names} cannot be combined`, `one of ${names}`);
}

export function refusedTime(field: string, given: unknown, mostMs: number): KvorumError {
  return refused(field, `${field} is ${show(timeAsText(given))}`, `1 to ${mostMs} ms${adviceForTime(given)}`);
}

export function show(value: unknown): string {
  if (value === undefined) return 'missing';
  return typeof value === 'number' || typeof value === 'string' ? JSON.stringify(value) : `of type ${typeof value}`;
}
