/**
 * Only a running node can tell whether the others can do without its replicas. So a start that has found a damaged value
 * in `default` waits for that answer: a program must not get a node that ends a moment later. So does the start of
 * a node that was outvoted in `default`, and had no answer yet when it stopped.
 *
 * It waits for ten election timeouts. If the repair begins later, an embedded node ends as `corrupt`.
 */
import { waitUntil } from '../env/wait-until.js';
import type { RunningNode } from './running-node.js';

/** Election timeouts in which the other nodes can connect and elect a leader. */
const WAIT_TIMEOUTS = 10;
/** Once the repair has begun and the stores are open, `removal-watch.ts` ends an unneeded node within this time. */
const END_MS_MAX = 10_000;

/** Rejects with the node's failure if it has to join anew. Resolves if that has to wait. */
export async function waitForRepair(node: RunningNode, signal: AbortSignal | undefined): Promise<void> {
  const { env, lifecycle, membership, options, replicas } = node;
  const { directory } = membership;
  const { guard } = node.defaultShard.replica;
  const hasBegun = (): boolean => guard.corruption?.cause === 'record' || guard.corruption?.isWaiting === true;
  if (guard.damagedRevisions.length === 0 && !hasBegun()) return;
  let sinceMs = env.clock.nowMs();
  let begunMs: number | undefined;
  await waitUntil(env.clock, Number.POSITIVE_INFINITY, () => {
    const canJoin = directory.hasRegistry && directory.peers().size > 0;
    if (!canJoin || lifecycle.failure !== undefined || signal?.aborted === true) return true;
    const nowMs = env.clock.nowMs();
    if (replicas.isOpening) sinceMs = nowMs;
    if (hasBegun()) begunMs ??= nowMs;
    if (begunMs !== undefined && nowMs - Math.max(begunMs, sinceMs) < END_MS_MAX) return false;
    return nowMs - sinceMs >= WAIT_TIMEOUTS * options.electionTimeoutMs;
  });
  if (lifecycle.failure?.kind !== 'removed') lifecycle.throwIfFailed();
}
