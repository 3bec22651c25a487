/**
 * The promise of groups, checked on the history of a queue's keys: no job of a group is taken while another one that was
 * taken still exists, and jobs are first taken in the order of their calls. It reads only `jobs` and `marks`.
 */
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Violate } from '../run-report.js';

/** Its value is its position in {@link GroupOrder.jobs}. */
export interface GroupJob {
  readonly group: string;
  /** Calls that one client makes without awaiting them share it: the number of jobs before the first. */
  readonly burst: number;
  /** The number of jobs when it was acknowledged. */
  ackedAt?: number;
  /** The revision of its first take. */
  takenAt?: number;
  mayBeDeleted?: true;
}

export class GroupOrder {
  readonly jobs: GroupJob[] = [];
  /** The value of each key under `jobs`, by name. */
  readonly #values = new Map<string, number>();
  /** For each group, the name of its job that was taken and still exists. */
  readonly #begun = new Map<string, string>();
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
    if (kind === 'jobs' && !isTombstone) this.#values.set(name, Number(decodeUtf8(row.value)));
    const job = this.jobs[this.#values.get(name) ?? -1];
    if (job === undefined) return;
    const begun = this.#begun.get(job.group);
    if (kind === 'jobs' && isTombstone && begun === name) this.#begun.delete(job.group);
    if (kind !== 'marks' || isTombstone || row.lease === 0n) return;
    if (begun !== undefined && begun !== name)
      this.#violate('one job of a group', `${name} was taken at revision ${main}, before the end of ${begun}`);
    this.#begun.set(job.group, name);
    job.takenAt ??= main;
  }

  /** Call this when the queue is empty. Returns the number of pairs whose order was checked. */
  finish(): number {
    let pairs = 0;
    for (const [value, { group, burst, ackedAt, takenAt, mayBeDeleted }] of this.jobs.entries()) {
      if (ackedAt === undefined) continue;
      if (takenAt === undefined && mayBeDeleted !== true)
        this.#violate('no job lost', `job ${value} of group ${group} was never taken`);
      for (const [other, later] of this.jobs.entries()) {
        const follows = other >= ackedAt || (other > value && later.burst === burst);
        if (!follows || later.group !== group || later.takenAt === undefined || takenAt === undefined) continue;
        pairs += 1;
        if (later.takenAt <= takenAt)
          this.#violate('order in a group', `job ${other} of group ${group} was taken before job ${value}`);
      }
    }
    return pairs;
  }
}
