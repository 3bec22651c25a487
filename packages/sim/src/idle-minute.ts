/**
 * Minutes in which nobody writes and the leader is lost. Keys and leases must still end in time, neither early nor much
 * later.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { hasConnectedMajority } from './connected-majority.js';
import type { RecoveryDeps } from './recovery.js';
import type { Lives } from './workload/lives.js';
import { integerIn } from './world/chance.js';

export interface IdleMinuteDeps extends Pick<RecoveryDeps, 'cluster' | 'book' | 'counts' | 'until'> {
  readonly random: Random;
  readonly lives: Lives;
}

const TTL_MS = [15_000, 50_000] as const;
/** Minimum time between the last write and the loss of the leader, and between that and the first end. */
const QUIET_MS = 5_000;
/** After this time, the run continues; the checker reports what did not end. */
const MINUTE_MS_MAX = 90_000;
const LOOK_EVERY_MS = 50;

export async function passIdleMinute(deps: IdleMinuteDeps): Promise<void> {
  const { cluster, counts, random, lives, until } = deps;
  const { queue } = cluster;
  cluster.log.add('--', 'idle');
  const limitMs = queue.nowMs + MINUTE_MS_MAX;
  const ttlMs = integerIn(random, ...TTL_MS);
  let isOver = false;
  void lives.idle(ttlMs).then(() => (isOver = true));
  queue.after(integerIn(random, QUIET_MS, ttlMs - QUIET_MS), () => {
    if (loseLeader(deps)) counts.add('leaders lost in idle minutes');
  });
  await until(() => isOver || queue.nowMs > limitMs);
}

/**
 * Cuts the leader's power until there is another one. If the others could not continue without it, it transfers the
 * leadership instead. False if there is no other node.
 */
function loseLeader({ cluster, book }: IdleMinuteDeps): boolean {
  const { queue, machines } = cluster;
  const lost = cluster.leader();
  const others = machines.filter((machine) => machine !== lost);
  const memberships = [SYSTEM_SHARD, DEFAULT_SHARD].map((shard) => book.newest(shard));
  if (lost === undefined) return false;
  if (!hasConnectedMajority(others, memberships)) {
    const { voters } = book.newest(DEFAULT_SHARD);
    const next = others.find(({ isUp, nodeId }) => isUp && voters.includes(nodeId));
    if (next !== undefined) void lost.shards?.requests(DEFAULT_SHARD).transferLeader(next.nodeId, QUIET_MS);
    return next !== undefined;
  }
  lost.cutPower();
  const startAgain = (): void => {
    if (cluster.leader() === undefined) queue.after(LOOK_EVERY_MS, startAgain);
    else lost.start();
  };
  startAgain();
  return true;
}
