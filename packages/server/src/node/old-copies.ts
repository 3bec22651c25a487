/** A node that has joined anew cannot serve the replicas of its old id. This says how to get back those without another copy. */
import { knownVoters, type Placement } from '../registry/placement.js';
import type { OldData } from '../storage/directory/old-data.js';

export function oldCopiesWarning(
  oldData: readonly OldData[],
  { keyspaces, shards }: Placement,
  dataDir: string,
): string | undefined {
  if (oldData.length === 0) return undefined;
  const isOld = (id: number): boolean => oldData.some(({ node }) => node?.nodeId === id);
  const rows = [...shards.values()].filter(
    (row) => knownVoters(row).every(isOld) && keyspaces.get(row.keyspace)?.state === 'active',
  );
  const names = [...new Set(rows.map(({ keyspace }) => keyspace))].sort();
  if (names.length === 0) return undefined;
  return `the old data of this node has the only copy of shards of ${names.join(', ')}: do not delete it. Stop this node, run kvorum recover --save FILE --data-dir ${dataDir}, and start it again. Then, for each keyspace: kvorum recover --keyspace NAME --from FILE`;
}
