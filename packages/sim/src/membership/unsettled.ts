/**
 * What a cluster that manages its own membership still has to do after the faults. Calculated from what operators see,
 * independently of the product's own planning. Pure.
 */
import type { ClusterView } from '@kvorum/server/internal/membership/cluster-service.js';

export interface RunningNodes {
  /** Ids of running nodes. */
  readonly running: ReadonlySet<number>;
  /** Ids of nodes with complete replicas. */
  readonly sound: ReadonlySet<number>;
  /** Ids of the system shard's learners. */
  readonly systemLearners: ReadonlySet<number>;
}

/** Undefined if everything is as wanted, or as close as the nodes allow. */
export function unsettled(
  { members, wantedVoters }: ClusterView,
  { running, sound, systemLearners }: RunningNodes,
): string | undefined {
  const voters = members.filter(({ membership }) => membership === 'voter');
  const spares = members.filter(
    ({ nodeId, membership, state, pin }) =>
      membership === 'learner' && state === 'active' && pin !== 'learner' && sound.has(nodeId),
  );
  const outside = [...sound].find(
    (id) =>
      !members.some(({ nodeId, membership, state }) => nodeId === id && (membership !== 'none' || state !== 'active')),
  );
  if (outside !== undefined) return `node ${outside} runs and is no member`;
  // A node that is not a voter of the default keyspace may keep its vote in the system shard until another node takes
  // it.
  const isVoteWanted = !spares.some(({ nodeId }) => systemLearners.has(nodeId));
  const mayStay = isVoteWanted ? ['voter', 'none'] : ['voter'];
  const dismissed = members.find(({ state, membership }) => state !== 'active' && !mayStay.includes(membership));
  if (dismissed !== undefined) return `node ${dismissed.nodeId} is ${dismissed.state} and still there`;
  const isEven = voters.length % 2 === 0;
  if (voters.length < wantedVoters && spares.length >= (isEven ? 1 : 2)) {
    return `${voters.length} nodes vote, ${wantedVoters} are wanted, and ${spares.length} learners could`;
  }
  const free = voters.filter(({ nodeId, pin }) => pin !== 'voter' || !running.has(nodeId));
  if (voters.length > wantedVoters && free.length >= (isEven ? 1 : 2)) {
    return `${voters.length} nodes vote, ${wantedVoters} are wanted`;
  }
  const missing = voters.find(({ nodeId, state }) => state !== 'active' || !running.has(nodeId));
  if (missing !== undefined && spares.length > 0) {
    return `node ${missing.nodeId} is gone and keeps its seat, which node ${spares[0]?.nodeId} could take`;
  }
  return undefined;
}
