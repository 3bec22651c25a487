/** The reading side of the model test: compares the lists, counts, pages, jobs and results of a real queue with the model. */
import assert from 'node:assert/strict';
import type { TestNode } from '@kvorum/server/internal/embedded/test-node.js';
import { ClientError } from '../../base/errors.js';
import type { Queue } from '../../recipes/queue/queue.js';
import { type JobInfo, type JobState, jobStates } from '../../recipes/queue/reading/job-lists.js';
import type { ModelJob, QueueModel } from './model.js';
import { IDS, type StepOf } from './steps.js';

/** A call of `result`. */
interface Waiter {
  readonly id: string;
  outcome?: string;
}

/** A list that is read one page at a time, between other steps. */
interface Listing {
  readonly query: StepOf<'page'>;
  cursor?: string | undefined;
  /** The values that have been in the state since the first page, and have not been listed. */
  unseen: number[];
  pages: number;
}

const PAGES_MAX = 500;

export class Reader {
  readonly #node: TestNode;
  readonly #queue: Queue;
  readonly #model: QueueModel;
  /** The real ids by those of the model. */
  readonly #ids = new Map<string, string>(IDS.map((id) => [id, id]));
  #waiters: { readonly waiter: Waiter; readonly job: ModelJob }[] = [];
  #listing: Listing | undefined;

  constructor(node: TestNode, queue: Queue, model: QueueModel) {
    this.#node = node;
    this.#queue = queue;
    this.#model = model;
  }

  realId(id: string): string {
    return this.#ids.get(id) ?? id;
  }

  /** Begins a wait, which each later `compare` checks. */
  awaitResult(id: string): void {
    const job = this.#model.get(id);
    if (job !== undefined) this.#waiters.push({ waiter: this.#askForResult(id), job });
  }

  async endListing(): Promise<void> {
    while (this.#listing !== undefined) await this.page(this.#listing.query);
  }

  /** A page has only jobs that are in the state now, and all pages together have those that were in it throughout. */
  async page(query: StepOf<'page'>): Promise<void> {
    const listing = (this.#listing ??= { query, unseen: this.#valuesIn(query), pages: 0 });
    const { state, group, limit } = listing.query;
    const { jobs, cursor } = await this.#queue.list(state, { group, limit, cursor: listing.cursor });
    const values = jobs.map(({ value }) => Number(value));
    const allowed = this.#valuesIn(listing.query);
    assert.deepEqual(
      values.filter((value) => !allowed.includes(value)),
      [],
      'a page has jobs that do not belong there',
    );
    assert.ok(values.length <= limit && listing.pages < PAGES_MAX, 'the list is too long');
    const unseen = listing.unseen.filter((value) => allowed.includes(value) && !values.includes(value));
    this.#listing = cursor === undefined ? undefined : { ...listing, cursor, unseen, pages: listing.pages + 1 };
    if (cursor === undefined) assert.deepEqual(unseen, [], 'the pages have missed jobs');
  }

  /** The comparisons that are too slow for each step: of one group, and of each id. */
  async look(group: string): Promise<void> {
    await this.#compareLists(group);
    const stop = new AbortController();
    const ids = [...this.#ids.keys()].filter((id) => this.#model.promisesAnswerFor(id));
    const waiters = ids.map((id) => this.#askForResult(id, stop.signal));
    await this.#node.advance(0);
    for (const { id, outcome } of waiters) {
      const [real, job] = [await this.#queue.get(this.realId(id)), this.#model.get(id)];
      assert.deepEqual({ id, get: real && shown(real) }, { id, get: job && this.#expected(job) });
      assert.deepEqual({ id, result: outcome }, { id, result: this.#model.result(id) });
    }
    stop.abort();
    assert.equal(await this.#queue.isPaused(), this.#model.isPaused);
  }

  async compare(): Promise<void> {
    const model = this.#model;
    await this.#compareLists(undefined);
    for (const { waiter, job } of this.#waiters)
      assert.deepEqual(
        { waiter: waiter.id, result: waiter.outcome },
        { waiter: waiter.id, result: model.outcomeOf(model.standingFor(job)) },
      );
    const open = this.#waiters.filter(({ waiter }) => waiter.outcome === undefined);
    this.#waiters = open.map(({ waiter, job }) => ({ waiter, job: model.standingFor(job) ?? job }));
    if (this.#listing === undefined) return;
    const staying = this.#valuesIn(this.#listing.query);
    this.#listing.unseen = this.#listing.unseen.filter((value) => staying.includes(value));
  }

  async #compareLists(group: string | undefined): Promise<void> {
    const [queue, model] = [this.#queue, this.#model];
    const counts = await queue.counts({ group });
    for (const state of jobStates) {
      if (counts[state] === 0 && model.list(state, group).length === 0) continue;
      const { jobs } = await queue.list(state, { group, limit: 1_000 });
      model.noteOrder(jobs.map(({ value }) => value));
      const [real, expected] = [jobs.map(shown), model.list(state, group).map((job) => this.#expected(job))];
      // Active jobs are sorted by their start, which several can share.
      if (state === 'active')
        for (const list of [real, expected]) list.sort((a, b) => Number(a['value']) - Number(b['value']));
      assert.deepEqual({ [state]: real, count: counts[state] }, { [state]: expected, count: expected.length });
      for (const job of model.list(state, group))
        this.sameId(jobs.find(({ value }) => value === job.value)?.id, job.id);
    }
  }

  /** Before a take, since the model may have no order for the first jobs. */
  async noteOrder(): Promise<void> {
    const { jobs } = await this.#queue.list('waiting', { limit: 1_000 });
    this.#model.noteOrder(jobs.map(({ value }) => value));
  }

  #expected(job: ModelJob): ReturnType<typeof shown> {
    const { value, group, priority = 0, attempts, backoff, formerId } = job;
    const state = this.#model.stateOf(job) as JobState;
    if (job.end === 'cancelled') return { value, state, group, cancelled: true };
    const attemptsMade = state === 'dead' ? undefined : job.attemptsMade;
    const error = state === 'dead' || state === 'delayed' ? job.error : undefined;
    const stack = error === 'crashed' ? undefined : error && `Error: ${error}`;
    return withoutUndefined({
      value,
      state,
      group,
      priority,
      attempts,
      backoff,
      attemptsMade,
      error,
      stack,
      formerId,
      hasWorker: state === 'active',
    });
  }

  #askForResult(id: string, signal?: AbortSignal): Waiter {
    const waiter: Waiter = { id };
    void this.#queue.result(this.realId(id), { signal }).then(
      (result) => (waiter.outcome = String(result)),
      (error: unknown) => (waiter.outcome = error instanceof ClientError ? error.code : String(error)),
    );
    return waiter;
  }

  /** A generated id must be new when it first appears, and then stay the same. */
  sameId(realId: string | undefined, id: string): void {
    assert.ok(realId !== undefined);
    if (!this.#ids.has(id)) assert.ok(![...this.#ids.values()].includes(realId), `${id} has the used id ${realId}`);
    assert.equal(realId, this.#ids.getOrInsert(id, realId), `the id of ${id} differs`);
  }

  #valuesIn({ state, group }: StepOf<'page'>): number[] {
    return this.#model.list(state, group).map(({ value }) => value);
  }
}

/** The fields of a job that the model knows. */
function shown(job: JobInfo): Record<string, unknown> {
  const { value, state, group, priority, attempts, backoff, attemptsMade, formerId, cancelled } = job;
  if (cancelled) return { value, state, group, cancelled };
  const error = job.error?.includes('its worker may have crashed') ? 'crashed' : job.error;
  const [stack, hasWorker] = [job.stack?.split('\n')[0], job.worker !== undefined];
  return withoutUndefined({
    value,
    state,
    group,
    priority,
    attempts,
    backoff,
    attemptsMade,
    error,
    stack,
    formerId,
    hasWorker,
  });
}

function withoutUndefined(fields: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}
