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
/** Once the repair has begun, `removal-watch.ts` ends the node within this time, unless a shard needs it. */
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
    if (hasBegun()) begunMs ??= env.clock.nowMs();
    if (begunMs !== undefined) return env.clock.nowMs() - begunMs >= END_MS_MAX;
    if (replicas.isOpening) sinceMs = env.clock.nowMs();
    return env.clock.nowMs() - sinceMs >= WAIT_TIMEOUTS * options.electionTimeoutMs;
  });
  if (lifecycle.failure?.kind === 'corrupt') throw lifecycle.failure;
}
