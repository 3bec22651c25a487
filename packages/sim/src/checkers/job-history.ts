/**
 * What has become of each job, read from the keys of a queue whose workers all have `keep` and the same `rate`. Checks that
 * only its worker removes a held job, that a result comes with the end of its job, and that `rate` and `overlap` hold.
 */
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Violate } from '../run-report.js';

export interface StoredJob {
  /** As its keys spell it. */
  readonly id: string;
  readonly value: number;
  /** A revision. */
  readonly addedAt: number;
  isHeld: boolean;
  hasFailed: boolean;
  /** As JSON. */
  result?: string;
  replacedBy?: number;
  isCleared?: true;
}

/** A change of the key `KIND/NAME`. */
interface Write {
  readonly kind: string;
  readonly name: string;
  /** Undefined for a deletion. */
  readonly text: string | undefined;
  readonly hasLease: boolean;
  readonly deadlineMs: number;
}

/** The value of the repeating job. All other jobs have different values. */
export const TICK = 0;
export const RATE = { limit: 3, per: 600 };

export class JobHistory {
  readonly jobs: StoredJob[] = [];
  fullWindows = 0;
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

  /** Takes the records in order. */
  add(record: HistoryRecord): void {
    const key = decodeUtf8(record.key);
    if (!key.startsWith(this.#prefix)) return;
    if (record.main !== this.#revision) this.endRevision();
    this.#revision = record.main;
    const [kind = '', name = ''] = key.slice(this.#prefix.length).split('/');
    const { value, lease, deadlineMs } = record.row;
    const text = record.isTombstone ? undefined : decodeUtf8(value);
    this.#writes.push({ kind, name, text, hasLease: lease !== 0n, deadlineMs });
  }

  endRevision(): void {
    const gone = this.#writes.filter(({ kind, text }) => text === undefined && (kind === 'jobs' || kind === 'dead'));
    for (const { name } of this.#puts('results')) {
      if (!gone.some((job) => idOf(job.name) === name))
        this.#report('results', `${name} got a result, but did not end`);
    }
    for (const { name } of gone) this.#removed(name);
    for (const { name, text } of this.#puts('jobs')) if (!this.#stored.has(name)) this.#added(name, Number(text));
    const marks = this.#writes.filter(({ kind }) => kind === 'marks');
    for (const { name, hasLease } of marks) {
      const job = this.#stored.get(name);
      if (job !== undefined) job.isHeld = hasLease;
      if (hasLease) this.#taken();
    }
    this.#writes = [];
  }

  #added(name: string, value: number): void {
    const tick = [...this.#stored.values()].find((job) => job.value === TICK && !job.hasFailed);
    if (value === TICK && tick !== undefined) this.#report('overlap', `${idOf(name)} was added beside ${tick.id}`);
    const job = { id: idOf(name), value, addedAt: this.#revision, isHeld: false, hasFailed: false };
    this.jobs.push(job);
    this.#stored.set(name, job);
  }

  #removed(name: string): void {
    const job = this.#stored.get(name);
    if (job === undefined) throw new Error(`the checker has missed that ${name} was added`);
    const [dead, result, next] = ['dead', 'results', 'jobs'].map((kind) =>
      this.#puts(kind).find((put) => (kind === 'results' ? put.name : idOf(put.name)) === job.id),
    );
    if (dead === undefined) this.#stored.delete(name);
    if (dead !== undefined) job.hasFailed = true;
    else if (result?.text !== undefined) job.result = result.text;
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
