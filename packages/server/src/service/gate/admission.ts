/**
 * A node that starts every call as soon as it arrives collapses under overload: each turn of the event loop finds more
 * calls than the last, until no call and no lease keep-alive ends in time. This file is the node's admission control.
 * It decides whether a call starts now, waits, or is refused.
 *
 * - Concurrency limit: a call starts at once if few enough operations run (`running-calls.ts`). Its weight is the mean
 *   cost of its connection's recent calls (`load/sender.ts`). As in CoDel, a queue that has not been empty for 300 ms
 *   counts as overload; the limit is then tighter.
 * - Fair queuing: other calls wait, and each connection gets an equal share (`waiting-calls.ts`).
 * - Back-pressure: when waiting calls take much memory, the node stops reading the connections that send most.
 * - Load shedding: under a lasting overload, each call would start just before its deadline. So a connection that has
 *   missed a deadline (`late-connections.ts`) keeps only as many calls as can start in time. Calls are also refused
 *   when the queue exceeds `requestQueueBytes`.
 *
 * For example, a client with a timeout of 1 s sends three times what the node can serve. Its calls queue up, and one
 * times out. From then on, it keeps about 250 ms of work in the queue. The rest fails at once with `TOO_MANY_REQUESTS`.
 *
 * A call on keys gets one `Ticket`, at the node that its client called. Keep-alives, revokes, watches and the calls of
 * operators need none. Only calls that have not started are refused or dropped. docs/adr/overload.md has the reasons.
 */
import type { Clock, Env, Log, Timer } from '../../env/env.js';
import type { GateMetrics } from '../../env/node-metrics.js';
import type { Warning } from '../../env/warnings.js';
import type { LoadMeter } from '../load/load-meter.js';
import { LateConnections, type Outages } from './late-connections.js';
import { OverloadReport } from './overload-report.js';
import { Ticket, type TicketOwner, type Source } from './ticket.js';
import { RunningCalls } from './running-calls.js';
import { WaitingCalls } from './waiting-calls.js';

/** The first two are numbers of operations, such as a small put in a batch. Other calls count as what they cost. */
export interface GateLimits {
  /** The lowest concurrency limit, and the most operations that start in one turn of the event loop. */
  readonly wide: number;
  /** The lowest concurrency limit under overload. Half as many start in one turn. */
  readonly tight: number;
  /** Default: the constant in `late-connections.ts`. */
  readonly catchUpMs?: number;
}

const defaultLimits: GateLimits = { wide: 1_280, tight: 512 };

/** A queue that has not been empty for this long is a standing queue, which shows an overload. */
const STANDING_MS = 300;
/** The tight limit applies for this long after the last sign of overload. */
const TIGHT_MS = 2_000;
/** A turn that has taken this long starts no more calls. */
const TURN_MS_MAX = 150;
/** If a client cancels a call without a deadline after this time or later, that counts as a missed deadline. */
const PATIENCE_MS_MIN = 500;
/** Clients give up a little before the deadline that they have sent arrives here. */
const DEADLINE_SHARE = 0.9;
/** A call that has waited for this share of its time may not end in time. */
const WAITED_SHARE_MAX = 1 / 3;
/** A late connection keeps the calls that can start within this time, or this share of their timeout. */
const KEPT_MS_MAX = 500;
const KEPT_SHARE = 1 / 4;
/** Once waiting calls take this share of their memory, connections with this many of them are no longer read. */
const CROWDED_SHARE = 1 / 4;
const CROWDING_CALLS = 64;
/** The timeout that back-pressure assumes for a call without a deadline. */
const UNTIMED_MS = 45_000;
/** A connection that has leases is read again after this time, because their keep-alives wait in the socket, too. */
const WITH_LEASES_MS = 1_000;
/** How often the queue is checked while calls wait. */
const POLL_MS = 50;
/** A callback for the end of the turn is scheduled only after this many operations, so single calls cost none. */
const UNNOTICED_OPERATIONS = 64;
/** The memory of a waiting call, besides its request. */
export const WAITING_CALL_BYTES = 512;

export interface AdmissionDeps extends Pick<Env, 'limitCompiler'> {
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: GateMetrics;
  /** How long the last sync of the log took. */
  readonly lastSyncMs: () => number;
  readonly outages: Outages;
  readonly meter: Pick<LoadMeter, 'costOf' | 'hasLeases' | 'countRefused' | 'busiestCallers'>;
}

export interface GateOptions {
  readonly requestQueueBytes: number;
  readonly refuseOverload: boolean;
}

/** One per node. */
export class Admission implements TicketOwner {
  readonly clock: Clock;
  readonly #deps: AdmissionDeps;
  readonly #options: GateOptions;
  readonly #limits: GateLimits;
  readonly #running: RunningCalls;
  readonly #waiting: WaitingCalls;
  readonly #late: LateConnections;
  readonly #report: OverloadReport;
  #startedInTurn = 0;
  /** When the first operations of this turn started. */
  #turnSinceMs = 0;
  #isScheduled = false;
  #timer: Timer | undefined;
  /** Since when calls have waited without a break. */
  #waitingSinceMs = 0;
  #tightUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: AdmissionDeps, options: GateOptions, limits = defaultLimits) {
    this.clock = deps.clock;
    this.#deps = deps;
    this.#options = options;
    this.#limits = limits;
    this.#running = new RunningCalls(deps.lastSyncMs);
    this.#waiting = new WaitingCalls(deps.metrics);
    this.#late = new LateConnections(deps.outages, limits.catchUpMs);
    this.#report = new OverloadReport(deps);
  }

  get runningOperations(): number {
    return this.#running.operations;
  }

  /**
   * The ticket says whether the call runs, waits or is refused. Whoever runs the call must end the ticket.
   * @param requests the items of a batch, else 1
   * @param bytes what the request holds while it waits, unless that is counted elsewhere
   * @param connection needed if the source is an address
   */
  enter(source: Source, requests: number, bytes: number, timeoutMs: number | undefined, connection = source): Ticket {
    const nowMs = this.clock.nowMs();
    const place = new Ticket(this, {
      source,
      connection,
      requests,
      operations: typeof connection === 'object' ? this.#deps.meter.costOf(connection, requests) : requests,
      bytes: bytes + WAITING_CALL_BYTES,
      timeoutMs,
      nowMs,
    });
    this.#running.advance(nowMs);
    if (this.#waiting.isEmpty && this.#hasRoom(nowMs)) this.#start(place, nowMs);
    else if (this.#isTooLate(source, timeoutMs, 0)) this.#refuse(place, nowMs);
    else this.#wait(place, nowMs);
    return place;
  }

  /**
   * Whether a call is refused before its request is read. If so, it is counted.
   * @param unreadMs how long it may have waited in its socket
   */
  refusesNew(source: Source, timeoutMs: number | undefined, unreadMs: number): boolean {
    if (!this.#isTooLate(source, timeoutMs, unreadMs)) return false;
    this.#noteRefusal(source, source, 1, this.clock.nowMs());
    return true;
  }

  /**
   * Back-pressure: whether further calls should stay in their socket, where they take no memory of the node. Not for
   * long: there, a keep-alive waits behind them, and nobody sees them miss their deadline.
   * @param timeoutMs of the last call that was read
   */
  holdsBack(source: Source, timeoutMs: number | undefined, unreadMs: number): boolean {
    const waiting = this.#waiting;
    if (waiting.bytes < CROWDED_SHARE * this.#options.requestQueueBytes || !this.#late.isEmpty) return false;
    if (waiting.callsOf(source) < CROWDING_CALLS) return false;
    if (unreadMs >= WITH_LEASES_MS && typeof source === 'object' && this.#deps.meter.hasLeases(source)) return false;
    const waitedMs = unreadMs + this.clock.nowMs() - waiting.oldestMsOf(source);
    return waitedMs < WAITED_SHARE_MAX * (timeoutMs ?? UNTIMED_MS);
  }

  #isTooLate(source: Source, timeoutMs: number | undefined, unreadMs: number): boolean {
    if (this.#late.isEmpty && unreadMs < STANDING_MS) return false;
    const nowMs = this.clock.nowMs();
    // Starting fewer calls than are read moves the queue from the socket to here, where its delay is known.
    if (unreadMs >= STANDING_MS) this.#tightUntilMs = nowMs + TIGHT_MS;
    const timeMs = this.#timeIfLate(source, timeoutMs, nowMs);
    if (timeMs === Number.POSITIVE_INFINITY) return false;
    const keptMs = Math.min(KEPT_SHARE * timeMs, KEPT_MS_MAX);
    const keptMax = this.#running.startsWithin(keptMs, this.#limits.tight) / this.#waiting.sources;
    return unreadMs > keptMs || this.#waiting.operationsOf(source) > keptMax;
  }

  warnings(): readonly Warning[] {
    return this.#report.warnings();
  }

  /** Call it when no more calls can enter. */
  close(): void {
    this.#timer?.cancel();
    this.#report.close();
  }

  onLeft(place: Ticket, operations: number): void {
    this.#running.remove(place, operations);
    if (!this.#waiting.isEmpty) this.#schedule();
  }

  onEnded(place: Ticket, isAnswered: boolean): void {
    const nowMs = this.clock.nowMs();
    this.#running.noteEnd(place, isAnswered, nowMs);
    if (!place.isAbandoned && nowMs - place.sinceMs >= (place.timeoutMs ?? Number.POSITIVE_INFINITY))
      this.#noteMiss(place, nowMs);
  }

  onAbandoned(place: Ticket): void {
    const nowMs = this.clock.nowMs();
    // An older call that still waits shows that calls without a deadline have more time than this one took.
    const isCancel = place.timeoutMs === undefined && place.before !== undefined;
    if (place.isWaiting) {
      this.#waiting.remove(place);
      this.#deps.metrics.droppedCalls += 1;
      place.waitedMs = nowMs - place.sinceMs;
    }
    const dueMs = place.timeoutMs === undefined ? PATIENCE_MS_MIN : DEADLINE_SHARE * place.timeoutMs;
    if (!isCancel && nowMs - place.sinceMs >= dueMs) this.#noteMiss(place, nowMs);
  }

  #hasRoom(nowMs: number): boolean {
    const { wide, tight } = this.#limits;
    if (this.#startedInTurn >= UNNOTICED_OPERATIONS && nowMs - this.#turnSinceMs >= TURN_MS_MAX) return false;
    if (nowMs >= this.#tightUntilMs) return this.#startedInTurn < wide && this.#running.hasRoom(wide);
    return this.#startedInTurn < tight / 2 && this.#running.hasRoom(tight);
  }

  #start(place: Ticket, nowMs: number): void {
    if (this.#startedInTurn < UNNOTICED_OPERATIONS) this.#turnSinceMs = nowMs;
    this.#startedInTurn += place.operations;
    if (this.#startedInTurn >= UNNOTICED_OPERATIONS) this.#schedule();
    this.#running.add(place);
    place.start(nowMs);
  }

  #wait(place: Ticket, nowMs: number): void {
    const waiting = this.#waiting;
    if (waiting.isEmpty) this.#waitingSinceMs = nowMs;
    this.#deps.limitCompiler?.();
    waiting.add(place);
    // One call can always wait, also if it is larger than the limit.
    while (waiting.bytes > this.#options.requestQueueBytes && waiting.calls > 1)
      this.#refuseWaiting(waiting.newestOfLargest(), nowMs);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.defer(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    const waiting = this.#waiting;
    const nowMs = this.clock.nowMs();
    this.#isScheduled = false;
    this.#startedInTurn = 0;
    this.#running.advance(nowMs);
    this.#late.forgetOld(nowMs);
    if (!waiting.isEmpty && nowMs - this.#waitingSinceMs >= STANDING_MS + this.#running.allowanceMs)
      this.#tightUntilMs = nowMs + TIGHT_MS;
    // Refusals take time, too.
    let left = nowMs < this.#tightUntilMs ? this.#limits.tight : this.#limits.wide;
    for (; left > 0 && !waiting.isEmpty; left -= 1) {
      const atMs = this.clock.nowMs();
      if (!this.#hasRoom(atMs)) break;
      this.#startOrRefuse(waiting.next(), atMs);
    }
    if (waiting.isEmpty) return;
    if (this.#startedInTurn > 0 || this.#hasRoom(nowMs)) this.#schedule();
    this.#timer ??= this.clock.setTimer(POLL_MS, () => {
      this.#timer = undefined;
      this.#schedule();
    });
  };

  #startOrRefuse(place: Ticket, nowMs: number): void {
    const { source, timeoutMs, sinceMs } = place;
    if (nowMs - sinceMs >= (timeoutMs ?? Number.POSITIVE_INFINITY)) place.expire();
    else if (nowMs - sinceMs > WAITED_SHARE_MAX * this.#timeIfLate(source, timeoutMs, nowMs))
      this.#refuseWaiting(place, nowMs);
    else {
      this.#waiting.remove(place);
      this.#start(place, nowMs);
    }
  }

  #timeIfLate(source: Source, timeoutMs: number | undefined, nowMs: number): number {
    if (this.#late.isEmpty) return Number.POSITIVE_INFINITY;
    return this.#late.timeOf(source, timeoutMs, this.#waiting.operationsOf(source) > this.#limits.tight, nowMs);
  }

  /** A call has not ended in time. That shows an overload only if it has waited here while the node was working. */
  #noteMiss(place: Ticket, nowMs: number): void {
    const { sinceMs, waitedMs, timeoutMs } = place;
    const tookMs = timeoutMs ?? nowMs - sinceMs;
    this.#running.advance(nowMs);
    if (waitedMs === 0 || waitedMs < WAITED_SHARE_MAX * tookMs || this.#running.isStalled(this.#limits.tight)) return;
    if (this.#late.isExcused(nowMs)) return;
    this.#tightUntilMs = nowMs + TIGHT_MS;
    if (this.#options.refuseOverload) this.#late.noteMiss(place, tookMs, this.#waiting.callsOf(place.source), nowMs);
    else this.#report.note('missed', nowMs);
  }

  #refuseWaiting(place: Ticket, nowMs: number): void {
    this.#waiting.remove(place);
    this.#refuse(place, nowMs);
  }

  #refuse(place: Ticket, nowMs: number): void {
    this.#noteRefusal(place.source, place.connection, place.requests, nowMs);
    place.refuse();
  }

  #noteRefusal(source: Source, connection: Source, operations: number, nowMs: number): void {
    if (typeof connection === 'object') this.#deps.meter.countRefused(connection, operations);
    this.#late.noteRefusal(source, nowMs);
    this.#tightUntilMs = nowMs + TIGHT_MS;
    this.#deps.metrics.refusedCalls += 1;
    this.#report.note('refused', nowMs);
  }
}
