/** How long a soak waits. It outlasts a stall, so that it can report it and go on. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The timeout of calls. */
export const PATIENCE_MS = 120_000;
/** The ttl of the leases, locks and jobs of clients that stay. No fault excuses the loss of one. */
export const LASTING_TTL_MS = 20_000;
/** What takes longer outside faults has stalled. */
export const STALL_MS = 3_000;
/** A longer wait is printed with its reason. */
const NOTE_MS = 20_000;

/** Clients that come and go have short leases, which a fault can outlast. Any other error is a failure. */
export function isTimeout(error) {
  return error.code === 'TIMEOUT' || error.code === 'LEASE_NOT_FOUND';
}

export const PATIENT = { timeoutMs: PATIENCE_MS, connectTimeoutMs: PATIENCE_MS };

/** Repeats `check` until it does not throw, and resolves with its result. In the end, it throws the last error. */
export async function retry(check, pauseMs = 500) {
  const startMs = performance.now();
  let noteMs = NOTE_MS;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      const waitedMs = performance.now() - startMs;
      if (waitedMs > 2 * PATIENCE_MS || isBug(error)) throw error;
      if (waitedMs > noteMs) {
        console.log(`  soak, still waiting: ${error.message}`);
        noteMs = 2 * waitedMs;
      }
    }
    await sleep(pauseMs);
  }
}

/** As the client, the HTTP API and the command report it. */
function isBug({ code, message }) {
  return code === 'INTERNAL' || /"INTERNAL"|exit code 70\b/.test(message);
}

/** Resolves with the result of `step`. If that fails or hangs, it reports a problem, so that the soak can go on. */
export async function attempt(lab, name, step) {
  const ended = new AbortController();
  const overdue = async () => {
    await sleep(5 * PATIENCE_MS, undefined, { signal: ended.signal });
    throw new Error('it does not end');
  };
  try {
    return await Promise.race([step(), overdue()]);
  } catch (error) {
    lab.problems.report(name, error.stack);
    return undefined;
  } finally {
    ended.abort();
  }
}

/** Resolves early if the signal aborts. */
export function pause(ms, signal) {
  return sleep(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
}
