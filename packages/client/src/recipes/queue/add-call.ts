/**
 * The state of one call of `add` or `addMany`: its promise, and which of its jobs are stored so far.
 *
 * `adder.ts` batches the jobs of many calls into shared requests, but each caller has its own signal and time limit,
 * and its own `Kv` that may be closed. So a call fails alone, and a shared request is cancelled only when all its calls
 * have given up.
 */
import type { Closer } from '../../base/closer.js';
import type { Scheduled } from '../../base/deps.js';
import { ClientError, partlyDone } from '../../base/errors.js';
import { Deadline } from './deadline.js';
import type { JobSettings, NewJob } from './new-job.js';
import type { ProducerDeps } from './queue-prefix.js';

/** A request with the same time limit fails first, because its error also says why. */
const GRACE_MS = 10;

export class AddCall {
  readonly jobs: readonly NewJob[];
  readonly settings: JobSettings;
  /** Resolves with the ids. */
  readonly result: Promise<string[]>;
  /** Whether a transaction with one of its jobs is unanswered. */
  isWriting = false;
  /** Once it is, no more of its jobs are sent. */
  isOver = false;
  readonly #deadline: Deadline;
  /** Of the jobs that are stored so far. */
  readonly #ids: string[] = [];
  readonly #duplicates: string[] = [];
  readonly #timer: Scheduled | undefined;
  readonly #stopListening: (() => void) | undefined;
  readonly #stopClosing: (() => void) | undefined;
  #settle: { resolve(ids: string[]): void; reject(error: unknown): void } | undefined;
  #onFailure: (() => void) | undefined;

  constructor(
    { clock, aborts }: ProducerDeps,
    jobs: readonly NewJob[],
    settings: JobSettings,
    deadline: Deadline,
    closer?: Closer,
  ) {
    this.jobs = jobs;
    this.settings = settings;
    this.#deadline = deadline;
    this.result = new Promise((resolve, reject) => (this.#settle = { resolve, reject }));
    const { leftMs, signal } = deadline;
    const giveUp = (): void => this.fail(deadline.error(this.isWriting));
    this.#timer = leftMs === undefined ? undefined : clock.schedule(leftMs + GRACE_MS, giveUp);
    this.#stopListening = signal && aborts.listen(signal, giveUp);
    if (!this.isOver)
      this.#stopClosing = closer?.onClose(() => this.fail(closer.error({ mayHaveHappened: this.isWriting })));
  }

  /** For requests that end when the last of these calls has given up. All of them or none must have a time limit. */
  static sharedDeadline(deps: ProducerDeps, calls: readonly AddCall[]): Deadline {
    const isTimed = calls.some((call) => call.#timer !== undefined);
    const timeoutMs = isTimed ? calls.reduce((ms, call) => Math.max(ms, call.#deadline.leftMs ?? 0), 1) : undefined;
    if (calls.every((call) => (call.#deadline.signal ?? call.#stopClosing) === undefined))
      return new Deadline(deps, { timeoutMs });
    const stop = new AbortController();
    let open = calls.length;
    const onFailure = (): void => {
      open -= 1;
      if (open === 0) stop.abort();
    };
    for (const call of calls) call.#onFailure = onFailure;
    return new Deadline(deps, { timeoutMs, signal: stop.signal });
  }

  get hasStored(): boolean {
    return this.#ids.length > 0;
  }

  /** Its jobs that are not stored yet. */
  get rest(): readonly NewJob[] {
    return this.jobs.slice(this.#ids.length);
  }

  /** Reports the next of its jobs. */
  stored(id: string, isDuplicate: boolean): void {
    if (isDuplicate) this.#duplicates.push(id);
    if (this.#ids.push(id) < this.jobs.length || this.isOver) return;
    this.#end();
    try {
      for (const duplicate of this.#duplicates) this.settings.onDuplicate?.(duplicate);
      this.#settle?.resolve(this.#ids);
    } catch (error) {
      this.#settle?.reject(error);
    }
  }

  /** Does nothing if the call is over. */
  fail(error: unknown): void {
    if (this.isOver) return;
    this.#end();
    const { length } = this.#ids;
    const isPartial = length > 0 && error instanceof ClientError;
    this.#settle?.reject(
      isPartial ? partlyDone(error, `the first ${length} jobs were added; add the others again`) : error,
    );
    this.#onFailure?.();
  }

  #end(): void {
    this.isOver = true;
    this.#timer?.cancel();
    this.#stopListening?.();
    this.#stopClosing?.();
  }
}
