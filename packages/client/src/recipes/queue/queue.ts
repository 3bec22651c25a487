/**
 * `Queue`, the public class of a job queue with at-least-once delivery. Its methods check their arguments, and pass the
 * work to the other files of this folder.
 *
 * Start with `README.md` in this folder, which follows a job through those files.
 *
 * Longer than 400 lines because it has the reference text of each method.
 */
import { checkOptions } from '../../base/call-options-check.js';
import { Deferred } from '../../base/deferred.js';
import { invalidArgument } from '../../base/errors.js';
import { encodeJson } from '../../base/json-value.js';
import { hideFromTraces, traceMethods } from '../../base/spans.js';
import { type CallOptions, checkCallOptions } from '../../kv/call-options.js';
import type { Txn } from '../../kv/txn.js';
import { checkName, type RecipeDeps, wallMs } from '../recipe.js';
import { removeJob } from './adding/chains.js';
import { checkClearState, clearJobs, type ClearState } from './managing/clear.js';
import {
  type DeadLetter,
  type DeleteDeadLettersOptions,
  deletingLetters,
  listDeadLetters,
  retryAllLetters,
  retryLetter,
} from './managing/dead-letter.js';
import { Deadline } from './helpers/deadline.js';
import type { Job } from './running/job.js';
import { jsonBytes } from './formats/job-json.js';
import { pauseKey, repeatKey } from './formats/job-keys.js';
import { oldestWaitingMs } from './reading/backlog.js';
import {
  checkGroupOptions,
  checkListArguments,
  countJobs,
  getJob,
  type JobGroupOptions,
  type JobInfo,
  type JobListOptions,
  type JobPage,
  type JobState,
  listJobs,
  type QueueCounts,
} from './reading/job-lists.js';
import {
  type AddManyOptions,
  addNames,
  addOneNames,
  type AddOneOptions,
  type AddOptions,
  checkId,
  type JobOptions,
  type NewJob,
  settingsOf,
} from './adding/new-job.js';
import { type Parts, partsOf } from './queue-parts.js';
import { type QueueCall, withPrefix } from './formats/queue-prefix.js';
import { checkRate } from './taking/rate.js';
import {
  checkRepeatName,
  listRepeating,
  newRepeat,
  type RepeatingJob,
  type RepeatOptions,
  storeRepeat,
} from './repeating/repeating.js';
import { followProgress, waiterDeps, waitForResult } from './reading/results.js';
import { runJobNow } from './managing/run-now.js';
import type { Removal } from './managing/stored-jobs.js';
import { jsonOrText } from './formats/stored-values.js';
import { Taker } from './taking/taker.js';
import { Ticker } from './repeating/ticker.js';
import { tracedMethods } from './traced-methods.js';
import { WaitingCall } from './helpers/waiting-call.js';
import { type QueueOptions, type Rules, rulesOf, type TakeOptions, type WorkOptions } from './running/work-options.js';
import { Consumer } from './running/worker.js';

export type { QueueOptions, TakeOptions, WorkOptions };

/** The options of a queue's `remove`. */
export interface RemoveOptions extends CallOptions {
  /**
   * Also cancels a job that a worker holds. The job never runs again, and its id is free at once. Its `job.signal`
   * aborts within 5 s, or a third of the queue's `timeout` if that is shorter. Its group goes on when the handler has
   * ended.
   */
  readonly force?: boolean | undefined;
}

const removeNames: ReadonlySet<string> = new Set(['force', 'signal', 'timeoutMs']);

/**
 * Jobs with JSON values of the type `T`, and results of the type `Result`. Neither type is checked at runtime. Each job
 * runs at least once.
 */
export class Queue<T = unknown, Result = unknown> {
  readonly #deps: RecipeDeps;
  readonly #parse = <Value>(json: string): Value => jsonOrText(json, this.#deps.strictJson) as Value;
  readonly #name: string;
  readonly #rules: Rules;
  readonly #parts: Parts;
  /** The options that were given for this queue, and can be stored with its jobs. */
  readonly #own: JobOptions;

  /** Use {@link Kv.queue}. */
  constructor(deps: RecipeDeps, name: string, options: QueueOptions) {
    const rules = rulesOf(options);
    this.#deps = deps;
    this.#name = checkName(name);
    this.#parts = partsOf(deps, name, rules.timeoutMs);
    this.#rules = rules;
    this.#own = {
      attempts: options.attempts,
      backoff: typeof options.backoff === 'function' ? undefined : options.backoff,
    };
  }

  static {
    traceMethods(Queue.prototype, 'queue.', (queue) => queue.#deps, tracedMethods);
    hideFromTraces(Queue.prototype, 'work');
  }

  /**
   * Adds a job, and resolves with its id. The value is stored as JSON. Calls that are not awaited keep their order,
   * with two exceptions: calls with and without `timeoutMs` can overtake each other, and so can calls with and without
   * a `group`. Calls of `add` have no order with calls of `addTo`.
   */
  add(value: T, options?: AddOneOptions): Promise<string>;
  async add(value: T, options: AddOneOptions = {}, third?: unknown): Promise<string> {
    if (third !== undefined) {
      throw invalidArgument(
        'options',
        'add() takes a value and options, but no name; write add({ name, data }, options)',
      );
    }
    checkOptions(options, addOneNames);
    const [added = ''] = await this.#add([this.#newJob(value, options.id)], options);
    return added;
  }

  /**
   * Adds jobs in the order given, and resolves with their ids. If a value is invalid, no job is added. The call is not
   * atomic: after another error, the first jobs may have been added.
   */
  async addMany(values: readonly T[], options: AddManyOptions<T> = {}): Promise<string[]> {
    checkOptions(options, addNames);
    const { id } = options;
    if (!Array.isArray(values)) throw invalidArgument('values', 'addMany() needs an array; for one job, use add()');
    if (id !== undefined && typeof id !== 'function') {
      throw invalidArgument('id', 'the option id of addMany() must be a function that returns the id of each value');
    }
    const jobs = Array.from(values, (value: T) => this.#newJob(value, id && checkId(id(value))));
    return this.#add(jobs, options);
  }

  /**
   * Adds a job if the current branch of a transaction commits, and resolves with its id. The transaction's `results`
   * have no entry for it. The queue needs the keyspace of the transaction and, if that is sharded, its tag. Await this
   * call, or `commit()` rejects. The job gets its place now, or in a group at the commit, and its `delay` begins at the
   * commit. With an `id` or a `group`, the commit may be sent again, so await it before the next call on its keys. One
   * branch cannot add an id twice, nor a further job to a group whose first job has an `id`.
   * @example
   * const txn = kv.txn().json.set('orders/7', order);
   * await emails.addTo(txn, { to: order.email });
   * await txn.commit();
   */
  async addTo(txn: Txn, value: T, options: AddOptions = {}): Promise<string> {
    checkOptions(options, addNames);
    const job = this.#newJob(value, options.id);
    const deadline = new Deadline(this.#deps, options);
    const inTurn = (id: string): Promise<void> => this.#after(this.#parts.adder.ids.writesOf(id), deadline);
    const caller = { deadline, closer: this.#deps.view?.closer, inTurn };
    return this.#parts.txnAdder.add(txn, job, settingsOf(this.#withOwn(options)), caller);
  }

  /**
   * Creates or replaces a repeating job. While `work` runs anywhere, each tick adds one job, with the id `NAME@TIME`,
   * unless `overlap` skips it. Missed ticks become one job. The same schedule keeps its next tick, so call this at
   * every start.
   *
   * A node's clock decides when a tick is due. If a wrong clock has moved the next tick beyond the second one from now,
   * workers and this call pull the tick back, with the process warning `KVORUM_TICK_PULLED_BACK`.
   *
   * With `overlap: 'skip'`, give `work` a `timeLimit`, or one job that hangs stops the schedule.
   * @example
   * await reports.repeat('nightly', { days: 1 }, { cron: '30 2 * * *', timeZone: 'Europe/Berlin', overlap: 'skip' });
   */
  async repeat(name: string, value: T, options: RepeatOptions): Promise<void> {
    checkRepeatName(name);
    const repeat = newRepeat(encodeJson(value, this.#deps.strictJson), this.#withOwn(options), wallMs(this.#deps));
    const { signal, timeoutMs } = options;
    await this.#write({ signal, timeoutMs }, (call) => storeRepeat(call, name, repeat));
  }

  /** Lists the repeating jobs by name. */
  repeating(options: CallOptions = {}): Promise<RepeatingJob<T>[]> {
    return this.#call(options, listRepeating<T>);
  }

  /** Ends a repeating job. The jobs that it has added stay. False if no repeating job has this name. */
  async removeRepeating(name: string, options: CallOptions = {}): Promise<boolean> {
    checkRepeatName(name);
    const { deleted } = await this.#write(options, ({ deps, prefix, deadline }) =>
      deps.kv.delete(repeatKey(prefix, name), deadline.step()),
    );
    return deleted;
  }

  /**
   * Takes the next available job, waiting for one if necessary. This program holds the job until it calls `done()`,
   * `retry()` or `bury()`, or until it dies.
   */
  async take(options: TakeOptions = {}): Promise<Job<T> | undefined> {
    return (await new Consumer<T>(this.#deps, this.#parts.taker, this.#rules).take(options))?.job;
  }

  /**
   * Takes jobs and passes them to `run`. A job is done when `run` resolves, and tried again later when it rejects.
   * If taking a job is denied, the keyspace is a cache, or `run` expects a callback, this rejects once the running jobs
   * have ended.
   * @example
   * await kv.queue<Email>('emails').work(async ({ value }) => send(value), { signal });
   */
  async work(run: (job: Job<T>) => Result | PromiseLike<Result>, options: WorkOptions = {}): Promise<void> {
    const [deps, name, rules] = [this.#deps, this.#name, this.#rules];
    const ticker = new Ticker(deps, name);
    const rate = options?.rate === undefined ? undefined : checkRate(options.rate);
    const taker =
      rate === undefined ? this.#parts.taker : new Taker(deps, name, rules.timeoutMs, this.#parts.repair, rate);
    return new Consumer<T>(deps, taker, rules).work(run, options, [(signal) => ticker.run(signal)]);
  }

  /**
   * Resolves with what the job returned to a worker with the option `keep`. Waits while the job exists, also during an
   * outage; only `signal` and `timeoutMs` limit that. Rejects with JOB_FAILED for a dead letter, with JOB_CANCELLED if
   * the job was cancelled while it ran, with RESULT_DROPPED if it is done without a result, and with JOB_NOT_FOUND if
   * there is neither a job nor a result. Adding an id again deletes its earlier result, except in a transaction that is
   * at its limits.
   *
   * Each waiting call takes one watch. Thousands can wait, but tens of thousands that begin together overload the
   * process.
   * @example
   * const url = await uploads.result(await uploads.add({ file: 'cat.png' }), { timeoutMs: '1m' });
   */
  async result(id: string, options: CallOptions = {}): Promise<Result> {
    const json = await this.resultJson(id, options);
    return (json === '' ? undefined : this.#parse(json)) as Result;
  }

  /** Like `result`, but resolves with the stored JSON, which has all digits of a 64-bit number. Empty for undefined. */
  async resultJson(id: string, options: CallOptions = {}): Promise<string> {
    checkCallOptions(options);
    const deadline = new Deadline(this.#deps, options);
    await this.#after(this.#parts.adder.ids.writesOf(checkId(id)), deadline);
    return waitForResult(waiterDeps(this.#deps), this.#name, id, deadline);
  }

  /**
   * Yields the latest progress of a job whenever it changes. Ends when the job is done, dead or gone. Values can be
   * skipped, including the last. `return()` ends it at once, also while `next()` waits.
   * @example
   * for await (const percent of uploads.progress<number>(id)) console.log(`${percent} %`);
   */
  progress<Value = unknown>(id: string, options: CallOptions = {}): AsyncGenerator<Value, undefined, undefined> {
    const earlier = this.#parts.adder.ids.writesOf(id);
    const inTurn = (deadline: Deadline): Promise<void> => this.#after(earlier, deadline);
    return followProgress(waiterDeps(this.#deps), this.#name, id, options, inTurn);
  }

  /** Stops all workers from taking jobs, until `resume`. Running jobs go on, and jobs can still be added. */
  async pause(options: CallOptions = {}): Promise<void> {
    await this.#write(options, ({ deps, prefix, deadline }) => deps.kv.set(pauseKey(prefix), '', deadline.step()));
  }

  /** Ends a pause, if there is one. */
  async resume(options: CallOptions = {}): Promise<void> {
    await this.#write(options, ({ deps, prefix, deadline }) => deps.kv.delete(pauseKey(prefix), deadline.step()));
  }

  /** Whether any program has paused the queue. */
  async isPaused(options: CallOptions = {}): Promise<boolean> {
    const row = await this.#call(options, ({ deps, prefix, deadline }) =>
      deps.kv.get(pauseKey(prefix), deadline.step()),
    );
    return row !== undefined;
  }

  /** Counts the jobs in each state, all at one revision. */
  async counts(options: JobGroupOptions = {}): Promise<QueueCounts> {
    const [group, rest] = checkGroupOptions(options);
    return this.#call(rest, (call) => countJobs(call, group));
  }

  /**
   * The age of the oldest waiting job of any priority, from when it first became due. 0 if no job is waiting. The call
   * reads a key for each group that has jobs.
   */
  oldestWaitingMs(options: CallOptions = {}): Promise<number> {
    return this.#call(options, oldestWaitingMs);
  }

  /** Reads a job or dead letter without taking it. Undefined if no job has this id, as after the job is done. */
  async get(id: string, options: CallOptions = {}): Promise<JobInfo<T> | undefined> {
    return this.#callWithId(id, 'read', options, (call) => getJob<T>(call, id, this.#parse));
  }

  /** Reads one page of the jobs in a state, without taking them. */
  async list(state: JobState, options: JobListOptions = {}): Promise<JobPage<T>> {
    checkListArguments(state, options);
    const { signal, timeoutMs } = options;
    return this.#call({ signal, timeoutMs }, (call) => listJobs<T>(call, state, options, this.#parse));
  }

  /**
   * Deletes a waiting or delayed job, or a dead letter, and the second job that `replace` has added for it. False if no
   * job has this id, or if a worker holds one of the two jobs. The other job is then deleted all the same.
   */
  async remove(id: string, options: RemoveOptions = {}): Promise<boolean> {
    return (await this.tryRemove(id, options)) === 'removed';
  }

  /** Like `remove`, but tells the command why a job was not removed. @internal */
  async tryRemove(id: string, options: RemoveOptions = {}): Promise<Removal> {
    checkOptions(options, removeNames);
    const { force, ...rest } = options;
    return this.#deps.closer.write(() => this.#callWithId(id, 'write', rest, (call) => removeJob(call, id, { force })));
  }

  /**
   * Deletes all jobs in a state, and resolves with their number. Jobs that a worker holds or that are added meanwhile
   * stay, and so do schedules. The call is not atomic. It also works on a full node.
   */
  async clear(state: ClearState, options: JobGroupOptions = {}): Promise<number> {
    checkClearState(state);
    const [group, rest] = checkGroupOptions(options);
    return this.#write(rest, (call) => clearJobs(call, state, group));
  }

  /** Ends the delay or backoff of a job, so that it waits like the others. False if no delayed job has this id. */
  async runNow(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#deps.closer.write(() => this.#callWithId(id, 'write', options, (call) => runJobNow(call, id)));
  }

  /** Reads all jobs that are no longer retried, in the order of delivery. For pages, use `list('dead')`. */
  deadLetters(options: CallOptions = {}): Promise<DeadLetter<T>[]> {
    return this.#call(options, listDeadLetters<T>);
  }

  /** Returns a dead letter to the queue, and resets its attempt count. False if no dead letter has this id. */
  async retry(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#deps.closer.write(() => this.#callWithId(id, 'write', options, (call) => retryLetter(call, id)));
  }

  /** Retries all dead letters that exist now, and resolves with their number. The call is not atomic. */
  retryAll(options: CallOptions = {}): Promise<number> {
    return this.#write(options, (call) => retryAllLetters(call, ({ id }) => retryLetter(call, id)));
  }

  /**
   * Deletes all dead letters that exist now, or the older ones, and resolves with their number. The call is not atomic.
   * @example
   * await emails.deleteDeadLetters({ olderThan: '7d' });
   */
  async deleteDeadLetters(options: DeleteDeadLettersOptions = {}): Promise<number> {
    const deleting = deletingLetters(options);
    return this.#write({ signal: options.signal, timeoutMs: options.timeoutMs }, deleting);
  }

  async #call<Answer>(options: CallOptions, use: (call: QueueCall) => Promise<Answer>): Promise<Answer> {
    checkCallOptions(options);
    return withPrefix(this.#deps, this.#name, new Deadline(this.#deps, options), use);
  }

  #write<Answer>(options: CallOptions, use: (call: QueueCall) => Promise<Answer>): Promise<Answer> {
    return this.#deps.closer.write(() => this.#call(options, use));
  }

  async #callWithId<Answer>(
    id: string,
    kind: 'read' | 'write',
    options: CallOptions,
    use: (call: QueueCall) => Promise<Answer>,
  ): Promise<Answer> {
    checkId(id);
    checkCallOptions(options);
    const [deadline, ended] = [new Deadline(this.#deps, options), new Deferred<void>()];
    try {
      await this.#after(this.#parts.adder.ids.enter([id], kind, ended.promise), deadline);
      return await withPrefix(this.#deps, this.#name, deadline, use);
    } finally {
      ended.resolve();
    }
  }

  /** Waits for earlier calls with the same id. */
  async #after(earlier: Promise<unknown> | undefined, deadline: Deadline): Promise<void> {
    if (earlier !== undefined) await new WaitingCall(this.#deps, deadline, this.#deps.view?.closer).follow(earlier);
  }

  #add(jobs: readonly NewJob[], options: Parameters<typeof settingsOf>[0]): Promise<string[]> {
    const deps = this.#deps;
    const [settings, deadline] = [settingsOf(this.#withOwn(options)), new Deadline(deps, options)];
    return deps.closer.write(() => this.#parts.adder.add(jobs, settings, deadline, deps.view?.closer));
  }

  #withOwn<Options extends JobOptions>(options: Options): Options {
    if ((this.#own.attempts ?? this.#own.backoff) === undefined) return options;
    const { attempts = this.#own.attempts, backoff = this.#own.backoff } = options ?? {};
    return { ...options, attempts, backoff };
  }

  #newJob(value: T, id: string | undefined): NewJob {
    return {
      json: jsonBytes(value, this.#deps.strictJson),
      id: id === undefined ? undefined : checkId(id),
    };
  }
}
