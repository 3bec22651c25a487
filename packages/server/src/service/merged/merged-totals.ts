/** Requests for all slots that need no order between shards: count, compaction and the list of leases. */
import { KvorumError, slotCount } from '@kvorum/protocol';
import type { CompactResult, CountOptions, LeaseListOptions, LeasePage } from '../kv-service.js';
import type { Untimed } from '../operation.js';
import { cursorAt } from './cursor.js';
import { fromAllShards, type Shards, startOf } from './shards.js';

interface Count {
  readonly count: number;
  readonly revision: number;
}

/** One of the two. */
export interface CompactRequest {
  readonly revision?: number | undefined;
  readonly cursor?: string | undefined;
}

export async function mergedCount(
  shards: Shards<Untimed<CountOptions>, Count>,
  { cursor, ...options }: Untimed<CountOptions>,
): Promise<Count> {
  const start = startOf(shards, cursor, 'revision', options.revision);
  const counts = await fromAllShards(shards.slots, (slot, at) =>
    shards.run(slot, { ...options, revision: start?.[at]?.revision }),
  );
  return { count: counts.reduce((sum, { count }) => sum + count, 0), revision: 0 };
}

/** Compacts each shard to its revision in the cursor. Shards that are there already stay as they are. */
export async function mergedCompaction(
  shards: Shards<CompactRequest, CompactResult>,
  { cursor, revision }: CompactRequest,
): Promise<CompactResult> {
  const start = startOf(shards, cursor, 'revision', revision) ?? [];
  const compact = async (slot: number, at: number): Promise<number> => {
    try {
      return (await shards.run(slot, { revision: Math.max(1, start[at]?.revision ?? 1) })).compactRevision;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === 'COMPACTED') return error.details.compactRevision ?? 0;
      const message = `other shards may be compacted, and it is safe to send the request again, but one has failed: ${error.message}`;
      throw new KvorumError(error.code, message, { ...error.details, mayHaveHappened: true }, error);
    }
  };
  return { revision: 0, compactRevision: 0, cursor: cursorAt(shards, await fromAllShards(shards.slots, compact)) };
}

/** One shard after the other. The cursor has a shard's first slot in its low bits, and that shard's cursor above. */
export async function* mergedLeases(
  shards: Shards<LeaseListOptions, AsyncIterable<LeasePage>>,
  { cursor = 0, limit = 0 }: LeaseListOptions,
): AsyncGenerator<LeasePage> {
  let place = Math.floor(cursor / slotCount);
  let left = limit;
  for (const [first, end] of shards.slots.filter(([, end]) => end > cursor % slotCount)) {
    for await (const { leases, cursor: own } of await shards.run(first, { cursor: place, limit: left })) {
      const nextShard = end < slotCount ? end : undefined;
      yield { leases, cursor: own === undefined ? nextShard : own * slotCount + first };
      if (limit > 0) left -= leases.length;
    }
    if (limit > 0 && left === 0) return;
    place = 0;
  }
}
