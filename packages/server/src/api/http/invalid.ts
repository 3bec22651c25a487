/** Errors for invalid HTTP requests. Unlike those of `service/refused.ts`, they have no `mayHaveHappened`. */
import { KvorumError } from '@kvorum/protocol';

/** For a message that already says what to do. */
export function invalidWith(field: string, message: string, allowed: string): KvorumError {
  return new KvorumError('INVALID_ARGUMENT', message, { field, allowed });
}

/** The message ends with what is allowed. */
export function invalid(field: string, problem: string, allowed: string): KvorumError {
  return invalidWith(field, `${problem}; allowed: ${allowed}`, allowed);
}

/** The message shows the start of the value. */
export function invalidValue(field: string, text: string | undefined, allowed: string): KvorumError {
  return invalid(field, `${field} is ${JSON.stringify((text ?? '').slice(0, 64))}`, allowed);
}
