/**
 * Finds a page of waiting, delayed or dead jobs without scanning the whole queue. The dashboard uses this file, too.
 *
 * A waiting job is a key under `jobs` without one under `marks`, and there is no index of those. So the two ranges are
 * compared page by page, and a long run of marked jobs is skipped by a binary search over the counts of both.
 */
import { queueKey, type QueuePart } from '@kvorum/protocol/internal/recipe-keys.js';
import {
  digits,
  keysOf,
  nameIn,
  placeOf,
  POSITION_DIGITS,
  priorityEndMs,
  timeIn,
  timeName,
} from '../formats/job-keys.js';
import { endOf } from '../formats/queue-prefix.js';

export interface KeyRange {
  readonly start: string;
  /** Exclusive. */
  readonly end: string;
}

/** Reads keys, all at one revision. */
export interface KeyReader {
  /** @param limit 0: all */
  list(range: KeyRange, limit: number): Promise<readonly (Omit<Found, 'name'> & { readonly key: string })[]>;
  count(range: KeyRange): Promise<number>;
}

export interface Found {
  readonly name: string;
  /** Of a delayed job: when its mark expires. */
  readonly expiresAtMs?: number | undefined;
  /** Of the key by which it was found: the job, its mark or its dead letter. */
  readonly modRevision?: number | undefined;
}

const PAGE_ROWS_MIN = 32;
const PAGE_ROWS_MAX = 1_000;
/** After this many marked jobs in a row, counting finds the next free one sooner than listing. */
const MARKED_MAX = 4_000;
const PARKED_PAGE_ROWS = 64;
const PARKED_PAGES_MAX = 250;

/** All methods find jobs in the order of delivery, from the name `from` on, and before the name `to`. */
export class JobSearch {
  readonly #reader: KeyReader;
  readonly #prefix: string;

  constructor(reader: KeyReader, prefix: string) {
    this.#reader = reader;
    this.#prefix = prefix;
  }

  /** The jobs without a mark. */
  async waiting(limit: number, from = '', to?: string): Promise<Found[]> {
    const found: Found[] = [];
    let marked = 0;
    for (let start: string | undefined = from; start !== undefined && found.length < limit;) {
      const { rows, next } = await this.#page('jobs', limit + marked, start, to);
      const marks = rows.length === 0 ? [] : await this.#reader.list(this.#range('marks', start, next ?? to), 0);
      const taken = new Set(marks.map(({ key }) => nameIn(key, queueKey(this.#prefix, 'marks'))));
      const free = rows.filter(({ name }) => !taken.has(name));
      for (const { name, modRevision } of free) found.push({ name, modRevision });
      marked = free.length === 0 ? marked + rows.length : 0;
      start = next;
      if (start === undefined || marked < MARKED_MAX) continue;
      start = await this.#skipMarked(start, to);
      marked = PAGE_ROWS_MAX;
    }
    return found.slice(0, limit);
  }

  /** The jobs behind the heads of their groups. */
  parked(limit: number, from = ''): Promise<Found[]> {
    return this.#first('parked', limit, from, () => true);
  }

  /** The marks with a time to live. */
  delayed(limit: number, from = ''): Promise<Found[]> {
    return this.#first('marks', limit, from, ({ expiresAtMs }) => expiresAtMs !== undefined);
  }

  dead(limit: number, from = ''): Promise<Found[]> {
    return this.#first('dead', limit, from, () => true);
  }

  /**
   * Looks at the first waiting job of each priority, and the first parked one of each group. A job that has become the
   * head of its group can be older, because it has moved behind newer jobs. 0 if none is waiting.
   */
  async oldestWaitingMs(nowMs: number): Promise<number> {
    let ageMs = nowMs - (await this.#oldestParkedMs(nowMs));
    for (let from = ''; from < timeName(nowMs);) {
      const [first] = await this.waiting(1, from, timeName(nowMs));
      if (first === undefined) break;
      const { priority, dueAtMs } = placeOf(first.name, nowMs);
      ageMs = Math.max(ageMs, nowMs - (dueAtMs ?? nowMs));
      from = dueAtMs === undefined ? `${first.name}\0` : timeName(priorityEndMs(priority, nowMs) + 1);
    }
    return ageMs;
  }

  /** There is no index by age, so with many large groups this sees only some. */
  async #oldestParkedMs(nowMs: number): Promise<number> {
    let oldestMs = nowMs;
    for (let from: string | undefined = '', pages = 0; from !== undefined && pages < PARKED_PAGES_MAX; pages += 1) {
      const { rows, next } = await this.#page('parked', PARKED_PAGE_ROWS, from);
      for (const { name } of rows) oldestMs = Math.min(oldestMs, timeIn(keysOf(this.#prefix, name).name) ?? nowMs);
      // Skips the rest of the last group.
      from = next?.replace(/%:.*/s, '%;');
    }
    return oldestMs;
  }

  async #first(part: QueuePart, limit: number, from: string, isWanted: (row: Found) => boolean): Promise<Found[]> {
    const found: Found[] = [];
    let read = 0;
    for (let start: string | undefined = from; start !== undefined && found.length < limit;) {
      const { rows, next } = await this.#page(part, limit + read, start);
      found.push(...rows.filter(isWanted));
      read += rows.length;
      start = next;
    }
    return found.slice(0, limit);
  }

  async #page(
    part: QueuePart,
    wanted: number,
    from: string,
    to?: string,
  ): Promise<{ rows: Found[]; next: string | undefined }> {
    const folder = queueKey(this.#prefix, part);
    const limit = Math.min(PAGE_ROWS_MAX, Math.max(PAGE_ROWS_MIN, wanted));
    const listed = await this.#reader.list(this.#range(part, from, to), limit);
    const rows = listed.flatMap(({ key, ...row }) => {
      const name = nameIn(key, folder);
      return name === undefined ? [] : { name, ...row };
    });
    const last = listed[limit - 1]?.key.slice(folder.length);
    // A slash begins the keys of a nested queue, which are skipped together.
    const next = last?.includes('/') ? `${last.slice(0, last.indexOf('/'))}0` : last?.concat('\0');
    // Names that are not UTF-8 could lead back to the same page.
    return { rows, next: next === from ? undefined : next };
  }

  /** A binary search for a name shortly before the next free job. A range without one has as many marks as jobs. */
  async #skipMarked(from: string, to: string | undefined): Promise<string | undefined> {
    const before = async (end: string | undefined): Promise<{ jobs: number; hasFree: boolean }> => {
      if (end !== undefined && end <= from) return { jobs: 0, hasFree: false };
      const count = (part: QueuePart): Promise<number> => this.#reader.count(this.#range(part, from, end));
      const [jobs, marks] = await Promise.all([count('jobs'), count('marks')]);
      return { jobs, hasFree: jobs !== marks };
    };
    const all = await before(to);
    if (!all.hasFree) return undefined;
    let low = { at: 0n, jobs: 0, name: from };
    let high = { at: 36n ** BigInt(POSITION_DIGITS), jobs: all.jobs };
    while (high.jobs - low.jobs > PAGE_ROWS_MAX && high.at - low.at > 1n) {
      const at = (low.at + high.at) / 2n;
      const name = digits(at, POSITION_DIGITS);
      const { jobs, hasFree } = to !== undefined && name >= to ? all : await before(name);
      if (hasFree) high = { at, jobs };
      else low = { at, jobs, name: name > from ? name : from };
    }
    return low.name;
  }

  #range(part: QueuePart, from: string, to: string | undefined): KeyRange {
    const folder = queueKey(this.#prefix, part);
    return { start: folder + from, end: to === undefined ? endOf(folder) : folder + to };
  }
}
