/** Workers in virtual time, and the jobs that they have run. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import type { Job } from '../recipes/queue/running/job.js';
import type { QueueOptions, WorkOptions } from '../recipes/queue/running/work-options.js';

export const failure = new Error('no');
export const numbers = (length: number, from = 0): number[] => Array.from({ length }, (_, at) => from + at);

export async function setUp(t: TestContext, rules: QueueOptions, keyspace?: { shards: number; maxBytes?: string }) {
  const node = await testNode();
  const errors: unknown[] = [];
  t.after(() => node.close().then(() => assert.deepEqual(errors, [])));
  if (keyspace !== undefined) await node.cluster.keyspaces.create('own', keyspace);
  const open = () => node.keyspace(keyspace === undefined ? 'default' : 'own').prefix('app/');
  const runs: number[] = [];
  const start = (options: WorkOptions, run: (job: Job<number>) => unknown = () => undefined) => {
    const own = open();
    const onError = (error: unknown): unknown => error === failure || errors.push(error);
    void own.queue<number>('q', rules).work((job) => runs.push(job.value) && run(job), { onError, ...options });
    return own;
  };
  const runsWithin = async (time: number | string): Promise<number[]> => {
    await node.advance(time);
    return runs.splice(0).sort((a, b) => a - b);
  };
  return { kv: open(), queue: open().queue<number>('q', rules), start, runsWithin };
}
