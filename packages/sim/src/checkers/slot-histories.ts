/**
 * Every change of a sharded keyspace, by slot. A slot has one history, whichever shards have served it: all that
 * replicas hold, and all that clients are told, is compared with it.
 */
import { slotCount } from '@kvorum/protocol';
import { SHARDS_MAX } from '@kvorum/server/internal/registry/placement.js';
import { positionsIn, type Slots } from '@kvorum/server/internal/service/merged/cursor.js';
import { slotOfText } from '../keyspaces/one-slot.js';
import type { SeenKey } from '../workload/history.js';
import type { SeenEvent } from '../workload/watch-notes.js';

/** A revision for each slot. */
export type Revisions = (slot: number) => number;
export type Content = readonly Pick<SeenKey, 'key' | 'value' | 'modRevision'>[];

const WIDTH_MIN = slotCount / SHARDS_MAX;
const narrowest = Array.from({ length: SHARDS_MAX }, (_, at): Slots => [at * WIDTH_MIN, (at + 1) * WIDTH_MIN]);

/** Methods that compare return what is wrong, or undefined. */
export class SlotHistories {
  keyspaceId = 0;
  readonly bySlot = new Map<number, SeenEvent[]>();

  add(change: SeenEvent): void {
    const slot = slotOfText(change.key);
    this.bySlot.getOrInsert(slot, []).push(change);
  }

  of(key: string): readonly SeenEvent[] {
    return this.bySlot.get(slotOfText(key))?.filter((change) => change.key === key) ?? [];
  }

  /** The last change of each slot until now. */
  newest(): ReadonlyMap<number, number> {
    return new Map([...this.bySlot].map(([slot, changes]) => [slot, changes.at(-1)?.revision ?? 0]));
  }

  revisionsIn(cursor: string): Revisions {
    const positions = positionsIn(cursor, { keyspaceId: this.keyspaceId, slots: narrowest });
    return (slot) => positions[Math.floor(slot / WIDTH_MIN)]?.revision ?? 0;
  }

  contentAt(revisions: Revisions): Content {
    const past = [...this.bySlot].flatMap(([slot, all]) => all.filter(({ revision }) => revision <= revisions(slot)));
    const last = [...new Map(past.map((change) => [change.key, change])).values()];
    return last.flatMap(({ key, value, revision }) =>
      value === undefined ? [] : { key, value, modRevision: revision },
    );
  }
}

export function differenceOf(found: Content, due: Content): string | undefined {
  const left = new Map(due.map((row) => [row.key, row]));
  for (const { key, value, modRevision } of found) {
    const row = left.get(key);
    if (row?.modRevision !== modRevision) return `has ${key} of revision ${modRevision}, not ${row?.modRevision}`;
    if (row.value !== value) return `has a wrong value of ${key}`;
    left.delete(key);
  }
  const [lacking] = left.values();
  return lacking && `lacks ${lacking.key} of revision ${lacking.modRevision}`;
}

/** @param due what `newest` returned before the call */
export function stalenessOf(revisions: Revisions, due: ReadonlyMap<number, number>): string | undefined {
  const [slot, revision] = [...due].find(([own, least]) => revisions(own) < least) ?? [];
  return slot === undefined ? undefined : `has slot ${slot} at revision ${revisions(slot)}, after ${revision} was made`;
}

/** A watch of all keys must report each change after its start once, and in the order of its slot. */
export class WatchPosition {
  cursor: string;
  readonly #histories: SlotHistories;
  /** By slot, how many of its changes are before the start or reported. */
  readonly #known = new Map<number, number>();

  constructor(histories: SlotHistories, cursor: string) {
    this.#histories = histories;
    this.cursor = cursor;
    const start = histories.revisionsIn(cursor);
    for (const [slot, changes] of histories.bySlot)
      this.#known.set(slot, changes.filter(({ revision }) => revision <= start(slot)).length);
  }

  advance(events: readonly SeenEvent[], cursor = this.cursor): string | undefined {
    for (const { key, revision, value } of events) {
      const slot = slotOfText(key);
      const known = this.#known.get(slot) ?? 0;
      const due = this.#histories.bySlot.get(slot)?.[known];
      if (due?.key !== key || due.revision !== revision || due.value !== value)
        return `is told of ${key} at revision ${revision}, but the next change is ${due?.key} at ${due?.revision}`;
      this.#known.set(slot, known + 1);
    }
    this.cursor = cursor;
    return this.missed(this.#histories.revisionsIn(cursor));
  }

  missed(upTo: Revisions = () => Number.POSITIVE_INFINITY): string | undefined {
    for (const [slot, changes] of this.#histories.bySlot) {
      const next = changes[this.#known.get(slot) ?? 0];
      if (next !== undefined && next.revision <= upTo(slot))
        return `was not told of ${next.key} at revision ${next.revision}`;
    }
    return undefined;
  }
}
