/**
 * Guards against a handler in the callback style of Bull, `(job, done) => …`. Such a handler returns before its work
 * ends, so each job would count as done and be deleted. The worker stops with an error instead, and the job stays in
 * the queue. The number of parameters alone proves nothing, because `util.promisify` keeps it.
 */
import { invalidArgument } from '../../../base/errors.js';

type Handler<Job> = { run: (job: Job) => unknown; signal: AbortSignal | undefined; refused?: AbortSignal };

/** An async function always returns a promise, so only the name of its parameter shows what it expects. */
const ASYNC_WITH_CALLBACK = /^async[^(]*\([^()]*,\s*(done|cb|callback)\s*\)/;
const MESSAGE =
  'the handler seems to expect a callback as its second parameter, but work() passes none; the job stays in the queue. Remove that parameter and return a promise, or pass promisify(handler) from node:util';

/**
 * Returns the worker's handler and signal, and `refused`, which aborts with the error for `work`. A job that throws the
 * signal's reason is given back, and keeps its attempts.
 */
export function refusingCallbacks<Job>(given: (job: Job) => unknown, signal: AbortSignal | undefined): Handler<Job> {
  if (given.length < 2) return { run: given, signal };
  if (ASYNC_WITH_CALLBACK.test(String(given))) throw invalidArgument('run', MESSAGE);
  const refusal = new AbortController();
  const stop = AbortSignal.any(signal === undefined ? [refusal.signal] : [refusal.signal, signal]);
  const run = (job: Job): unknown => {
    let cause: unknown;
    try {
      const result = refusal.signal.aborted ? undefined : given(job);
      if (typeof Object(result).then === 'function') return result;
    } catch (error) {
      // The error usually says that `done` is not a function.
      cause = error;
    }
    refusal.abort(invalidArgument('run', MESSAGE, cause));
    throw stop.reason;
  };
  return { run, signal: stop, refused: refusal.signal };
}
