/**
 * `Job`, the object that a handler gets, and the ways to end its attempt: `done` (ack), `retry` (nack), `postpone` and
 * `bury` (to the dead letters). This file decides which keys each of them writes, and `endings.ts` sends the writes.
 */
import { requestBytesMax } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import { checkOptions } from '../../../base/call-options-check.js';
import { ClientError } from '../../../base/errors.js';
import { nextTurn } from '../../../base/next-turn.js';
import type { Duration } from '../../../base/quantity.js';
import { hideFromTraces, traceMethods } from '../../../base/spans.js';
import { type CallOptions, checkCallOptions, durationMs } from '../../../kv/call-options.js';
import { type RecipeDeps, wallMs } from '../../recipe.js';
import { Deadline } from '../helpers/deadline.js';
import type { Change, Hold } from './hold.js';
import type { Attempts } from './attempts.js';
import { dropped, jsonBytes } from '../formats/job-json.js';
import { Progress } from './progress.js';
import { reasonOf, shortReason, stackOf } from './reason.js';
import { WaitingCall } from '../helpers/waiting-call.js';

/** Options of a job's `retry`. */
export interface RetryOptions extends CallOptions {
  /** How long to wait before the next attempt. Zero or less: not at all. */
  readonly delay?: Duration | undefined;
  /** Why the job failed. The reason is stored with the dead letter, or for the time of the delay. */
  readonly error?: unknown;
}

export interface JobParts<T> {
  readonly deps: RecipeDeps;
  readonly attempts: Attempts;
  readonly hold: Hold;
  readonly value: T;
  /** False if the stored value is not JSON. `value` is then its text. */
  readonly isJson: boolean;
  /** The attempts of a job that has no `attempts` option of its own. */
  readonly attemptsMax: number;
  /** How long the job's worker stores results, if it stores them. */
  readonly keepMs: number | undefined;
  readonly report: (error: unknown, job: Job) => void;
}

const retryNames: ReadonlySet<string> = new Set(['delay', 'error', 'signal', 'timeoutMs']);
const NO_REASON = 'the worker called retry() without giving a reason';
/** The rest of a transaction is room for the keys. */
const LETTER_BYTES_MAX = requestBytesMax - 512 * 1024;
/**
 * The letter of a job in a group always has the value, so that the group can go on. A character takes up to six bytes.
 */
const GROUP_REASON_CHARS_MAX = 100_000;
export const RESULT_BYTES_MAX = 1024 * 1024;
/**
 * A notice without room takes its space from the workers' reserve, so it lasts only this long. Callers that wait read
 * the notice at the revision of the ending.
 */
const SHORT_NOTICE_MS = 5_000;
const NOTICE_CHARS_MAX = 300;
const DONE_BY_HAND = 'the job is done, but its result was not stored: its handler has called job.done()';

/** A job that this program is working on. */
export class Job<T = unknown> {
  /** The id that `add` returned. It is the same in every attempt. */
  readonly id: string;
  /** What was passed to `add`. Its type is not checked. */
  readonly value: T;
  /** The `group` that `add` was given, if any. */
  readonly group: string | undefined;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  readonly #parts: JobParts<T>;

  constructor(parts: JobParts<T>, attempt = parts.hold.attempt) {
    this.id = parts.hold.keys.id;
    this.value = parts.value;
    this.group = parts.hold.keys.group;
    this.attempt = attempt;
    this.#parts = parts;
  }

  static {
    traceMethods(Job.prototype, 'job.', (job) => job.#parts.deps, ['done', 'retry', 'postpone', 'bury']);
    hideFromTraces(Job.prototype, 'progress');
  }

  /** The value as the JSON text that was stored. */
  get json(): string {
    return this.#parts.hold.row.text();
  }

  /**
   * Aborts when this worker no longer holds the job, at its `timeLimit`, or with JOB_CANCELLED if the job was
   * cancelled. If the cluster is unreachable for too long, the signal aborts before another worker can take the job.
   */
  get signal(): AbortSignal {
    return this.#parts.hold.signal;
  }

  /**
   * Tells how far this attempt is, as JSON of up to 16 KiB. Call it as often as you like: only the latest value is
   * stored, up to four times a second. It never fails; the first value that cannot be stored is reported to `onError`.
   * Resolves after one turn of the event loop, without waiting for the write. Await it in a loop that only computes, so
   * that the progress is sent and the worker keeps its job.
   *
   * `Result` lets the promise also stand where a program expects `void`.
   */
  progress<Result extends void | object = Promise<void>>(value: unknown): Promise<void> & Result;
  /** Lets a mock of this method return a promise or nothing. Calls use the first signature. */
  // A mock's parameter gets its type only if both signatures have the same type parameter.
  // oxlint-disable-next-line typescript/no-explicit-any -- a mock may return `void` or a promise; only `any` is both
  progress<_Result extends void | object = Promise<void>>(value: unknown): any;
  progress(value: unknown): Promise<void> {
    const { deps, hold, report } = this.#parts;
    if (hold.isEnding || hold.isOver) return nextTurn(deps.clock);
    hold.progress ??= new Progress(deps, hold.keys.progress, hold.claim.shared.lease, (error) => report(error, this));
    hold.progress.set(value);
    return nextTurn(deps.clock);
  }

  /**
   * Deletes the finished job, without a result. Rejects with CONDITION_FAILED if another worker has taken it in the
   * meantime. In an outage, this and the other ways to end a job are repeated as long as the worker holds the job;
   * `signal` and `timeoutMs` only end the caller's wait. For a cancelled job, all these methods only let its group go
   * on.
   */
  async done(options: CallOptions = {}): Promise<void> {
    checkCallOptions(options);
    const [parts, change] = [this.#parts, finishing(this.#parts)];
    const { keepMs } = parts;
    await this.#end(keepMs === undefined ? change : () => withoutResult(parts, change, keepMs, DONE_BY_HAND), options);
  }

  /**
   * Returns the job to the queue, or makes it a dead letter if this was the last attempt. If `replace` has added a
   * second job for it, and the second job exists or has run, the first job is deleted instead.
   */
  async retry(options: RetryOptions = {}): Promise<void> {
    checkOptions(options, retryNames);
    const { delay = 0, error = NO_REASON } = options;
    const delayMs = durationMs('delay', delay, 0);
    await this.#end(() => failing(this.#parts, error, () => delayMs), options);
  }

  /**
   * Returns the job to the queue after a delay. Later jobs pass it meanwhile, unless they are of its group. After the
   * delay, the job has its old place again. It keeps its id, and its attempts start again. A replaced job is deleted
   * instead, as in `retry`.
   */
  async postpone(delay: Duration, options: CallOptions = {}): Promise<void> {
    checkCallOptions(options);
    const { hold } = this.#parts;
    const { sets, deletes } = freeing(hold, durationMs('delay', delay, 0));
    await this.#end({ sets, deletes: [...deletes, hold.keys.tries, hold.keys.uncounted] }, options);
  }

  /**
   * Makes the job a dead letter, without further attempts. Text is stored as it is, unless there is no room, or in a
   * group above 100,000 characters. A replaced job is deleted instead, as in `retry`.
   */
  async bury(error: unknown, options: CallOptions = {}): Promise<void> {
    checkCallOptions(options);
    const charsMax = this.group === undefined ? undefined : GROUP_REASON_CHARS_MAX;
    const reason = typeof error === 'string' ? error.slice(0, charsMax) : reasonOf(error);
    await this.#end(() => burying(this.#parts, reason, stackOf(error)), options);
  }

  #end(change: Parameters<Attempts['end']>[1], options: CallOptions): Promise<void> {
    const { deps, attempts, hold } = this.#parts;
    if (hold.overdue !== undefined) {
      throw new ClientError('CONDITION_FAILED', `this attempt has already failed: ${hold.overdue.message}`);
    }
    const deadline = new Deadline(deps, options);
    if (deadline.signal?.aborted === true) throw deadline.error(false);
    const call = new WaitingCall<void>(deps, deadline);
    call.isWriting = true;
    return call.follow(deps.closer.finish(() => attempts.end(hold, change)));
  }
}

export function finishing({ hold: { keys, own, hasRecord } }: JobParts<unknown>): Change {
  const deletes = [keys.pointer, own === null ? undefined : keys.options, hasRecord ? keys.uncounted : undefined];
  return { deletes, deletesJob: true, isSuccess: true };
}

/**
 * The change that finishes a job and stores its result.
 * @param tell gets the error if the result is not stored, or only in part
 */
export function keeping(
  parts: JobParts<unknown>,
  value: unknown,
  ttl: number,
  tell: (error: ClientError) => void,
): Change | (() => Promise<Change>) {
  const drop = (change: Change, cause: unknown): Promise<Change> => {
    const error = dropped('result', cause);
    tell(error);
    return withoutResult(parts, change, ttl, error.message);
  };
  const onLoss = (loss: ClientError): void => tell(dropped('result', loss, true));
  try {
    const { strictJson } = parts.deps;
    const json = value === undefined ? new Uint8Array(0) : jsonBytes(value, strictJson, RESULT_BYTES_MAX, onLoss);
    return { ...finishing(parts), result: { json, ttl, drop } };
  } catch (error) {
    return () => drop(finishing(parts), error);
  }
}

/**
 * Leaves a notice, so that a caller does not take the job for a job that never ran. Without room, the notice lasts a
 * short time.
 */
async function withoutResult(parts: JobParts<unknown>, change: Change, ttl: number, why: string): Promise<Change> {
  const { keys } = parts.hold;
  const value = JSON.stringify({ code: 'RESULT_DROPPED', message: why.slice(0, NOTICE_CHARS_MAX) });
  const room = await takeRoom(parts, value, 'detail');
  const notice = { key: keys.notice, value, ttl: room === undefined ? Math.min(ttl, SHORT_NOTICE_MS) : ttl };
  // The last job with this id may have left its result: beside a job that fills a request, or in old stored data.
  const deletes = [...change.deletes, keys.result, room];
  return { ...change, result: undefined, sets: [{ ...notice, isOptional: true }], deletes };
}

/** @param delayOf gets the job's own backoff */
export async function failing(
  parts: JobParts<unknown>,
  error: unknown,
  delayOf: (backoffMs?: number) => number,
): Promise<Change> {
  const { attempts, hold, attemptsMax } = parts;
  const own = await attempts.ownOptions(hold);
  const delayMs = delayOf(own.backoff);
  if (hold.attempt >= (own.attempts ?? attemptsMax)) return burying(parts, reasonOf(error), stackOf(error));
  const hasNote = delayMs > 0 && error !== NO_REASON;
  const note = hasNote ? `{${failureFields(parts, reasonOf(error), stackOf(error))}}` : '';
  const room = hasNote ? await takeRoom(parts, note, 'detail') : undefined;
  const { sets, deletes } = freeing(hold, delayMs, room === undefined ? '' : note);
  // Without the record, the job has the same attempts, but this one counts as a crash.
  return { sets: [...sets, { ...hold.record('failed'), isOptional: true }], deletes: [...deletes, room] };
}

function freeing({ keys }: Hold, ttl: number, note = ''): Required<Pick<Change, 'sets' | 'deletes'>> {
  if (ttl === 0) return { sets: [], deletes: [keys.mark] };
  return { sets: [{ key: keys.mark, value: note, ttl }], deletes: [] };
}

/**
 * Without room, the letter loses its stack first, then the end of its reason. The letter is still up to 90 bytes larger
 * than its job, so millions of letters can use up the reserve of a full disk.
 */
async function burying(parts: JobParts<unknown>, reason: string, stack: string | undefined): Promise<Change> {
  if (stack !== undefined) {
    const fields = failureFields(parts, reason, stack);
    const room = await takeRoom(parts, fields, 'detail');
    if (room !== undefined) return letterChange(parts, fields, room);
  }
  const short = shortReason(reason);
  const room = short === reason ? undefined : await takeRoom(parts, JSON.stringify(reason), 'reason');
  return letterChange(parts, failureFields(parts, room === undefined ? short : reason), room);
}

/**
 * Errors must not use up the reserve of workers ("Full nodes" in `README.md`). So an ordinary write first takes the
 * room for their text. Resolves with the key of that write, which the ending must delete, or with undefined if the
 * write is refused. A reason is written by a transaction, which with a lease may exceed a quota by 1 %, and at least by
 * 64 KiB.
 */
function takeRoom(
  { deps: { kv }, hold }: JobParts<unknown>,
  text: string,
  kind: 'reason' | 'detail',
): Promise<string | undefined> {
  const { prefix, lease } = hold.claim.shared;
  const key = queueKey(prefix, 'look', hold.keys.name);
  const write = async (): Promise<unknown> =>
    kind === 'reason' ? kv.txn().set(key, text, { lease }).commit() : kv.set(key, text, { lease });
  // The ending meets any other error again, and handles it.
  return write().then(
    () => key,
    (error: unknown) => (error instanceof ClientError && error.code === 'NO_SPACE' ? undefined : key),
  );
}

function failureFields({ deps }: JobParts<unknown>, error: string, stack?: string): string {
  return JSON.stringify({ error, time: wallMs(deps), stack }).slice(1, -1);
}

function letterChange({ hold, isJson }: JobParts<unknown>, rest: string, room?: string): Change {
  const { mark, tries, uncounted, dead, oversized, order, batch, group } = hold.keys;
  // The letter is made from the stored text, because the handler may have changed the job's `value`.
  const letter = `{"value":${isJson ? hold.row.text() : JSON.stringify(hold.row.text())},${rest}}`;
  if (toBytes('value', letter).length <= LETTER_BYTES_MAX || group !== undefined) {
    return { sets: [{ key: dead, value: letter }], deletes: [uncounted, room], deletesJob: true };
  }
  // See "The largest jobs" in `README.md`.
  const flags = [mark, oversized].map((key) => ({ key, value: '' }));
  return {
    sets: [{ key: dead, value: `{${rest}}` }, ...flags],
    deletes: [tries, uncounted, room, batch === undefined ? order : undefined],
  };
}
