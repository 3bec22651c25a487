/**
 * Locks jobs for a worker, many in one transaction.
 *
 * A job must run on one worker at a time, and become available again if that worker dies. So the worker takes a lock
 * with a lease, like a job lock in BullMQ or an ephemeral key in etcd. The lock is the key `marks/NAME`, the job's
 * *mark*. A mark is only written where no mark exists, so two workers never hold the same job while both can reach the
 * servers.
 *
 * `claim` lets the server choose the jobs, and `take` locks the jobs that the client has chosen. If the answer is lost,
 * the jobs are unlocked again.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { mayHaveHappened } from '../../../base/error-kinds.js';
import { ClientError } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { ClaimRange, ClaimResult } from '../../../kv/claims.js';
import type { IncrementResult, SetResult } from '../../../kv/key-calls.js';
import type { Txn, TxnBuilder, TxnRows } from '../../../kv/txn.js';
import { type RecipeDeps, wallMs } from '../../recipe.js';
import { tokenOf } from '../formats/claim-token.js';
import { chunksOf } from '../helpers/batches.js';
import { readFate } from '../adding/chains.js';
import type { Attempts } from '../running/attempts.js';
import { callFor, RUN_JOBS_MIN, spanOf } from '../running/endings.js';
import type { JobLeases } from '../running/job-leases.js';
import type { QueueHead } from './free-jobs.js';
import { type Claim, Hold, type SharedLease } from '../running/hold.js';
import { type JobKeys, keysOf, ownOptionsOf, pauseKey, type Tries, triesOf } from '../formats/job-keys.js';
import { endOf } from '../formats/queue-prefix.js';
import type { Blocked, RateCounter } from './rate.js';

/** A transaction that is taking jobs. */
export interface Take {
  /** The most jobs that the take can get. */
  readonly count: number;
  /** The jobs that the client has chosen. Empty if the server chooses the jobs. */
  readonly jobs: readonly JobKeys[];
  readonly claim: Claim;
  readonly outcome: Promise<Outcome>;
}

export interface Outcome {
  readonly holds: readonly Hold[];
  /** Whether the server has found fewer jobs than were asked for. */
  readonly isShort?: boolean;
  /** What the queue looks like now, if the chosen jobs were not taken. */
  readonly head?: QueueHead;
  /** The queue is paused, or its rate is used up. */
  readonly blocked?: Blocked | undefined;
}

/** What the answer to a take says about its jobs. The rest has to be read. */
interface Taken {
  readonly jobs: readonly { readonly keys: JobKeys; readonly row?: KeyValue | undefined; readonly take?: number }[];
  readonly revision: number;
  readonly areNeighbours: boolean;
  /** The first key with options of any job of the queue. */
  readonly options?: TxnRows;
}

/** A transaction that fails lists this many jobs and marks beyond its own, so that the next take can succeed. */
const HEAD_ROWS = 24;
/** After a transaction has lost jobs to another worker, this many takes don't overlap, and compare each mark. */
const CONTENDED_CLAIMS = 16;
const firstTry: Tries = { counted: 1, ended: 0, failed: 0, wasSpared: false };

export class Claimer {
  readonly #deps: RecipeDeps;
  readonly #attempts: Attempts;
  readonly #leases: JobLeases;
  #claims = 0;
  #contendedUntil = 0;

  constructor(deps: RecipeDeps, attempts: Attempts) {
    this.#deps = deps;
    this.#attempts = attempts;
    this.#leases = attempts.leases;
  }

  /** Whether a take with this lease will probably succeed, so that another one can follow before its answer. */
  expectsSuccess(shared: SharedLease): boolean {
    return shared === this.#leases.current && this.#claims >= this.#contendedUntil;
  }

  /**
   * Lets the server choose up to `count` jobs. Its outcome rejects with OUT_OF_BOUNDS if that many exceed the rate.
   * @param earlier an unanswered take. Unless it has got jobs, this take fails, and so can't overtake it.
   */
  claim(count: number, shared: SharedLease, earlier?: Take, rate?: RateCounter): Take {
    const { prefix, lease } = shared;
    const range = rangeOf(prefix);
    return this.#begin(count, [], shared, async (claim) => {
      const step = {
        prefix: range.prefix,
        marks: range.marks,
        limit: count,
        value: claim.token,
        lease,
        tries: queueKey(prefix, 'tries'),
        namesKey: claim.key,
      };
      const commit = (txn: TxnBuilder): ReturnType<TxnBuilder['commit']> => {
        rate?.count(txn, prefix, count);
        return guarded(txn, prefix, earlier).claim(step).else().get(pauseKey(prefix)).commit();
      };
      // A rate can refuse the whole transaction, so it takes no endings along.
      const answer = await (rate === undefined ? this.#attempts.endings.sendWith(commit) : commit(this.#txn()));
      const { succeeded, revision } = answer;
      const results: readonly unknown[] = answer.results;
      if (!succeeded) {
        // A claim that depends on this failed claim fails too, and so on. So the next claim must not depend on an
        // earlier one.
        this.#contendedUntil = this.#claims + 1;
        return { holds: [], blocked: results[0] === undefined ? undefined : { key: pauseKey(prefix), revision } };
      }
      const [options, { keys, areNeighbours }] = results.slice(-2) as [TxnRows, ClaimResult];
      if (rate)
        await rate.claimed(prefix, {
          value: (results[0] as IncrementResult).value,
          revision,
          unused: count - keys.length,
        });
      const jobs = keys.map(({ row, tries }) => ({
        keys: keysOf(prefix, row.keyText().slice(range.prefix.length)),
        row,
        take: tries,
      }));
      return {
        holds: await this.#holdsOf(claim, { jobs, revision, areNeighbours, options }),
        isShort: jobs.length < count,
      };
    });
  }

  /**
   * Like {@link Claimer.claim}, but takes as many of these jobs as fit into a transaction. If one of them is marked or
   * gone, no job is taken.
   */
  take(wanted: readonly JobKeys[], shared: SharedLease, earlier?: Take, rate?: RateCounter): Take {
    const [chosen = []] = chunksOf(wanted, ({ job }) => ({ operations: 2, characters: 10 * job.length }), 4);
    return this.#begin(chosen.length, chosen, shared, async (claim) => {
      const { succeeded, results, revision } = await this.#taking(chosen, claim, earlier, rate).commit();
      if (!succeeded) {
        this.#contendedUntil = this.#claims + CONTENDED_CLAIMS;
        const [paused, marks, jobs] = results as [KeyValue | undefined, TxnRows, TxnRows];
        const blocked = paused && { key: pauseKey(shared.prefix), revision };
        return { holds: [], head: { from: chosen[0]?.name ?? '', jobs, marks }, blocked };
      }
      const [options, listed, ...sets] = results as [TxnRows, TxnRows, ...SetResult[]];
      const rows = new Map(listed.rows.map((row) => [row.keyText(), row]));
      const jobs = chosen.map((keys, at) => ({
        keys,
        row: rows.get(keys.job),
        take: sets[chosen.length + at]?.version ?? 0,
      }));
      const areNeighbours = jobs.every(({ row }) => row !== undefined);
      return { holds: await this.#holdsOf(claim, { jobs, revision, areNeighbours, options }) };
    });
  }

  #txn(): TxnBuilder {
    return this.#deps.kv.txn() as TxnBuilder;
  }

  #begin(count: number, jobs: readonly JobKeys[], shared: SharedLease, send: (claim: Claim) => Promise<Outcome>): Take {
    this.#claims += 1;
    const token = tokenOf(shared.lease.id, this.#claims, wallMs(this.#deps), this.#deps.process);
    const key = queueKey(shared.prefix, 'active', token);
    const claim = { shared, token, key, history: this.#deps.history(), names: [], crashed: [], open: 0 };
    return { count, jobs, claim, outcome: this.#outcomeOf(claim, send) };
  }

  async #outcomeOf(claim: Claim, send: (claim: Claim) => Promise<Outcome>): Promise<Outcome> {
    const { shared } = claim;
    const release = (): void => {
      shared.takes -= 1;
      this.#leases.revokeIfUnused(shared);
    };
    shared.takes += 1;
    try {
      const outcome = await send(claim);
      for (const hold of outcome.holds) shared.holds.add(hold);
      release();
      return outcome;
    } catch (error) {
      // The lease has ended on the servers. Revoking it only tells its other jobs at once.
      if (error instanceof ClientError && error.code === 'LEASE_NOT_FOUND')
        shared.lease.revoke().catch(() => undefined);
      if (claim.names.length > 0 || mayHaveHappened(error))
        void this.#leases.giveBack(shared, () => this.#undo(claim)).then(release);
      else release();
      throw error;
    }
  }

  /** On success, the results are options, values, marks and tries. On failure, they are the pause, marks and jobs. */
  #taking(
    jobs: readonly JobKeys[],
    { shared: { lease, prefix }, token, key }: Claim,
    earlier?: Take,
    rate?: RateCounter,
  ): Txn {
    const isContended = this.#claims <= this.#contendedUntil;
    const txn = guarded(this.#txn(), prefix, earlier);
    // Usually the jobs are neighbours. Values that this list leaves out are read afterwards.
    txn.list({ start: jobs[0]?.job, end: `${jobs.at(-1)?.job}\0`, limit: jobs.length });
    // One comparison is faster than many, but also fails for a marked job in between.
    if (isContended || jobs.length < RUN_JOBS_MIN) for (const { mark } of jobs) txn.if(mark, 'version', '=', 0);
    else txn.ifAll(spanOf(jobs, 'mark'), 'version', '=', 0);
    // Keys in ascending order cost the server less.
    for (const { job, mark } of jobs) txn.if(job, 'version', '>', 0).set(mark, token, { lease });
    for (const { tries } of jobs) txn.set(tries, '');
    txn.set(key, jobs.map(({ name }) => name).join('/'), { lease });
    rate?.count(txn, prefix, jobs.length);
    txn.else().get(pauseKey(prefix));
    const head = { limit: jobs.length + HEAD_ROWS, keysOnly: true };
    txn.list({ ...head, start: jobs[0]?.mark, end: endOf(queueKey(prefix, 'marks')) });
    return txn.list({ ...head, start: jobs[0]?.job, end: endOf(queueKey(prefix, 'jobs')) });
  }

  /** A job that is taken for the first time usually needs no call. */
  #holdsOf(claim: Claim, { jobs, revision, areNeighbours, options }: Taken): Hold[] | Promise<Hold[]> {
    const { kv, aborts } = this.#deps;
    claim.names = jobs.map(({ keys }) => keys.name);
    claim.open = jobs.length;
    const unread = options?.rows.length === 0 && !options.more ? null : undefined;
    const read = async (keys: JobKeys, listed: KeyValue | undefined, index: number | undefined): Promise<Hold> => {
      const wanted = [keys.tries, keys.uncounted, keys.options, keys.link, ...(listed === undefined ? [keys.job] : [])];
      const [tries, uncounted, stored, link, row = listed] = await kv.getMany(wanted, { revision });
      if (row === undefined) throw new ClientError('INTERNAL', `job ${keys.id} was taken, but has no value`);
      const own = stored === undefined ? null : ownOptionsOf(stored);
      const take = tries?.version ?? 1;
      const hold = new Hold({ keys, row, take, revision, claim, index, own }, triesOf(tries, uncounted), aborts);
      if (link !== undefined) hold.fate = await readFate(callFor(this.#deps, hold), keys);
      return hold;
    };
    const holds = jobs.map(({ keys, row, take }, at) => {
      const index = areNeighbours ? at : undefined;
      if (row === undefined || take !== 1) return read(keys, row, index);
      // The list does not show the options of a job in a group.
      const own = keys.group === undefined ? unread : undefined;
      return new Hold({ keys, row, take, revision, claim, index, own }, firstTry, aborts);
    });
    return holds.every((hold) => hold instanceof Hold) ? holds : Promise.all(holds.map(async (hold) => hold));
  }

  /** Gives back the jobs of a take whose answer no caller has got. */
  async #undo(claim: Claim): Promise<void> {
    const active = await this.#deps.kv.get(claim.key);
    if (active === undefined) return;
    const jobs = active
      .text()
      .split('/')
      .map((name) => ({ keys: keysOf(claim.shared.prefix, name) }));
    const holds = await this.#holdsOf(claim, { jobs, revision: active.modRevision, areNeighbours: false });
    for (const hold of holds) claim.shared.holds.add(hold);
    await Promise.all(holds.map((hold) => this.#attempts.putBack(hold)));
  }
}

export function rangeOf(prefix: string): ClaimRange {
  return { prefix: queueKey(prefix, 'jobs'), marks: queueKey(prefix, 'marks') };
}

/** Adds the conditions of each take, and reads {@link Taken.options}. */
function guarded(txn: TxnBuilder, prefix: string, earlier: Take | undefined): TxnBuilder {
  if (earlier !== undefined) txn.if(earlier.claim.key, 'version', '>', 0);
  return txn
    .if(pauseKey(prefix), 'version', '=', 0)
    .list({ prefix: queueKey(prefix, 'options'), limit: 1, keysOnly: true });
}
