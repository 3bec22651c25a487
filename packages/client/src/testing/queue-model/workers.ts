/** How the model test takes and ends jobs. Each way to run a worker implements {@link WorkerKind}. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import type { TestNode } from '@kvorum/server/internal/embedded/test-node.js';
import { Deferred } from '../../base/deferred.js';
import type { Kv } from '../../kv-interface.js';
import { Leases } from '../../kv/leases.js';
import { now } from '../../kv/moment.js';
import { KvView } from '../../kv-view.js';
import { receiptIn } from '../../recipes/queue/running/receipts.js';
import type { Job } from '../../recipes/queue/running/job.js';
import { KEEP_MS, RULES } from './model.js';

/** A queue whose workers must have the options {@link RULES}. */
export interface Site {
  readonly node: TestNode;
  /** Returns a new view of the queue's keyspace and prefix. */
  readonly open: () => Kv;
  readonly name: string;
  /** The URL of a route of the queue, with a query. */
  readonly urlOf: (route: string) => string;
}

export interface WorkerKind {
  /** Whether `done` stores its result for {@link KEEP_MS}. */
  readonly keepsResults: boolean;
  /** Whether `retry` without a delay applies the backoff. Otherwise the job is available at once. */
  readonly appliesBackoff: boolean;
  start(site: Site): Worker;
}

/** One process, which can hold several jobs. */
export interface Worker {
  /** Undefined if no job is available now. */
  take(): Promise<TakenJob | undefined>;
  /** Stops without ending its jobs. */
  crash(): Promise<void>;
}

/** The test calls one ending, and then `advance(0)`. */
export interface TakenJob extends Pick<Job, 'id' | 'value' | 'attempt' | 'group'> {
  isCancelled(): Promise<boolean>;
  done(result: unknown): Promise<void>;
  retry(error: Error, delayMs?: number): Promise<void>;
  postpone(delayMs: number): Promise<void>;
  bury(error: Error): Promise<void>;
}

/** Calls `take()`. */
export const taking: WorkerKind = {
  keepsResults: false,
  appliesBackoff: false,
  start({ open, name }) {
    const kv = open();
    const queue = kv.queue(name, RULES);
    return {
      async take() {
        const job = await queue.take({ wait: 0 });
        return job && takenJob(job);
      },
      crash: () => kv.close({ timeoutMs: 0 }),
    };
  },
};

/** Calls `work()` for each job, and stops it as soon as its handler runs, so that the test decides when a job is taken. */
export const working: WorkerKind = {
  keepsResults: true,
  appliesBackoff: true,
  start({ node, open, name }) {
    const kv = open();
    const queue = kv.queue(name, RULES);
    return {
      async take() {
        const [stop, handler] = [new AbortController(), new Deferred<unknown>()];
        const jobs: Job[] = [];
        const run = (job: Job): Promise<unknown> => {
          jobs.push(job);
          stop.abort();
          return handler.promise;
        };
        const stopped = queue.work(run, { signal: stop.signal, keep: KEEP_MS, onError: () => undefined });
        await node.advance(0);
        stop.abort();
        const [job, ...others] = jobs;
        assert.deepEqual(others, []);
        if (job === undefined) return stopped.then(() => undefined);
        const returning = (result: unknown): Promise<void> => {
          handler.resolve(result);
          return stopped;
        };
        return {
          ...takenJob(job),
          done: returning,
          retry: (error, delay) =>
            delay === undefined ? returning(Promise.reject(error)) : job.retry({ error, delay }).then(returning),
          postpone: (delayMs) => job.postpone(delayMs).then(returning),
          bury: (error) => job.bury(error).then(returning),
        };
      },
      crash: () => kv.close({ timeoutMs: 0 }),
    };
  },
};

/** Uses the HTTP routes. It releases every other job once, which must change nothing. */
export const overHttp: WorkerKind = {
  keepsResults: true,
  appliesBackoff: true,
  start({ node, open, urlOf }) {
    const kv = open();
    const deps = KvView.recipeDeps(kv);
    const post = async (route: string, query: string, body: string | null = null) => {
      const answer = await fetch(`${urlOf(route)}&${query}`, { method: 'POST', body });
      const text = await answer.text();
      assert.ok(answer.ok || text.includes('JOB_CANCELLED'), text);
      return text === '' ? undefined : JSON.parse(text);
    };
    const { attempts, backoff, timeout } = RULES;
    const options = `wait=0&attempts=${attempts}&backoff=${backoff}ms&timeout=${timeout}ms&keep=${KEEP_MS}ms`;
    let takes = 0;
    return {
      async take() {
        takes += 1;
        const released = takes % 2 === 0 ? await post('take', options) : undefined;
        if (released !== undefined) await post('release', `receipt=${released.receipt}`);
        await node.advance(0);
        const job = await post('take', options);
        if (job === undefined) return undefined;
        // The time can only skip ahead while the test's client keeps all leases alive.
        const id = receiptIn(Buffer.from(job.receipt, 'base64url').toString().replace(/^\d+ /, ''))?.lease ?? 0n;
        const lease = deps.resumeLease({ id, ttlMs: timeout, lived: now(deps.upkeep) });
        const extend = () => post('extend', `receipt=${job.receipt}`);
        const end = async (route: string, body?: string, delayMs?: number): Promise<void> => {
          const query = `receipt=${job.receipt}${delayMs === undefined ? '' : `&delay=${delayMs}ms`}`;
          const held = (await extend()).held === true;
          Leases.pause(lease, null);
          assert.equal((await post(route, query, body)).held, held);
          assert.deepEqual(await post(route, query, body), { held: false });
        };
        const textOf = ({ message, stack }: Error): string => `${message}\n${stack}`;
        return {
          ...job,
          group: job.group,
          isCancelled: async () => (await extend()).held !== true,
          done: (result) => end('done', JSON.stringify(result)),
          retry: (error, delayMs) => end('fail', textOf(error), delayMs),
          postpone: (delayMs) => end('postpone', undefined, delayMs),
          bury: (error) => end('bury', textOf(error)),
        };
      },
      crash: () => kv.close({ timeoutMs: 0 }),
    };
  },
};

function takenJob(job: Job): TakenJob {
  const { id, value, attempt, group, signal } = job;
  return {
    id,
    value,
    attempt,
    group,
    isCancelled: async () => signal.aborted && Object(signal.reason).code === 'JOB_CANCELLED',
    done: () => job.done(),
    retry: (error, delay) => job.retry({ error, delay }),
    postpone: (delayMs) => job.postpone(delayMs),
    bury: (error) => job.bury(error),
  };
}
