/** A program with the real client that adds jobs to the queue and cancels them, or works on them. */
import { type Client, ClientError, type Job, type Kv, type Queue } from '@kvorum/client';
import { type ClientHost, newClient } from '../api-clients/client-host.js';
import type { CancelledJobs } from '../checkers/cancelled-jobs.js';
import type { JobOrder } from '../checkers/job-order.js';
import type { RecipeNotes } from '../recipes/recipe-notes.js';
import { isStillHeld, passingCodes } from '../recipes/recipe-program.js';
import type { SimCluster } from '../sim-cluster.js';
import { codeOf, textOf } from '../words.js';
import { chance, exponential, integerIn, pick } from '../world/chance.js';
import type { Tally } from '../world/tally.js';

export const QUEUE_PREFIX = 'queues/{q}/';
const JOB_TIMEOUT_MS = 2_000;
/** Jobs that are added with these have no options of their own. */
export const producerRules = { timeout: JOB_TIMEOUT_MS };
export const queueRules = { ...producerRules, attempts: 1_000, backoff: 100 };
const DEATH_SHARE = 0.02;
const FORGET_SHARE = 0.2;
const RETRY_SHARE = 0.15;
const CANCEL_SHARE = 0.3;
const HANG_SHARE = 0.05;
/** Long enough for a cancel to find the job, and for its worker to notice that. */
const HANG_MS = 1_200;
const HANG_STEP_MS = 50;
/** How long a handler goes on after its job was cancelled, on average. */
const LINGER_MS = 200;

export interface QueueProgramDeps {
  readonly cluster: SimCluster;
  readonly keyspace: string;
  readonly notes: RecipeNotes;
  readonly cancels: CancelledJobs;
  readonly counts: Tally;
}

export class QueueProgram {
  readonly host: ClientHost;
  /** Its workers choose their own jobs, as after a lost lease. */
  avoidsClaims: boolean;
  /** It adds no more jobs, and does each job at once. */
  isCalm = false;
  /** How its wall clock is wrong. With long steps, many jobs have the same time. */
  clock = { aheadMs: 0, stepMs: 1 };
  /** The options of its queue. */
  rules: typeof producerRules = queueRules;
  /** What each of its clients does beside `work`. */
  otherWork: ((kv: Kv) => Promise<unknown>) | undefined;
  readonly #deps: QueueProgramDeps;
  #client: Client | undefined;
  /** Kept, because a producer remembers its last add there. */
  #kv: Kv | undefined;

  constructor(deps: QueueProgramDeps, name: string, avoidsClaims = false) {
    this.#deps = deps;
    const host = deps.cluster.addClientHost(name);
    const wallMs = (): number => {
      const { aheadMs, stepMs } = this.clock;
      return Math.floor((host.processor.wallMs() + aheadMs) / stepMs) * stepMs;
    };
    this.host = { ...host, wallMs };
    this.avoidsClaims = avoidsClaims;
  }

  /** Runs a call in its process. Never rejects: undefined if the call has failed. */
  call<Result>(work: (queue: Queue<number>, kv: Kv) => Promise<Result>): Promise<Result | undefined> {
    const { cluster, keyspace } = this.#deps;
    const nodes = cluster.machines.map(({ name }) => name);
    const run = (): Promise<Result> => {
      this.#client ??= newClient(this.host, nodes, undefined, () => this.avoidsClaims);
      this.#kv ??= this.#client.keyspace(keyspace);
      const kv = this.#kv;
      return work(kv.queue('{q}', this.rules), kv);
    };
    return new Promise<void>((resolve) => this.host.processor.input(resolve)).then(run).catch(this.failed);
  }

  async keepAdding(everyMs: number, order: JobOrder): Promise<void> {
    const { random } = this.host;
    const { notes, cancels } = this.#deps;
    for (; !this.isCalm; await this.sleep(exponential(random, everyMs))) {
      const values = Array.from({ length: pick(random, [1, 1, 1, 3, 20]) }, (_, at) => at);
      const options = {
        delay: chance(random, 0.3) ? integerIn(random, 1, 1_500) : 0,
        priority: pick(random, [0, 0, 5]),
      };
      // Otherwise one wrong guess of a position would be the last of the run.
      if (chance(random, FORGET_SHARE)) this.#kv = undefined;
      const check = options.delay === 0 ? order.begin(options.priority) : undefined;
      const ids = (await this.call((queue) => queue.addMany(values, options))) ?? [];
      check?.(ids);
      for (const id of ids) notes.added.add(id);
      if (chance(random, CANCEL_SHARE))
        await this.call((queue) => this.cancelAny(queue, (id) => cancels.asked.add(id)));
    }
  }

  /** Removes a job with force: mostly one that is running. `onAsk` gets its id before the call. */
  async cancelAny(queue: Queue<number, unknown>, onAsk: (id: string) => void): Promise<void> {
    const { random } = this.host;
    const state = pick(random, ['active', 'active', 'active', 'waiting', 'delayed'] as const);
    const { jobs } = await queue.list(state, { limit: 4 });
    if (jobs.length === 0) return;
    const { id } = pick(random, jobs);
    onAsk(id);
    this.#deps.cluster.log.add(this.host.name, `cancels ${id}`);
    if (await queue.remove(id, { force: true })) this.#deps.counts.add('jobs removed with force');
  }

  /** Some attempts run until they are cancelled, or for a long time. They then need a moment to end. */
  async sometimesHang({ id, signal }: Job<number>, { lingering }: CancelledJobs): Promise<void> {
    const { random } = this.host;
    const hangMs = !this.isCalm && chance(random, HANG_SHARE) ? HANG_MS : 0;
    for (let ms = 0; ms < hangMs && !signal.aborted; ms += HANG_STEP_MS) await this.sleep(HANG_STEP_MS);
    if (codeOf(signal.reason) !== 'JOB_CANCELLED') return;
    this.#deps.counts.add('handlers told of a cancel');
    lingering.add(id);
    await this.sleep(exponential(random, LINGER_MS));
    lingering.delete(id);
  }

  /** Started once for each client: a worker must go on by itself after every fault. */
  work(): void {
    const options = { concurrency: pick(this.host.random, [1, 3, 16]), onError: this.failed };
    void this.call((queue) => queue.work((job) => this.#attempt(job), options));
    void this.call(async (_, kv) => this.otherWork?.(kv));
  }

  close(): void {
    const client = this.#client;
    this.#client = undefined;
    this.#kv = undefined;
    this.host.processor.input(() => void client?.close({ timeoutMs: 0 }));
  }

  async #attempt(job: Job<number>): Promise<void> {
    const { cluster, notes, cancels } = this.#deps;
    const { queue, log } = cluster;
    const { host } = this;
    const { name, random } = host;
    log.add(name, `took ${job.id}, attempt ${job.attempt}`);
    const from = { name: job.id, program: name, token: job.attempt, ttlMs: JOB_TIMEOUT_MS, fromMs: queue.nowMs };
    const attempt = { ...from, workMs: [], writes: [] };
    notes.attempts.push(attempt);
    await this.sleep(this.isCalm ? 1 : exponential(random, 30));
    await this.sometimesHang(job, cancels);
    if ((await isStillHeld({ host, queue }, job, attempt.workMs)) && !this.isCalm && chance(random, DEATH_SHARE)) {
      log.add(name, 'dies');
      this.close();
      this.work();
      return new Promise(() => undefined);
    }
    if (!this.isCalm && chance(random, RETRY_SHARE)) return job.retry({ delay: pick(random, [0, 200]) });
    notes.done.add(job.id);
    await job.done();
    notes.lastAttempts.push(attempt);
  }

  readonly failed = (error: unknown): undefined => {
    this.#deps.cluster.log.add(this.host.name, `failed ${error instanceof ClientError ? error.code : 'by a bug'}`);
    if (!(error instanceof ClientError) || !passingCodes.has(error.code)) this.#deps.notes.bugs.push(textOf(error));
  };

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.host.processor.setTimer(ms, resolve));
  }
}
