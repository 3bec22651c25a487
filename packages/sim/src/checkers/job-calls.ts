/** Compares what the callers of `add`, `clear`, `remove` and `result` were told with what has become of the jobs. */
import { escapeName, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Violate } from '../run-report.js';
import type { JobHistory, StoredJob } from './job-history.js';

/** What an attempt reports as its progress, and returns. */
export interface JobRun {
  readonly id: string;
  readonly value: number;
  readonly attempt: number;
  readonly worker: string;
}

/** A call of `result` that began after the job with this value was accepted. */
export interface Wait {
  readonly id: string;
  readonly value: number;
  /** The ids in the progress that it saw first. */
  readonly progressOf: string[];
  /** The result as JSON, or the code of the error. */
  outcome?: string;
}

/** A call of `remove` with `force`. */
export interface Removal {
  readonly id: string;
  /** A revision from before the call. */
  readonly after: number;
  /** The last value when the call had ended. */
  lastValue: number;
}

/** The result of a job with such a value cannot be stored, unless the job was added with an id. */
const DROPPED_EVERY = 3;

export function dropsResult(history: JobHistory, value: number): boolean {
  return value % DROPPED_EVERY === 1 && !history.givenIds.has(value);
}

/** Jobs get rising values, so the last value also tells which calls had begun at a moment. */
export class JobCalls {
  lastValue = 0;
  readonly runs: JobRun[] = [];
  readonly waits: Wait[] = [];
  readonly removals: Removal[] = [];
  /** For each value, the highest one that it may replace. */
  readonly mayReplace = new Map<number, number>();
  /** Values whose caller added the next one without waiting. That one must win. */
  readonly outdated = new Set<number>();
  /** The sum of what `clear` has returned. */
  cleared = 0;
  /** A `clear` that has failed may have deleted jobs up to this value. */
  maybeCleared = -1;

  /** For a queue that is empty, except for dead letters. */
  check(history: JobHistory, violate: Violate): void {
    const { jobs } = history;
    for (const job of jobs) this.#checkEnd(history, job, violate);
    for (const { id, value, outcome, progressOf } of this.waits) {
      const own = jobs.find((job) => job.value === value && job.id === id);
      const answering = jobsFor(history, id, own?.addedAt ?? 0);
      const possible = answering.flatMap(outcomesOf);
      const foreign = progressOf.find((other) => !answering.some((job) => job.id === other));
      if (foreign !== undefined) violate('results', `job ${id} has the progress of ${foreign}`);
      if (own === undefined) violate('replacements run', `job ${value} was accepted as ${id}, and never stored`);
      else if (!possible.includes(outcome ?? ''))
        violate('results', `the wait for job ${value} as ${id} got ${outcome}; possible: ${possible.join(', ')}`);
    }
    const cleared = jobs.filter(({ isCleared }) => isCleared);
    const byClear = cleared.filter(
      (job) => !job.isDropped && job.value > this.maybeCleared && !this.#mayBeRemoved(history, job),
    );
    if (this.cleared > cleared.length || this.cleared < byClear.length)
      violate('no job lost', `${cleared.length} jobs were deleted, but clear() has reported ${this.cleared}`);
  }

  /** `remove` also deletes the jobs that replace the one with its id. */
  #mayBeRemoved(history: JobHistory, { id, value, endedAt = 0 }: StoredJob): boolean {
    return this.removals.some(
      (call) => history.areRelated(escapeName(call.id), id) && endedAt > call.after && value <= call.lastValue,
    );
  }

  #checkEnd(history: JobHistory, job: StoredJob, violate: Violate): void {
    const { id, value, result, replacedBy } = job;
    if (job.isCancelled && !this.#mayBeRemoved(history, job))
      violate('held jobs stay', `job ${value} was cancelled without a call`);
    const isEarlier = (other: number): boolean =>
      value > (this.mayReplace.get(other) ?? value) || (other === value - 1 && this.outdated.has(other));
    if (replacedBy !== undefined && isEarlier(replacedBy))
      violate('replacements run', `job ${value} was replaced by the earlier job ${replacedBy}`);
    if (result === undefined) return;
    const runs = this.runs.filter((run) => run.id === unescapeName(id) && run.value === value);
    const last = Math.max(...runs.map(({ attempt }) => attempt));
    const resultOf = (run: JobRun): string => (dropsResult(history, value) ? 'RESULT_DROPPED' : JSON.stringify(run));
    if (!runs.some((run) => run.attempt === last && resultOf(run) === result))
      violate('results', `job ${value} has ended in attempt ${last}, but has the result ${result}`);
  }
}

/** Whose outcome a caller may get. Other ids only count once a job of this id was dropped, or a call has replaced it. */
function jobsFor(history: JobHistory, id: string, addedAt: number): StoredJob[] {
  const related = history.jobs.filter((job) => job.addedAt >= addedAt && history.areRelated(job.id, id));
  const isPassedOn = related.some((job) => (job.id === id ? job.isDropped : history.givenIds.get(job.value) === id));
  return isPassedOn ? related : related.filter((job) => job.id === id);
}

function outcomesOf({ result, hasFailed, isCleared, isCancelled }: StoredJob): string[] {
  const codes = [hasFailed && 'JOB_FAILED', isCleared && 'JOB_NOT_FOUND', isCancelled && 'JOB_CANCELLED'];
  return [result, ...codes].filter((outcome) => typeof outcome === 'string');
}
