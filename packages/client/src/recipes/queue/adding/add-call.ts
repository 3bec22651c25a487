/** The state of one call of `add` or `addMany`, whose jobs `adder.ts` batches with those of other calls. */
import type { Closer } from '../../../base/closer.js';
import { ClientError, partlyDone } from '../../../base/errors.js';
import type { RecipeDeps } from '../../recipe.js';
import type { Deadline } from '../helpers/deadline.js';
import type { JobSettings, NewJob } from './new-job.js';
import { WaitingCall } from '../helpers/waiting-call.js';

/** The call's result is the ids of its jobs. */
export class AddCall extends WaitingCall<string[]> {
  readonly jobs: readonly NewJob[];
  readonly settings: JobSettings;
  /** Resolves when the call's batch has ended. Undefined until the batch begins. */
  batch: Promise<void> | undefined;
  /** The ids of the jobs that are stored so far. */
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

  /** The call's jobs that are not stored yet. */
  get rest(): readonly NewJob[] {
    return this.jobs.slice(this.#ids.length);
  }

  /** A call that has given up may still be written, because its batch goes on for the other calls. */
  untilEnded(): Promise<unknown> {
    return this.result.catch(() => this.batch);
  }

  /** Records that the call's next job is stored, or is a duplicate. The last job resolves the call. */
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
