/**
 * Makes the stack of an error show the line that made the call. Errors are created when a response or a timer arrives,
 * where the caller is not on the stack. V8 can find it through the promises that await the call, if the stack is
 * captured again after the call has failed. Successful calls pay nothing for this.
 */
import { ClientError } from './errors.js';
import { withoutStack } from './without-stack.js';

/** So many timeouts get a stack in each second. */
export const STACKS_PER_SECOND_MAX = 100;

/** The errors that have no stack, and get none. */
const plainErrors = new WeakSet<object>();

/** A stack costs several times as much as a call that succeeds. Under overload, that would keep a program too busy. */
export class StackLimit {
  #sinceMs = Number.NEGATIVE_INFINITY;
  #count = 0;

  errorAt(nowMs: number, create: () => ClientError): ClientError {
    if (nowMs - this.#sinceMs >= 1_000) {
      this.#sinceMs = nowMs;
      this.#count = 0;
    }
    this.#count += 1;
    if (this.#count <= STACKS_PER_SECOND_MAX) return create();
    const error = withoutStack(create);
    plainErrors.add(error);
    return error;
  }
}

/** Creates the promise for a call. It rejects with the error that `begin` throws or passes to `reject`. */
export function newCall<T>(begin: (resolve: (value: T) => void, reject: (error: unknown) => void) => void): Promise<T> {
  return new Promise((resolve) => {
    const reject = (error: unknown): void => resolve(failed(error));
    try {
      begin(resolve, reject);
    } catch (error) {
      reject(error);
    }
  });
}

function failed(error: unknown): Promise<never> {
  // The caller's promise is connected to this one only after two microtasks.
  return Promise.resolve(error)
    .then((same) => same)
    .then(showCaller);
}

/** Rethrows an error to the caller, with the caller's line in its stack. */
export function showCaller(error: unknown): never {
  takeStack(error, showCaller);
  throw error;
}

/** For promises that the caller may ignore, because the error is also reported elsewhere: no unhandled rejection. */
export function toCaller<T>(promise: Promise<T>): Promise<T> {
  const shown: Promise<T> = promise.catch(function show(error: unknown): never {
    takeStack(error, show);
    // Must come last: V8 finds the caller only while nothing else awaits the promise.
    shown.catch(() => undefined);
    throw error;
  });
  return shown;
}

/** @param handler is left out of the stack */
function takeStack(error: unknown, handler: (error: unknown) => never): void {
  if (!(error instanceof ClientError) || plainErrors.has(error)) return;
  const { stack } = error;
  Error.captureStackTrace(error, handler);
  // Nobody awaits the call, so the new stack is empty. Keep the old one.
  if (stack !== undefined && error.stack?.includes('\n    at ') !== true) error.stack = stack;
}
