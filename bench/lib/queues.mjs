/**
 * Three queues behind the same calls. Each function takes the name of a new queue, and resolves with:
 * - `add(value)`, which adds one job;
 * - `fill(values)`, which adds many;
 * - `work(concurrency, run)`, which starts a worker and returns the function that stops it;
 * - `close()`, if the queue needs it.
 */
import { Queue, Worker } from 'bullmq';
import { PgBoss } from 'pg-boss';
import { requireSynchronousStandby } from './postgres.mjs';

/** The jobs of one call that fills a queue. */
const FILL = 1_000;

export const kvorumQueues = (kv) => (name) => {
  const queue = kv.queue(name);
  return {
    add: (value) => queue.add(value),
    fill: (values) => queue.addMany(values),
    work(concurrency, run) {
      const stopping = new AbortController();
      const working = queue.work(run, { concurrency, signal: stopping.signal });
      return () => {
        stopping.abort();
        return working;
      };
    },
  };
};

export const bullQueues = (connection) => (name) => {
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  return {
    add: (value) => queue.add('job', value),
    async fill(values) {
      const jobs = values.map((data) => ({ name: 'job', data }));
      while (jobs.length > 0) await queue.addBulk(jobs.splice(0, FILL));
    },
    work(concurrency, run) {
      const worker = new Worker(name, run, { connection, concurrency });
      return () => worker.close();
    },
    close: () => queue.close(),
  };
};

/**
 * pg-boss is fastest with batches. So the adds of one turn of the event loop are one `insert`, and a worker takes and
 * completes as many jobs at once as its concurrency allows. Each queue has a table of its own.
 */
export async function bossQueues(url, stack) {
  // Without its maintenance, pg-boss also never pays for deleting the completed jobs.
  const boss = await new PgBoss({ connectionString: url, supervise: false, schedule: false }).start();
  stack.defer(() => boss.stop());
  await requireSynchronousStandby(boss.getDb());
  return async (name) => {
    await boss.createQueue(name, { partition: true });
    const { table } = await boss.getQueue(name);
    let batch;
    const insertSoon = async () => {
      await new Promise(setImmediate);
      const { jobs } = batch;
      batch = undefined;
      await boss.insert(name, jobs);
    };
    return {
      add(data) {
        batch ??= { jobs: [], inserted: insertSoon() };
        batch.jobs.push({ data });
        return batch.inserted;
      },
      async fill(values) {
        const jobs = values.map((data) => ({ data }));
        while (jobs.length > 0) await boss.insert(name, jobs.splice(0, FILL));
        await boss.getDb().executeSql(`ANALYZE pgboss.${table}`);
      },
      work(batchSize, run) {
        const started = boss.work(name, { batchSize, burstWhenBatchFull: true }, (jobs) => Promise.all(jobs.map(run)));
        return () => started.then(() => boss.offWork(name, { wait: true }));
      },
    };
  };
}
