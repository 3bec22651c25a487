/**
 * Stops a worker whose handler is `(job, done) => …`, as in Bull. It returns before its work ends, so each job would
 * count as done. The number of parameters alone proves nothing, because `util.promisify` keeps it.
 */
import { invalidArgument } from '../../base/errors.js';

type Handler<Job> = { run: (job: Job) => unknown; signal: AbortSignal | undefined; refused?: AbortSignal };

const MESSAGE =
  'the handler has a second parameter and returns no promise, but work() passes no callback; the job stays in the queue. Remove that parameter and return a promise, or pass promisify(handler) from node:util';

/**
 * Returns the worker's handler and signal, and `refused`, which aborts with the error for `work`. A job that throws the
 * signal's reason is given back, and keeps its attempts.
 */
export function refusingCallbacks<Job>(given: (job: Job) => unknown, signal: AbortSignal | undefined): Handler<Job> {
  if (given.length < 2) return { run: given, signal };
  const refusal = new AbortController();
  const stop = AbortSignal.any(signal === undefined ? [refusal.signal] : [refusal.signal, signal]);
  const run = (job: Job): unknown => {
    let cause: unknown;
    try {
      const result = refusal.signal.aborted ? undefined : given(job);
      if (typeof Object(result).then === 'function') return result;
    } catch (error) {
      // Usually that `done` is not a function.
      cause = error;
    }
    refusal.abort(invalidArgument('run', MESSAGE, cause));
    throw stop.reason;
  };
  return { run, signal: stop, refused: refusal.signal };
}
