/** A worker process of any version. It writes each event to its file at once, so that a kill loses none. */
import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const { library, addresses, token, path, concurrency, rate, slowEvery = 100 } = JSON.parse(process.argv[2]);
const file = openSync(path, 'a');
/** This clock is the same in all processes. */
const note = (event, job, more) =>
  writeSync(
    file,
    `${JSON.stringify({ event, id: job?.id, group: job?.group, ms: Number(process.hrtime.bigint()) / 1e6, ...more })}\n`,
  );

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
process.once('disconnect', () => process.exit(1));
const client = await (await import(library)).connect(addresses, { token, timeoutMs: 30_000, connectTimeoutMs: 30_000 });
const queue = client.keyspace('work').queue('jobs', { timeout: '5s', attempts: 100, backoff: 100 });
const run = async (job) => {
  const { value, attempt } = job;
  note('began', job, { value, attempt });
  await sleep(value % slowEvery === 0 ? 200 : 2);
  if (!job.signal.aborted) note('held', job);
  if (value % 97 === 0 && attempt === 1) throw new Error('the first attempt fails');
  note('succeeded', job);
};
const onError = (error, job) => note('failed', job, { error: String(error) });
await queue.work(run, { concurrency, ...(rate && { rate }), signal: stop.signal, onError });
await client.close();
process.exit(0);
