/** Requests for all slots that need no order between shards: count, compaction and the list of leases. */
import { KvorumError, slotCount } from '@kvorum/protocol';
import { halvesOf } from '../../registry/placement.js';
import type { CompactResult, CountOptions, LeaseListOptions, LeasePage } from '../kv-service.js';
import type { Untimed } from '../operation.js';
import { cursorAt, type Slots } from './cursor.js';
import { fromAllShards, ShardHasSplit, type Shards, startOf } from './shards.js';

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
  const counts = await fromAllShards(shards.slots, (slots, at) =>
    shards.run(slots, { ...options, revision: start?.[at]?.revision }),
  );
  return { count: counts.reduce((sum, { count }) => sum + count, 0), revision: 0 };
}

/** Compacts each shard to its revision in the cursor. Shards that are there already stay as they are. */
export async function mergedCompaction(
  shards: Shards<CompactRequest, CompactResult>,
  { cursor, revision }: CompactRequest,
): Promise<CompactResult> {
  const start = startOf(shards, cursor, 'revision', revision) ?? [];
  const compact = async (slots: Slots, at: number): Promise<number> => {
    try {
      return (await shards.run(slots, { revision: Math.max(1, start[at]?.revision ?? 1) })).compactRevision;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === 'COMPACTED') return error.details.compactRevision ?? 0;
      const message = `other shards may be compacted, and it is safe to send the request again, but one has failed: ${error.message}`;
      throw new KvorumError(error.code, message, { ...error.details, mayHaveHappened: true }, error);
    }
  };
  const done = await fromAllShards(shards.slots, async (slots, at) => ({ slots, oldest: await compact(slots, at) }));
  const ranges = { ...shards, slots: done.map(({ slots }) => slots) };
  const revisions = done.map(({ oldest }) => oldest);
  return { revision: 0, compactRevision: 0, cursor: cursorAt(ranges, revisions) };
}

/**
 * One shard after the other. The cursor has a shard's first slot in its low bits, and that shard's cursor above. Leases
 * keep their places in a split. But a cursor does not show whether it is from the parent or from the lower child, so
 * the upper child begins again, and can repeat leases of an earlier call.
 */
export async function* mergedLeases(
  shards: Shards<LeaseListOptions, AsyncIterable<LeasePage>>,
  { cursor = 0, limit = 0 }: LeaseListOptions,
): AsyncGenerator<LeasePage> {
  const slot = cursor % slotCount;
  let left = limit;
  /** @param from the place that this call has reached in the shard's parent */
  async function* pagesOf(slots: Slots, from?: number): AsyncGenerator<LeasePage> {
    const [first, end] = slots;
    if (end <= slot || (limit > 0 && left === 0)) return;
    let reached = from;
    try {
      const place = from ?? (first <= slot ? Math.floor(cursor / slotCount) : 0);
      for await (const { leases, cursor: own } of await shards.run(slots, { cursor: place, limit: left })) {
        const nextShard = end < slotCount ? end : undefined;
        yield { leases, cursor: own === undefined ? nextShard : own * slotCount + first };
        if (limit > 0) left -= leases.length;
        reached = own;
      }
    } catch (error) {
      if (!(error instanceof ShardHasSplit)) throw error;
      for (const half of halvesOf(slots)) yield* pagesOf(half, reached);
    }
  }
  for (const slots of shards.slots) yield* pagesOf(slots);
}
