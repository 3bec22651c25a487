/** A batch is not an operation: each of its items passes `execute`, and succeeds or fails by itself. */
import type { Clock, Timer } from '../env/env.js';
import type { ShardRow } from '../registry/placement.js';

/** What the reads of one answer may still return. */
export type ReadBudget = { bytesLeft: number };

/** Starts all items in this turn, so that writes share log entries and reads share one leadership check. */
export function startBatch<Item, Result>(
  items: readonly Item[],
  start: (item: Item) => Promise<Result>,
  failed: (cause: unknown) => Result,
): Promise<Result>[] {
  return items.map((item) => {
    try {
      return start(item).catch(failed);
    } catch (cause) {
      return Promise.resolve(failed(cause));
    }
  });
}

/**
 * The results in parts, so that a shard without a quorum delays only its own. None waits longer than `waitMs` for the
 * others. `indexes` is empty if one part has all results, in order.
 */
export async function* settledParts<Result>(
  clock: Clock,
  running: readonly Promise<Result>[],
  waitMs: number,
): AsyncGenerator<{ readonly results: Result[]; readonly indexes: number[] }> {
  const results = new Array<Result>(running.length);
  const finished: number[] = [];
  let left = running.length;
  let timer: Timer | undefined;
  let bug: { readonly cause: unknown } | undefined;
  let isDue = false;
  let wake: (() => void) | undefined;
  const send = (): void => {
    timer?.cancel();
    timer = undefined;
    isDue = true;
    wake?.();
  };
  const fail = (cause: unknown): void => {
    bug = { cause };
    send();
  };
  for (const [at, item] of running.entries()) {
    item.then((result) => {
      results[at] = result;
      finished.push(at);
      left -= 1;
      if (left === 0) send();
      else timer ??= clock.setTimer(waitMs, send);
    }, fail);
  }
  while (left + finished.length > 0) {
    if (!isDue) await new Promise<void>((resolve) => (wake = resolve));
    if (bug !== undefined) throw bug.cause;
    isDue = false;
    const indexes = finished.splice(0);
    if (indexes.length === running.length) yield { results, indexes: [] };
    else if (indexes.length > 0) yield { results: indexes.map((at) => results[at] as Result), indexes };
  }
}

/** A write of a batch on its way to a shard. */
export interface OrderedWrite {
  readonly position: number;
  /** Set by the first attempt. */
  slot: number;
  /** Undefined before the first attempt, and after one that has certainly failed. */
  shard: number | undefined;
  /** The node that has it; `none` if it has a result, `unknown` if it may still happen at any time. */
  at: number | 'none' | 'unknown';
}

type Target = Pick<ShardRow, 'id' | 'slots'>;

/** Keeps the writes of a batch in order, although each of them can be sent again, and to another node. */
export class WriteOrder {
  readonly #writes: OrderedWrite[] = [];
  /** Whether an attempt of any write has failed. */
  hasFailure = false;

  add(): OrderedWrite {
    const write: OrderedWrite = { position: this.#writes.length, slot: 0, shard: undefined, at: 'none' };
    this.#writes.push(write);
    return write;
  }

  /** False if a later write has gone ahead, or the one before is on another way. */
  maySend({ position }: OrderedWrite, { id: shard, slots }: Target, nodeId: number): boolean {
    const writes = this.#writes;
    for (let at = position + 1; at < writes.length; at += 1) {
      const later = writes[at];
      if (later?.shard !== undefined && isIn(slots, later)) return false;
    }
    const at = this.#placeBefore(position, shard);
    return at === 'none' || at === nodeId;
  }

  /** The node that is working on the write before this one. */
  nodeBefore({ position }: OrderedWrite, { id }: Target): number | undefined {
    const at = this.#placeBefore(position, id);
    return typeof at === 'number' ? at : undefined;
  }

  /** After a split: whether a write for this child is still at the parent, or an earlier one has yet to be sent again. */
  mustWait({ position }: OrderedWrite, { id, slots }: Target): boolean {
    return this.#writes.some(
      (other) =>
        typeof other.at === 'number' &&
        (other.shard === undefined ? other.position < position : other.shard !== id) &&
        isIn(slots, other),
    );
  }

  #placeBefore(position: number, shard: number): OrderedWrite['at'] {
    let before = position - 1;
    while (before >= 0 && this.#writes[before]?.shard !== shard) before -= 1;
    return this.#writes[before]?.at ?? 'none';
  }
}

function isIn(slots: ShardRow['slots'], { slot }: OrderedWrite): boolean {
  return slot >= slots[0] && slot < slots[1];
}
