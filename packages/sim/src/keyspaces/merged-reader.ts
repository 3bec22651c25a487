/**
 * An application that follows a whole sharded keyspace. It begins with a list or with "now", watches from there,
 * resumes by cursor, and sometimes begins again. Each shard's load gets its part of what it saw, for the checkers.
 */
import { ClientError } from '@kvorum/client';
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { positionsIn } from '@kvorum/server/internal/service/merged/cursor.js';
import type { Processor } from '../machine/processor.js';
import { textOf } from '../words.js';
import { type SeenEvent, WatchNotes } from '../workload/watch-notes.js';
import { chance, exponential } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Tally } from '../world/tally.js';
import type { MergedCalls, MergedWatch } from './merged-calls.js';
import type { ShardLoad } from './shard-load.js';

export interface MergedReaderDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly counts: Tally;
  /** Mean time after which the reader closes its watch. */
  readonly attemptMs: number;
  readonly keyspaceId: number;
  readonly shards: readonly ShardLoad[];
  /** Where the next attempt runs; undefined if there is no such process now. */
  readonly connect: () => { readonly processor: Processor; readonly calls: MergedCalls } | undefined;
  /** Reports an error, unless faults or a drop explain it. */
  readonly onError: (error: unknown) => void;
  readonly violate: (message: string) => void;
  readonly log: (what: string) => void;
}

const PAUSE_MS = 300;
const BEGIN_AGAIN_SHARE = 0.5;
const LIST_SHARE = 0.6;

interface Attempt {
  readonly processor: Processor;
  readonly calls: MergedCalls;
  watch?: MergedWatch;
}

export class MergedReader {
  readonly name: string;
  /** For each shard, what came since the reader last began. */
  #parts = new Map<ShardLoad, Part>();
  #cursor: string | undefined;
  #attempt: Attempt | undefined;
  #isSteady = false;
  #isStopped = false;
  readonly #deps: MergedReaderDeps;

  constructor(name: string, deps: MergedReaderDeps) {
    this.name = name;
    this.#deps = deps;
  }

  start(): void {
    if (this.#isStopped) return;
    const { queue, random, connect, attemptMs } = this.#deps;
    const attempt: Attempt | undefined = connect();
    this.#attempt = attempt;
    if (attempt === undefined) queue.after(PAUSE_MS, () => this.start());
    else {
      attempt.processor.input(() => void this.#follow(attempt));
      this.#endLater(attempt, exponential(random, attemptMs));
    }
  }

  /** From now on it keeps its watch, so that one that is stuck shows. */
  steady(): void {
    this.#isSteady = true;
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#attempt !== undefined) this.#end(this.#attempt);
  }

  hasReached(shard: ShardLoad, revision: number): boolean {
    return (this.#parts.get(shard)?.notes.next ?? 0) > revision;
  }

  #endLater(attempt: Attempt, afterMs: number): void {
    this.#deps.queue.after(afterMs, () => {
      if (this.#attempt !== attempt) return;
      if (this.#isSteady && !attempt.processor.isDead) this.#endLater(attempt, this.#deps.attemptMs);
      else this.#end(attempt);
    });
  }

  #end(attempt: Attempt): void {
    if (this.#attempt !== attempt) return;
    this.#attempt = undefined;
    attempt.processor.input(() => attempt.watch?.close());
    this.#deps.queue.after(exponential(this.#deps.random, PAUSE_MS), () => this.start());
  }

  /** Never rejects. */
  async #follow(attempt: Attempt): Promise<void> {
    const { random, counts, log, onError } = this.#deps;
    const isMine = (): boolean => this.#attempt === attempt && !attempt.processor.isDead;
    try {
      if (!isMine()) return;
      if (!this.#isSteady && chance(random, BEGIN_AGAIN_SHARE)) this.#cursor = undefined;
      if (this.#cursor === undefined && chance(random, LIST_SHARE)) await this.#list(attempt, isMine);
      if (!isMine()) return;
      const from = this.#cursor;
      log(`watch from ${from ?? 'now'}`);
      const watch = await attempt.calls.watch(from);
      attempt.watch = watch;
      if (!isMine()) return watch.close();
      if (from === undefined) this.#begin(watch.cursor, undefined);
      else counts.add('merged watches from a cursor');
      for await (const { cursor, events } of watch.batches) {
        if (!isMine()) break;
        this.#cursor = cursor;
        for (const [shard, part] of this.#parts) this.#take(shard, part, events);
      }
    } catch (error) {
      const code = error instanceof KvorumError || error instanceof ClientError ? error.code : undefined;
      if (isMine() || code === undefined) onError(error);
      if (isMine()) log(`failed ${code ?? textOf(error)}`);
      if (isMine() && code === 'COMPACTED') this.#cursor = undefined;
    }
    this.#end(attempt);
  }

  /** Also a list that ends after its attempt is checked: it may have waited for a shard. */
  async #list({ processor, calls }: Attempt, isMine: () => boolean): Promise<void> {
    const { shards, keyspaceId, counts, violate, log } = this.#deps;
    const answers = shards.map((shard) => shard.beginList());
    log('list');
    const { cursor, rows } = await calls.list();
    if (processor.isDead || this.#isStopped) return;
    log(`listed ${rows.length} keys at ${cursor}`);
    counts.add('merged lists');
    const misplaced = rows.find(({ key }, at) => key <= (rows[at - 1]?.key ?? ''));
    if (misplaced !== undefined) violate(`${this.name} listed ${misplaced.key} twice or out of order`);
    const positions = positionsIn(cursor, { keyspaceId, slots: shards.map(({ slots }) => slots) });
    const revisions = positions.map(({ revision }) => revision);
    for (const [at, answer] of answers.entries()) answer(revisions[at] ?? 0, rows);
    if (isMine()) this.#begin(cursor, revisions);
  }

  #begin(cursor: string | undefined, listed: readonly number[] | undefined): void {
    const { shards, log } = this.#deps;
    this.#cursor = cursor;
    this.#parts = new Map(
      shards.map((shard, at) => {
        const notes = new WatchNotes('', (what) => log(`shard ${shard.id} ${what}`));
        const revision = listed?.[at];
        if (revision !== undefined) notes.begin(revision + 1);
        shard.addMergedWatch(this.name, notes);
        return [shard, { notes, dueFrom: shard.revision + 1 }];
      }),
    );
  }

  /** A batch has whole revisions, so the last event of a shard tells how far that shard is complete. */
  #take(shard: ShardLoad, { notes, dueFrom }: Part, all: readonly SeenEvent[]): void {
    const events = shard.partOf(all);
    const [first, last] = [events[0], events.at(-1)];
    if (first === undefined || last === undefined) return;
    if (!notes.hasBegun) notes.begin(Math.min(dueFrom, first.revision));
    notes.received(last.revision, events, this.#deps.queue.nowMs);
    this.#deps.counts.add('events of merged watches', events.length);
  }
}

interface Part {
  readonly notes: WatchNotes;
  /** A watch from "now" must report all that was applied after it had started. It may report more. */
  readonly dueFrom: number;
}
