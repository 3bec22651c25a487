/**
 * An application that watches with the real client, sometimes slowly. The client handles lost nodes and connections;
 * the application restarts a watch only at random, or after an error said that the revision is compacted. It records
 * all events for the checker.
 */
import { ClientError, type Kv, type WatchBatch } from '@kvorum/client';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Processor } from '../machine/processor.js';
import { textOf } from '../words.js';
import { WatchNotes, type WatchRecord } from '../workload/watch-notes.js';
import { chance, exponential, integerIn } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';

export interface ApiWatchDeps {
  readonly queue: EventQueue;
  readonly client: Kv;
  /** Closes the client, unless others use it too. */
  readonly close?: () => Promise<void>;
  readonly processor: Processor;
  readonly random: Random;
  /** Whether the application retries after an error with this code. */
  readonly isExpected?: (code: string) => boolean;
  readonly log: (what: string) => void;
}

/** Probability of restarting the watch after an event. */
const WHIM_SHARE = 0.01;
/** Transient errors, after which the application retries. The client reports them after several in a row. */
const PASSING: ReadonlySet<string> = new Set(['CORRUPT']);

export class ApiWatch {
  readonly name: string;
  /** Errors that no client may get. */
  readonly bugs: string[] = [];
  /** How often the application restarted the watch; retries of the client are not visible here. */
  resumed = 0;
  readonly #prefix: string;
  readonly #deps: ApiWatchDeps;
  readonly #notes: WatchNotes;
  #isStopped = false;
  #isHurried = false;

  constructor(name: string, prefix: string, deps: ApiWatchDeps) {
    this.name = name;
    this.#prefix = prefix;
    this.#deps = deps;
    this.#notes = new WatchNotes(prefix, deps.log);
  }

  start(): void {
    this.#deps.processor.input(() => void this.#followAll());
  }

  stop(): void {
    this.#isStopped = true;
    this.#deps.processor.input(() => void this.#deps.close?.());
  }

  /** The client and its process, for other workloads to share. */
  get host(): Pick<ApiWatchDeps, 'client' | 'processor'> {
    return this.#deps;
  }

  get record(): WatchRecord {
    return this.#notes.record;
  }

  /** Whether the watch got everything up to `revision`. After this call, it reads as fast as it can. */
  hasReached(revision: number): boolean {
    this.#isHurried = true;
    return this.#notes.next > revision;
  }

  /** Never rejects. */
  async #followAll(): Promise<void> {
    const { processor, random } = this.#deps;
    while (!this.#isStopped && this.bugs.length === 0) {
      try {
        await this.#follow();
      } catch (error) {
        this.#failed(error);
      }
      this.resumed += 1;
      await new Promise<void>((resolve) => processor.setTimer(exponential(random, 100), resolve));
    }
  }

  /** One watch, until it ends. */
  async #follow(): Promise<void> {
    const { client, processor, random } = this.#deps;
    const prefix = this.#prefix === '' ? {} : { prefix: this.#prefix };
    const { next } = this.#notes;
    const watch = client.watch({ ...prefix, fromRevision: next, progress: true });
    const from = await watch.started();
    if (this.#isStopped) return watch.close();
    if (!this.#notes.hasBegun) this.#notes.begin(from);
    else if (from !== next && next > 0) this.bugs.push(`asked from ${next} on, begun at ${from}`);
    const isSlow = chance(random, 0.3);
    for await (const batch of watch) {
      if (this.#isStopped) break;
      this.#take(batch);
      if (chance(random, WHIM_SHARE)) break;
      if (!isSlow || this.#isHurried || chance(random, 0.8)) continue;
      await new Promise<void>((resolve) => processor.setTimer(integerIn(random, 1, 400), resolve));
    }
  }

  #take({ revision, events }: WatchBatch): void {
    const decoder = new TextDecoder();
    const seen = events.map((event) => ({
      revision: event.revision,
      key: decoder.decode(event.key),
      value: event.type === 'put' ? event.kv?.text() : undefined,
      isExpired: event.expired,
    }));
    this.#notes.received(revision, seen, this.#deps.queue.nowMs);
  }

  #failed(error: unknown): void {
    if (this.#isStopped && error instanceof ClientError && error.code === 'CANCELLED') return;
    this.#deps.log(`failed ${error instanceof ClientError ? error.code : 'by a bug'}`);
    if (error instanceof ClientError && error.code === 'COMPACTED' && error.compactRevision !== undefined) {
      this.#notes.missed(error.compactRevision);
    } else if (!(error instanceof ClientError) || !(PASSING.has(error.code) || this.#deps.isExpected?.(error.code))) {
      this.bugs.push(textOf(error));
    }
  }
}
