/**
 * After the faults, one program cancels a job of a group that another one runs. Only then can a run demand times: the
 * handler's signal aborts within the queue's timeout, and the group goes on as soon as the handler has ended.
 */
import type { Job, Kv, Queue } from '@kvorum/client';
import type { Script } from '../script.js';
import { codeOf } from '../words.js';
import { type QueueProgram, queueRules } from './queue-program.js';

const CHECKER = 'cancels arrive';
/** Far below the 15 s after which a repair would advance the group. */
const STEP_MS_MAX = 3_000;
const HUNG = 0;
const NEXT = 1;

const queueOf = (kv: Kv): Queue<number> => kv.queue('{q}/calm', queueRules);

export async function checkCalmCancel(script: Script, caller: QueueProgram, worker: QueueProgram): Promise<void> {
  const started: Job<number>[] = [];
  const hung = Promise.withResolvers<void>();
  const stop = new AbortController();
  const demand = async (isSo: () => boolean, withinMs: number, otherwise: string): Promise<void> => {
    if (!(await script.until(isSo, withinMs))) script.end(CHECKER, otherwise);
  };
  const run = async (job: Job<number>): Promise<void> => {
    started.push(job);
    if (job.value === HUNG) await hung.promise;
  };
  for (const value of [HUNG, NEXT])
    await script.repeat('add', () => caller.call((_, kv) => queueOf(kv).add(value, { id: `${value}`, group: 'a' })));
  void worker.call((_, kv) => queueOf(kv).work(run, { concurrency: 2, signal: stop.signal, onError: worker.failed }));
  await demand(() => started.length > 0, STEP_MS_MAX, 'the job to be cancelled did not start');
  let outcome: unknown;
  void caller.call(async (_, kv) => (outcome = await queueOf(kv).result(`${HUNG}`).catch(codeOf)));
  await script.repeat('cancel', () => caller.call((_, kv) => queueOf(kv).remove(`${HUNG}`, { force: true })));
  const isTold = (): boolean => codeOf(started[0]?.signal.reason) === 'JOB_CANCELLED';
  await demand(isTold, queueRules.timeout, 'the signal of a cancelled job did not abort with JOB_CANCELLED in time');
  await demand(() => outcome === 'JOB_CANCELLED', STEP_MS_MAX, 'a wait for a cancelled job did not get JOB_CANCELLED');
  await script.sleep(queueRules.timeout);
  if (started.length > 1) script.end(CHECKER, 'a group went on while the handler of its cancelled job still ran');
  worker.host.processor.input(hung.resolve);
  await demand(() => started[1]?.value === NEXT, STEP_MS_MAX, 'a group did not go on after its cancelled job');
  worker.host.processor.input(() => stop.abort());
}
