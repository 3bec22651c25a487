/**
 * A job queue with at-least-once delivery. Each job is a key (`job-keys.ts`), which `adder.ts` writes. `taker.ts` hands
 * out the first jobs without a mark, which `free-jobs.ts` finds and `holder.ts` marks and later deletes.
 */
import { toBytes } from '../../base/bytes.js';
import { checkOptions } from '../../base/call-options-check.js';
import { invalidArgument } from '../../base/errors.js';
import { encodeJson } from '../../base/json-value.js';
import { type Duration, durationMs } from '../../kv/call-options.js';
import { checkName, type RecipeDeps } from '../recipe.js';
import { Adder, type NewJob } from './adder.js';
import type { DeadLetter } from './dead-letter.js';
import type { Job } from './job.js';
import { withPrefix } from './queue-prefix.js';
import { countJobs, listDeadLetters, type QueueCounts, removeJob } from './stored-jobs.js';
import { Taker } from './taker.js';
import { Consumer, type QueueOptions, rulesOf, type TakeOptions, type WorkOptions } from './worker.js';

export type { QueueOptions, TakeOptions, WorkOptions };

export interface AddOptions {
  /** How long to wait before the job becomes available to workers. */
  readonly delay?: Duration | undefined;
  /** The job's id, up to 512 bytes. Nothing is added while the queue has a job or dead letter with this id. */
  readonly id?: string | undefined;
}

export interface AddManyOptions<T> extends Pick<AddOptions, 'delay'> {
  /** Returns the id of each job; see {@link AddOptions.id}. */
  readonly id?: ((value: T) => string) | undefined;
}

const addNames: ReadonlySet<string> = new Set(['delay', 'id']);
const ID_BYTES_MAX = 512;
/** For how many queues a client remembers its {@link Parts}. */
const REMEMBERED_MAX = 256;

export class Queue<T = unknown> {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #consumer: Consumer<T>;
  readonly #parts: Parts;

  /** Use {@link Kv.queue}. */
  constructor(deps: RecipeDeps, name: string, options: QueueOptions) {
    const rules = rulesOf(options);
    this.#deps = deps;
    this.#name = checkName(name);
    this.#parts = partsOf(deps, name, rules.timeoutMs);
    this.#consumer = new Consumer(deps, this.#parts.taker, rules);
  }

  /** Adds a job. Its value is stored as JSON. Resolves with the job's id. */
  async add(value: T, options: AddOptions = {}): Promise<string> {
    checkOptions(options, addNames);
    const id = options.id === undefined ? undefined : checkId(options.id);
    const [added = ''] = await this.#parts.adder.add([newJob(value, id, delayOf(options))]);
    return added;
  }

  /**
   * Adds jobs in the order given, and resolves with their ids. If a value is invalid, none is added. Not atomic: after
   * another error, the first jobs may have been added.
   */
  async addMany(values: readonly T[], options: AddManyOptions<T> = {}): Promise<string[]> {
    checkOptions(options, addNames);
    const { id } = options;
    if (!Array.isArray(values)) throw invalidArgument('values', 'addMany() needs an array; for one job, use add()');
    if (id !== undefined && typeof id !== 'function') {
      throw invalidArgument('id', 'the option id of addMany() must be a function that returns the id of each value');
    }
    const delayMs = delayOf(options);
    return this.#parts.adder.add(Array.from(values, (value: T) => newJob(value, id && checkId(id(value)), delayMs)));
  }

  /**
   * Takes the oldest available job, waiting for one if necessary. This program holds the job until it calls `done()`,
   * `retry()` or `bury()`, or until it dies.
   */
  take(options: TakeOptions = {}): Promise<Job<T> | undefined> {
    return this.#consumer.take(options);
  }

  /**
   * Takes jobs and passes them to `run`. A job is done when `run` resolves, and tried again later when it rejects.
   * If taking a job is denied, or the keyspace is a cache, this rejects once the running jobs have ended.
   * @example
   * await kv.queue<Email>('emails').work(async ({ value }) => send(value), { signal });
   */
  work(run: (job: Job<T>) => unknown, options: WorkOptions = {}): Promise<void> {
    return this.#consumer.work(run, options, []);
  }

  /** Counts the jobs in each state, all at one revision. */
  counts(): Promise<QueueCounts> {
    return withPrefix(this.#deps, this.#name, (prefix) => countJobs(this.#deps, prefix));
  }

  /** Deletes a waiting or delayed job, or a dead letter. False if there is none with this id, or a worker holds it. */
  async remove(id: string): Promise<boolean> {
    checkId(id);
    return withPrefix(this.#deps, this.#name, (prefix) => removeJob(this.#deps.kv, prefix, id));
  }

  /** Lists the jobs that are no longer retried, oldest first. */
  deadLetters(): Promise<DeadLetter<T>[]> {
    return withPrefix(this.#deps, this.#name, (prefix) => listDeadLetters<T>(this.#deps.kv, prefix));
  }
}

/** What all `Queue` objects of a client with the same name and timeout share, so that `kv.queue(name)` is cheap. */
interface Parts {
  readonly adder: Adder;
  readonly taker: Taker;
}

/** For each client, with the most recently used queue last. Forgetting one only costs speed. */
const remembered = new WeakMap<RecipeDeps, Map<string, Parts>>();

function partsOf(deps: RecipeDeps, name: string, timeoutMs: number): Parts {
  const queues = remembered.get(deps) ?? new Map<string, Parts>();
  remembered.set(deps, queues);
  const key = `${name}/${timeoutMs}`;
  const parts = queues.get(key) ?? { adder: new Adder(deps, name), taker: new Taker(deps, name, timeoutMs) };
  queues.delete(key);
  queues.set(key, parts);
  const [oldest = key] = queues.keys();
  if (queues.size > REMEMBERED_MAX) queues.delete(oldest);
  return parts;
}

function newJob(value: unknown, id: string | undefined, delayMs: number | undefined): NewJob {
  return { json: toBytes('value', encodeJson(value)), id, delayMs };
}

function delayOf({ delay }: Pick<AddOptions, 'delay'>): number | undefined {
  return delay === undefined ? undefined : durationMs('delay', delay);
}

function checkId(id: string): string {
  const bytes = typeof id === 'string' ? toBytes('id', id).length : undefined;
  if (bytes !== undefined && bytes >= 1 && bytes <= ID_BYTES_MAX) return id;
  const given = bytes === undefined ? `is of type ${typeof id}` : `has ${bytes} bytes`;
  throw invalidArgument('id', `the id ${given}; allowed: a string of 1 to ${ID_BYTES_MAX} bytes`);
}
