/**
 * The third queue of a run, whose jobs have groups. Callers add jobs without awaiting them, also in transactions, retry
 * dead letters, and delete the first job of a group by hand. It is nested in the first queue, so the same rights cover it.
 */
import type { Job, Kv, Queue } from '@kvorum/client';
import { type GroupJob, GroupOrder } from '../checkers/group-order.js';
import type { Violate } from '../run-report.js';
import { chance, exponential, pick } from '../world/chance.js';
import { QUEUE_PREFIX, type QueueProgram, queueRules } from './queue-program.js';

const PREFIX = `${QUEUE_PREFIX}grouped/`;
const GROUPS = ['a', 'b', 'c/d'];
const JOB_MS = 30;
const FAIL_SHARE = 0.2;
const RETRY_SHARE = 0.15;
const DELETE_SHARE = 0.02;
const TXN_SHARE = 0.2;

export function groupQueueOf(kv: Kv): Queue<number> {
  return kv.queue('{q}/grouped', queueRules);
}

export class GroupQueue {
  readonly order: GroupOrder;

  constructor(violate: Violate) {
    this.order = new GroupOrder(PREFIX, violate);
  }

  work(program: QueueProgram, kv: Kv): Promise<void> {
    const concurrency = pick(program.host.random, [1, 2, 4]);
    return groupQueueOf(kv).work((job) => this.#attempt(program, job), { concurrency, onError: program.failed });
  }

  async keepCalling(program: QueueProgram, everyMs: number): Promise<void> {
    const { random } = program.host;
    for (; !program.isCalm; await program.sleep(exponential(random, everyMs))) {
      await program.call((_, kv): Promise<unknown> => {
        if (chance(random, RETRY_SHARE)) return groupQueueOf(kv).retryAll();
        if (chance(random, DELETE_SHARE)) return this.#deleteHead(kv);
        return chance(random, TXN_SHARE) ? this.#addInTxn(program, kv) : this.#add(program, kv);
      });
    }
  }

  async #attempt(program: QueueProgram, job: Job<number>): Promise<void> {
    const { random } = program.host;
    if (program.isCalm) return;
    await program.sleep(exponential(random, JOB_MS));
    if (chance(random, FAIL_SHARE)) await (chance(random, 0.3) ? job.bury('it failed') : job.retry({ delay: 200 }));
  }

  /** Each call has a view of its own. */
  #add(program: QueueProgram, kv: Kv): Promise<unknown> {
    const adds = this.#newJobs(program).map(async ([value, job]) => {
      await groupQueueOf(kv.prefix('')).add(value, { group: job.group });
      job.ackedAt = this.order.jobs.length;
    });
    return Promise.all(adds.map((add) => add.catch(program.failed)));
  }

  async #addInTxn(program: QueueProgram, kv: Kv): Promise<void> {
    const [txn, jobs] = [kv.txn(), this.#newJobs(program)];
    await Promise.all(jobs.map(([value, { group }]) => groupQueueOf(kv).addTo(txn, value, { group })));
    await txn.commit();
    for (const [, job] of jobs) job.ackedAt = this.order.jobs.length;
  }

  #newJobs({ host: { random } }: QueueProgram): [value: number, job: GroupJob][] {
    const { jobs } = this.order;
    const burst = jobs.length;
    return Array.from({ length: pick(random, [1, 1, 2, 5]) }, () => {
      const job = { group: pick(random, GROUPS), burst };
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
