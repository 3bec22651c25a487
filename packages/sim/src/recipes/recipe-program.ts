/**
 * A program that uses locks, semaphores, elections and queues with the real client, and sometimes dies while it holds a lock,
 * leadership or job.
 */
import { type Client, ClientError, type Job, type Kv, type Leadership, type Lock, type Queue } from '@kvorum/client';
import { type ClientHost, drawClient } from '../api-clients/client-host.js';
import { textOf } from '../words.js';
import { chance, exponential, integerIn, pick } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { RecipeNotes } from './recipe-notes.js';

export interface RecipeProgramDeps {
  readonly host: ClientHost;
  readonly queue: EventQueue;
  readonly nodes: readonly string[];
  readonly isUp: (node: string) => boolean;
  /** Undefined for `default`. */
  readonly keyspace: string | undefined;
  /** Jobs come by the dozen, and workers are large enough to take them as ranges, with two takes in flight. */
  readonly isBusy: boolean;
  /** False: it chooses its own jobs. */
  readonly claims: boolean;
  readonly notes: RecipeNotes;
  readonly log: (what: string) => void;
}

const QUEUE_NAME = 'jobs';
const JOB_TIMEOUT_MS = 1_500;
const THINK_MS = 150;
const OTHER_WORK_MS = 10;
/** Probability of dying while holding a lock, leadership or job. */
const DEATH_SHARE = 0.15;
/** In a busy queue, the probability of dying with a job, and that of retrying it. */
const BUSY_MISHAP_SHARE = 0.01;
/** Expected errors: a node was lost or slow, or another program was faster. */
export const passingCodes: ReadonlySet<string> = new Set([
  'CANCELLED',
  'CONDITION_FAILED',
  'LEASE_NOT_FOUND',
  'SESSION_EXPIRED',
  'TIMEOUT',
  'TOO_MANY_REQUESTS',
  'UNAVAILABLE',
  'STOPPED',
  'COMPACTED',
  'CORRUPT',
  'NO_SPACE',
]);

export class RecipeProgram {
  /** While it is true, further jobs may yet be acknowledged. */
  isAdding = false;
  readonly #deps: RecipeProgramDeps;
  #client: Client;
  /** The nodes whose addresses the client was given. */
  #target: readonly string[];
  #isStopped = false;
  #isDraining = false;

  constructor(deps: RecipeProgramDeps) {
    this.#deps = deps;
    ({ client: this.#client, target: this.#target } = clientOf(deps));
  }

  start(): void {
    this.#deps.host.processor.input(() => void this.#run());
  }

  /** From now on the program only finishes the remaining jobs. */
  drain(): void {
    this.#isDraining = true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#deps.host.processor.input(() => void this.#client.close());
  }

  get #keyspace(): Kv {
    const { keyspace } = this.#deps;
    return keyspace === undefined ? this.#client : this.#client.keyspace(keyspace);
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    const { random } = this.#deps.host;
    while (!this.#isStopped) {
      await this.#sleep(exponential(random, this.#isDraining ? 10 : THINK_MS));
      const act = this.#isDraining || chance(random, 0.5) ? () => this.#work() : () => this.#contend();
      await act().catch((error: unknown) => {
        this.#failed(error);
        // A client that was given only nodes that are gone cannot finish the jobs, so it starts with other addresses.
        const isStranded = this.#isDraining && !this.#isStopped && !this.#target.some(this.#deps.isUp);
        return isStranded ? this.#die() : undefined;
      });
    }
  }

  /** Callers with the same ttl and limit share a lease. */
  async #contend(): Promise<void> {
    const { random } = this.#deps.host;
    const kind = pick(random, ['lock', 'lock', 'semaphore', 'election'] as const);
    const ttl = integerIn(random, 300, 2_000);
    const callers = Array.from({ length: pick(random, kind === 'semaphore' ? [1, 3, 5] : [1, 1, 2, 3]) }, () =>
      this.#hold(kind, ttl),
    );
    await Promise.all(callers.map((held) => held.catch((error: unknown) => this.#failed(error))));
  }

  async #hold(kind: 'lock' | 'semaphore' | 'election', ttl: number): Promise<void> {
    const { host, notes, queue, log } = this.#deps;
    const { random } = host;
    const options = { ttl, wait: integerIn(random, 0, 3_000) };
    notes.calls += 2;
    const limit = kind === 'semaphore' ? pick(random, [1, 2, 2, 3, 3, 3]) : undefined;
    // In a sharded keyspace, both locks have the tag `one`.
    const held = await (kind === 'election'
      ? this.#keyspace.elect('one', host.name, options)
      : this.#keyspace.lock(kind === 'lock' ? 'one' : '{one}-semaphore', { ...options, limit }));
    log(`has ${kind} ${held.token}`);
    const { token } = held;
    const from = { name: kind, program: host.name, token, ttlMs: options.ttl, limit, fromMs: queue.nowMs };
    const holding = { ...from, workMs: [], writes: [] };
    notes.holdings.push(holding);
    for (let left = integerIn(random, 1, 8); left > 0 && !held.signal.aborted; left -= 1) {
      await this.#workHolding(held, holding);
    }
    log(`ends ${kind} ${held.token}`);
    if (chance(random, DEATH_SHARE)) await this.#die();
    else await held[Symbol.asyncDispose]();
  }

  async #workHolding(
    held: Lock | Leadership,
    { name, workMs, writes }: RecipeNotes['holdings'][number],
  ): Promise<void> {
    const { host, notes } = this.#deps;
    await this.#sleep(exponential(host.random, THINK_MS));
    if (!(await isStillHeld(this.#deps, held, workMs))) return;
    notes.calls += 1;
    // In a sharded keyspace, a lock guards only keys that have its name as their tag.
    const key = this.#deps.keyspace === undefined ? `recipes/${name}` : `recipes/{one}/${name}`;
    const writing = held.guard(this.#keyspace.txn()).set(key, `${held.token}.${notes.calls}`).commit();
    // While the write is unanswered, the program continues with other work until the signal aborts.
    let isWaiting = true;
    const ended = (): void => void (isWaiting = false);
    writing.then(ended, ended);
    do await this.#sleep(OTHER_WORK_MS);
    while (isWaiting && (await isStillHeld(this.#deps, held, workMs)));
    writes.push((await writing).revision);
  }

  async #work(): Promise<void> {
    const { host, isBusy } = this.#deps;
    const { random } = host;
    const jobs = this.#keyspace.queue<number>(QUEUE_NAME, { timeout: JOB_TIMEOUT_MS, attempts: 1_000 });
    this.#deps.notes.calls += 4;
    if (!this.#isDraining && chance(random, 0.5)) return this.#add(jobs);
    if (chance(random, isBusy ? 0.1 : 0.7)) {
      const job = await jobs.take({ wait: integerIn(random, 0, 500) });
      return job && this.#attempt(job);
    }
    const stop = new AbortController();
    void this.#sleep(integerIn(random, 50, 500)).then(() => stop.abort());
    const onError = (error: unknown): void => this.#failed(error);
    await jobs.work((job) => this.#attempt(job), {
      concurrency: isBusy ? integerIn(random, 16, 24) : integerIn(random, 1, 4),
      signal: stop.signal,
      onError,
    });
  }

  async #add(jobs: Queue<number>): Promise<void> {
    const { host, isBusy, notes, log } = this.#deps;
    const { random } = host;
    const values = Array.from({ length: pick(random, isBusy ? [1, 24, 48] : [1, 1, 3]) }, () => (notes.calls += 1));
    const delay = chance(random, 0.2) ? integerIn(random, 1, 1_000) : undefined;
    const id = chance(random, 0.2) ? (value: number) => `id-${value}` : undefined;
    this.isAdding = true;
    try {
      for (const added of await jobs.addMany(values, { delay, id })) {
        notes.added.add(added);
        log(`added ${added}`);
      }
    } finally {
      this.isAdding = false;
    }
  }

  /** Ends the job itself, also in `work`, to learn whether that succeeded. */
  async #attempt(job: Job<number>): Promise<void> {
    const { host, isBusy, notes, queue, log } = this.#deps;
    const { random } = host;
    const client = this.#client;
    log(`took ${job.id}, attempt ${job.attempt}`);
    notes.calls += 2;
    const from = { name: job.id, program: host.name, token: job.attempt, ttlMs: JOB_TIMEOUT_MS, fromMs: queue.nowMs };
    const attempt = { ...from, workMs: [], writes: [] };
    notes.attempts.push(attempt);
    await this.#sleep(isBusy ? 1 : exponential(random, 50));
    await isStillHeld(this.#deps, job, attempt.workMs);
    const mayDie = !this.#isDraining && !this.#isStopped && client === this.#client;
    if (mayDie && chance(random, isBusy ? BUSY_MISHAP_SHARE : DEATH_SHARE)) {
      await this.#die();
    } else if ((isBusy ? !chance(random, BUSY_MISHAP_SHARE) : pick(random, [true, false, true])) || this.#isDraining) {
      notes.done.add(job.id);
      await job.done();
      notes.lastAttempts.push(attempt);
    } else await job.retry(chance(random, 0.5) ? { delay: 100 } : {});
  }

  /** Simulates a crash: nothing is released. */
  async #die(): Promise<void> {
    const { host, log } = this.#deps;
    log('dies');
    const { processor } = host;
    const client = this.#client;
    ({ client: this.#client, target: this.#target } = clientOf(this.#deps));
    await client.close();
    await new Promise<void>((resolve) => processor.setTimer(1, resolve));
  }

  #failed(error: unknown): void {
    this.#deps.log(`failed ${error instanceof ClientError ? error.code : 'by a bug'}`);
    if (!(error instanceof ClientError) || !passingCodes.has(error.code)) this.#deps.notes.bugs.push(textOf(error));
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#deps.host.processor.setTimer(ms, resolve));
  }
}

/** Records that the program is working, unless the signal shows that it has lost the lock or job. */
export async function isStillHeld(
  { host, queue }: Pick<RecipeProgramDeps, 'host' | 'queue'>,
  { signal }: Lock | Leadership | Job,
  workMs: number[],
): Promise<boolean> {
  // After a pause, late timers run first, and one of them may end the lease.
  for (let beganMs = Number.NEGATIVE_INFINITY; queue.nowMs - beganMs > 10;) {
    beganMs = queue.nowMs;
    await new Promise<void>((resolve) => host.processor.setTimer(1, resolve));
  }
  if (!signal.aborted) workMs.push(queue.nowMs);
  return !signal.aborted;
}

function clientOf({ host, nodes, claims }: RecipeProgramDeps): ReturnType<typeof drawClient> {
  return drawClient(host, nodes, undefined, () => !claims);
}
