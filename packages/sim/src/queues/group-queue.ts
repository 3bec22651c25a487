/**
 * The third queue of a run, whose jobs have groups. Callers add jobs without awaiting them, or in transactions that also
 * write the group's state and commit after a pause. They cancel jobs, retry dead letters or use their ids again, and delete
 * the first job of a group by hand. The queue is nested in the first one, so the same rights cover it.
 */
import type { Job, Kv, Queue } from '@kvorum/client';
import { keysOf } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { escapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { CancelledJobs } from '../checkers/cancelled-jobs.js';
import { type GroupJob, GroupOrder, STATES } from '../checkers/group-order.js';
import type { Violate } from '../run-report.js';
import { chance, exponential, pick } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { producerRules, QUEUE_PREFIX, type QueueProgram, queueRules } from './queue-program.js';

const PREFIX = `${QUEUE_PREFIX}grouped/`;
const GROUPS = ['a', 'b', 'c/d'];
const JOB_MS = 30;
/** Between `addTo` and `commit`. */
const PAUSE_MS = 150;
const FAIL_SHARE = 0.2;
const RETRY_SHARE = 0.15;
const DELETE_SHARE = 0.02;
const CANCEL_SHARE = 0.2;
const REUSE_SHARE = 0.1;
const ONE_ATTEMPT_SHARE = 0.2;

export function groupQueueOf(kv: Kv, rules: Parameters<Kv['queue']>[1] = producerRules): Queue<number> {
  return kv.queue('{q}/grouped', rules);
}

export class GroupQueue {
  readonly order: GroupOrder;
  readonly cancels: CancelledJobs;
  readonly #counts: Tally;
  readonly #violate: Violate;

  constructor(counts: Tally, violate: Violate) {
    this.order = new GroupOrder(PREFIX, violate);
    this.cancels = new CancelledJobs(PREFIX, violate);
    this.#counts = counts;
    this.#violate = violate;
  }

  work(program: QueueProgram, kv: Kv): Promise<void> {
    const options = { concurrency: pick(program.host.random, [1, 2, 4]), onError: program.failed };
    return groupQueueOf(kv, queueRules).work((job) => this.#attempt(program, job), options);
  }

  async keepCalling(program: QueueProgram, everyMs: number): Promise<void> {
    const { random } = program.host;
    for (; !program.isCalm; await program.sleep(exponential(random, everyMs))) {
      await program.call((_, kv): Promise<unknown> => {
        if (chance(random, RETRY_SHARE)) return groupQueueOf(kv).retryAll();
        if (chance(random, DELETE_SHARE)) return this.#deleteHead(kv);
        if (chance(random, CANCEL_SHARE))
          return program.cancelAny(groupQueueOf(kv), (id) => this.cancels.asked.add(id));
        return chance(random, REUSE_SHARE) ? this.#reuseId(program, kv) : this.#add(program, kv);
      });
    }
  }

  async keepCommitting(program: QueueProgram, everyMs: number): Promise<void> {
    for (; !program.isCalm; await program.sleep(exponential(program.host.random, everyMs)))
      await program.call((_, kv) => this.#addInTxn(program, kv));
  }

  /** Call this when the queue is empty. */
  finish(): void {
    const { byCalls, byCommits } = this.order.finish(this.cancels.asked);
    this.#counts.add('order in groups checked', byCalls);
    this.#counts.add('order of commits checked', byCommits);
    this.#counts.add('running jobs of groups cancelled', this.cancels.count);
  }

  async #attempt(program: QueueProgram, job: Job<number>): Promise<void> {
    const { random } = program.host;
    const { attempts = queueRules.attempts } = this.order.jobs[job.value] ?? {};
    if (job.attempt > attempts)
      this.#violate('attempts', `job ${job.value} began attempt ${job.attempt}, but its producer allows ${attempts}`);
    if (program.isCalm) return;
    await program.sleep(exponential(random, JOB_MS));
    await program.sometimesHang(job, this.cancels);
    if (chance(random, FAIL_SHARE)) await (chance(random, 0.3) ? job.bury('it failed') : job.retry({ delay: 200 }));
  }

  /** Each call has a view of its own. */
  #add(program: QueueProgram, kv: Kv): Promise<unknown> {
    const attempts = chance(program.host.random, ONE_ATTEMPT_SHARE) ? 1 : undefined;
    const adds = this.#newJobs(program, attempts).map(async ([value, job]) => {
      await groupQueueOf(kv.prefix(''), { ...producerRules, attempts }).add(value, { group: job.group });
      job.ackedAt = this.order.jobs.length;
    });
    return Promise.all(adds.map((add) => add.catch(program.failed)));
  }

  async #addInTxn(program: QueueProgram, kv: Kv): Promise<void> {
    const [txn, jobs] = [kv.txn(), this.#newJobs(program)];
    for (const [group, own] of Map.groupBy(jobs, ([, job]) => job.group))
      txn.set(`${PREFIX}${STATES}/${escapeName(group)}`, JSON.stringify(own.map(([value]) => value)));
    await Promise.all(jobs.map(([value, { group }]) => groupQueueOf(kv).addTo(txn, value, { group })));
    await program.sleep(exponential(program.host.random, PAUSE_MS));
    await txn.commit();
    for (const [, job] of jobs) job.ackedAt = this.order.jobs.length;
  }

  /** The new job is a duplicate only if another caller has retried the letter, or used its id, in the meantime. */
  async #reuseId(program: QueueProgram, kv: Kv): Promise<void> {
    const folder = `${PREFIX}dead/`;
    const [letter] = await kv.list({ prefix: folder, limit: 1 }).toArray();
    if (letter === undefined) return;
    const { id } = keysOf(PREFIX, letter.keyText().slice(folder.length));
    const { jobs, duplicates } = this.order;
    const job: GroupJob = { group: pick(program.host.random, GROUPS), burst: jobs.length };
    let isDuplicate = false;
    await groupQueueOf(kv).add(jobs.push(job) - 1, { id, group: job.group, onDuplicate: () => (isDuplicate = true) });
    if (isDuplicate) duplicates.push({ id, deadAt: letter.modRevision });
    else job.ackedAt = jobs.length;
    this.#counts.add('ids of dead letters used again');
  }

  #newJobs({ host: { random } }: QueueProgram, attempts?: number): [value: number, job: GroupJob][] {
    const { jobs } = this.order;
    const burst = jobs.length;
    return Array.from({ length: pick(random, [1, 1, 2, 5]) }, () => {
      const job = { group: pick(random, GROUPS), burst, attempts };
      return [jobs.push(job) - 1, job];
    });
  }

  async #deleteHead(kv: Kv): Promise<void> {
    const [head] = await kv.list({ prefix: `${PREFIX}jobs/`, limit: 1 }).toArray();
    const job = head && this.order.jobs[head.json<number>()];
    if (head === undefined || job === undefined) return;
    job.mayBeDeleted = true;
    await kv.delete(head.key);
  }
}
