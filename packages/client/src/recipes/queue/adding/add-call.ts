/** The state of one call of `add` or `addMany`, whose jobs `adder.ts` batches with others: which are stored so far. */
import type { Closer } from '../../../base/closer.js';
import { ClientError, partlyDone } from '../../../base/errors.js';
import type { RecipeDeps } from '../../recipe.js';
import type { Deadline } from '../helpers/deadline.js';
import type { JobSettings, NewJob } from './new-job.js';
import { WaitingCall } from '../helpers/waiting-call.js';

/** Its result is the ids. */
export class AddCall extends WaitingCall<string[]> {
  readonly jobs: readonly NewJob[];
  readonly settings: JobSettings;
  /** Resolves when its batch has ended. Undefined until that begins. */
  batch: Promise<void> | undefined;
  /** Of the jobs that are stored so far. */
  readonly #ids: string[] = [];
  readonly #duplicates: string[] = [];

  constructor(deps: RecipeDeps, jobs: readonly NewJob[], settings: JobSettings, deadline: Deadline, closer?: Closer) {
    super(deps, deadline, closer);
    this.jobs = jobs;
    this.settings = settings;
  }

  get hasStored(): boolean {
    return this.#ids.length > 0;
  }

  /** Its jobs that are not stored yet. */
  get rest(): readonly NewJob[] {
    return this.jobs.slice(this.#ids.length);
  }

  /** A call that has given up may still be written, because its batch goes on for the other calls. */
  untilEnded(): Promise<unknown> {
    return this.result.catch(() => this.batch);
  }

  /** Reports the next of its jobs. */
  stored(id: string, isDuplicate: boolean): void {
    if (isDuplicate) this.#duplicates.push(id);
    if (this.#ids.push(id) < this.jobs.length || this.isOver) return;
    try {
      for (const duplicate of this.#duplicates) this.settings.onDuplicate?.(duplicate);
      this.succeed(this.#ids);
    } catch (error) {
      super.fail(error);
    }
  }

  override fail(error: unknown): void {
    // With an aborted signal, the base class calls this before the fields exist.
    const length = #ids in this ? this.#ids.length : 0;
    const isPartial = length > 0 && error instanceof ClientError;
    super.fail(isPartial ? partlyDone(error, `the first ${length} jobs were added; add the others again`) : error);
  }
}
