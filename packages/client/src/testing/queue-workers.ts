/** A queue on a node in virtual time, with workers that can crash. */
import type { TestContext } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import type { Job } from '../recipes/queue/running/job.js';
import type { QueueOptions, WorkOptions } from '../recipes/queue/running/work-options.js';

export const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
export const never = (): Promise<never> => new Promise(() => undefined);

export async function setUp(t: TestContext, rules: QueueOptions = {}) {
  const node = await testNode();
  t.after(() => node.close());
  const kv = node.prefix('app/');
  const queue = kv.queue<number>('q', rules);
  /** Each as `VALUE#ATTEMPT`. */
  const runs: string[] = [];
  const errors: string[] = [];
  const start = (run: (job: Job<number>) => unknown, options: WorkOptions = {}) => {
    const own = node.prefix('app/');
    const stop = new AbortController();
    let isDead = false;
    const noted = (job: Job<number>): unknown =>
      isDead ? never() : runs.push(`${job.value}#${job.attempt}`) && run(job);
    const onError = (error: unknown): unknown => errors.push(String(error));
    const working = own.queue<number>('q', rules).work(noted, { signal: stop.signal, onError, ...options });
    const crash = (): Promise<never> => {
      isDead = true;
      return own.close({ timeoutMs: 0 }).then(never);
    };
    return { stop, working, crash };
  };
  const takeTime = (wait: string) => kv.queue('empty').take({ wait }).catch(never);
  const keys = async () => (await kv.list().toArray()).map((row) => row.keyText().split('/')[2]);
  const dead = async () => (await queue.deadLetters()).map(({ value }) => value);
  return { node, kv, queue, runs, errors, start, takeTime, keys, dead };
}
