/**
 * Lets a producer wait for the result of a job, like `waitUntilFinished` in BullMQ, and follow its progress.
 *
 * A caller watches only the keys of its own job, so its cost does not grow with the queue's traffic. When the key under
 * `jobs` is deleted, it reads the outcome at the revision of that deletion (an MVCC snapshot read). So it gets the
 * result even if that has expired since, or if the id was added again.
 *
 * A parked job is deleted when it becomes the head of its group. The id then leads to its new name.
 *
 * If the job was replaced, the caller goes on waiting for the replacement: the job that has the id now, or the
 * successor in its chain (`chains.ts`).
 */
import type { Scheduled } from '../../../base/deps.js';
import { isTransient } from '../../../base/error-kinds.js';
import { ClientError } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import { type CallOptions, checkCallOptions } from '../../../kv/call-options.js';
import { needsNewKeys, needsNewRead, pause, type RecipeDeps } from '../../recipe.js';
import { successorOfDropped } from '../adding/chains.js';
import { Deadline } from '../helpers/deadline.js';
import { type JobKeys, keysOf, noticeOf, pointerOf, resultOf } from '../formats/job-keys.js';
import { revisionOf } from './job-lists.js';
import { checkId } from '../adding/new-job.js';
import { type QueueCall, queuePrefix } from '../formats/queue-prefix.js';
import { findJob } from '../managing/stored-jobs.js';
import { jsonOrText, letterOf } from '../formats/stored-values.js';

/** What a caller needs to wait for a job. */
export interface WaiterDeps extends RecipeDeps {
  /** Resolves with the revision of the key's first change after `revision`. Rejects when the signal aborts. */
  readonly nextChange: (key: string, revision: number, signal: AbortSignal) => Promise<number>;
}

/** The keys of an id at one revision. */
interface Look extends Record<'dead' | 'result' | 'notice' | 'progress', KeyValue | undefined> {
  /**
   * The job's key and size. Its value is left out, because thousands of callers would keep it in memory while they
   * wait.
   */
  readonly job: { readonly key: string; readonly bytes: number } | undefined;
  readonly revision: number;
  readonly keys: JobKeys | undefined;
}

/** The dead letter of a larger job may leave its key under `jobs` in place (`job.ts`), so `dead` is watched, too. */
const LARGE_JOB_BYTES = 128 * 1024;
/**
 * A smaller job stays under `jobs` only beside a reason of hundreds of KiB. A caller notices that case after this time.
 */
const LOOK_EVERY_MS = 60_000;
/** Reading a job of up to this size at each step of its progress costs less than counting it. */
const TINY_JOB_BYTES = 256;
const RETRY_MS = 1_000;

export function waiterDeps(deps: RecipeDeps): WaiterDeps {
  const nextChange: WaiterDeps['nextChange'] = async (key, revision, signal) => {
    for await (const { events } of deps.kv.watch({ key, fromRevision: revision + 1, signal }))
      if (events[0] !== undefined) return events[0].revision;
    throw new ClientError('CANCELLED', 'the watch was closed');
  };
  return { ...deps, nextChange };
}

/** Resolves with the result as JSON, which is empty if the job returned undefined. */
export async function waitForResult(deps: WaiterDeps, name: string, id: string, deadline: Deadline): Promise<string> {
  for await (const { job, dead, result, notice } of looksAt(deps, name, id, deadline, false)) {
    if (dead !== undefined) throw failed(id, dead);
    if (job === undefined && result !== undefined) return result.text();
    if (notice !== undefined) throw endedWithout(id, notice);
  }
  const message = `there is no job or result with the id ${JSON.stringify(id)}. Workers store results only with the option keep. If they have it, the result has expired, or the job was removed or never added`;
  throw new ClientError('JOB_NOT_FOUND', message, { field: 'id' });
}

/** Yields the progress whenever it differs from the last value, until the job has ended. */
export function followProgress<Value>(
  deps: WaiterDeps,
  name: string,
  id: string,
  options: CallOptions,
  inTurn: (deadline: Deadline) => Promise<void>,
): AsyncGenerator<Value, undefined, undefined> {
  const stop = new AbortController();
  let hasReturned = false;
  async function* follow(): AsyncGenerator<Value, undefined, undefined> {
    checkCallOptions(options);
    const { signal, timeoutMs } = options;
    const deadline = new Deadline(deps, { signal: stop.signal, timeoutMs });
    const stopListening = signal && deps.aborts.listen(signal, () => stop.abort(signal.reason));
    let last: string | undefined;
    try {
      await inTurn(deadline);
      for await (const { job, progress } of looksAt(deps, name, checkId(id), deadline, true)) {
        if (job === undefined || progress === undefined || progress.text() === last) continue;
        last = progress.text();
        yield jsonOrText(last, deps.strictJson) as Value;
      }
    } catch (error) {
      if (!hasReturned) throw error;
    } finally {
      stopListening?.();
    }
    return undefined;
  }
  const values = follow();
  // A generator runs `return` and `throw` only after an open `next()`, which can wait for hours. `Readable.from` ends
  // it with `throw`.
  for (const method of ['return', 'throw'] as const) {
    const end = values[method].bind(values);
    values[method] = (value: Parameters<typeof end>[0]) => {
      hasReturned = true;
      stop.abort();
      return end(value);
    };
  }
  return values;
}

/**
 * Yields now and after each change. The last look has no job, or a dead letter. Goes on after an outage or a restore.
 */
async function* looksAt(
  deps: WaiterDeps,
  name: string,
  id: string,
  deadline: Deadline,
  withProgress: boolean,
): AsyncGenerator<Look, undefined, undefined> {
  let history = deps.history();
  let followed = id;
  let last: Look | undefined;
  let changedAt: number | undefined;
  for (;;) {
    try {
      const call = { deps, deadline, prefix: await queuePrefix(deps, name, deadline) };
      if (history !== deps.history()) {
        history = deps.history();
        followed = id;
        last = undefined;
        changedAt = undefined;
      }
      const look = await lookAt(
        call,
        followed,
        changedAt ?? (await currentRevision(call, followed)),
        last,
        withProgress,
      );
      const isGone = (look.job ?? look.dead ?? look.result ?? look.notice) === undefined;
      const successor = isGone ? await successorOfDropped(call, followed, look.revision) : undefined;
      if (history !== deps.history()) continue;
      if (successor !== undefined) {
        followed = successor;
        last = undefined;
        changedAt = look.revision;
        continue;
      }
      [last, changedAt] = [look, undefined];
      yield look;
      const { keys, job, dead, revision } = look;
      if (keys === undefined || job === undefined || dead !== undefined) return undefined;
      if (history !== deps.history()) continue;
      const others = [job.bytes > LARGE_JOB_BYTES ? keys.dead : [], withProgress ? keys.progress : []];
      const changed = await firstChange(call, [job.key, ...others.flat()], keys.dead, revision);
      // A slow reader of the progress skips to the latest.
      if (!withProgress) changedAt = changed;
    } catch (error) {
      if (deadline.signal?.aborted === true) throw deadline.error(false);
      if (deadline.leftMs === 0) throw last === undefined ? error : notEnded(id);
      if (needsNewRead(error) || needsNewKeys(error, deps, history)) changedAt = undefined;
      else if (isTransient(error)) await pause(deps, Math.min(RETRY_MS, deadline.leftMs ?? RETRY_MS), deadline.signal);
      else throw error;
    }
  }
}

async function lookAt(
  call: QueueCall<WaiterDeps>,
  id: string,
  revision: number,
  last: Look | undefined,
  withProgress: boolean,
): Promise<Look> {
  const { deps, prefix, deadline } = call;
  const { keys } = await findJob(call, id, revision);
  const get = async (key: string | undefined): Promise<KeyValue | undefined> =>
    key === undefined ? undefined : deps.kv.get(key, { revision, ...deadline.step() });
  // A count leaves out the value, but shares no request with other callers.
  const rereadBytesMax = withProgress ? TINY_JOB_BYTES : LARGE_JOB_BYTES;
  const known = last?.keys?.name === keys?.name ? last?.job : undefined;
  const getJob = async (): Promise<Look['job']> => {
    if (keys === undefined || known === undefined || known.bytes <= rereadBytesMax) {
      const row = (await get(keys?.job)) ?? (await get(keys?.parked));
      return row && { key: row.keyText(), bytes: row.value.length };
    }
    const range = { prefix, start: known.key, end: `${known.key}\0`, revision };
    return (await deps.kv.count({ ...range, ...deadline.step() })) === 0 ? undefined : known;
  };
  const [job, dead, result, progress] = await Promise.all([
    getJob(),
    get(keys?.dead),
    get(withProgress ? undefined : resultOf(prefix, id)),
    get(withProgress ? keys?.progress : undefined),
  ]);
  // The last job with this id may have left its result: beside a job that fills a request, or in old stored data.
  const ifNew = (row: KeyValue | undefined) => (row && row.modRevision > (last?.revision ?? 0) ? row : undefined);
  const isGone = (job ?? dead ?? ifNew(result)) === undefined;
  const notice = isGone && !withProgress ? await get(noticeOf(prefix, id)) : undefined;
  return { revision, keys, job, dead, progress, result: ifNew(result), notice: ifNew(notice) };
}

/** Any small key that exists tells the current revision. Unlike lists, the reads of many callers share requests. */
async function currentRevision(call: QueueCall<WaiterDeps>, id: string): Promise<number> {
  const { deps, prefix, deadline } = call;
  const { order, mark } = keysOf(prefix, id);
  const keys = order === undefined ? [pointerOf(prefix, id)] : [order, mark];
  const rows = await Promise.all(keys.map((key) => deps.kv.get(key, deadline.step())));
  return rows.find(Boolean)?.revision ?? revisionOf(call);
}

/**
 * The revision of the first change to one of the keys. Undefined if the key `dead` was found, or the call's time is
 * over.
 */
async function firstChange(
  { deps, deadline }: QueueCall<WaiterDeps>,
  keys: readonly string[],
  dead: string,
  revision: number,
): Promise<number | undefined> {
  const stop = new AbortController();
  const stopListening = deadline.signal && deps.aborts.listen(deadline.signal, () => stop.abort());
  // The watches stay open: thousands of callers that began together would all open theirs again at once.
  const lookLater = (): Scheduled =>
    deps.clock.schedule(Math.min(LOOK_EVERY_MS, deadline.leftMs ?? LOOK_EVERY_MS), () => {
      if (deadline.leftMs === 0) return stop.abort();
      timer = lookLater();
      // The next full look meets any lasting error again, and throws it.
      void deps.kv.get(dead, { signal: stop.signal }).then(
        (letter) => letter && stop.abort(),
        (error: unknown) => isTransient(error) || stop.abort(),
      );
    });
  let timer = lookLater();
  try {
    return await Promise.race(keys.map((key) => deps.nextChange(key, revision, stop.signal)));
  } catch (error) {
    if (!stop.signal.aborted || deadline.signal?.aborted === true) throw error;
    return undefined;
  } finally {
    timer.cancel();
    stopListening?.();
    stop.abort();
  }
}

function failed(id: string, dead: KeyValue): ClientError {
  const { error = 'its dead letter has no reason', stack } = letterOf(dead.text()) ?? {};
  const cause = Object.assign(new Error(error), { stack: stack ?? `Error: ${error}` });
  return new ClientError('JOB_FAILED', `job ${id} failed: ${error}`, {}, cause);
}

export function endedWithout(id: string, notice: KeyValue): ClientError {
  const { code, message }: Partial<Record<string, unknown>> = Object(jsonOrText(notice.text()));
  if (code === 'JOB_CANCELLED') return new ClientError(code, `job ${id} was cancelled while it ran`);
  return new ClientError('RESULT_DROPPED', `${String(message)}. Do not add job ${id} again`);
}

function notEnded(id: string): ClientError {
  const message = `the end of job ${id} was not seen in time; this does not remove the job. Wait again, or check that a worker is running`;
  return new ClientError('TIMEOUT', message);
}
