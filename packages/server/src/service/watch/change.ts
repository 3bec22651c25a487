/** One record of the history for watchers: copied once, shared by all of them. */
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Row } from '@kvorum/core/kv/read-types.js';
import type { Revision } from '@kvorum/core/kv/revision.js';
import type { WatchBatch, WatchEvent } from '../kv-service.js';
import { copyRow } from '../shard-reader.js';

/** Approximate memory of an event besides its keys and values. */
const EVENT_OVERHEAD_BYTES = 200;

/** A change of one key at one revision. */
export class Change {
  readonly revision: number;
  /** Position within its revision. */
  readonly sub: number;
  readonly #event: WatchEvent;
  readonly #previous: Revision;
  /** The event with `prevKv`; created for the first watcher that needs it. */
  #withPrevious: WatchEvent | undefined;

  constructor(record: HistoryRecord) {
    this.revision = record.main;
    this.sub = record.sub;
    this.#previous = record.previous;
    this.#event = {
      type: record.isTombstone ? 'delete' : 'put',
      ...(record.isExpired ? { isExpired: true } : {}),
      kv: copyRow(record.row),
      prevKv: undefined,
    };
  }

  /** The event, if wanted with the previous version of the key, which `previousRow` reads. */
  eventFor(wantsPrevious: boolean, previousRow: (previous: Revision) => Row | undefined): WatchEvent {
    if (!wantsPrevious) return this.#event;
    if (this.#withPrevious === undefined) {
      const row = previousRow(this.#previous);
      this.#withPrevious = row === undefined ? this.#event : { ...this.#event, prevKv: copyRow(row) };
    }
    return this.#withPrevious;
  }
}

/** Approximate memory of an event. */
export function eventBytes({ kv, prevKv }: WatchEvent): number {
  const previous = prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length;
  return EVENT_OVERHEAD_BYTES + kv.key.length + kv.value.length + previous;
}

export function batchBytes({ events }: Pick<WatchBatch, 'events'>): number {
  return events.reduce((sum, event) => sum + eventBytes(event), 0);
}

/** Empties a list that was sent. Generators keep their last item while they wait, which an idle watch does for ever. */
export function forget(sent: readonly unknown[] | undefined): void {
  if (Array.isArray(sent)) sent.length = 0;
}
