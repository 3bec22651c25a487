/** A queue of kvorum or BullMQ behind the same calls. Each worker has its own connection. */
import { Queue, Worker } from 'bullmq';
import { connect } from '../../packages/client/dist/index.js';

/** How long the jobs of a dead worker stay locked, and how often BullMQ looks for them. The defaults are all 30 s. */
export const TIMEOUT_MS = 5_000;

export function openQueue({ system, address }, name) {
  return (system === 'BullMQ' ? bullQueue : kvorumQueue)(address, name);
}

async function kvorumQueue(address, name) {
  const clients = [];
  const open = async () => {
    const kv = await connect(address);
    clients.push(kv);
    return kv.queue(name, { timeout: TIMEOUT_MS });
  };
  const queue = await open();
  const stop = new AbortController();
  const workers = [];
  // Failing jobs are expected.
  const onError = (error, job) => job === undefined && console.error(error);
  return {
    add: (values, options) => queue.addMany(values, options),
    repeat: (every) => queue.repeat('tick', 'tick', { every, overlap: 'skip' }),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    async counts() {
      const { waiting, delayed, dead } = await queue.counts();
      return { waiting: waiting + delayed, dead };
    },
    async work(run, { concurrency = 1, perSecond } = {}) {
      const options = { concurrency, rate: perSecond && { limit: perSecond, per: '1s' }, signal: stop.signal, onError };
      workers.push((await open()).work(({ value }) => run(value), options));
    },
    async close() {
      stop.abort();
      await Promise.all(workers);
      await Promise.all(clients.map((kv) => kv.close()));
    },
  };
}

function bullQueue(connection, name) {
  const queue = new Queue(name, { connection });
  const workers = [];
  const opts = { removeOnComplete: true };
  return {
    add: (values, options) =>
      queue.addBulk(values.map((data) => ({ name: 'job', data: { data }, opts: { ...opts, ...options } }))),
    repeat: (every) => queue.upsertJobScheduler('tick', { every }, { data: { data: 'tick' }, opts }),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    counts: async () => ({ waiting: await queue.count(), dead: await queue.getFailedCount() }),
    async work(run, { concurrency = 1, perSecond } = {}) {
      const limiter = perSecond && { max: perSecond, duration: 1_000 };
      const options = { connection, concurrency, limiter, lockDuration: TIMEOUT_MS, stalledInterval: TIMEOUT_MS };
      workers.push(new Worker(name, async ({ data }) => run(data.data), options));
      await workers.at(-1).waitUntilReady();
    },
    close: () => Promise.all([queue, ...workers].map((each) => each.close())),
  };
}
