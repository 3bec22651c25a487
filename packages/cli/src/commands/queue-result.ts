/** How a job has ended. `kvorum queue result` can wait longer for that than one call, and `kvorum queue show` does not wait. */
import { ClientError, type Kv, type Queue } from '@kvorum/client';
import { HOUR_MS } from '@kvorum/client/internal/base/integer-options.js';
import { KvView } from '@kvorum/client/internal/kv-view.js';
import { jsonOrText } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { waitForResult } from '@kvorum/client/internal/recipes/queue/reading/results.js';
import { showJson, showOnTerminal } from '../bytes-text.js';
import { CommandError } from '../command-error.js';
import { fieldLines, showStored, showText } from './queue-text.js';

/** The time for reading the result of a job that has ended. */
const ENDED_JOB_MS = 10_000;

export async function resultOf(queue: Queue, id: string, waitMs: number | undefined): Promise<string> {
  for (let leftMs = waitMs ?? Number.POSITIVE_INFINITY; ; leftMs ||= ENDED_JOB_MS) {
    // One call can wait no longer.
    const timeoutMs = Math.min(leftMs, HOUR_MS);
    leftMs -= timeoutMs;
    try {
      if (timeoutMs !== 0) return await queue.resultJson(id, { timeoutMs });
    } catch (cause) {
      if (!(cause instanceof ClientError)) throw cause;
      const { code, message } = cause;
      if (code.startsWith('JOB_') || code === 'RESULT_DROPPED')
        throw new CommandError('failed', showOnTerminal(Buffer.from(message)), { code });
      if (code !== 'TIMEOUT') throw cause;
    }
    if (leftMs > 0) continue;
    // This read tells a slow job from an outage, and from a wait that was too short to read the result.
    const state = (await queue.get(id))?.state;
    if (state === undefined || state === 'dead') continue;
    const hint = 'Wait again, or check that a worker is running.';
    throw new CommandError('failed', `job ${showText(id)} is still ${state}`, { code: 'TIMEOUT', hint });
  }
}

/** What is still stored about a job that is done or was cancelled. Undefined if nothing is. */
export async function endedJob(kv: Kv, name: string, id: string) {
  const deps = KvView.recipeDeps(kv);
  const shown = (fields: Record<string, string>) => ({ json: { id, ...fields }, lines: fieldLines(id, fields) });
  // A job that was added meanwhile, or that has replaced this one, is not waited for.
  const nextChange = () => Promise.reject(new ClientError('JOB_NOT_FOUND', 'the job has not ended'));
  try {
    const text = await waitForResult(
      { ...deps, nextChange },
      name,
      id,
      new Deadline(deps, { timeoutMs: ENDED_JOB_MS }),
    );
    if (text === '') return shown({ state: 'done' });
    const result = showStored(text, jsonOrText(text));
    return { ...shown({ state: 'done', result }), json: `{"id":${showJson(id)},"state":"done","result":${result}}` };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === 'JOB_CANCELLED') return shown({ state: 'cancelled' });
    if (error.code === 'RESULT_DROPPED') return shown({ state: 'done', error: showText(error.message) });
    if (error.code.startsWith('JOB_')) return undefined;
    throw error;
  }
}
