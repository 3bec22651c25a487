/**
 * The second queue of a run. Its workers keep results and share a rate, while callers replace, clear, cancel and wait for
 * jobs. It is nested in the first queue, so the same rights cover it.
 */
import type { Job, Kv, Queue } from '@kvorum/client';
import { isDropped } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { CancelledJobs } from '../checkers/cancelled-jobs.js';
import { dropsResult, JobCalls, type JobRun, type Removal, type Wait } from '../checkers/job-calls.js';
import { JobHistory, RATE, TICK } from '../checkers/job-history.js';
import type { Violate } from '../run-report.js';
import { codeOf } from '../words.js';
import { chance, exponential, pick } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { producerRules, QUEUE_PREFIX, type QueueProgram, queueRules } from './queue-program.js';

const PREFIX = `${QUEUE_PREFIX}second/`;
const TICK_MS = 1_000;
const JOB_MS = 200;
const CLEAR_SHARE = 0.2;
const CANCEL_SHARE = 0.15;
const FAIL_SHARE = 0.25;

export function resultQueueOf(kv: Kv, rules = producerRules): Queue<number, JobRun> {
  return kv.queue('{q}/second', rules);
}

export class ResultQueue {
  readonly history: JobHistory;
  readonly cancels: CancelledJobs;
  readonly #calls = new JobCalls();
  readonly #stop = new AbortController();
  readonly #counts: Tally;
  readonly #violate: Violate;

  constructor(counts: Tally, violate: Violate) {
    this.history = new JobHistory(PREFIX, violate);
    this.cancels = new CancelledJobs(PREFIX, violate);
    this.#counts = counts;
    this.#violate = violate;
  }

  get openWait(): Wait | undefined {
    return this.#calls.waits.find(({ outcome }) => outcome === undefined);
  }

  repeat(kv: Kv): Promise<void> {
    return resultQueueOf(kv).repeat('tick', TICK, { every: TICK_MS, overlap: 'skip' });
  }

  work(program: QueueProgram, kv: Kv): Promise<void> {
    return resultQueueOf(kv, queueRules).work((job) => this.#attempt(program, job), {
      concurrency: pick(program.host.random, [1, 2, 4]),
      keep: '1h',
      rate: RATE,
      signal: this.#stop.signal,
      onError: (error, job) =>
        (job && dropsResult(this.history, Number(job.value)) && isDropped(error)) || program.failed(error),
    });
  }

  async keepCalling(program: QueueProgram, everyMs: number): Promise<void> {
    const { random } = program.host;
    for (; !program.isCalm; await program.sleep(exponential(random, everyMs))) {
      if (chance(random, CLEAR_SHARE)) await this.#clear(program);
      else if (chance(random, CANCEL_SHARE)) await this.#cancel(program);
      else await program.call((_, kv) => this.#add(program, resultQueueOf(kv, program.rules)));
    }
  }

  /** Call this when the queue is empty, and all waits have ended. */
  finish(): void {
    const { jobs, fullWindows } = this.history;
    this.#stop.abort();
    this.history.endRevision();
    this.#calls.check(this.history, this.#violate);
    this.#counts.add('waits for results checked', this.#calls.waits.length);
    this.#counts.add('jobs replaced', jobs.filter(({ replacedBy }) => replacedBy !== undefined).length);
    this.#counts.add('replaced jobs dropped', jobs.filter(({ isDropped }) => isDropped).length);
    this.#counts.add('replaced jobs taken after a crash', jobs.filter(({ takenDespite }) => takenDespite).length);
    for (const code of ['JOB_CANCELLED', 'RESULT_DROPPED'])
      this.#counts.add(`waits told ${code}`, this.#calls.waits.filter(({ outcome }) => outcome === code).length);
    this.#counts.add('jobs cleared', this.#calls.cleared);
    this.#counts.add('full windows of a rate', fullWindows);
  }

  async #attempt(program: QueueProgram, job: Job<number>): Promise<JobRun> {
    const { name, random } = program.host;
    const run = { id: job.id, value: job.value, attempt: job.attempt, worker: name };
    this.#calls.runs.push(run);
    const result = dropsResult(this.history, job.value) ? withCycle(run) : run;
    if (program.isCalm) return result;
    if (chance(random, 0.5)) void job.progress(run);
    await program.sleep(exponential(random, JOB_MS));
    await program.sometimesHang(job, this.cancels);
    if (chance(random, FAIL_SHARE)) await (chance(random, 0.5) ? job.bury('it failed') : job.retry({ delay: 700 }));
    return result;
  }

  async #cancel(program: QueueProgram): Promise<void> {
    const { removals } = this.#calls;
    let removal: Removal | undefined;
    const onAsk = (id: string): void => {
      removal = { id, after: this.history.revision, lastValue: Number.POSITIVE_INFINITY };
      removals.push(removal);
    };
    await program.call((_, kv) => program.cancelAny(resultQueueOf(kv), onAsk));
    if (removal !== undefined) removal.lastValue = this.#calls.lastValue;
  }

  async #clear(program: QueueProgram): Promise<void> {
    const state = pick(program.host.random, ['waiting', 'waiting', 'delayed', 'dead'] as const);
    const count = await program.call((_, kv) => resultQueueOf(kv).clear(state));
    if (count === undefined) this.#calls.maybeCleared = this.#calls.lastValue;
    else this.#calls.cleared += count;
  }

  async #add(program: QueueProgram, queue: Queue<number, JobRun>): Promise<void> {
    const [calls, { random }] = [this.#calls, program.host];
    const given = chance(random, 0.8) ? pick(random, ['a', 'a', 'b', calls.waits.at(-1)?.id ?? 'b']) : undefined;
    const options = { delay: pick(random, [0, 0, 1_500]), ...(given !== undefined && { id: given, replace: true }) };
    const nextValue = (): number => {
      calls.lastValue += 1;
      if (given !== undefined) this.history.givenIds.set(calls.lastValue, given);
      return calls.lastValue;
    };
    if (chance(random, 0.2)) {
      calls.outdated.add(nextValue());
      void queue.add(calls.lastValue, options).catch(program.failed);
    }
    const value = nextValue();
    const id = await queue.add(value, options);
    calls.mayReplace.set(value, calls.lastValue);
    void this.#wait(queue, { id, value, progressOf: [] }, chance(random, 0.3));
    // Some calls come just as the delay ends.
    if (options.delay > 0 && chance(random, 0.5))
      void program
        .sleep(options.delay - (exponential(random, 200) % options.delay))
        .then(() => queue.runNow(id))
        .catch(program.failed);
    if (chance(random, 0.4) && (await queue.runNow(pick(random, [id, id, 'a'])))) this.#counts.add('jobs run now');
  }

  async #wait(queue: Queue<number, JobRun>, wait: Wait, withProgress: boolean): Promise<void> {
    const { id } = wait;
    this.#calls.waits.push(wait);
    try {
      for await (const run of withProgress ? queue.progress<JobRun>(id) : []) {
        wait.progressOf.push(run.id);
        this.#counts.add('progress of jobs seen');
      }
      wait.outcome = await queue.resultJson(id);
    } catch (error) {
      wait.outcome = codeOf(error) ?? String(error);
    }
  }
}

/** JSON cannot hold it. */
function withCycle(run: JobRun): JobRun {
  const copy = { ...run };
  return Object.assign(copy, { copy });
}
