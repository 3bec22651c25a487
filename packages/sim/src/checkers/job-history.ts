/**
 * What has become of each job, read from the keys of a queue whose workers all have `keep` and the same `rate`. Checks that
 * only its worker or a cancel removes a held job, that a result comes with the end of its job, and that `rate` and `overlap` hold.
 * It checks the rules of `replace` without the keys of chains: it only knows which id each call was given.
 */
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Violate } from '../run-report.js';
import { noticeIn } from './cancelled-jobs.js';

export interface StoredJob {
  /** As its keys spell it. */
  readonly id: string;
  readonly value: number;
  /** A revision. */
  readonly addedAt: number;
  isHeld: boolean;
  hasFailed: boolean;
  /** The last revision that deleted it or its dead letter. */
  endedAt?: number;
  /** As JSON, or RESULT_DROPPED. */
  result?: string;
  replacedBy?: number;
  /** Deleted by `clear` or `remove` while no worker held it. */
  isCleared?: true;
  isCancelled?: true;
  /** Deleted by its worker for a newer job. Beside `isCleared`, it was one or the other. */
  isDropped?: true;
  wasTaken?: true;
  /** The job that was added to replace it. */
  second?: StoredJob | undefined;
  /** That job, if it existed or had run when a worker last took this one. */
  takenDespite?: StoredJob | undefined;
}

/** A change of the key `KIND/NAME`. */
interface Write {
  /** A notice for waiters has the kind `cancels`, or stands for a result. */
  readonly kind: string;
  readonly name: string;
  /** Undefined for a deletion. */
  readonly text: string | undefined;
  readonly hasLease: boolean;
  readonly deadlineMs: number;
}

/** The value of the repeating job. All other jobs have different values. */
export const TICK = 0;
/** The ids that callers choose themselves. */
const OWN_IDS = ['a', 'b'];
export const RATE = { limit: 3, per: 600 };

export class JobHistory {
  readonly jobs: StoredJob[] = [];
  fullWindows = 0;
  /** For each value, the id that its call wanted to replace. */
  readonly givenIds = new Map<number, string>();
  /** For the generated id of a replacement, the id with which it all began. */
  readonly #origins = new Map<string, string>();
  /** By name, with the dead letters. */
  readonly #stored = new Map<string, StoredJob>();
  readonly #prefix: string;
  readonly #violate: Violate;
  #window = { endMs: Number.NEGATIVE_INFINITY, taken: 0 };
  #revision = 0;
  #writes: Write[] = [];

  constructor(prefix: string, violate: Violate) {
    this.#prefix = prefix;
    this.#violate = violate;
  }

  /** The last revision that it has seen. */
  get revision(): number {
    return this.#revision;
  }

  /** Takes the records in order. */
  add(record: HistoryRecord): void {
    const key = decodeUtf8(record.key);
    if (!key.startsWith(this.#prefix)) return;
    if (record.main !== this.#revision) this.endRevision();
    this.#revision = record.main;
    const [kind = '', name = ''] = key.slice(this.#prefix.length).split('/');
    const { value, lease, deadlineMs } = record.row;
    const text = record.isTombstone ? undefined : decodeUtf8(value);
    const notice = noticeIn(kind, name, text);
    const write = { kind, name, text, hasLease: lease !== 0n, deadlineMs };
    if (notice === undefined) this.#writes.push(write);
    else if (notice.code === 'JOB_CANCELLED') this.#writes.push({ ...write, kind: 'cancels', name: notice.id });
    else this.#writes.push({ ...write, kind: 'results', name: notice.id, text: notice.code });
  }

  endRevision(): void {
    const gone = this.#writes.filter(({ kind, text }) => text === undefined && (kind === 'jobs' || kind === 'dead'));
    for (const { name, text } of this.#puts('results')) {
      const isCopy = this.jobs.some(({ id, result }) => result === text && id !== name && this.areRelated(id, name));
      if (!isCopy && !gone.some((job) => idOf(job.name) === name))
        this.#report('results', `${name} got a result, but did not end`);
    }
    for (const { name } of gone) this.#removed(name);
    for (const { name, text } of this.#puts('jobs')) if (!this.#stored.has(name)) this.#added(name, Number(text));
    const marks = this.#writes.filter(({ kind, name }) => kind === 'marks' && !this.#isCancelled(idOf(name)));
    for (const { name, hasLease } of marks) {
      const job = this.#stored.get(name);
      if (hasLease) this.#taken();
      if (job === undefined) continue;
      job.isHeld = hasLease;
      if (hasLease) {
        job.wasTaken = true;
        job.takenDespite = this.#isOutdated(job) ? job.second : undefined;
      } else if (this.#isOutdated(job) && this.#writes.some((write) => write.name === name && write.text !== undefined))
        this.#report('replaced jobs end', `${name} stays after a failed attempt, although it was replaced`);
    }
    this.#writes = [];
  }

  areRelated(id: string, other: string): boolean {
    return (this.#origins.get(id) ?? id) === (this.#origins.get(other) ?? other);
  }

  #isCancelled(id: string): boolean {
    return this.#puts('cancels').some(({ name }) => name === id);
  }

  #existsOrHasRun(job: StoredJob): boolean {
    return job.result !== undefined || [...this.#stored.values()].includes(job);
  }

  #isOutdated({ second }: Pick<StoredJob, 'second'>): boolean {
    const latest = (job: StoredJob): StoredJob => {
      const next = this.jobs.find(({ value }) => value === job.replacedBy);
      return next === undefined ? job : latest(next);
    };
    return second !== undefined && this.#existsOrHasRun(latest(second));
  }

  #replacing(given: string, job: StoredJob): void {
    if (!this.#origins.has(job.id)) this.#origins.set(job.id, this.#origins.get(given) ?? given);
    for (const other of this.#stored.values()) {
      const isSameCall = OWN_IDS.includes(given) && this.givenIds.get(other.value) === given;
      if (other.id !== given && !isSameCall) continue;
      if (other.wasTaken) other.second = job;
      else this.#report('one replacement waits', `job ${job.value} was added beside job ${other.value} of ${given}`);
    }
  }

  #added(name: string, value: number): void {
    const tick = [...this.#stored.values()].find((job) => job.value === TICK && !job.hasFailed);
    if (value === TICK && tick !== undefined) this.#report('overlap', `${idOf(name)} was added beside ${tick.id}`);
    const job = { id: idOf(name), value, addedAt: this.#revision, isHeld: false, hasFailed: false };
    const given = this.givenIds.get(value);
    if (given !== undefined) this.#replacing(given, job);
    this.jobs.push(job);
    this.#stored.set(name, job);
  }

  #removed(name: string): void {
    const job = this.#stored.get(name);
    if (job === undefined) throw new Error(`the checker has missed that ${name} was added`);
    job.endedAt = this.#revision;
    if (job.isHeld && this.#isCancelled(job.id)) {
      job.isCancelled = true;
      return void this.#stored.delete(name);
    }
    const [dead, result, sameId] = ['dead', 'results', 'jobs'].map((kind) =>
      this.#puts(kind).find((put) => (kind === 'results' ? put.name : idOf(put.name)) === job.id),
    );
    const next = sameId ?? this.#puts('jobs').find(({ text }) => this.givenIds.get(Number(text)) === job.id);
    const isNewer = (other: StoredJob): boolean =>
      other.addedAt > job.addedAt && this.areRelated(other.id, job.id) && this.#existsOrHasRun(other);
    if ((dead ?? result ?? next) === undefined && job.wasTaken && this.jobs.some(isNewer)) job.isDropped = true;
    if (result !== undefined && this.#isOutdated({ second: job.takenDespite }))
      this.#report('replaced jobs end', `${name} ran again after a crash, although it was replaced`);
    if (dead === undefined) this.#stored.delete(name);
    if (dead !== undefined) job.hasFailed = true;
    else if (result?.text !== undefined) job.result = result.text;
    else if (job.isHeld && job.isDropped) return;
    else if (job.isHeld) this.#report('held jobs stay', `${name} was deleted without a result, while a worker held it`);
    else if (next === undefined) job.isCleared = true;
    // `runNow` has given it another name.
    else if (Number(next.text) === job.value) this.#stored.set(next.name, job);
    else job.replacedBy = Number(next.text);
  }

  /** Counts the marks themselves. The counter only tells when the window ends. */
  #taken(): void {
    const endMs = this.#puts('rate')[0]?.deadlineMs;
    if (endMs === undefined) return this.#report('rate', 'a job was taken outside a window');
    if (endMs - RATE.per >= this.#window.endMs) this.#window = { endMs, taken: 0 };
    const taken = ++this.#window.taken;
    if (taken === RATE.limit) this.fullWindows += 1;
    if (taken > RATE.limit) this.#report('rate', `a window for ${RATE.limit} jobs got ${taken}`);
  }

  #puts(kind: string): Write[] {
    return this.#writes.filter((write) => write.kind === kind && write.text !== undefined);
  }

  #report(checker: string, message: string): void {
    this.#violate(checker, `at revision ${this.#revision}, ${message}`);
  }
}

function idOf(name: string): string {
  return name.slice(name.indexOf(':') + 1);
}
