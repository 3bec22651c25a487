/** Steps for tests in which nodes are outvoted, and join anew. */
import assert from 'node:assert/strict';
import type { DiskCluster } from './disk-cluster.js';

/** Each transfer begins a term, and adds an entry. */
export async function handAround(cluster: DiskCluster, shard: number, leaders: readonly number[]): Promise<void> {
  for (const to of leaders) {
    const leader = await cluster.leader(shard);
    if (leader === to) continue;
    await cluster.drive(cluster.loop(leader).requests(shard).transferLeader(to, 2_000));
    await cluster.led();
  }
  await cluster.pass(200);
}

export async function serveUntil(cluster: DiskCluster, isDone: () => boolean): Promise<void> {
  for (let round = 0; !isDone(); round += 1) {
    assert.ok(round < 300, cluster.alarms.join('\n'));
    await cluster.serve(200);
  }
}

/** The ids that the machines' nodes have now; 0 for one that is not ready. */
export function readyIds({ machines }: DiskCluster): readonly number[] {
  return machines.map(({ life }) => (life?.node?.status().isReady === true ? life.node.status().nodeId : 0));
}
