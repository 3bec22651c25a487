/** Stores a replica's time marks: rarely while it applies writes, and never while it is idle. */
import { isDiskFull } from '../../env/disk.js';
import type { ReplicaDeps } from '../replica-deps.js';
import type { TimeMarks } from './time-marks.js';

/** A crash loses the marks of this time, unless the log still has their entries. */
export const SAVE_MARKS_MS = 30_000;

type Deps = Pick<ReplicaDeps, 'clock' | 'log' | 'fail' | 'store'>;

/** One per replica. */
export class MarkSaver {
  /** Never rejects. */
  #saving: Promise<void> | undefined;
  #savedMs: number;
  readonly #marks: TimeMarks;
  readonly #deps: Deps;

  constructor(marks: TimeMarks, deps: Deps) {
    this.#marks = marks;
    this.#deps = deps;
    this.#savedMs = deps.clock.nowMs();
  }

  tick(): void {
    const { unsaved } = this.#marks;
    if (unsaved === 'nothing' || this.#saving !== undefined) return;
    if (unsaved === 'added' || this.#deps.clock.nowMs() - this.#savedMs >= SAVE_MARKS_MS) this.#begin();
  }

  async close(): Promise<void> {
    await this.#saving;
    if (this.#marks.unsaved !== 'nothing') this.#begin();
    await this.#saving;
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await this.#saving;
  }

  #begin(): void {
    const { clock, log, fail, store } = this.#deps;
    this.#marks.unsaved = 'nothing';
    this.#savedMs = clock.nowMs();
    this.#saving = store
      .saveTimeMarks(this.#marks.all())
      .catch((error: unknown) => {
        if (!isDiskFull(error)) return fail(error);
        this.#marks.unsaved = 'applied';
        log.debug('the disk is too full to store the times of revisions');
      })
      .finally(() => (this.#saving = undefined));
  }
}
