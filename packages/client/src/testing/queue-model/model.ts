/**
 * What a queue does according to `docs/queues.md` and the comments of its public types, as one list of jobs.
 *
 * Each job has its own number as its value. A generated id is written `#VALUE`, after the job that first had it.
 */
import type { JobState } from '../../recipes/queue/reading/job-lists.js';

export interface Added {
  readonly value: number;
  readonly id?: string | undefined;
  readonly group?: string | undefined;
  readonly delay?: number | undefined;
  readonly priority?: number | undefined;
  readonly attempts?: number | undefined;
  readonly backoff?: number | undefined;
}

/** The time and the number of an event. */
export type Moment = readonly [ms: number, count: number];

export interface ModelJob extends Added {
  id: string;
  /** `gone` jobs stay in the list, because their results and successors still matter. */
  state: 'queued' | 'active' | 'dead' | 'gone';
  /** The job is in the line somewhere between these two numbers. They differ where the manual promises no order. */
  place: readonly [first: number, last: number];
  freeAtMs: number;
  attemptsMade: number;
  error?: string | undefined;
  formerId?: string | undefined;
  /** `dropped`: the second job has taken its place. */
  end?: 'done' | 'removed' | 'cancelled' | 'dropped' | undefined;
  /** What `result` gives: a value, or the code of an error. */
  kept?: { readonly outcome: string; readonly untilMs: number } | undefined;
}

/** The options of the workers. */
export const RULES = { attempts: 3, backoff: 2_000, timeout: 900 } as const;
/** For how long workers keep results, and the queue remembers a cancel. */
export const KEEP_MS = 300_000;
/** In one run. */
const EVENTS_MAX = 10_000;

export class QueueModel {
  nowMs = 0;
  isPaused = false;
  /** In the order of their commits, which is the order within a group. */
  #jobs: ModelJob[] = [];
  /** The job that last got each id. */
  readonly #owners = new Map<string, ModelJob>();
  /** For each id, the second jobs that `replace` has added. Each follows the jobs that it replaces. */
  readonly #chains = new Map<string, ModelJob[]>();
  #events = 0;
  /** The values in the order in which the real queue has last listed them. It decides only where the places overlap. */
  #listed: readonly unknown[] = [];

  moment(): Moment {
    this.#events += 1;
    return [this.nowMs, this.#events];
  }

  stateOf({ state, freeAtMs }: ModelJob): JobState | 'gone' {
    if (state !== 'queued') return state;
    return freeAtMs > this.nowMs ? 'delayed' : 'waiting';
  }

  list(state: JobState, group?: string): ModelJob[] {
    const jobs = this.#jobs.filter((job) => this.stateOf(job) === state && (group ?? job.group) === job.group);
    const behind = jobs.filter((job) => this.#isBehind(job));
    const listedAt = ({ value }: ModelJob): number => this.#listed.indexOf(value);
    const byPlace = (a: ModelJob, b: ModelJob): number =>
      Number(a.place[0] > b.place[1]) - Number(b.place[0] > a.place[1]) || listedAt(a) - listedAt(b);
    const line = jobs.filter((job) => !behind.includes(job)).sort(byPlace);
    return [...line, ...behind.sort((a, b) => String(a.group).localeCompare(String(b.group)))];
  }

  noteOrder(values: readonly unknown[]): void {
    this.#listed = values;
  }

  get(id: string): ModelJob | undefined {
    const job = this.standingFor(this.#owners.get(id));
    return job?.end === undefined ? job : undefined;
  }

  /** The manual does not promise for how long the generated id of a dropped job stands for its successor. */
  promisesAnswerFor(id: string): boolean {
    const job = this.#owners.get(id);
    return job?.end !== 'dropped' || !isSecond(job);
  }

  /** The job itself, or the one that has taken its place. */
  standingFor(job: ModelJob | undefined): ModelJob | undefined {
    return job?.end === 'dropped' ? this.#successorOf(job) : job;
  }

  /** What `result` gives for this id. Undefined while it waits. */
  result(id: string): string | undefined {
    return this.outcomeOf(this.standingFor(this.#owners.get(id)));
  }

  outcomeOf(job: ModelJob | undefined): string | undefined {
    if (job !== undefined && job.end === undefined) return job.state === 'dead' ? 'JOB_FAILED' : undefined;
    return job?.kept !== undefined && job.kept.untilMs > this.nowMs ? job.kept.outcome : 'JOB_NOT_FOUND';
  }

  /** False for a duplicate. @param prepared when `addTo` was called */
  add(added: Added, prepared?: Moment): boolean {
    const holder = added.id === undefined ? undefined : this.get(added.id);
    if (holder !== undefined && holder.state !== 'dead') return false;
    if (holder !== undefined) {
      this.#store({ ...holder, id: `#${holder.value} for ${added.value}`, formerId: added.id });
      this.#end(holder, 'removed');
    }
    const job = this.#store(this.#newJob(added));
    // In a group, the commit may have to choose a new place.
    if (prepared) job.place = [placeAt(prepared, job), job.group ? job.place[1] : placeAt(prepared, job)];
    return true;
  }

  /** Returns the id that the new value has. Undefined for a job in a group, which cannot be replaced. */
  replace(added: Added & { readonly id: string }): string | undefined {
    const [owner, chain] = [this.#owners.get(added.id), this.#chains.get(added.id) ?? []];
    const first = owner?.end === undefined ? owner : undefined;
    if (first?.group !== undefined) return undefined;
    const last = chain.findLast((job) => isSecond(job) && job.end === undefined);
    const rewrite = (job: ModelJob): ModelJob => Object.assign(job, this.#newJob({ ...added, id: job.id }));
    if (last === undefined && first?.state !== 'active')
      return (first ? rewrite(first) : this.#store(this.#newJob(added))).id;
    const second =
      last && last.state !== 'active' ? rewrite(last) : this.#store(this.#newJob({ ...added, id: undefined }));
    // Unless a worker holds a job with the id, the id stands for the new value from now on.
    const replaced =
      first?.state === 'active' ? first : this.#end(first ?? this.#store(this.#newJob(added)), 'dropped');
    const earlier = chain.filter((job) => job !== second && (job !== replaced || job.state === 'active'));
    this.#chains.set(added.id, [...new Set([...earlier, replaced]), second]);
    return second.id;
  }

  /** A job that a crash has left without attempts, or whose second job exists, ends here without running. */
  take(): ModelJob | undefined {
    const [job] = this.isPaused ? [] : this.list('waiting').filter((each) => !this.#isBehind(each));
    if (job === undefined) return undefined;
    if (this.#successorOf(job) === undefined && job.attemptsMade < (job.attempts ?? RULES.attempts))
      return Object.assign(job, { state: 'active', attemptsMade: job.attemptsMade + 1, error: undefined });
    this.bury(job, 'crashed');
    return this.take();
  }

  done(job: ModelJob, outcome: string | undefined): void {
    this.#change([job], () => this.#end(job, 'done', outcome));
  }

  /** Without a delay, the backoff applies. */
  fail(job: ModelJob, error: string, delayMs = job.backoff ?? RULES.backoff): void {
    if (job.attemptsMade >= (job.attempts ?? RULES.attempts)) return this.bury(job, error);
    this.#giveUp(job, { state: 'queued', freeAtMs: this.nowMs + delayMs, error });
  }

  postpone(job: ModelJob, delayMs: number): void {
    this.#giveUp(job, { state: 'queued', freeAtMs: this.nowMs + delayMs, attemptsMade: 0 });
  }

  bury(job: ModelJob, error: string): void {
    this.#giveUp(job, { state: 'dead', error });
  }

  /** The lease of their worker has ended. */
  lose(jobs: readonly ModelJob[]): void {
    this.#change(jobs, () => jobs.forEach((job) => (job.state = job.end === undefined ? 'queued' : 'gone')));
  }

  remove(id: string, force: boolean): boolean {
    const owner = this.#owners.get(id);
    const seconds = this.#chains.get(id)?.filter(isSecond) ?? this.#secondsAfter(owner?.end ? undefined : owner);
    const jobs = [owner ?? [], seconds].flat().filter(({ end }) => end === undefined);
    const held = jobs.filter(({ state }) => state === 'active');
    this.delete(jobs.filter((job) => !held.includes(job)));
    if (!force) return jobs.length > 0 && held.length === 0;
    for (const job of held) Object.assign(this.#end(job, 'cancelled', 'JOB_CANCELLED'), { state: 'active' });
    return jobs.length > 0;
  }

  delete(jobs: readonly ModelJob[]): number {
    this.#change(jobs, () => jobs.forEach((job) => this.#end(job, 'removed')));
    return jobs.length;
  }

  runNow(id: string): boolean {
    const job = this.get(id);
    if (job === undefined || this.stateOf(job) !== 'delayed') return false;
    const place = this.#placeOfMoved(job.priority);
    Object.assign(job, { freeAtMs: this.nowMs, place: job.place[0] > place[0] ? place : job.place });
    return true;
  }

  /** A letter returns to its old place, or to the end of its group. */
  retry(jobs: readonly (ModelJob | undefined)[]): number {
    const letters = jobs.flatMap((job) => (job?.state === 'dead' ? job : []));
    const now = placeAt(this.moment(), {});
    for (const job of letters) {
      Object.assign(job, { state: 'queued', attemptsMade: 0, error: undefined, formerId: undefined });
      if (job.group === undefined) continue;
      job.place = [now, now];
      this.#jobs = [...this.#jobs.filter((each) => each !== job), job];
    }
    return letters.length;
  }

  #store(job: ModelJob): ModelJob {
    this.#jobs.push(job);
    this.#owners.set(job.id, job);
    return job;
  }

  #newJob(added: Added): ModelJob {
    const { value, id = `#${value}`, group, delay = 0, priority, attempts, backoff } = added;
    const place = placeAt(this.moment(), added);
    const fresh = { state: 'queued', attemptsMade: 0, error: undefined, formerId: undefined } as const;
    return {
      ...fresh,
      value,
      id,
      group,
      delay,
      priority,
      attempts,
      backoff,
      place: [place, place],
      freeAtMs: this.nowMs + delay,
    };
  }

  /** An attempt ends in another way than by success. */
  #giveUp(job: ModelJob, then: Partial<ModelJob>): void {
    const isOver = job.end !== undefined || this.#successorOf(job) !== undefined;
    this.#change([job], () => (isOver ? this.#end(job, 'dropped') : Object.assign(job, then)));
  }

  /** A cancelled job has ended before its handler does. */
  #end(job: ModelJob, end: ModelJob['end'], outcome?: string): ModelJob {
    const kept = outcome === undefined ? undefined : { outcome, untilMs: this.nowMs + KEEP_MS };
    return Object.assign(job, { state: 'gone' }, job.end === undefined && { end, kept });
  }

  /** If the change lets a group go on, that group goes to the end of the queue. */
  #change(jobs: readonly ModelJob[], change: () => void): void {
    const groups = new Set(jobs.map(({ group }) => group));
    const behind = this.#jobs.filter((job) => groups.has(job.group) && this.#isBehind(job));
    change();
    const place = this.#placeOfMoved(0);
    for (const job of behind) if (!this.#isBehind(job)) job.place = place;
  }

  /** The end of the line. Jobs that are added in the same millisecond can pass one that has moved there. */
  #placeOfMoved(priority: number | undefined): ModelJob['place'] {
    return [placeAt(this.moment(), { priority }), placeAt([this.nowMs + 1, 0], { priority })];
  }

  #secondsAfter(job: ModelJob | undefined): ModelJob[] {
    const chain = job && [...this.#chains.values()].find((jobs) => jobs.includes(job));
    return job && chain ? chain.slice(chain.indexOf(job) + 1).filter(isSecond) : [];
  }

  #successorOf(job: ModelJob): ModelJob | undefined {
    return this.#secondsAfter(job).find(({ end }) => end === undefined || end === 'done');
  }

  #isBehind(job: ModelJob): boolean {
    const isUnfinished = ({ state }: ModelJob): boolean => state === 'queued' || state === 'active';
    if (job.group === undefined || !isUnfinished(job)) return false;
    return this.#jobs.find((each) => each.group === job.group && isUnfinished(each)) !== job;
  }
}

function isSecond({ id }: ModelJob): boolean {
  return id.startsWith('#');
}

/** Sorts by priority, then by the time when the job is due, then by the order of events. */
function placeAt([ms, count]: Moment, { delay = 0, priority = 0 }: Pick<Added, 'delay' | 'priority'>): number {
  return (ms + delay - priority * 1e9) * EVENTS_MAX + count;
}
