/**
 * Lets an HTTP request wait for the result of a job. The wait limits only the watches, and how long failed steps are
 * repeated. So even the shortest one finds a result that exists, and a node that cannot read says so.
 */
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { type WaiterDeps, waiterDeps, waitForResult } from '@kvorum/client/internal/recipes/queue/reading/results.js';
import type { Exchange } from './exchange.js';
import { WAIT_MS } from './limits.js';
import { recipeDeps, type StepOptions } from './recipe-deps.js';
import { nameIn, prefixIn } from './recipe-route.js';
import type { RouteDeps } from './route.js';

type Wanted = Readonly<{ id: string; prefix?: Uint8Array; wait?: number; timeout?: number }>;

const waitIsOver = new Error('the job has not ended');

/** Resolves with the stored text, or with undefined if the job has not ended in time. */
export async function jobResult(exchange: Exchange, node: RouteDeps, wanted: Wanted): Promise<string | undefined> {
  const { clock } = exchange;
  const name = nameIn(exchange);
  const signal = node.watches.admit(exchange);
  const endMs = clock.nowMs() + (wanted.wait ?? WAIT_MS);
  const isFinal: StepOptions['isFinal'] = ({ code }) => code !== 'COMPACTED' && clock.nowMs() >= endMs;
  const deps = waiterDeps(await recipeDeps(exchange, node, prefixIn(wanted), { timeoutMs: wanted.timeout, isFinal }));
  const nextChange: WaiterDeps['nextChange'] = async (key, revision, stop) => {
    exchange.freeRoom();
    stop.throwIfAborted();
    const leftMs = Math.ceil(endMs - clock.nowMs());
    if (leftMs <= 0) throw waitIsOver;
    return new Promise<number>((resolve, reject) => {
      const timer = clock.setTimer(leftMs, () => reject(waitIsOver));
      void deps
        .nextChange(key, revision, stop)
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  };
  try {
    return await waitForResult({ ...deps, nextChange }, name, wanted.id, new Deadline(deps, { signal }));
  } catch (error) {
    if (error === waitIsOver) return undefined;
    throw error;
  }
}
