/** Lists and watches of all keys of a sharded keyspace, in one form for a node's service and for the real client. */
import type { Kv } from '@kvorum/client';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { seen as seenByClient } from '../api-clients/ask-api.js';
import type { SeenKey } from '../workload/history.js';
import { seen } from '../workload/perform.js';
import type { SeenEvent } from '../workload/watch-notes.js';

export interface MergedCalls {
  list(): Promise<{ readonly cursor: string; readonly rows: readonly SeenKey[] }>;
  /** Resolves when the watch has started. */
  watch(cursor: string | undefined): Promise<MergedWatch>;
}

export interface MergedWatch {
  /** Where it starts; the real client tells that only with its first batch. */
  readonly cursor: string | undefined;
  readonly batches: AsyncIterable<{ readonly cursor: string | undefined; readonly events: readonly SeenEvent[] }>;
  readonly close: () => void;
}

const decoder = new TextDecoder();

/** @param limit of each request of a list; the next one continues at its cursor */
export function callsOfNode(kv: KvService, limit: number): MergedCalls {
  return {
    async list() {
      const rows: SeenKey[] = [];
      let listing = await kv.list({ limit });
      const { cursor = '' } = listing;
      for (;;) {
        for await (const page of listing.pages) rows.push(...page.map(seen));
        const from = listing.nextKey();
        if (from === undefined) return { cursor, rows };
        listing = await kv.list({ limit, cursor, from });
      }
    },
    async watch(from) {
      const watch = await kv.watch({ cursor: from });
      async function* batches(): MergedWatch['batches'] {
        for await (const { cursor, events } of watch.batches)
          yield {
            cursor,
            events: events.map(({ type, kv: row, isExpired = false }) => ({
              ...{ revision: row.modRevision, key: decoder.decode(row.key), isExpired },
              value: type === 'put' ? decoder.decode(row.value) : undefined,
            })),
          };
      }
      return { cursor: watch.cursor, batches: batches(), close: () => watch.close() };
    },
  };
}

export function callsOfClient(client: Kv): MergedCalls {
  return {
    async list() {
      const rows: SeenKey[] = [];
      const list = client.list();
      for await (const row of list) rows.push(seenByClient(row));
      return { cursor: await list.cursor(), rows };
    },
    async watch(from) {
      const watch = client.watch({ cursor: from, progress: true });
      await watch.started();
      async function* batches(): MergedWatch['batches'] {
        for await (const { cursor, events } of watch)
          yield {
            cursor,
            events: events.map(({ type, kv, key, revision, expired }) => ({
              ...{ revision, key: decoder.decode(key), isExpired: expired },
              value: type === 'put' ? kv?.text() : undefined,
            })),
          };
      }
      return { cursor: from, batches: batches(), close: () => void watch.close() };
    },
  };
}
