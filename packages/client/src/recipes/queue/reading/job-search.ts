/**
 * Finds a page of waiting, delayed or dead jobs without scanning the whole queue. The dashboard uses this file, too.
 *
 * A waiting job is a key under `jobs` without a key under `marks`, and there is no index of such jobs. So the two
 * ranges are compared page by page, and a long run of marked jobs is skipped by a binary search over the counts of
 * both.
 *
 * A search in one group reads the same folders, but only the part of each that can belong to the group.
 */
import { queueKey, type QueuePart } from '@kvorum/protocol/internal/recipe-keys.js';
import {
  digits,
  groupKey,
  keysOf,
  nameIn,
  parkedPrefix,
  placeOf,
  POSITION_DIGITS,
  priorityEndMs,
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
  /** Leaves out the marks of cancelled jobs, because those marks have no job. */
  count(range: KeyRange): Promise<number>;
}

export interface Found {
  readonly name: string;
  /** When the mark of a delayed job expires. */
  readonly expiresAtMs?: number | undefined;
  /** The modRevision of the key by which the job was found: the job, its mark or its dead letter. */
  readonly modRevision?: number | undefined;
  readonly createRevision?: number | undefined;
  /** The name of a group's first job, if the row is the group's key. */
  readonly head?: string | undefined;
}

/** Which jobs a search finds. */
export interface Scope {
  readonly group?: string | undefined;
  /** The name of the group's first job, if the group has jobs. */
  readonly head?: string | undefined;
  /** Jobs whose key was written after this revision are left out. */
  readonly began?: number | undefined;
}

const PAGE_ROWS_MIN = 32;
const PAGE_ROWS_MAX = 1_000;
/** After this many marked jobs in a row, counting finds the next free job sooner than listing. */
const MARKED_MAX = 4_000;

/** All methods find jobs in the order of delivery, from the name `from` on, and before the name `to`. */
export class JobSearch {
  readonly #reader: KeyReader;
  readonly #prefix: string;
  readonly #scope: Scope;
  readonly #isOld = ({ modRevision = 0 }: Found): boolean => modRevision <= (this.#scope.began ?? modRevision);

  constructor(reader: KeyReader, prefix: string, scope: Scope = {}) {
    this.#reader = reader;
    this.#prefix = prefix;
    this.#scope = scope;
  }

  /** The jobs without a mark. */
  async waiting(limit: number, from = '', to?: string): Promise<Found[]> {
    const found: Found[] = [];
    let [marked, newer] = [0, 0];
    for (let start: string | undefined = from; start !== undefined && found.length < limit;) {
      const { rows, next } = await this.#page('jobs', limit + marked + newer, start, to);
      const marks = rows.length === 0 ? [] : await this.#reader.list(this.#range('marks', start, next ?? to), 0);
      const taken = new Set(marks.map(({ key }) => nameIn(key, queueKey(this.#prefix, 'marks'))));
      const free = rows.filter(({ name }) => !taken.has(name));
      const old = free.filter(this.#isOld);
      for (const { name, modRevision } of old) found.push({ name, modRevision });
      newer += free.length - old.length;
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
    return this.#first('parked', limit, from, this.#isOld);
  }

  /** The marks with a time to live. */
  delayed(limit: number, from = ''): Promise<Found[]> {
    return this.#first('marks', limit, from, (row) => row.expiresAtMs !== undefined && this.#isOld(row));
  }

  dead(limit: number, from = ''): Promise<Found[]> {
    const { group } = this.#scope;
    return this.#first('dead', limit, from, ({ name }) => !group || keysOf(this.#prefix, name).group === group);
  }

  /** The keys of the groups, by their escaped names. */
  groups(limit: number, from = ''): Promise<Found[]> {
    return this.#first('groups', limit, from, () => true);
  }

  /** The keys of the groups that have existed since the revision `began`, and have had a new head since. */
  advancedGroups(limit: number, from = ''): Promise<Found[]> {
    const { began = 0 } = this.#scope;
    return this.#first('groups', limit, from, (row) => (row.createRevision ?? 0) <= began && !this.#isOld(row));
  }

  /**
   * Looks at the first waiting job of each priority. 0 if none is waiting. Groups can have older jobs: see
   * `backlog.ts`.
   */
  async oldestWaitingMs(nowMs: number): Promise<number> {
    let ageMs = 0;
    for (let from = ''; from < timeName(nowMs);) {
      const [first] = await this.waiting(1, from, timeName(nowMs));
      if (first === undefined) break;
      const { priority, dueAtMs } = placeOf(first.name, nowMs);
      ageMs = Math.max(ageMs, nowMs - (dueAtMs ?? nowMs));
      from = dueAtMs === undefined ? `${first.name}\0` : timeName(priorityEndMs(priority, nowMs) + 1);
    }
    return ageMs;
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
    const range = this.#range(part, from, to);
    const listed = this.#scope.group && range.start >= range.end ? [] : await this.#reader.list(range, limit);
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

  /**
   * A binary search for a name shortly before the next free job. A range without a free job has as many marks as jobs.
   */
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
    const { start, end } = this.#rangeOfScope(part) ?? { start: folder, end: endOf(folder) };
    const before = to === undefined || folder + to > end ? end : folder + to;
    return { start: folder + from > start ? folder + from : start, end: before };
  }

  /** Undefined if the jobs of the scope can be anywhere in this folder. */
  #rangeOfScope(part: QueuePart): KeyRange | undefined {
    const { group, head } = this.#scope;
    if (group === undefined || part === 'dead') return undefined;
    const parked = parkedPrefix(this.#prefix, group);
    if (part === 'parked') return { start: parked, end: `${parked}~` };
    const key = part === 'groups' ? groupKey(this.#prefix, group) : queueKey(this.#prefix, part, head ?? '');
    return { start: key, end: head === undefined ? key : `${key}\0` };
  }
}
