/** Splits in tests, straight through the registry. */
import assert from 'node:assert/strict';
import type { RegistryStore } from '../../../registry/registry-store.js';
import type { PeerCluster } from '../../../testing/machines/peer-cluster.js';

/** Only sets the target. */
export async function splitKeyspace(registry: RegistryStore, name: string, targetShards: number): Promise<void> {
  await registry.changePlacement(({ placement }) => {
    const row = placement.keyspaces.get(name) ?? assert.fail(`no keyspace ${name}`);
    return row.targetShards === targetShards ? undefined : { keyspaces: [{ ...row, targetShards }] };
  });
}

/** Resolves with the shards of the keyspace when it has so many, each has had a leader, and no parent is left. */
export async function awaitShards(
  cluster: PeerCluster,
  name: string,
  count: number,
  via = 1,
): Promise<readonly number[]> {
  const registry = cluster.registry(via);
  const isDone = (): boolean => {
    const rows = [...registry.local().placement.shards.values()].filter(({ keyspace }) => keyspace === name);
    return rows.length === count && rows.every(({ split, voters }) => split === undefined && voters.length > 0);
  };
  await cluster.until(isDone, `${count} shards of ${name}`);
  return registry.local().placement.keyspaces.get(name)?.shards ?? [];
}
