/**
 * The promise of groups, checked on the history of a queue's keys: no job of a group is taken while another one that was
 * taken still exists, or was cancelled and still has its mark. Jobs are first taken in the order of their calls, and those
 * of `addTo` in the order of their commits.
 */
import { keysOf } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Violate } from '../run-report.js';

/** Its value is its position in {@link GroupOrder.jobs}. */
export interface GroupJob {
  readonly group: string;
  /** Calls that one client makes without awaiting them share it: the number of jobs before the first. */
  readonly burst: number;
  /** The `attempts` of its producer's queue, if that has fewer than the workers' queue. */
  readonly attempts?: number | undefined;
  /** The number of jobs when it was acknowledged. */
  ackedAt?: number;
  /** The revision that first stored it. */
  storedAt?: number;
  /** The revision at which its transaction wrote the group's state. */
  committedAt?: number;
  /** The revision of its first take. */
  takenAt?: number;
  /** Whether a worker has ever held it while its mark was written again. */
  isCancelled?: true;
  id?: string;
  mayBeDeleted?: true;
}

/** The folder of the keys that a transaction writes beside its jobs. Each holds the values of those jobs as JSON. */
export const STATES = 'states';

export class GroupOrder {
  readonly jobs: GroupJob[] = [];
  /** Calls that were told that the id of a dead letter is a duplicate, with the revision of that letter. */
  readonly duplicates: { readonly id: string; readonly deadAt: number }[] = [];
  /** The value of each key under `jobs`, by name. */
  readonly #values = new Map<string, number>();
  /** For each group, the name of its job that was taken and has not ended. */
  readonly #begun = new Map<string, string>();
  /** For each id, the last revision that stored an unfinished job with it. */
  readonly #storedAt = new Map<string, number>();
  readonly #prefix: string;
  readonly #violate: Violate;

  constructor(prefix: string, violate: Violate) {
    this.#prefix = prefix;
    this.#violate = violate;
  }

  /** Takes the records in order. */
  add({ key: bytes, isTombstone, main, row }: HistoryRecord): void {
    const key = decodeUtf8(bytes);
    if (!key.startsWith(this.#prefix)) return;
    const [kind, name = ''] = key.slice(this.#prefix.length).split('/');
    if (kind === STATES) return this.#committed(JSON.parse(decodeUtf8(row.value)) as number[], main);
    if ((kind === 'jobs' || kind === 'parked') && !isTombstone) this.#stored(name, Number(decodeUtf8(row.value)), main);
    const job = this.jobs[this.#values.get(name) ?? -1];
    if (job === undefined) return;
    const begun = this.#begun.get(job.group);
    const isEnd = isTombstone && kind === (job.isCancelled ? 'marks' : 'jobs');
    if (isEnd && begun === name) this.#begun.delete(job.group);
    if (kind !== 'marks' || isTombstone || row.lease === 0n) return;
    if (begun !== undefined && begun !== name)
      this.#violate('one job of a group', `${name} was taken at revision ${main}, before the end of ${begun}`);
    this.#begun.set(job.group, name);
    job.takenAt ??= main;
    if (row.version > 1) job.isCancelled = true;
  }

  /**
   * Call this when the queue is empty. Returns the numbers of pairs whose order was checked.
   * @param removed the ids for which a program has called `remove`
   */
  finish(removed: ReadonlySet<string>): { byCalls: number; byCommits: number } {
    const pairs = { byCalls: 0, byCommits: 0 };
    for (const { id, deadAt } of this.duplicates) {
      if ((this.#storedAt.get(id) ?? 0) < deadAt)
        this.#violate('no job lost', `a job counted as a duplicate, although only a dead letter had its id ${id}`);
    }
    for (const [value, job] of this.jobs.entries()) {
      const { group, burst, ackedAt = Number.POSITIVE_INFINITY, committedAt = Number.POSITIVE_INFINITY, takenAt } = job;
      this.#checkAlone(value, job, removed.has(job.id ?? ''));
      for (const [other, later] of this.jobs.entries()) {
        if (later.group !== group || later.takenAt === undefined || takenAt === undefined) continue;
        const followsCall = other >= ackedAt || (job.ackedAt !== undefined && other > value && later.burst === burst);
        const followsCommit = (later.committedAt ?? 0) > committedAt;
        pairs.byCalls += Number(followsCall);
        pairs.byCommits += Number(followsCommit);
        if (later.takenAt > takenAt) continue;
        const message = `job ${other} of group ${group} was taken before job ${value}`;
        if (followsCall) this.#violate('order in a group', message);
        else if (followsCommit)
          this.#violate('order of commits', `${message}; their commits were ${later.committedAt} and ${committedAt}`);
      }
    }
    return pairs;
  }

  #checkAlone(value: number, job: GroupJob, mayBeRemoved: boolean): void {
    const { ackedAt, storedAt, committedAt, takenAt } = job;
    const name = `job ${value} of group ${job.group}`;
    if ((ackedAt ?? storedAt) !== undefined && takenAt === undefined && job.mayBeDeleted !== true && !mayBeRemoved)
      this.#violate('no job lost', `${name} was never taken`);
    if (committedAt !== undefined && committedAt !== storedAt)
      this.#violate('no job lost', `${name} was not stored with its state at revision ${committedAt}`);
    if (job.isCancelled && !mayBeRemoved) this.#violate('held jobs stay', `${name} was cancelled without a call`);
  }

  #stored(name: string, value: number, revision: number): void {
    const { id } = keysOf(this.#prefix, name);
    const job = this.jobs[value];
    this.#values.set(name, value);
    this.#storedAt.set(id, revision);
    if (job === undefined) return;
    job.id = id;
    job.storedAt ??= revision;
  }

  #committed(values: readonly number[], revision: number): void {
    for (const job of values.flatMap((value) => this.jobs[value] ?? [])) {
      if (job.committedAt !== undefined)
        this.#violate('order of commits', `the transaction of revision ${job.committedAt} ran again at ${revision}`);
      job.committedAt = revision;
    }
  }
}
