/** Warns of nodes in memory on which a cluster with disks depends. Pure. */
import type { Warning } from '../../env/warnings.js';
import type { ClusterMember } from '../../membership/cluster-service.js';
import type { KeyspaceInfo } from '../../membership/keyspace-service.js';
import { nameOf, namesOf, warnOf } from './words.js';

/** @param keyspaces including `default` */
export function memoryWarnings(
  members: readonly ClusterMember[],
  keyspaces: readonly KeyspaceInfo[],
): readonly Warning[] {
  const inMemory = members.filter(({ isInMemory }) => isInMemory === true);
  if (inMemory.length === members.length) return [];
  return inMemory.flatMap((node) => {
    const held = keyspaces.filter(({ shards }) => shards.some(({ replicas }) => replicas.includes(node.nodeId)));
    if (held.length === 0 || node.state !== 'active') return [];
    const unpin = node.pin === 'voter' ? `, and run kvorum unpin ${node.nodeId}` : '';
    return warnOf(
      node,
      'VOTER_IN_MEMORY',
      `${nameOf(node)} votes in ${namesOf(held)}, but has storage: memory, and loses its data when it stops. Nodes with disks take over when there are enough: add one with --join${unpin}`,
    );
  });
}
