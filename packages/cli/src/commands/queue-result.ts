/** `kvorum queue result`, which can wait longer than one call. */
import { ClientError, type Queue } from '@kvorum/client';
import { HOUR_MS } from '@kvorum/client/internal/base/integer-options.js';
import { showOnTerminal } from '../bytes-text.js';
import { CommandError } from '../command-error.js';
import { showText } from './queue-text.js';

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
