/** Where a keyspace is, from what the replicas of its shards say. */
import { HISTORY_ID_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { isCache } from '@kvorum/core/kv/meta.js';
import { KvorumError } from '@kvorum/protocol';
import { knownVoters, type ShardRow } from '../registry/placement.js';
import type { KeyspaceView } from '../service/operations/operations.js';
import type { AllShards } from './find-shard.js';

const silentCodes: readonly string[] = ['UNAVAILABLE', 'TIMEOUT', 'TOO_MANY_REQUESTS'];
const unknownView = { featureLevel: HISTORY_ID_LEVEL, term: 0, leader: undefined, learners: [] };

/** Clients need an answer also while no replica gives one: then the registry's hints have to do. */
export async function viewOfKeyspace(
  { keyspace, rows }: AllShards,
  ask: (row: ShardRow) => Promise<KeyspaceView | undefined>,
): Promise<KeyspaceView> {
  const viewOf = async (row: ShardRow) => {
    const answer = await ask(row).catch((error: unknown) => {
      if (!(error instanceof KvorumError && silentCodes.includes(error.code))) throw error;
    });
    const view = answer ?? { ...unknownView, voters: knownVoters(row) };
    return { ...view, id: row.id, slots: row.slots, originalSlots: row.originalSlots };
  };
  const shards = await Promise.all(rows.map(viewOf));
  const isSharded = keyspace.isSharded === true;
  const only = isSharded ? undefined : shards[0];
  return {
    historyId: keyspace.id,
    featureLevel: Math.min(...shards.map(({ featureLevel }) => featureLevel)),
    term: only?.term ?? 0,
    leader: only?.leader,
    voters: [...new Set(shards.flatMap(({ voters }) => voters))],
    learners: only?.learners ?? [],
    shards,
    isSharded,
    isCache: isCache(keyspace.quota),
  };
}
