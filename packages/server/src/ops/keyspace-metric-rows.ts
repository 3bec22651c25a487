/** The metrics of the keyspaces other than `default`. Every node has them for all keyspaces, also those it does not hold. */
import type { KeyspaceInfo } from '../membership/keyspace-service.js';
import type { NumberMetric } from './metric-list.js';

export const keyspaceMetricRows: readonly NumberMetric[] = [
  keyspaceGauge('wanted_replicas', 'Replicas that the keyspace should have.', ({ wantedReplicas }) => wantedReplicas),
  keyspaceGauge(
    'missing_replicas',
    'Wanted replicas that do not exist, are corrupt, have a disk that hangs, or are on a node that this node has no connection to.',
    missingReplicas,
  ),
  keyspaceGauge(
    'has_majority',
    '1 if the keyspace is active, and this node is connected to a working majority of its replicas, otherwise 0.',
    ({ state, shards }) => Number(state === 'active' && shards.every(({ hasMajority }) => hasMajority)),
  ),
  keyspaceGauge(
    'moves_left',
    'Replicas that still have to be added, removed or moved, and splits.',
    ({ movesLeft }) => movesLeft,
  ),
  {
    type: 'gauge',
    name: 'kvorum_rebalance_paused',
    help: '1 if moves of replicas are paused, otherwise 0.',
    labels: [],
    read: ({ placed }) => [[{}, Number(placed.isRebalancePaused)]],
  },
];

function keyspaceGauge(name: string, help: string, read: (keyspace: KeyspaceInfo) => number): NumberMetric {
  return {
    type: 'gauge',
    name: `kvorum_keyspace_${name}`,
    help,
    labels: ['keyspace'],
    read: ({ placed }) =>
      placed.keyspaces.filter(({ state }) => state !== 'dropping').map((each) => [{ keyspace: each.name }, read(each)]),
  };
}

function missingReplicas({ wantedReplicas, shards }: KeyspaceInfo): number {
  if (shards.length === 0) return wantedReplicas;
  return shards.reduce((sum, { replicas, missing, corrupt }) => {
    const sound = replicas.filter((nodeId) => !missing.includes(nodeId) && !corrupt.includes(nodeId));
    return sum + Math.max(0, wantedReplicas - sound.length);
  }, 0);
}
