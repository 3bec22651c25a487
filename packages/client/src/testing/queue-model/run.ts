/** One run of the model test: gives each step to a real queue and to the model, and compares their answers. */
import assert from 'node:assert/strict';
import type { Kv } from '../../kv-interface.js';
import type { Queue } from '../../recipes/queue/queue.js';
import type { JobState } from '../../recipes/queue/reading/job-lists.js';
import { RESULT_BYTES_MAX } from '../../recipes/queue/running/job.js';
import { type Added, type ModelJob, QueueModel, RULES } from './model.js';
import { Reader } from './reader.js';
import type { JobChoice, Step, StepOf } from './steps.js';
import type { Site, TakenJob, Worker, WorkerKind } from './workers.js';

interface Process {
  readonly kind: WorkerKind;
  worker: Worker;
}

interface Held {
  readonly process: Process;
  readonly real: TakenJob;
  readonly job: ModelJob;
}

const STRICT = { attempts: 2, backoff: 3_000 } as const;
/** A lease ends soon after its time. */
const LEASE_END_MS = RULES.timeout + 300;
/** Workers look for groups without a first job at least this often. */
const REPAIR_MS = 25_000;
const TOO_LARGE = 'x'.repeat(RESULT_BYTES_MAX);

export class Run {
  readonly #site: Site;
  readonly #kv: Kv;
  readonly #queue: Queue;
  readonly #model = new QueueModel();
  readonly #reader: Reader;
  readonly #processes: Process[];
  /** The time that passes after each step. */
  readonly #paceMs: number;
  readonly #commits: (() => Promise<void>)[] = [];
  #held: Held[] = [];
  #values = 0;

  constructor(site: Site, kinds: readonly WorkerKind[], paceMs: number) {
    this.#site = site;
    this.#kv = site.open();
    this.#queue = this.#kv.queue(site.name);
    this.#reader = new Reader(site.node, this.#queue, this.#model);
    this.#processes = kinds.map((kind) => ({ kind, worker: kind.start(site) }));
    this.#paceMs = paceMs;
  }

  async step(step: Step): Promise<void> {
    await this.#apply(step);
    await this.#advance(0);
    await this.#reader.compare();
    for (const { real, job } of this.#held)
      assert.deepEqual(
        { job: job.value, isCancelled: await real.isCancelled() },
        { job: job.value, isCancelled: job.end === 'cancelled' },
      );
    if (this.#paceMs > 0) await this.#advance(this.#paceMs);
  }

  /** Runs all jobs that are left, and checks that only keys with a ttl stay. */
  async drain(): Promise<void> {
    const model = this.#model;
    await this.#reader.endListing();
    while (this.#commits.length > 0) await this.step({ kind: 'commit', which: 0 });
    await this.step({ kind: 'look', group: 'gh' });
    await this.#apply({ kind: 'resume' });
    for (let which = 0; ; which += 1) {
      if (this.#held.length > 0) await this.#apply({ kind: 'done', which, isTooLarge: undefined });
      else if (model.list('delayed').length > 0) await this.#advance(5_000);
      else if (model.list('waiting').length > 0) await this.#take(which);
      else break;
    }
    await this.step({ kind: 'advance', ms: 1_000 });
    await this.step({ kind: 'deleteDeadLetters' });
    await this.step({ kind: 'look', group: 'g' });
    await this.#idleWorker();
    await this.#kv.delete(this.#dataKey);
    const lasting = (await this.#kv.list({ lifetimes: true }).toArray()).filter((row) => row.expiresAtMs === undefined);
    assert.deepEqual(
      lasting.map((row) => row.keyText()),
      [],
      'keys are left behind',
    );
  }

  async #apply(step: Step): Promise<void> {
    const [queue, model] = [this.#queue, this.#model];
    switch (step.kind) {
      case 'add':
      case 'addMany':
        return this.#add(step.job, step.kind === 'add' ? undefined : step.ids);
      case 'replace': {
        const { producer, options, added } = this.#newJob(step.job);
        const adding = producer.add(added.value, { ...options, replace: true });
        const id = model.replace({ ...added, id: step.job.id });
        return id === undefined
          ? assert.rejects(adding, { code: 'INVALID_ARGUMENT' })
          : this.#reader.sameId(await adding, id);
      }
      case 'prepare':
        return this.#prepare(step);
      case 'commit':
        return this.#commits.splice(step.which % this.#commits.length, 1)[0]?.();
      case 'take':
        return this.#take(step.which);
      case 'done':
      case 'fail':
      case 'postpone':
      case 'bury':
        return this.#end(step);
      case 'crash':
        return this.#crash(step.which);
      case 'remove': {
        const [id, realId] = this.#idOf(step.target);
        return assert.equal(await queue.remove(realId, { force: step.force }), model.remove(id, step.force));
      }
      case 'clear': {
        const { state, group } = step;
        return assert.equal(await queue.clear(state, { group }), model.delete(model.list(state, group)));
      }
      case 'runNow': {
        const [id, realId] = this.#idOf(step.target, ['delayed']);
        return assert.equal(await queue.runNow(realId), model.runNow(id));
      }
      case 'retry': {
        const [id, realId] = this.#idOf(step.target, ['dead']);
        return assert.equal(await queue.retry(realId), model.retry([model.get(id)]) === 1);
      }
      case 'retryAll':
        return assert.equal(await queue.retryAll(), model.retry(model.list('dead')));
      case 'deleteDeadLetters':
        return assert.equal(await queue.deleteDeadLetters(), model.delete(model.list('dead')));
      case 'pause':
      case 'resume':
        model.isPaused = step.kind === 'pause';
        return queue[step.kind]();
      case 'advance':
        return this.#advance(step.ms);
      case 'awaitResult':
        return this.#reader.awaitResult(this.#idOf(step.target)[0]);
      case 'page':
        return this.#reader.page(step);
      case 'look':
        return this.#reader.look(step.group);
    }
  }

  #newJob({ byStrictProducer, ...options }: JobChoice) {
    const defaults = byStrictProducer ? STRICT : undefined;
    const { attempts = defaults?.attempts, backoff = defaults?.backoff } = options;
    this.#values += 1;
    const added: Added = { ...options, attempts, backoff, value: this.#values };
    return { producer: this.#kv.queue<number>(this.#site.name, defaults), options, added };
  }

  async #add(choice: JobChoice, ids: readonly string[] | undefined): Promise<void> {
    const { producer, options, added: first } = this.#newJob(choice);
    const jobs = ids?.map((id) => this.#newJob({ ...choice, id: choice.id && id }).added) ?? [first];
    const duplicates: string[] = [];
    const shared = { ...options, onDuplicate: (id: string) => void duplicates.push(id) };
    const idOf = (value: number): string => String(jobs.find((job) => job.value === value)?.id);
    const realIds = ids
      ? await producer.addMany(
          jobs.map(({ value }) => value),
          { ...shared, id: choice.id === undefined ? undefined : idOf },
        )
      : [await producer.add(first.value, shared)];
    assert.deepEqual(
      duplicates,
      jobs.flatMap((job) => (this.#model.add(job) ? [] : job.id)),
      'the duplicates differ',
    );
    jobs.forEach(({ id, value }, at) => this.#reader.sameId(realIds[at], id ?? `#${value}`));
  }

  /** Calls of `addTo` have no order with others in the same millisecond, so time passes around them. */
  async #prepare({ isTrue, ifTrue, ifFalse }: StepOf<'prepare'>): Promise<void> {
    const model = this.#model;
    const duplicates: string[] = [];
    const txn = this.#kv.txn().if(`${this.#dataKey}/missing`, 'version', isTrue ? '=' : '>', 0);
    const fill = async (choices: readonly JobChoice[], data: string) => {
      txn.set(this.#dataKey, data);
      const jobs = [];
      for (const choice of allowedInOneBranch(choices)) {
        const { producer, options, added } = this.#newJob(choice);
        const id = await producer.addTo(txn, added.value, { ...options, onDuplicate: (each) => duplicates.push(each) });
        this.#reader.sameId(id, added.id ?? `#${added.value}`);
        jobs.push({ added, prepared: model.moment() });
        await this.#advance(1);
      }
      return { jobs, data };
    };
    await this.#advance(1);
    const first = await fill(ifTrue, `then ${this.#values}`);
    txn.else();
    const second = await fill(ifFalse, `else ${this.#values}`);
    const { jobs, data } = isTrue ? first : second;
    this.#commits.push(async () => {
      await this.#advance(1);
      const { succeeded, results } = await txn.commit();
      assert.deepEqual([succeeded, results.length, (await this.#kv.get(this.#dataKey))?.text()], [isTrue, 1, data]);
      const expected = jobs.flatMap(({ added, prepared }) => (model.add(added, prepared) ? [] : added.id));
      assert.deepEqual(duplicates, expected, 'the duplicates differ');
      await this.#advance(1);
    });
  }

  async #take(which: number): Promise<void> {
    const process = pick(this.#processes, which) ?? assert.fail('the test needs a worker');
    await this.#reader.noteOrder();
    const [real, job] = [await process.worker.take(), this.#model.take()];
    assert.deepEqual(
      real && { value: real.value, attempt: real.attempt, group: real.group },
      job && { value: job.value, attempt: job.attemptsMade, group: job.group },
    );
    if (real === undefined || job === undefined) return;
    this.#reader.sameId(real.id, job.id);
    this.#held.push({ process, real, job });
  }

  async #end(step: StepOf<'done' | 'fail' | 'postpone' | 'bury'>): Promise<void> {
    const [held] = this.#held.splice(step.which % this.#held.length, 1);
    if (held === undefined) return;
    const [model, { real, job, process }] = [this.#model, held];
    const error = new Error(`error of ${job.value}`);
    switch (step.kind) {
      case 'done': {
        const result = `result of ${job.value}`;
        const outcome = step.isTooLarge ? 'RESULT_DROPPED' : result;
        model.done(job, process.kind.keepsResults ? outcome : undefined);
        return real.done(step.isTooLarge ? TOO_LARGE : result);
      }
      case 'fail':
        model.fail(job, error.message, step.delay ?? (process.kind.appliesBackoff ? undefined : 0));
        return real.retry(error, step.delay);
      case 'postpone':
        model.postpone(job, step.delay);
        return real.postpone(step.delay);
      case 'bury':
        model.bury(job, error.message);
        return real.bury(error);
    }
  }

  async #crash(which: number): Promise<void> {
    const { process } = pick(this.#held, which) ?? {};
    if (process === undefined) return;
    const lost = this.#held.filter((held) => held.process === process).map(({ job }) => job);
    this.#held = this.#held.filter((held) => held.process !== process);
    await process.worker.crash();
    await this.#advance(LEASE_END_MS);
    process.worker = process.kind.start(this.#site);
    if (lost.some(({ end, group }) => end === 'cancelled' && group !== undefined)) {
      await this.#advance(REPAIR_MS);
      await this.#idleWorker();
    }
    this.#model.lose(lost);
  }

  /** A worker that waits for jobs cleans up after those that have crashed. A pause keeps it from taking one. */
  async #idleWorker(): Promise<void> {
    const stop = new AbortController();
    await this.#queue.pause();
    const stopped = this.#queue.work(() => assert.fail('the queue is paused'), { signal: stop.signal });
    await this.#advance(0);
    stop.abort();
    await stopped;
    if (!this.#model.isPaused) await this.#queue.resume();
  }

  /** The id in the model, and the real one. */
  #idOf(
    target: string | number,
    states: readonly JobState[] = ['active', 'waiting', 'delayed', 'dead'],
  ): [string, string] {
    const jobs = states.flatMap((state) => this.#model.list(state).sort((a, b) => a.value - b.value));
    const id = typeof target === 'string' ? target : (pick(jobs, target)?.id ?? 'missing');
    return [id, this.#reader.realId(id)];
  }

  async #advance(ms: number): Promise<void> {
    await this.#site.node.advance(ms);
    this.#model.nowMs += ms;
  }

  /** It has the tag of the queue, if that has one. */
  get #dataKey(): string {
    return `${this.#site.name}/data`;
  }
}

function pick<Item>(items: readonly Item[], which: number): Item | undefined {
  return items[which % items.length];
}

/** One branch cannot add an id twice, nor a further job to a group whose first one has an id. */
function allowedInOneBranch(choices: readonly JobChoice[]): JobChoice[] {
  const allowed: JobChoice[] = [];
  for (const choice of choices) {
    const isTwice = choice.id !== undefined && allowed.some(({ id }) => id === choice.id);
    const first = allowed.find(({ group }) => group !== undefined && group === choice.group);
    if (!isTwice && first?.id === undefined) allowed.push(choice);
  }
  return allowed;
}
