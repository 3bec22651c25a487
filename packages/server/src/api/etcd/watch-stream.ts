/**
 * One stream of etcd's Watch: its watches by id, and one ordered output. A watch is read again only when its last
 * answer was taken from the output, so the node keeps little more than cursors for a client that stops reading.
 *
 * An answer without events promises that everything up to its revision was sent, and clients resume after that
 * revision. So it must not be ahead of the store or of a missing event, nor behind an event that was sent.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Watch, WatchBatch, WatchEvent, WatchOptions } from '../../service/kv-service.js';
import { eventBytes } from '../../service/watch/change.js';

/** Events that wait in the output. Beyond this, watches keep only their revision, and start again at their turn. */
export const OUTPUT_BYTES_MAX = 128 * 1024 * 1024;

/** In a refusal, and in progress for all watches. */
export const NO_WATCH_ID = -1n;

export interface WatchStreamDeps {
  readonly open: (options: WatchOptions) => Promise<Watch>;
  /** The newest revision on this node. */
  readonly revision: () => number;
}

export type WatchStreamRequest =
  /** With the id 0n, the watch gets the next free one. */
  | { readonly kind: 'create'; readonly id: bigint; readonly options: WatchOptions }
  /** A create that is invalid. */
  | { readonly kind: 'refuse'; readonly reason: string }
  | { readonly kind: 'cancel'; readonly id: bigint }
  | { readonly kind: 'progress' };

export type WatchAnswer = { readonly id: bigint; readonly revision: number } & (
  | { readonly kind: 'created' | 'progress' }
  | { readonly kind: 'refused'; readonly reason: string | KvorumError }
  | { readonly kind: 'canceled'; readonly reason?: KvorumError }
  | { readonly kind: 'events'; readonly events: readonly WatchEvent[]; readonly mayFragment: boolean }
);

interface Watcher {
  readonly id: bigint;
  readonly options: WatchOptions;
  watch: Watch;
  /** All its events up to this revision are in the output, or were sent. */
  complete: number;
  /** The client would resume after this revision. */
  reported: number;
  /** Its next batch answers a progress request. */
  isAsked: boolean;
}

/** A progress request that waits until all watches have reached `revision`. */
interface ProgressRound {
  readonly revision: number;
  readonly behind: Set<Watcher>;
  /** If set, later events wait for the end of the round, which calls these functions. */
  readonly held: (() => void)[] | undefined;
}

interface Queued {
  /** Undefined: only a place in the order. */
  readonly answer: WatchAnswer | undefined;
  readonly bytes: number;
  readonly onTaken: () => void;
}

export class WatchStream {
  readonly #deps: WatchStreamDeps;
  readonly #watchers = new Map<bigint, Watcher>();
  #nextId = 0n;
  #output: Queued[] = [];
  #outputBytes = 0;
  #wakeReader: (() => void) | undefined;
  #round: ProgressRound | undefined;
  /** A progress request came during the round. */
  #isAskedAgain = false;
  #end: { readonly failure: unknown } | undefined;

  constructor(deps: WatchStreamDeps) {
    this.#deps = deps;
  }

  /** Call it once. The answers go on after the last request, until `close` or a failure that concerns all watches. */
  async *answers(requests: AsyncIterable<WatchStreamRequest>): AsyncGenerator<WatchAnswer> {
    this.#serve(requests).catch((error: unknown) => this.close(error));
    try {
      while (this.#end === undefined) {
        if (this.#output.length === 0) await new Promise<void>((resolve) => (this.#wakeReader = resolve));
        for (const { answer, bytes, onTaken } of this.#output.splice(0)) {
          if (this.#end !== undefined) break;
          if (answer !== undefined) yield answer;
          this.#outputBytes -= bytes;
          onTaken();
        }
      }
      if (this.#end.failure !== undefined) throw this.#end.failure;
    } finally {
      this.close();
    }
  }

  /** Ends all watches. Idempotent. */
  close(failure?: unknown): void {
    this.#end ??= { failure };
    for (const { watch } of this.#watchers.values()) watch.close();
    this.#watchers.clear();
    this.#round = undefined;
    this.#output = [];
    this.#wakeReader?.();
  }

  /** One request at a time: clients match `created` with their requests by the order. */
  async #serve(requests: AsyncIterable<WatchStreamRequest>): Promise<void> {
    for await (const request of requests) {
      if (this.#end !== undefined) return;
      if (request.kind === 'create') await this.#create(request.id, request.options);
      else if (request.kind === 'refuse') await this.#refuse(request.reason);
      else if (request.kind === 'cancel') await this.#cancel(this.#watchers.get(request.id));
      else if (this.#round !== undefined) this.#isAskedAgain = true;
      else await this.#askProgress();
    }
  }

  async #create(wantedId: bigint, options: WatchOptions): Promise<void> {
    if (wantedId !== 0n && this.#watchers.has(wantedId))
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream');
    let watch: Watch;
    try {
      watch = await this.#open(options);
    } catch (error) {
      if (!concernsOneWatch(error)) throw error;
      if (error.code !== 'COMPACTED') return this.#refuse(error);
      const about = { id: this.#idFor(wantedId), revision: this.#deps.revision() };
      void this.#enqueue({ kind: 'created', ...about });
      return this.#enqueue({ kind: 'canceled', ...about, reason: error });
    }
    if (this.#end !== undefined) return watch.close();
    const id = this.#idFor(wantedId);
    const before = watch.fromRevision - 1;
    const watcher = { id, options, watch, complete: before, reported: before, isAsked: false };
    this.#watchers.set(id, watcher);
    const created = this.#enqueue({
      kind: 'created',
      id,
      revision: options.fromRevision === 0 ? before : this.#deps.revision(),
    });
    this.#round?.behind.add(watcher);
    this.#checkProgress(watcher);
    this.#follow(watcher).catch((error: unknown) => {
      if (concernsOneWatch(error)) void this.#cancel(watcher, error);
      else this.close(error);
    });
    return created;
  }

  /** Fragments are cut from whole revisions, because those of two watches must not alternate. */
  #open(options: WatchOptions): Promise<Watch> {
    return this.#deps.open({ ...options, fragment: false });
  }

  #idFor(wantedId: bigint): bigint {
    if (wantedId !== 0n) return wantedId;
    while (this.#watchers.has(this.#nextId)) this.#nextId += 1n;
    return this.#nextId++;
  }

  #refuse(reason: string | KvorumError): Promise<void> {
    return this.#enqueue({ kind: 'refused', id: NO_WATCH_ID, revision: this.#deps.revision(), reason });
  }

  async #cancel(watcher: Watcher | undefined, reason?: KvorumError): Promise<void> {
    if (watcher === undefined || !this.#isOpen(watcher)) return;
    const { id, watch } = watcher;
    watch.close();
    this.#watchers.delete(id);
    const canceled = this.#enqueue({
      kind: 'canceled',
      id,
      revision: this.#deps.revision(),
      ...(reason && { reason }),
    });
    this.#checkProgress(watcher);
    return canceled;
  }

  #isOpen(watcher: Watcher): boolean {
    return this.#watchers.get(watcher.id) === watcher;
  }

  /** Reads a watch until it ends. */
  async #follow(watcher: Watcher): Promise<void> {
    while (this.#isOpen(watcher)) {
      for await (const batch of watcher.watch.batches) {
        if (this.#outputBytes > OUTPUT_BYTES_MAX && batch.events.length > 0) break;
        await this.#deliver(watcher, batch);
      }
      watcher.watch.close();
      await this.#enqueue(undefined);
      if (!this.#isOpen(watcher)) return;
      watcher.watch = await this.#open({ ...watcher.options, fromRevision: watcher.complete + 1 });
      this.#checkProgress(watcher);
    }
    watcher.watch.close();
  }

  #deliver(watcher: Watcher, { revision, events }: WatchBatch): Promise<void> | undefined {
    const round = this.#round;
    const held = round?.held;
    const later = round && held ? events.findIndex(({ kv }) => kv.modRevision > round.revision) : -1;
    if (round === undefined || held === undefined || later < 0) return this.#send(watcher, revision, events);
    const roundEnd = new Promise<void>((resolve) => held.push(resolve));
    void this.#send(watcher, round.revision, events.slice(0, later));
    return roundEnd.then(() => this.#send(watcher, revision, events.slice(later)));
  }

  #send(watcher: Watcher, revision: number, events: readonly WatchEvent[]): Promise<void> | undefined {
    if (!this.#isOpen(watcher)) return undefined;
    const { id, options } = watcher;
    const last = events.at(-1);
    let taken: Promise<void> | undefined;
    if (last !== undefined) {
      watcher.reported = last.kv.modRevision;
      let bytes = 0;
      for (const event of events) bytes += eventBytes(event);
      taken = this.#enqueue({ kind: 'events', id, revision, events, mayFragment: options.fragment === true }, bytes);
    } else if (options.progress && !watcher.isAsked && !this.#round && revision <= this.#deps.revision()) {
      watcher.reported = revision;
      taken = this.#enqueue({ kind: 'progress', id, revision });
    }
    watcher.isAsked = false;
    watcher.complete = Math.max(watcher.complete, revision);
    this.#checkProgress(watcher);
    return taken;
  }

  /** Resolves when the output has room for the answer, so that unread answers cannot pile up. */
  #askProgress(): Promise<void> {
    this.#beginRound(false);
    return this.#enqueue(undefined);
  }

  /** As in etcd, there is no answer without a watch, or while one starts in the future. */
  #beginRound(isHolding: boolean): void {
    const revision = this.#deps.revision();
    if (this.#watchers.size === 0 || this.#hasReportedAbove(revision)) return;
    const behind = new Set(this.#watchers.values());
    this.#round = { revision, behind, held: isHolding ? [] : undefined };
    for (const watcher of behind) this.#checkProgress(watcher);
  }

  #checkProgress(watcher: Watcher): void {
    const round = this.#round;
    if (round === undefined || !round.behind.has(watcher)) return;
    if (watcher.complete < round.revision && this.#isOpen(watcher)) {
      watcher.isAsked = true;
      watcher.watch.requestProgress();
      return;
    }
    round.behind.delete(watcher);
    if (round.behind.size === 0) this.#endRound(round);
  }

  /**
   * If later events were sent meanwhile, a second round holds them back. The first does not, because a watch that is
   * far behind would delay all others.
   */
  #endRound({ revision, held = [] }: ProgressRound): void {
    const isOutdated = this.#hasReportedAbove(revision);
    if (!isOutdated) void this.#enqueue({ kind: 'progress', id: NO_WATCH_ID, revision });
    const isAskedAgain = this.#isAskedAgain;
    this.#isAskedAgain = false;
    this.#round = undefined;
    for (const release of held) release();
    if (isOutdated || isAskedAgain) this.#beginRound(isOutdated);
  }

  #hasReportedAbove(revision: number): boolean {
    for (const { reported } of this.#watchers.values()) if (reported > revision) return true;
    return false;
  }

  /** Resolves when the answer was taken; never if the stream ends before. */
  #enqueue(answer: WatchAnswer | undefined, bytes = 0): Promise<void> {
    this.#outputBytes += bytes;
    this.#wakeReader?.();
    this.#wakeReader = undefined;
    return new Promise((onTaken) => this.#output.push({ answer, bytes, onTaken }));
  }
}

/** Other failures end the stream, and the client continues all its watches on another node. */
function concernsOneWatch(error: unknown): error is KvorumError {
  const codes = ['COMPACTED', 'PERMISSION_DENIED', 'UNAUTHENTICATED', 'TOO_MANY_REQUESTS'];
  return error instanceof KvorumError && codes.includes(error.code);
}
