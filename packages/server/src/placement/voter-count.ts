/**
 * How many voters shards 0 and 1 need. Repairs and checks of rights depend on the system shard, so it should survive as
 * many failures as any keyspace. Pure.
 */
import { AUTO_VOTERS_MIN, oddUpTo } from '../options/voters.js';
import type { Registry } from '../registry/registry.js';
import { isDraining } from './node-choice.js';

type VoterInput = Pick<Registry, 'cluster' | 'nodes' | 'placement'>;

/** The change that `voters: auto` makes now. It never lowers the number. */
export function raiseVoters(registry: VoterInput): { readonly wantedVoters: number } | undefined {
  const wantedVoters = registry.cluster?.hasAutoVoters && higherCount(registry, AUTO_VOTERS_MIN);
  return wantedVoters === undefined ? undefined : { wantedVoters };
}

/** For a cluster with a fixed number of voters. */
export function suggestVoters(registry: VoterInput): readonly string[] {
  const count = higherCount(registry, 1);
  if (count === undefined || registry.cluster?.hasAutoVoters === true) return [];
  return [
    `a keyspace has more replicas than the cluster has voters, but its repairs and checks of rights need a majority of the voters. To have ${count} voters: kvorum members --voters auto`,
  ];
}

/** Counts only nodes that can vote, so that a mistaken number of replicas leaves no target that cannot be met. */
function higherCount({ cluster, nodes, placement }: VoterInput, countMin: number): number | undefined {
  const replicas = [...placement.keyspaces.values()].map((row) => (row.state === 'dropping' ? 0 : row.replicas));
  const able = [...nodes.values()].filter((row) => !isDraining(row, placement));
  const count = oddUpTo(Math.min(Math.max(countMin, ...replicas), able.length));
  return cluster !== undefined && count > cluster.wantedVoters ? count : undefined;
}
