/**
 * Finds the first available jobs in the client, for the cases in which the server cannot choose them (`taker.ts`).
 *
 * A job is available if it has no mark. Thousands of delayed or running jobs can come before the first such job, and
 * listing them for each take would be slow. So this is a cache that is kept current by list and watch, like an informer
 * in Kubernetes.
 *
 * The invariant: at `#revision`, the only jobs up to `#cursor` without a mark are those in `#free`. Listing a page
 * moves the cursor, and a watch moves the revision. Only `jobs` and `marks` are read, so it does not matter who wrote
 * them. The result is only a hint: the transaction that takes a job checks it.
 */
import { LOOK_KEY, queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes, toText } from '../../../base/bytes.js';
import { ClientError } from '../../../base/errors.js';
import type { TxnRows } from '../../../kv/txn.js';
import type { History } from '../../../servers/history.js';
import type { WatchBatch } from '../../../watch/watch-types.js';
import { needsNewRead, type RecipeDeps } from '../../recipe.js';
import { nameIn } from '../formats/job-keys.js';
import { endOf } from '../formats/queue-prefix.js';

const PAGE_ROWS_MIN = 16;
const PAGE_ROWS_MAX = 1_000;
/** A page has the jobs for at least this many rounds. */
const PAGE_ROUNDS = 4;
/** Beyond this number, free jobs are forgotten, and listed when it is their turn. */
const FREE_MAX = 5_000;
/** With fewer marked jobs before the cursor, listing them again is cheaper than a watch. */
const MARKED_MIN = 200;
/** Listing a marked job again costs about as much as this many events, or revisions that the server looks through. */
const EVENTS_PER_MARKED = 4;
const REVISIONS_PER_MARKED = 50;
/** A watch waits for ever if its server is cut off. After this time, lists take over, which can fail. */
const CATCH_UP_MS_MAX = 3_000;
/** A job with a longer key is ignored, because its other keys would be too long. */
const KEY_BYTES_MAX = 60_000;

/** The first jobs and marks from the name `from` on, as a take saw them when it failed. */
export interface QueueHead {
  readonly from: string;
  readonly jobs: TxnRows;
  readonly marks: TxnRows;
}

export class FreeJobs {
  readonly #deps: RecipeDeps;
  readonly #prefix: string;
  readonly #jobs: string;
  readonly #marks: string;
  readonly #isExcluded: (name: string) => boolean;
  /** The names of the free jobs, sorted. */
  #free: string[] = [];
  /** The last name that was listed. The name is kept as bytes, because a list must continue exactly there. */
  #cursor: Uint8Array | 'start' | 'end' = 'start';
  /** The revision that the cache shows. It is 0 while the cursor is at the start. */
  #revision = 0;
  #history: History | undefined = undefined;
  /** About how many keys before the cursor are not free jobs: the cost of starting over. */
  #marked = 0;
  /**
   * How many jobs were used up since the cache last started over, and in the run before. About as many jobs will
   * probably follow, so a page is made large enough for all of them.
   */
  #used = 0;
  #usedBefore = 0;

  /** @param isExcluded whether to pass over a free job for now */
  constructor(deps: RecipeDeps, prefix: string, isExcluded: (name: string) => boolean) {
    this.#deps = deps;
    this.#prefix = prefix;
    this.#jobs = queueKey(prefix, 'jobs');
    this.#marks = queueKey(prefix, 'marks');
    this.#isExcluded = isExcluded;
  }

  /** Up to `count` names, in order. Empty only if no job is free. */
  async first(count: number): Promise<string[]> {
    for (;;) {
      if (this.#history !== this.#deps.history()) this.#startOver();
      const names = this.known(count);
      if (names.length > 0 || this.#cursor === 'end') return names;
      await this.#listPage(count).catch((error: unknown) => this.#failed(error));
    }
  }

  /** Forgets a job that turned out to be marked or gone. If the job becomes free again, that is a later change. */
  drop(name: string): void {
    if (this.#free[0] === name) {
      this.#free.shift();
      this.#used += 1;
      return;
    }
    const at = this.#indexOf(name);
    if (this.#free[at] === name) this.#free.splice(at, 1);
  }

  /** Drops the jobs that turned out to be marked or gone. Returns whether there were any. */
  dropTaken({ from, jobs, marks }: QueueHead): boolean {
    const names = jobs.rows.map((row) => row.keyText().slice(this.#jobs.length));
    const free = new Set(names);
    for (const row of marks.rows) free.delete(row.keyText().slice(this.#marks.length));
    const start = this.#indexOf(from);
    const end = jobs.more ? this.#indexOf(`${names.at(-1) ?? ''}\0`) : this.#free.length;
    const kept = this.#free.slice(start, end).filter((name) => free.has(name));
    const dropped = end - start - kept.length;
    if (dropped <= 0) return false;
    this.#free.splice(start, end - start, ...kept);
    this.#used += dropped;
    return true;
  }

  /** Afterwards, `first` knows of every write that was acknowledged before this call. */
  async catchUp(): Promise<void> {
    const { kv, clock } = this.#deps;
    if (this.#marked < MARKED_MIN) return this.#startOver();
    // A watch does not tell when it has reached the present, so write a key that it will report. The key is not just
    // `look`: for a queue named `Q/jobs`, that key would be a job of `Q`.
    const written = await kv.set(`${this.#prefix}${LOOK_KEY}`, '', { ttl: 1 }).catch((error: unknown) => {
      if (error instanceof ClientError && error.code === 'NO_SPACE') return undefined;
      throw error;
    });
    // Lists also work in a full keyspace.
    if (written === undefined) return this.#startOver();
    const { revision } = written;
    if (revision - this.#revision > REVISIONS_PER_MARKED * this.#marked) return this.#startOver();
    let eventsLeft = EVENTS_PER_MARKED * this.#marked;
    const late = new AbortController();
    const timer = clock.schedule(CATCH_UP_MS_MAX, () => late.abort());
    try {
      await this.#follow(late.signal, ({ events }) => {
        eventsLeft -= events.length;
        return this.#revision >= revision || eventsLeft < 0;
      });
    } finally {
      timer.cancel();
    }
    if (this.#revision < revision) this.#startOver();
  }

  /** Call this after `first` has found nothing. Resolves when a job may be free, or when the signal aborts. */
  untilFree(signal: AbortSignal): Promise<void> {
    return this.#follow(signal, () => this.#cursor !== 'end' || this.known(1).length > 0);
  }

  /** Like {@link FreeJobs.first}, but returns only the names that are known without a call. */
  known(count: number): string[] {
    const names: string[] = [];
    for (const name of this.#free) if (!this.#isExcluded(name) && names.push(name) === count) break;
    return names;
  }

  #startOver(): void {
    this.#free = [];
    this.#cursor = 'start';
    this.#revision = 0;
    this.#marked = 0;
    this.#usedBefore = this.#used;
    this.#used = 0;
    this.#history = this.#deps.history();
  }

  #failed(error: unknown): void {
    if (!needsNewRead(error)) throw error;
    this.#startOver();
  }

  async #listPage(wanted: number): Promise<void> {
    const { kv, history } = this.#deps;
    const from = this.#cursor;
    const expected = Math.max(0, this.#usedBefore - this.#used) + PAGE_ROUNDS * wanted;
    const limit = Math.min(PAGE_ROWS_MAX, Math.max(PAGE_ROWS_MIN, expected + this.#marked));
    const jobs = kv.list({ ...between(this.#jobs, from, 'end'), limit, keysOnly: true, revision: this.#revision });
    const rows = await jobs.toArray();
    const revision = this.#revision || (await jobs.revision());
    if (this.#history !== history()) return;
    const to = rows[limit - 1]?.key.subarray(toBytes('name', this.#jobs).length) ?? 'end';
    const marks = kv.list({ ...between(this.#marks, from, to), keysOnly: true, revision });
    const marked = new Set(
      rows.length === 0 ? [] : await marks.map((row) => nameIn(row.keyText(), this.#marks)).toArray(),
    );
    for (const row of rows) {
      const name = nameIn(row.keyText(), this.#jobs);
      if (name === undefined || row.key.length > KEY_BYTES_MAX || marked.has(name)) this.#marked += 1;
      else this.#add(name);
    }
    this.#cursor = to;
    this.#revision = revision;
  }

  async #follow(signal: AbortSignal, isEnough: (batch: WatchBatch) => boolean): Promise<void> {
    const { kv, history } = this.#deps;
    if (this.#history !== history()) return this.#startOver();
    // This range also has the key `look/now`. Progress keeps the revision ahead of compaction.
    const range = { start: this.#jobs, end: endOf(this.#marks) };
    try {
      for await (const batch of kv.watch({ ...range, fromRevision: this.#revision + 1, progress: true, signal })) {
        this.#apply(batch);
        if (isEnough(batch)) return;
      }
    } catch (error) {
      if (!signal.aborted) this.#failed(error);
    }
  }

  #apply({ events, revision }: WatchBatch): void {
    const cursor = this.#cursor;
    const last = typeof cursor === 'string' ? undefined : toText(cursor);
    /** For each job that changed: whether the last changes of its two keys allow taking it. */
    const changed = new Map<string, { job: boolean; mark: boolean }>();
    for (const event of events) {
      const key = event.keyText();
      const ofMark = nameIn(key, this.#marks);
      const name = ofMark ?? nameIn(key, this.#jobs);
      if (name === undefined || event.key.length > KEY_BYTES_MAX || (last !== undefined && name > last)) continue;
      const allows = changed.get(name) ?? { job: true, mark: true };
      changed.set(name, allows);
      if (ofMark === undefined) allows.job = event.type === 'put';
      else {
        allows.mark = event.type === 'delete';
        if (event.type === 'delete') this.#marked = Math.max(0, this.#marked - 1);
        else if (event.kv.version === 1) this.#marked += 1;
      }
    }
    for (const [name, { job, mark }] of changed) {
      if (job && mark) this.#add(name);
      else this.drop(name);
    }
    this.#revision = revision;
    if (this.#free.length <= FREE_MAX) return;
    this.#free.length = FREE_MAX;
    this.#cursor = new TextEncoder().encode(this.#free.at(-1));
  }

  #add(name: string): void {
    if ((this.#free.at(-1) ?? '') < name) return void this.#free.push(name);
    const at = this.#indexOf(name);
    if (this.#free[at] !== name) this.#free.splice(at, 0, name);
  }

  /** Where a name is in `#free`, or belongs. */
  #indexOf(name: string): number {
    let low = 0;
    for (let high = this.#free.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#free[middle] ?? name) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The keys with a prefix whose names come after `from`, up to and including `to`. */
function between(prefix: string, from: Uint8Array | string, to: Uint8Array | 'end') {
  const after = (name: Uint8Array): Uint8Array => Uint8Array.from([...toBytes('name', prefix), ...name, 0]);
  return { start: typeof from === 'string' ? prefix : after(from), end: to === 'end' ? endOf(prefix) : after(to) };
}
