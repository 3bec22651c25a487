/**
 * Takes and ends jobs, many in one transaction. A worker holds a job by its mark, and all marks of a worker share one
 * lease. If the worker dies, they expire. Marks are only set where there is none, so two workers never hold the same job
 * while both can reach the servers.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import type { AbortListeners } from '../../base/abort-listeners.js';
import { ClientError } from '../../base/errors.js';
import type { KeyValue } from '../../base/key-value.js';
import type { SetResult } from '../../kv/key-calls.js';
import type { Lease } from '../../kv/leases.js';
import type { Span, Txn, TxnBuilder, TxnRows } from '../../kv/txn.js';
import type { History } from '../../servers/history.js';
import { endOf, type QueueHead } from './free-jobs.js';
import { pause, type RecipeDeps } from '../recipe.js';
import { Batcher, chunksOf, type Size } from './batches.js';
import type { JobKeys } from './job-keys.js';
import { commitRemoval } from './order-keys.js';

/** The writes that end an attempt. */
export interface Change {
  readonly deletes: readonly (string | undefined)[];
  readonly sets?: readonly { readonly key: string; readonly value: string; readonly ttl?: number }[];
  /** Also deletes `job`, `mark` and `tries`. */
  readonly deletesJob?: boolean;
}

export interface SharedLease {
  readonly lease: Lease;
  /** Of the queue's keys. The lease has their slot. */
  readonly prefix: string;
  /** Jobs that are held, or being taken. */
  jobs: number;
}

/** One transaction that takes jobs. */
interface Claim {
  readonly shared: SharedLease;
  /** The value of its marks, which no other marks have. */
  readonly token: string;
  /** `active/TOKEN`: holds the names of its jobs, so that the held jobs can be counted. The last one deletes it. */
  readonly key: string;
  readonly history: History;
  /** Its jobs whose end has not been reported. */
  open: number;
}

/** A transaction that is taking jobs. */
export interface Take {
  readonly jobs: readonly JobKeys[];
  readonly claim: Claim;
  /** All jobs, or none and what the queue looks like now. */
  readonly outcome: Promise<{ readonly holds: Hold[]; readonly head?: QueueHead }>;
}

interface TakerState {
  /** It may be about to use the lease, even if its last caller has left. */
  isRunning(): boolean;
  hasWaiters(): boolean;
}

interface Ending {
  readonly hold: Hold;
  readonly change: Change;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * What a transaction expects of the jobs that it ends. `marked`: they still have our marks. `neighbours`: they do, and
 * there are no other keys between them. `untouched`: they have no marks, but nobody has taken them.
 */
type State = 'marked' | 'neighbours' | 'untouched';

/** From this number on, jobs that follow each other are compared and deleted as a range. */
export const RUN_JOBS_MIN = 8;
/** Each job of a range may need two operations of its own, for its id and its `order` key. */
const RUN_JOBS_MAX = 60;
/** A transaction that fails lists this many jobs and marks beyond its own, so that the next one can succeed. */
const HEAD_ROWS = 24;
/** After a transaction has lost jobs to another worker, this many takes don't overlap, and compare each mark. */
const CONTENDED_CLAIMS = 16;
/** The delay after a failed attempt to give back jobs. */
const GIVE_BACK_PAUSE_MS = 1_000;
/** Errors with which one job can fail the whole transaction. */
const refusals: ReadonlySet<string> = new Set(['INVALID_ARGUMENT', 'REQUEST_TOO_LARGE', 'NO_SPACE']);

/** One attempt of this program at a job. */
export class Hold {
  readonly keys: JobKeys;
  readonly row: KeyValue;
  readonly attempt: number;
  /** The modRevision of the job's `mark` and `tries`. */
  readonly revision: number;
  readonly claim: Claim;
  /** Its position in the claim. Undefined if there were other keys between the claim's jobs. */
  readonly place: number | undefined;
  /** Whether the job's end is being reported, or has been. */
  isEnding = false;
  /** Whether a report has succeeded or failed. */
  isOver = false;
  /** Whether the report makes the job available at once. */
  isFreed = false;
  readonly #aborts: AbortListeners;
  /** Created when it is needed, because that costs as much as the rest of a job. */
  #controller: AbortController | undefined = undefined;
  #stopListening: (() => void) | undefined = undefined;

  constructor(parts: Pick<Hold, 'keys' | 'row' | 'attempt' | 'revision' | 'claim' | 'place'>, aborts: AbortListeners) {
    this.keys = parts.keys;
    this.row = parts.row;
    this.attempt = parts.attempt;
    this.revision = parts.revision;
    this.claim = parts.claim;
    this.place = parts.place;
    this.#aborts = aborts;
  }

  get isLost(): boolean {
    return this.claim.shared.lease.signal.aborted;
  }

  get signal(): AbortSignal {
    if (this.#controller !== undefined) return this.#controller.signal;
    const controller = new AbortController();
    this.#controller = controller;
    const { signal } = this.claim.shared.lease;
    if (this.isOver) this.close();
    else this.#stopListening = this.#aborts.listen(signal, () => controller.abort(signal.reason));
    return controller.signal;
  }

  close(): void {
    this.isOver = true;
    this.#stopListening?.();
    this.#controller?.abort(new ClientError('CANCELLED', 'the job has ended'));
  }
}

export class Holder {
  readonly #deps: RecipeDeps;
  readonly #timeoutMs: number;
  readonly #taker: TakerState;
  /** Two at a time, like takes: otherwise one half of a worker would wait a round trip for the other. */
  readonly #endings = new Batcher<Ending>((endings) => this.#endAll(endings), 2);
  /** The lease for the next jobs. */
  #current: SharedLease | undefined = undefined;
  #claims = 0;
  #contendedUntil = 0;

  constructor(deps: RecipeDeps, timeoutMs: number, taker: TakerState) {
    this.#deps = deps;
    this.#timeoutMs = timeoutMs;
    this.#taker = taker;
  }

  /** The lease for {@link Holder.take}. */
  async lease(prefix: string): Promise<SharedLease> {
    if (this.#current?.lease.signal.aborted !== false || this.#current.prefix !== prefix) {
      this.#current = { lease: await this.#deps.kv.lease({ ttl: this.#timeoutMs, key: prefix }), prefix, jobs: 0 };
    }
    return this.#current;
  }

  /** Whether a take with this lease will probably succeed, so that another one can follow before its answer. */
  expectsSuccess(shared: SharedLease): boolean {
    return shared === this.#current && !shared.lease.signal.aborted && this.#claims >= this.#contendedUntil;
  }

  /**
   * Takes as many of the first jobs as fit into a transaction, or none if any of those is marked or gone.
   * @param earlier an unanswered take of earlier jobs. Unless that has succeeded, this one fails, and so can't overtake.
   */
  take(wanted: readonly JobKeys[], shared: SharedLease, earlier?: Take): Take {
    const [jobs = []] = chunksOf(wanted, ({ job }) => ({ operations: 2, characters: 10 * job.length }), 2);
    this.#claims += 1;
    const token = `${shared.lease.id}.${this.#claims}`;
    const key = queueKey(shared.prefix, 'active', token);
    const claim = { shared, token, key, history: this.#deps.history(), open: jobs.length };
    return { jobs, claim, outcome: this.#take(jobs, claim, earlier?.claim) };
  }

  async #take(jobs: readonly JobKeys[], claim: Claim, earlier: Claim | undefined): Take['outcome'] {
    const { shared } = claim;
    const isContended = this.#claims <= this.#contendedUntil;
    let holds: Hold[] = [];
    shared.jobs += jobs.length;
    try {
      const { succeeded, results, revision } = await this.#taking(jobs, claim, earlier, isContended).commit();
      if (succeeded) {
        holds = await this.#holdsOf(jobs, claim, revision, results);
        return { holds };
      }
      this.#contendedUntil = this.#claims + CONTENDED_CLAIMS;
      const [marks, listed] = results as readonly unknown[] as [TxnRows, TxnRows];
      return { holds, head: { from: jobs[0]?.name ?? '', jobs: listed, marks } };
    } catch (error) {
      // The lease has ended on the servers. This tells its other jobs at once, and has nothing else to do.
      if (error instanceof ClientError && error.code === 'LEASE_NOT_FOUND')
        shared.lease.revoke().catch(() => undefined);
      void this.#giveBack(jobs, claim);
      throw error;
    } finally {
      shared.jobs -= jobs.length - holds.length;
      if (holds.length === 0) this.revokeIfUnused(shared);
    }
  }

  /** Ends an attempt. Rejects with CONDITION_FAILED if another worker has taken the job. */
  async end(hold: Hold, { sets = [], deletes, deletesJob = false }: Change): Promise<void> {
    const { keys, claim } = hold;
    if (hold.isEnding) {
      throw new ClientError('CONDITION_FAILED', `done(), retry() or bury() was already called for job ${keys.id}`);
    }
    hold.isEnding = true;
    hold.isFreed = deletes.includes(keys.mark);
    if (!hold.isOver) claim.open -= 1;
    const change = { sets, deletes: [...deletes, claim.open === 0 ? claim.key : undefined], deletesJob };
    try {
      await new Promise<void>((resolve, reject) => this.#endings.push({ hold, change, resolve, reject }));
    } catch (error) {
      hold.isEnding = false;
      void this.#giveBack([keys], claim);
      throw error;
    } finally {
      if (!hold.isOver) claim.shared.jobs -= 1;
      hold.close();
      this.revokeIfUnused(claim.shared);
    }
  }

  /** Waits for a moment first, so that a loop that takes its next job at once keeps the lease. */
  revokeIfUnused(shared = this.#current): void {
    if (shared === undefined) return;
    const { lease } = shared;
    const isUnused = (): boolean =>
      shared.jobs === 0 && !lease.signal.aborted && !(shared === this.#current && this.#taker.isRunning());
    if (!isUnused()) return;
    this.#deps.clock.schedule(0, () => {
      // If this fails, the lease expires.
      if (isUnused()) lease.revoke().catch(() => undefined);
    });
  }

  #txn(): TxnBuilder {
    return this.#deps.kv.txn() as TxnBuilder;
  }

  /** The results of success are the values, the marks and the tries. Those of failure are the marks and the jobs. */
  #taking(
    jobs: readonly JobKeys[],
    { shared: { lease, prefix }, token, key }: Claim,
    earlier: Claim | undefined,
    isContended: boolean,
  ): Txn {
    const txn = this.#txn();
    if (earlier !== undefined) txn.if(earlier.key, 'version', '>', 0);
    // Usually the jobs are neighbours. Values that this list leaves out are read afterwards.
    txn.list({ start: jobs[0]?.job, end: `${jobs.at(-1)?.job}\0`, limit: jobs.length });
    // One comparison is faster than many, but also fails for a marked job in between.
    if (isContended || jobs.length < RUN_JOBS_MIN) for (const { mark } of jobs) txn.if(mark, 'version', '=', 0);
    else txn.ifAll(spanOf(jobs, 'mark'), 'version', '=', 0);
    // Keys in ascending order cost the server less.
    for (const { job, mark } of jobs) txn.if(job, 'version', '>', 0).set(mark, token, { lease });
    for (const { tries } of jobs) txn.set(tries, '');
    txn.set(key, jobs.map(({ name }) => name).join('/'), { lease }).else();
    const head = { limit: jobs.length + HEAD_ROWS, keysOnly: true };
    txn.list({ ...head, start: jobs[0]?.mark, end: endOf(queueKey(prefix, 'marks')) });
    return txn.list({ ...head, start: jobs[0]?.job, end: endOf(queueKey(prefix, 'jobs')) });
  }

  #holdsOf(jobs: readonly JobKeys[], claim: Claim, revision: number, results: readonly unknown[]): Promise<Hold[]> {
    const { kv, aborts } = this.#deps;
    const rows = new Map((results[0] as TxnRows).rows.map((row) => [row.keyText(), row]));
    const areNeighbours = jobs.every(({ job }) => rows.has(job));
    const holdOf = async (keys: JobKeys, at: number): Promise<Hold> => {
      const { version: attempt } = results[1 + jobs.length + at] as SetResult;
      const row = rows.get(keys.job) ?? (await kv.get(keys.job, { revision }));
      if (row === undefined) throw new ClientError('INTERNAL', `job ${keys.id} was taken, but has no value`);
      return new Hold({ keys, row, attempt, revision, claim, place: areNeighbours ? at : undefined }, aborts);
    };
    return Promise.all(jobs.map(holdOf));
  }

  async #endAll(endings: readonly Ending[]): Promise<void> {
    const runs = runsOf(endings);
    const others = runs.filter(({ length }) => length < RUN_JOBS_MIN).flat();
    await Promise.all([
      ...runs.filter(({ length }) => length >= RUN_JOBS_MIN).map((run) => this.#endTogether(run, 'neighbours')),
      ...[...chunksOf(others, sizeOf)].map((chunk) => this.#endTogether(chunk)),
    ]);
  }

  /** Never rejects. If the jobs can't end together, each gets its own result. */
  async #endTogether(endings: readonly Ending[], state: State = 'marked'): Promise<void> {
    try {
      if (await this.#commit(endings, state)) return;
      if (endings.length === 1 && (await this.#commit(endings, 'untouched'))) return;
      for (const { hold, reject } of endings) if (endings.length === 1) reject(takenError(hold));
    } catch (error) {
      const isOfOne = error instanceof ClientError && refusals.has(error.code) && !error.mayHaveHappened;
      if (endings.length === 1 || !isOfOne) return endings.forEach(({ reject }) => reject(error));
    }
    if (endings.length > 1) await Promise.all(endings.map((ending) => this.#endTogether([ending])));
  }

  async #commit(endings: readonly Ending[], state: State): Promise<boolean> {
    const { kv, history } = this.#deps;
    const txn = this.#txn();
    // In another history, the same revision may belong to the mark of another worker.
    if (endings.some(({ hold }) => hold.claim.history !== history())) {
      if (endings.length > 1) return false;
      throw this.#deps.historyEnded('this worker no longer holds the job; if the job is still there, it runs again');
    }
    for (const { hold, change } of endings) {
      const { keys, revision } = hold;
      if (state !== 'untouched') txn.if(keys.mark, 'modRevision', '=', revision);
      else txn.if(keys.mark, 'version', '=', 0).if(keys.tries, 'modRevision', '=', revision);
      for (const { key, value, ttl } of change.sets ?? []) txn.set(key, value, { ttl });
      for (const key of change.deletes) if (key !== undefined) txn.delete(key);
      if (change.deletesJob && state !== 'neighbours') txn.delete(keys.job).delete(keys.mark).delete(keys.tries);
    }
    const gone = endings.filter(({ change }) => change.deletesJob).map(({ hold }) => hold.keys);
    if (state === 'neighbours') deleteNeighbours(txn, gone, endings[0]?.hold.revision ?? 0);
    const { succeeded, cleanUp } = await commitRemoval(kv, txn, gone);
    // A worker that goes on need not wait for this. Any other program may be about to end.
    if (!this.#taker.hasWaiters()) await cleanUp;
    if (succeeded) for (const { resolve } of endings) resolve();
    return succeeded;
  }

  /**
   * After a failed call, these jobs may have our marks, with nobody working on them. The lease gets no more jobs, so it
   * ends with its last one. That can take long, so the marks are also deleted. Never rejects.
   */
  async #giveBack(jobs: readonly JobKeys[], { shared, token }: Claim): Promise<void> {
    const { kv } = this.#deps;
    const { signal } = shared.lease;
    if (this.#current === shared) this.#current = undefined;
    const unmark = ({ mark }: JobKeys) => kv.txn().if(mark, 'value', '=', token).delete(mark).commit({ signal });
    // The caller has the first error. These only mean that the servers are still away.
    while (
      !signal.aborted &&
      (await Promise.allSettled(jobs.map(unmark))).some(({ status }) => status === 'rejected')
    ) {
      if (signal.aborted) return;
      await pause(this.#deps, GIVE_BACK_PAUSE_MS);
    }
  }
}

/** Splits endings into runs of jobs that are done, were taken together, and followed each other then. */
function runsOf(endings: readonly Ending[]): Ending[][] {
  const runs: Ending[][] = [];
  let last: Hold | undefined;
  for (const ending of endings) {
    const { hold, change } = ending;
    const isDone = change.deletesJob === true && change.sets?.length === 0;
    const run = runs.at(-1) ?? [];
    const follows = last?.place !== undefined && last.claim === hold.claim && last.place + 1 === hold.place;
    if (isDone && follows && run.length < RUN_JOBS_MAX) run.push(ending);
    else runs.push([ending]);
    last = isDone ? hold : undefined;
  }
  return runs;
}

/** Makes the transaction fail if there are other keys between theirs: of a later job, or of a queue `QUEUE/tries/X`. */
function deleteNeighbours(txn: TxnBuilder, jobs: readonly JobKeys[], takenAt: number): void {
  txn.ifAll(spanOf(jobs, 'job'), 'createRevision', '<', takenAt);
  for (const kind of ['mark', 'tries'] as const) txn.ifAll(spanOf(jobs, kind), 'modRevision', '=', takenAt);
  for (const kind of ['job', 'mark', 'tries'] as const) txn.deleteAll(spanOf(jobs, kind));
}

function spanOf(jobs: readonly JobKeys[], kind: 'job' | 'mark' | 'tries'): Span {
  const [first, last] = [jobs[0], jobs.at(-1)];
  if (first === undefined || last === undefined) throw new ClientError('INTERNAL', 'a range of jobs is empty');
  return [first[kind], last[kind]];
}

function sizeOf({ hold, change: { deletes, sets = [], deletesJob } }: Ending): Size {
  // The fourth is for the `order` key.
  const operations = (deletesJob ? 4 : 0) + sets.length + deletes.filter((key) => key !== undefined).length;
  const characters = sets.reduce((sum, { value }) => sum + value.length, (operations + 2) * hold.keys.oversized.length);
  return { operations, characters };
}

function takenError({ keys }: Hold): ClientError {
  return new ClientError('CONDITION_FAILED', `another worker has taken job ${keys.id}, or it was removed`);
}
