/** A worker process of any version. It writes each event to its file at once, so that a kill loses none. */
import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from './queue-workers.mjs';

/** How long a handler goes on after its signal has aborted. */
const LINGER_MS = 100;

const { library, addresses, token, path, concurrency, rate, hang, slowEvery = 100 } = JSON.parse(process.argv[2]);
const file = openSync(path, 'a');
const note = (event, job, more) =>
  writeSync(file, `${JSON.stringify({ event, id: job?.id, group: job?.group, ms: nowMs(), ...more })}\n`);

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
process.once('disconnect', () => process.exit(1));
const client = await (await import(library)).connect(addresses, { token, timeoutMs: 30_000, connectTimeoutMs: 30_000 });
const queue = client.keyspace('work').queue('jobs', { timeout: '5s', attempts: 100, backoff: 100 });
/** It fails in the end, so that a job would run again if its cancel did not prevent that. */
const hangUntilAborted = async (job) => {
  const { signal } = job;
  await sleep(hang.ms, undefined, { signal }).catch(() => undefined);
  note(signal.aborted ? 'aborted' : 'hung', job, { code: signal.reason?.code });
  await sleep(LINGER_MS);
  if (!signal.aborted || signal.reason.code === 'JOB_CANCELLED') note('held', job);
  throw new Error('the first attempt hangs');
};
const run = async (job) => {
  const { value, attempt } = job;
  note('began', job, { value, attempt });
  if (hang && value % hang.every === 0 && attempt === 1) await hangUntilAborted(job);
  await sleep(value % slowEvery === 0 ? 200 : 2);
  if (!job.signal.aborted) note('held', job);
  if (value % 97 === 0 && attempt === 1) throw new Error('the first attempt fails');
  note('succeeded', job);
};
const onError = (error, job) => note('failed', job, { error: String(error) });
await queue.work(run, { concurrency, ...(rate && { rate }), signal: stop.signal, onError });
await client.close();
process.exit(0);
