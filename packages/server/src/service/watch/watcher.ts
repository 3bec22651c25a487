/**
 * One watch inside the hub: a cursor on the shared history, a few events that its reader has not taken yet, and the
 * waiting reader. The hub decides where events come from.
 */
import type { CommandCaller } from '@kvorum/core/kv/owners.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Revision } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { KvorumError } from '@kvorum/protocol';
import type { WatchBatch, WatchEvent } from '../kv-service.js';
import { batchBytes, eventBytes } from './change.js';
import { WATCH_BYTES_KEPT, WATCH_EVENTS_KEPT } from './limits.js';
import type { WatchedKeys } from './watcher-index.js';

/** What is watched, and how it is reported. */
export interface WatcherOptions {
  readonly keys: WatchedKeys;
  /** 0: after the replica's current revision. */
  readonly fromRevision: number;
  readonly wantsPrevious: boolean;
  readonly only: 'put' | 'delete' | undefined;
  readonly wantsProgress: boolean;
  readonly mayFragment: boolean;
  readonly waitsForLeader: boolean;
  readonly resumesAtLastEvent: boolean;
  readonly isLarge: boolean;
  readonly connection: object | undefined;
  /** Undefined while rights are off. */
  readonly owner?: CommandCaller | undefined;
}

interface Waiting {
  readonly resolve: (batch: WatchBatch | undefined) => void;
  readonly reject: (error: KvorumError) => void;
}

/** Only its hub uses it. */
export class Watcher {
  readonly keys: WatchedKeys;
  readonly options: WatcherOptions;
  /** The first reported revision. */
  readonly fromRevision: number;
  /** Events up to this revision have no previous version: it was compacted, even if it is still stored. */
  compactRevision: number;
  /** Behind the hub: it gets no new events, and reads the history from `position` on when its reader asks. */
  isLagging = false;
  /** Of two lagging watchers, the one that began to lag first has the lower number. */
  lagNumber = 0;
  /** Where it continues to read while lagging. */
  position: Revision;
  /** A reader has requested progress and got no answer yet. */
  isProgressAsked = false;
  /** It got events since the last progress round. */
  hasSent = false;
  /** The revision at which its reader would resume. */
  next: number;
  /**
   * A compaction wants to go to this revision: the reader is informed as soon as it has everything that would be
   * deleted, even without events.
   */
  reportAt = Number.POSITIVE_INFINITY;
  /** Since when it has delayed a compaction, in the clock's milliseconds. */
  behindSinceMs: number | undefined;
  /** When it was opened, or its reader last took a batch or asked for progress. */
  readMs = 0;
  #events: WatchEvent[] = [];
  /** The position of each event within its revision. */
  #subs: number[] = [];
  #bytesNow = 0;
  #waiting: Waiting | undefined;
  #ending: { readonly failure: KvorumError | undefined } | undefined;
  #onIdleEnd: (() => void) | undefined;

  constructor(options: WatcherOptions, machine: Pick<StateMachine, 'currentRevision' | 'compactRevision'>) {
    const isFromNow = options.fromRevision === 0;
    this.options = options;
    this.keys = options.keys;
    this.fromRevision = isFromNow ? machine.currentRevision + 1 : options.fromRevision;
    this.compactRevision = machine.compactRevision;
    this.position = { main: this.fromRevision, sub: 0 };
    // Until its first event, etcd's Go client resumes at the revision at which the watch was created.
    this.next = isFromNow && options.resumesAtLastEvent ? machine.currentRevision : this.fromRevision;
  }

  get isWaiting(): boolean {
    return this.#waiting !== undefined;
  }

  get isIdle(): boolean {
    return this.isWaiting && !this.isLagging && this.#bytesNow === 0;
  }

  /** Its reader is to get a batch even without events. */
  get isProgressDue(): boolean {
    return this.isProgressAsked || this.reportAt < Number.POSITIVE_INFINITY;
  }

  /** No more events are collected for it. */
  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  /**
   * The highest revision that a compaction may go to. It keeps the events of that revision, but not the values that
   * they replaced.
   */
  get neededFrom(): number {
    return this.#neededFrom(this.next);
  }

  /** Bytes of the events it keeps. */
  get bytes(): number {
    return this.#bytesNow;
  }

  /** Whether more events are buffered than the limit for a slow reader allows. */
  get isOverfull(): boolean {
    return this.#events.length > WATCH_EVENTS_KEPT || this.#bytesNow > WATCH_BYTES_KEPT;
  }

  wants(record: HistoryRecord): boolean {
    const { only } = this.options;
    return record.main >= this.fromRevision && (only === undefined || (only === 'delete') === record.isTombstone);
  }

  /** See `WatchState`. */
  onIdleEnd(listener: () => void): boolean {
    if (this.isIdle) this.#onIdleEnd = listener;
    return this.isIdle;
  }

  /** Returns the bytes that it keeps in addition. */
  gather(event: WatchEvent, sub: number): number {
    const bytes = eventBytes(event);
    this.#events.push(event);
    this.#subs.push(sub);
    this.#bytesNow += bytes;
    this.#endIdle();
    return bytes;
  }

  /** Drops its events, to read them from the history later: from the oldest of them on, or from `elseFrom`. */
  fallBehind(elseFrom: Revision): void {
    const oldest = this.#events[0];
    this.position = oldest === undefined ? elseFrom : { main: oldest.kv.modRevision, sub: this.#subs[0] ?? 0 };
    this.isLagging = true;
    this.#drop();
  }

  /**
   * The batch for its reader, when everything up to revision `complete` is collected, and perhaps a part of the next
   * one. Undefined: nothing yet. A part of a revision is sent only if requested.
   *
   * @param isUpToDate whether there is nothing else to collect now
   */
  take(complete: number, isUpToDate: boolean): WatchBatch | undefined {
    const isFragment =
      this.options.mayFragment && this.isOverfull && (this.#events.at(-1)?.kv.modRevision ?? 0) > complete;
    const count = isFragment ? this.#events.length : countUpTo(this.#events, complete);
    if (count === 0) {
      const isBeforeCompaction = this.#neededFrom(complete + 1) >= this.reportAt;
      if (!isBeforeCompaction && !(this.isProgressAsked && isUpToDate)) return undefined;
      const batch = this.#batchOf(complete, [], false);
      return isBeforeCompaction && this.options.resumesAtLastEvent ? { ...batch, isBeforeCompaction } : batch;
    }
    const events = count === this.#events.length ? this.#events : this.#events.slice(0, count);
    this.#events = this.#events.slice(count);
    this.#subs = this.#subs.slice(count);
    this.#bytesNow = batchBytes({ events: this.#events });
    return this.#batchOf(complete, events, isFragment);
  }

  /** Answers the waiting reader. */
  answer(batch: WatchBatch): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    this.#endIdle();
    waiting?.resolve(batch);
  }

  /** Waits for a batch, or for the end: undefined if the watch is closed. */
  wait(): Promise<WatchBatch | undefined> {
    const ending = this.#ending;
    if (ending?.failure !== undefined) return Promise.reject(ending.failure);
    if (ending !== undefined) return Promise.resolve(undefined);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
    });
  }

  /** Ends the watch; with a failure, reading fails from now on. */
  end(failure: KvorumError | undefined): void {
    if (this.#ending !== undefined) return;
    this.#ending = { failure };
    this.isProgressAsked = false;
    this.#drop();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    this.#endIdle();
    if (failure === undefined) waiting?.resolve(undefined);
    else waiting?.reject(failure);
  }

  #endIdle(): void {
    const listener = this.#onIdleEnd;
    this.#onIdleEnd = undefined;
    listener?.();
  }

  #neededFrom(next: number): number {
    return this.options.wantsPrevious ? next - 1 : next;
  }

  #drop(): void {
    this.#events = [];
    this.#subs = [];
    this.#bytesNow = 0;
  }

  #batchOf(revision: number, events: readonly WatchEvent[], isFragment: boolean): WatchBatch {
    this.isProgressAsked = false;
    const lastEvent = this.options.resumesAtLastEvent ? events.at(-1) : undefined;
    this.next = Math.max(this.next, Math.min(revision, lastEvent?.kv.modRevision ?? revision) + 1);
    if (this.neededFrom >= this.reportAt) this.reportAt = Number.POSITIVE_INFINITY;
    if (events.length > 0) this.hasSent = true;
    return { revision, events, isFragment };
  }
}

/** Number of events, ordered by revision, with revisions up to `revision`. */
function countUpTo(events: readonly WatchEvent[], revision: number): number {
  let count = events.length;
  while (count > 0 && (events[count - 1]?.kv.modRevision ?? 0) > revision) count -= 1;
  return count;
}
