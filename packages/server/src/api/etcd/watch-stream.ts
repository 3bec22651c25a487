/**
 * One stream of etcd's Watch: its watches by id, and one ordered output. Watches are read only while the output has
 * room, so the node keeps little more than cursors for a client that stops reading.
 *
 * An answer without events promises that everything up to its revision was sent, and clients resume after that
 * revision. So it must not be ahead of the store or of a missing event, nor behind an event that was sent.
 * Progress for all watches looks only at those that are not known to be idle.
 *
 * Longer than 400 lines because progress depends on the state of all watches and of the output.
 */
import { KvorumError } from '@kvorum/protocol';
import type { AnswerRoom } from '../../service/answer-room.js';
import type { Watch, WatchBatch, WatchEvent, WatchOptions } from '../../service/kv-service.js';
import { ignore } from '../../service/streams.js';
import { batchBytes, eventBytes } from '../../service/watch/change.js';
import { WATCH_BYTES_KEPT } from '../../service/watch/limits.js';
import { SMALL_BODY_BYTES } from '../../shard/transfer-pool.js';
import { GROWTH_MAX, type StreamReceiver, waitingWatch } from '../paced-streams.js';

/**
 * The output has room for {@link WATCH_BYTES_KEPT} per watch, and each watch may add one more batch. Beyond this limit,
 * or if the node has no room for it, a watch drops that batch and starts again at its turn.
 */
export const OUTPUT_BYTES_MAX = 32 * 1024 * 1024;
/** What a further watch of the same event adds. */
const REFERENCE_BYTES = 8;
/** Answers in the output, besides one per watch. Further requests wait. */
const ANSWERS_MAX = 100;

/** In a refusal, and in progress for all watches. */
export const NO_WATCH_ID = -1n;

export interface WatchStreamDeps {
  readonly open: (options: WatchOptions) => Promise<Watch>;
  /** The newest revision on this node. */
  readonly revision: () => number;
  readonly receiver?: StreamReceiver;
}

export type WatchStreamRequest =
  /** With the id 0n, the watch gets the next free one. */
  | { readonly kind: 'create'; readonly id: bigint; readonly options: WatchOptions }
  /** A create that is invalid. */
  | { readonly kind: 'refuse'; readonly reason: string }
  | { readonly kind: 'cancel'; readonly id: bigint }
  | { readonly kind: 'progress' };

export type WatchAnswer = { readonly id: bigint; revision: number } & (
  | { readonly kind: 'created' }
  | { readonly kind: 'progress'; readonly isUnasked?: boolean }
  | { readonly kind: 'refused'; readonly reason: string | KvorumError }
  | { readonly kind: 'canceled'; readonly reason?: KvorumError }
  | { readonly kind: 'events'; readonly events: WatchEvent[]; readonly mayFragment: boolean }
);

interface Watcher {
  readonly id: bigint;
  readonly options: WatchOptions;
  watch: Watch;
  isOpen: boolean;
  /** All its events up to this revision are in the output, or were sent. */
  complete: number;
  /** The client would resume after this revision. */
  reported: number;
  /** Its next batch answers a progress request. */
  isAsked: boolean;
  /** The number of its last answer. Later events may join that, so that a slow client gets fewer and larger answers. */
  lastAnswer: number;
  /** For the batch that it has dropped. */
  reserved: { readonly room: AnswerRoom; readonly bytes: number; readonly wait: Promise<void> } | undefined;
}

/** A progress request that waits until all watches have reached `revision`. */
interface ProgressRound {
  readonly revision: number;
  readonly behind: Set<Watcher>;
  /** If set, later events wait for the end of the round, which calls these functions. */
  readonly held: (() => void)[] | undefined;
}

/** Answers that are taken together. The next ones are collected while these are sent. */
class Output {
  readonly answers: WatchAnswer[] = [];
  bytes = 0;
  /** The node's memory for it, until it is sent. */
  readonly rooms: AnswerRoom[] = [];
  roomBytes = SMALL_BODY_BYTES;
  #counted: Set<WatchEvent> | undefined;
  onTaken: (() => void) | undefined;
  #taken: Promise<void> | undefined;

  /** Never resolves if the stream ends before. */
  get taken(): Promise<void> {
    this.#taken ??= new Promise((resolve) => (this.onTaken = resolve));
    return this.#taken;
  }

  /** What a batch would add, roughly. */
  bytesFor(batch: WatchBatch): number {
    const last = batch.events.at(-1);
    return last === undefined || this.#counted?.has(last) === true ? 0 : batchBytes(batch);
  }

  /** What an event adds among several watches, which share its object. */
  sharedBytes(event: WatchEvent): number {
    this.#counted ??= new Set();
    if (this.#counted.has(event)) return REFERENCE_BYTES;
    this.#counted.add(event);
    return eventBytes(event);
  }
}

/** Not a generator, which would cost each answer several promises. */
export class WatchStream implements AsyncIterableIterator<WatchAnswer> {
  readonly #deps: WatchStreamDeps;
  readonly #watchers = new Map<bigint, Watcher>();
  /** Each watcher is in one of these. A progress request finds the idle ones, and they report when that ends. */
  readonly #active = new Set<Watcher>();
  readonly #idle = new Set<Watcher>();
  /** No idle watcher has reported a later revision. */
  #idleReported = 0;
  #nextId = 0n;
  #output = new Output();
  /** The rest of the previous output, in reverse order. */
  #sending: WatchAnswer[] = [];
  #sendingRooms: AnswerRoom[] = [];
  /** Answers are numbered from 1. */
  #lastAnswer = 0;
  /** No event joins an answer up to this one: it was taken, or progress for all watches follows it. */
  #lastClosedAnswer = 0;
  #wakeReader: (() => void) | undefined;
  #round: ProgressRound | undefined;
  /** A progress request came during the round. */
  #isAskedAgain = false;
  #end: { readonly failure: Error | undefined } | undefined;

  constructor(deps: WatchStreamDeps) {
    this.#deps = deps;
  }

  /** Call it once. The answers go on after the last request, until `close` or a failure that concerns all watches. */
  answers(requests: AsyncIterable<WatchStreamRequest>): this {
    this.#serve(requests).catch((error: unknown) => this.close(error));
    return this;
  }

  /** One call at a time. */
  async next(): Promise<IteratorResult<WatchAnswer>> {
    while (this.#end === undefined) {
      const value = this.#sending.pop();
      if (value !== undefined) return { done: false, value };
      for (const room of this.#sendingRooms) room.close();
      if (this.#output.answers.length === 0) await new Promise<void>((resolve) => (this.#wakeReader = resolve));
      this.#sending = this.#output.answers.reverse();
      this.#sendingRooms = this.#output.rooms;
      this.#lastClosedAnswer = this.#lastAnswer;
      this.#output.onTaken?.();
      this.#output = new Output();
    }
    if (this.#end.failure !== undefined) throw this.#end.failure;
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<WatchAnswer>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Ends all watches. Idempotent. */
  close(cause?: unknown): void {
    const isPlain = cause === undefined || cause instanceof Error;
    this.#end ??= { failure: isPlain ? cause : new Error('the watch stream failed', { cause }) };
    this.#round = undefined;
    for (const watcher of this.#watchers.values()) this.#remove(watcher);
    for (const room of [...this.#sendingRooms, ...this.#output.rooms]) room.close();
    this.#wakeReader?.();
  }

  /** One request at a time: clients match `created` with their requests by the order. */
  async #serve(requests: AsyncIterable<WatchStreamRequest>): Promise<void> {
    for await (const request of requests) {
      if (this.#end !== undefined) return;
      if (request.kind === 'create') await this.#create(request.id, request.options);
      else if (request.kind === 'refuse') this.#refuse(request.reason);
      else if (request.kind === 'cancel') this.#cancel(this.#watchers.get(request.id));
      else if (this.#round !== undefined) this.#isAskedAgain = true;
      else this.#beginRound(false);
      // Unread answers must not pile up.
      if (this.#output.answers.length > this.#watchers.size + ANSWERS_MAX) await this.#output.taken;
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
      this.#enqueue({ kind: 'created', ...about });
      return this.#enqueue({ kind: 'canceled', ...about, reason: error });
    }
    if (this.#end !== undefined) return watch.close();
    const id = this.#idFor(wantedId);
    const before = watch.fromRevision - 1;
    const watcher = {
      id,
      options,
      watch,
      isOpen: true,
      complete: before,
      reported: before,
      isAsked: false,
      lastAnswer: 0,
      reserved: undefined,
    };
    this.#watchers.set(id, watcher);
    this.#active.add(watcher);
    this.#enqueue({
      kind: 'created',
      id,
      revision: options.fromRevision === 0 ? before : this.#deps.revision(),
    });
    this.#round?.behind.add(watcher);
    this.#checkProgress(watcher);
    this.#follow(watcher).catch((error: unknown) => {
      // For any other reason, Go's client would close the watch without an error. After the end of the stream, it
      // signs in and creates its watches again, and reports those that are refused.
      if (error instanceof KvorumError && error.code === 'COMPACTED') this.#cancel(watcher, error);
      else if (watcher.isOpen) this.close(error);
    });
  }

  /** Fragments are cut from whole revisions, because those of two watches must not alternate. */
  #open(options: WatchOptions, watcher?: Watcher): Promise<Watch> {
    // The first watch also counts for the stream.
    const isLarge = this.#watchers.size === 0 || this.#watchers.values().next().value === watcher;
    return this.#deps.open({ ...options, fragment: false, resumesAtLastEvent: true, isLarge });
  }

  #idFor(wantedId: bigint): bigint {
    if (wantedId !== 0n) return wantedId;
    while (this.#watchers.has(this.#nextId)) this.#nextId += 1n;
    return this.#nextId++;
  }

  #refuse(reason: string | KvorumError): void {
    this.#enqueue({ kind: 'refused', id: NO_WATCH_ID, revision: this.#deps.revision(), reason });
  }

  #cancel(watcher: Watcher | undefined, reason?: KvorumError): void {
    if (watcher === undefined || !watcher.isOpen) return;
    const { id } = watcher;
    this.#remove(watcher);
    this.#enqueue({
      kind: 'canceled',
      id,
      revision: this.#deps.revision(),
      ...(reason && { reason }),
    });
    this.#checkProgress(watcher);
  }

  #remove(watcher: Watcher): void {
    watcher.isOpen = false;
    this.#active.delete(watcher);
    this.#idle.delete(watcher);
    watcher.watch.close();
    watcher.reserved?.room.close();
    this.#watchers.delete(watcher.id);
  }

  /** Reads a watch until it ends. */
  async #follow(watcher: Watcher): Promise<void> {
    while (watcher.isOpen) {
      const batches = watcher.watch.batches[Symbol.asyncIterator]();
      // A variable in this function would keep the last batch.
      while (await batches.next().then((next) => next.done !== true && this.#accept(watcher, next.value)));
      watcher.watch.close();
      if (this.#output.bytes > OUTPUT_BYTES_MAX) await this.#output.taken;
      if (!watcher.isOpen) return;
      watcher.watch = await this.#open({ ...watcher.options, fromRevision: watcher.complete + 1 }, watcher);
      if (!watcher.isOpen) return watcher.watch.close();
      this.#checkProgress(watcher);
      await watcher.reserved?.wait;
    }
  }

  /** Gives true when the next batch may be read, or false if it has dropped this one. */
  #accept(watcher: Watcher, batch: WatchBatch): boolean | Promise<boolean> {
    if (!watcher.isOpen || this.#output.bytes > OUTPUT_BYTES_MAX || !this.#takeRoom(watcher, batch)) {
      // A watch that was idle must not start again at its last event, which may be compacted.
      const [first] = batch.events;
      watcher.complete = Math.max(watcher.complete, first ? first.kv.modRevision - 1 : batch.revision);
      return false;
    }
    const paced = (): boolean | Promise<boolean> =>
      this.#output.bytes <= Math.min(this.#watchers.size * WATCH_BYTES_KEPT, OUTPUT_BYTES_MAX / 2) ||
      this.#output.taken.then(() => true);
    return this.#deliver(watcher, batch)?.then(paced) ?? paced();
  }

  /** False if the watcher has to wait for its `reserved` room. */
  #takeRoom(watcher: Watcher, batch: WatchBatch): boolean {
    const output = this.#output;
    const bytes = output.bytesFor(batch);
    if (batch.events.length === 0) return true;
    if (watcher.reserved !== undefined) {
      const { room, bytes: roomBytes } = watcher.reserved;
      watcher.reserved = undefined;
      if (bytes > GROWTH_MAX * roomBytes) room.close();
      else {
        output.rooms.push(room);
        output.roomBytes += roomBytes;
        return true;
      }
    }
    // Events that a round holds back could keep the room that the round's other watches wait for.
    const needsRoom = output.bytes + bytes > output.roomBytes && this.#round?.held === undefined;
    const room = needsRoom ? this.#deps.receiver?.openItemRoom() : undefined;
    if (room === undefined) return true;
    const roomBytes = Math.max(WATCH_BYTES_KEPT, output.bytes + bytes - output.roomBytes, bytes);
    const wait = room.take(roomBytes, waitingWatch);
    if (wait === undefined) {
      output.rooms.push(room);
      output.roomBytes += roomBytes;
    } else watcher.reserved = { room, bytes: roomBytes, wait };
    wait?.catch(ignore);
    return wait === undefined;
  }

  /** Returns a promise if it holds events back. */
  #deliver(watcher: Watcher, { revision, events, isBeforeCompaction }: WatchBatch): Promise<void> | undefined {
    const round = this.#round;
    const held = round?.held;
    const later = round && held ? events.findIndex(({ kv }) => kv.modRevision > round.revision) : -1;
    if (round === undefined || held === undefined || later < 0) {
      this.#send(watcher, revision, events, isBeforeCompaction);
      return undefined;
    }
    const roundEnd = new Promise<void>((resolve) => held.push(resolve));
    this.#send(watcher, round.revision, events.slice(0, later));
    return roundEnd.then(() => this.#send(watcher, revision, events.slice(later)));
  }

  #send(watcher: Watcher, revision: number, events: readonly WatchEvent[], isBeforeCompaction = false): void {
    if (!watcher.isOpen) return;
    const isProgressDue = isBeforeCompaction || (watcher.options.progress && !watcher.isAsked && !this.#round);
    const last = events.at(-1);
    if (last !== undefined) {
      watcher.reported = last.kv.modRevision;
      this.#enqueueEvents(watcher, revision, events);
    } else if (isProgressDue && revision <= this.#deps.revision()) {
      watcher.reported = revision;
      watcher.lastAnswer = 0;
      this.#output.bytes += REFERENCE_BYTES;
      this.#enqueue({ kind: 'progress', id: watcher.id, revision, isUnasked: !watcher.options.progress });
    }
    watcher.isAsked = false;
    watcher.complete = Math.max(watcher.complete, revision);
    this.#checkProgress(watcher);
  }

  /** As in etcd, there is no answer without a watch, or while one starts in the future. */
  #beginRound(isHolding: boolean): void {
    const revision = this.#deps.revision();
    if (this.#watchers.size === 0 || this.#hasReportedAbove(revision)) return;
    for (const watcher of this.#active) {
      if (watcher.watch.state?.onIdleEnd(() => this.#activate(watcher)) !== true) continue;
      this.#active.delete(watcher);
      this.#idle.add(watcher);
      this.#idleReported = revision;
    }
    const round = { revision, behind: new Set(this.#active), held: isHolding ? [] : undefined };
    this.#round = round;
    if (round.behind.size === 0) this.#checkIdle(round);
    else for (const watcher of [...round.behind]) this.#checkProgress(watcher);
  }

  /** A batch or the end of the watch follows, and a round has to wait for that. */
  #activate(watcher: Watcher): void {
    if (!this.#idle.delete(watcher)) return;
    this.#active.add(watcher);
    this.#round?.behind.add(watcher);
  }

  /** The last step of a round. If the node has not looked at all changes yet, one idle watch tells when it has. */
  #checkIdle(round: ProgressRound): void {
    const [watcher] = this.#idle;
    if (watcher === undefined || (watcher.watch.state?.idleRevision ?? 0) >= round.revision)
      return this.#endRound(round);
    this.#activate(watcher);
    askProgress(watcher);
  }

  #checkProgress(watcher: Watcher): void {
    const round = this.#round;
    if (round === undefined || !round.behind.has(watcher)) return;
    if (watcher.complete < round.revision && watcher.isOpen) return askProgress(watcher);
    round.behind.delete(watcher);
    if (round.behind.size === 0) this.#checkIdle(round);
  }

  /**
   * If later events were sent meanwhile, a second round holds them back. The first does not, because a watch that is
   * far behind would delay all others.
   */
  #endRound({ revision, held = [] }: ProgressRound): void {
    const isOutdated = this.#hasReportedAbove(revision);
    if (!isOutdated) {
      this.#lastClosedAnswer = this.#lastAnswer;
      this.#enqueue({ kind: 'progress', id: NO_WATCH_ID, revision });
    }
    const isAskedAgain = this.#isAskedAgain;
    this.#isAskedAgain = false;
    this.#round = undefined;
    for (const release of held) release();
    if (isOutdated || isAskedAgain) this.#beginRound(isOutdated);
  }

  #hasReportedAbove(revision: number): boolean {
    for (const { reported } of this.#active) if (reported > revision) return true;
    return this.#idleReported > revision;
  }

  #enqueueEvents(watcher: Watcher, revision: number, events: readonly WatchEvent[]): void {
    const output = this.#output;
    const isShared = this.#watchers.size > 1;
    for (const event of events) output.bytes += isShared ? output.sharedBytes(event) : eventBytes(event);
    const mayJoin = watcher.lastAnswer > this.#lastClosedAnswer;
    const last = mayJoin ? output.answers.at(watcher.lastAnswer - this.#lastAnswer - 1) : undefined;
    if (last?.kind === 'events') {
      last.revision = revision;
      for (const event of events) last.events.push(event);
      return;
    }
    const mayFragment = watcher.options.fragment === true;
    this.#enqueue({ kind: 'events', id: watcher.id, revision, events: events.slice(), mayFragment });
    watcher.lastAnswer = this.#lastAnswer;
  }

  #enqueue(answer: WatchAnswer): void {
    this.#lastAnswer += 1;
    this.#output.answers.push(answer);
    this.#wakeReader?.();
    this.#wakeReader = undefined;
  }
}

function askProgress(watcher: Watcher): void {
  watcher.isAsked = true;
  watcher.watch.requestProgress();
}

/** Other failures of a create end the stream, and the client continues all its watches on another node. */
function concernsOneWatch(error: unknown): error is KvorumError {
  const codes = ['COMPACTED', 'PERMISSION_DENIED', 'UNAUTHENTICATED', 'TOO_MANY_REQUESTS'];
  return error instanceof KvorumError && codes.includes(error.code);
}
