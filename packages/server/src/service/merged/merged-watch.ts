/**
 * A watch of several slots: one watch of each shard, whose batches are passed on as they come. So every change comes
 * once, in order within its slot. It reads one batch ahead in each shard, and fails if one of them does.
 */
import type { Clock, Timer } from '../../env/env.js';
import type { Watch, WatchBatch, WatchEvent, WatchOptions } from '../kv-service.js';
import type { Untimed } from '../operation.js';
import { Cursor, type Position, type Slots } from './cursor.js';
import { errorOfShard, fromAllShards, type Shards, startOf } from './shards.js';

/** Reports of progress within this many milliseconds become one. */
const REPORT_MS = 50;

/** The watch of one shard. */
interface Part {
  readonly at: number;
  readonly slots: Slots;
  readonly watch: Watch;
  readonly batches: AsyncIterator<WatchBatch>;
  /** What the reader has. */
  position: Position;
  /** Events of the first revision that the reader had before this watch, and that the shard will send again. */
  repeated: number;
}

/** Resolves only when all shards have started: before that, no cursor could say where the others are. */
export async function mergedWatch(
  shards: Shards<Untimed<WatchOptions>, Watch>,
  { cursor, ...options }: Untimed<WatchOptions>,
  { connection }: Untimed<WatchOptions>,
): Promise<Watch> {
  const start = startOf(shards, cursor, 'fromRevision', options.fromRevision);
  const open = async (slot: number, at: number): Promise<Part> => {
    const known = start?.[at];
    const watch = await shards.run(slot, { ...options, connection, fromRevision: known && known.revision + 1 });
    const position = known ?? { revision: watch.fromRevision - 1, delivered: 0 };
    const batches = watch.batches[Symbol.asyncIterator]();
    return { at, slots: shards.slots[at] ?? [slot, slot + 1], watch, batches, position, repeated: position.delivered };
  };
  const parts = await fromAllShards(shards.slots, open, ({ watch }) => watch.close());
  const first = new Cursor(
    shards,
    parts.map(({ position }) => position),
  );
  const merger = new Merger(shards.clock, parts, first);
  const { requestProgress, close } = merger;
  const historyId = shards.keyspaceId;
  return { fromRevision: 1, cursor: first.text, historyId, batches: merger.batches(), requestProgress, close };
}

class Merger {
  readonly #clock: Clock;
  readonly #parts: readonly Part[];
  readonly #cursor: Cursor;
  /** Batches that wait for the reader, oldest first. */
  readonly #ready = new Map<Part, WatchBatch>();
  /** Parts that have not answered the request for progress. */
  readonly #asked = new Set<Part>();
  /** Only this part goes on, until the revision of its fragment is complete. */
  #fragmented: Part | undefined;
  #timer: Timer | undefined;
  #isReportDue = false;
  #end: { readonly failure: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(clock: Clock, parts: readonly Part[], cursor: Cursor) {
    this.#clock = clock;
    this.#parts = parts;
    this.#cursor = cursor;
  }

  async *batches(): AsyncGenerator<WatchBatch> {
    try {
      for (const part of this.#parts) this.#read(part);
      while (this.#end === undefined) {
        const batch = this.#next();
        if (batch !== undefined) yield batch;
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
      const failure: unknown = this.#end.failure;
      if (failure !== undefined)
        throw failure instanceof Error ? failure : new Error('a watch failed', { cause: failure });
    } finally {
      this.close();
    }
  }

  readonly requestProgress = (): void => {
    for (const part of this.#parts) {
      this.#asked.add(part);
      part.watch.requestProgress();
    }
  };

  readonly close = (): void => this.#stop(undefined);

  #stop(failure: unknown): void {
    if (this.#end !== undefined) return;
    this.#end = { failure };
    this.#timer?.cancel();
    this.#ready.clear();
    for (const { watch } of this.#parts) watch.close();
    this.#wake?.();
  }

  #read(part: Part): void {
    part.batches.next().then(
      (next) => {
        if (next.done === true) this.close();
        else this.#ready.set(part, next.value);
        this.#wake?.();
      },
      (error: unknown) => this.#stop(errorOfShard(error, part.slots)),
    );
  }

  /** Undefined if the reader has to wait. */
  #next(): WatchBatch | undefined {
    for (const [part, given] of this.#ready) {
      if (this.#fragmented !== undefined && part !== this.#fragmented) continue;
      this.#ready.delete(part);
      this.#read(part);
      const isLastAnswer = this.#asked.delete(part) && this.#asked.size === 0;
      const wasFragmented = this.#fragmented !== undefined;
      const batch = this.#advance(part, given);
      if (batch.isFragment || batch.events.length === 0) this.#timer ??= this.#clock.setTimer(REPORT_MS, this.#onTimer);
      this.#fragmented = batch.isFragment ? part : undefined;
      if (batch.events.length > 0 || (!batch.isFragment && (wasFragmented || isLastAnswer))) return this.#sent(batch);
    }
    if (!this.#isReportDue || this.#fragmented !== undefined || this.#asked.size > 0) return undefined;
    return this.#sent({ revision: 0, events: [], isFragment: false, cursor: this.#cursor.text });
  }

  #sent(batch: WatchBatch): WatchBatch {
    this.#isReportDue = false;
    if (batch.isFragment) return batch;
    this.#timer?.cancel();
    this.#timer = undefined;
    return batch;
  }

  readonly #onTimer = (): void => {
    const part = this.#fragmented;
    this.#timer = part && this.#clock.setTimer(REPORT_MS, this.#onTimer);
    // If the rest of the revision has no events for this watch, only a report of progress tells that it is complete.
    part?.watch.requestProgress();
    this.#isReportDue = true;
    this.#wake?.();
  };

  /** Moves the cursor past a shard's batch, and returns that batch for the reader. */
  #advance(part: Part, batch: WatchBatch): WatchBatch {
    const events: WatchEvent[] = [];
    const positions: Position[] = [];
    let { position } = part;
    for (const event of batch.events) {
      const revision = event.kv.modRevision - 1;
      if (revision !== position.revision) part.repeated = 0;
      if (part.repeated > 0) {
        part.repeated -= 1;
        continue;
      }
      position = { revision, delivered: (revision === position.revision ? position.delivered : 0) + 1 };
      events.push(event);
      positions.push(position);
    }
    if (batch.revision > position.revision) {
      position = { revision: batch.revision, delivered: 0 };
      part.repeated = 0;
    }
    const isFragment = position.delivered > 0 && (events.length > 0 || part === this.#fragmented);
    const withPosition = position === part.position ? undefined : this.#cursor.move(part.at, position);
    part.position = position;
    const { text: cursor } = this.#cursor;
    const cursorAfter = (count: number): string => {
      const within = count < events.length ? positions[count - 1] : undefined;
      return within === undefined || withPosition === undefined ? cursor : withPosition(within);
    };
    return { revision: 0, events, isFragment, cursor, cursorAfter };
  }
}
