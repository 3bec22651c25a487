/**
 * Bounds the lists and counts that wait for a server; further ones wait here. As with other calls, each shard and lane
 * has its own line, so a shard without a quorum holds up only the reads that need that quorum. Lists of several slots
 * need all shards, and share one line.
 *
 * A list leaves with its first row. From then on its reader sets the pace, and may itself wait for another list.
 *
 * A fixed bound would limit the rate of lists to distant servers. So it grows with the time of the quickest list.
 * That time starts again with each list that began alone, because the line may have become slower. An overload by other
 * clients is taken for distance, until a list is quick.
 */
import { hasTimeForAnother } from '../base/attempt-times.js';
import { Deferred } from '../base/deferred.js';
import type { ClientClock } from '../base/deps.js';
import { LinkedSet } from '../base/linked-set.js';
import type { LaneIndex } from '../servers/endpoint.js';
import type { Servers } from '../servers/servers.js';
import type { KeyChoice } from '../servers/shard-map.js';

/** So many lists may be open for each batch that may be in flight. */
const LISTS_PER_BATCH = 4;
/** The bound is multiplied by the time of the quickest list in these units, up to a limit. */
const NEAR_MS = 4;
const FACTOR_MAX = 64;

export interface WantedList extends KeyChoice {
  readonly timeoutMs: number;
  readonly untilMs: number;
}

/** Of one list, from `enter` to `leave`. */
export interface ListTicket {
  readonly list: WantedList;
  readonly lane: LaneIndex;
  line: Line;
  openSinceMs: number;
  /** Whether no other list was open when it began, so that its time shows the distance. */
  isAlone?: boolean;
  /** Set if the list has to wait. Resolves with true at its turn, or with false if it has left before. */
  turn: Deferred<boolean> | undefined;
}

interface Line {
  readonly open: Set<ListTicket>;
  readonly waiting: LinkedSet<ListTicket>;
  /** Close to their deadline, so they go last. Otherwise, in an overload, every list would start too late. */
  readonly late: LinkedSet<ListTicket>;
  /** The least time from a list's start to its first row. */
  quickestMs?: number;
}

export class OpenLists {
  readonly #clock: ClientClock;
  readonly #servers: Servers;
  readonly #openMax: number;
  /** By shard, or by `#servers` for the whole keyspace, and then by lane. */
  readonly #lines = new WeakMap<object, Map<LaneIndex, Line>>();

  constructor(clock: ClientClock, servers: Servers, maxBatchesInFlight: number) {
    this.#clock = clock;
    this.#servers = servers;
    this.#openMax = LISTS_PER_BATCH * maxBatchesInFlight;
    servers.onSharded = () => this.#sortByShard();
  }

  enter(list: WantedList, lane: LaneIndex): ListTicket {
    const ticket: ListTicket = { list, lane, line: this.#lineOf(list, lane), openSinceMs: 0, turn: undefined };
    this.#join(ticket);
    return ticket;
  }

  /** Its first row has come, or its end. Idempotent. */
  answered(ticket: ListTicket): void {
    const { line, openSinceMs } = ticket;
    if (!line.open.has(ticket)) return;
    const tookMs = this.#clock.nowMs() - openSinceMs;
    line.quickestMs = ticket.isAlone === true ? tookMs : Math.min(line.quickestMs ?? tookMs, tookMs);
    this.leave(ticket);
  }

  /** Idempotent. */
  leave(ticket: ListTicket): void {
    const { open, waiting, late } = ticket.line;
    if (waiting.delete(ticket) || late.delete(ticket)) ticket.turn?.resolve(false);
    if (!open.delete(ticket)) return;
    const nowMs = this.#clock.nowMs();
    for (let first = waiting.first; first !== undefined; first = waiting.first) {
      if (hasTimeForAnother(first.list.untilMs - nowMs, first.list.timeoutMs)) break;
      waiting.delete(first);
      late.add(first);
    }
    while (this.#hasRoom(ticket.line)) {
      const next = waiting.first ?? late.first;
      if (next === undefined) return;
      this.#move(next, ticket.line);
    }
  }

  #hasRoom({ open, quickestMs = 0 }: Line): boolean {
    return open.size < this.#openMax * Math.min(Math.max(1, quickestMs / NEAR_MS), FACTOR_MAX);
  }

  #join(ticket: ListTicket): void {
    const { open, waiting } = ticket.line;
    if (this.#hasRoom(ticket.line)) {
      ticket.isAlone = open.size === 0;
      open.add(ticket);
      ticket.openSinceMs = this.#clock.nowMs();
      ticket.turn?.resolve(true);
    } else {
      waiting.add(ticket);
      ticket.turn ??= new Deferred();
    }
  }

  #move(ticket: ListTicket, line: Line): void {
    ticket.line.waiting.delete(ticket);
    ticket.line.late.delete(ticket);
    ticket.line = line;
    this.#join(ticket);
  }

  #lineOf(list: WantedList, lane: LaneIndex): Line {
    const owner = this.#servers.shards?.ofKeys(list) ?? this.#servers;
    const lines = this.#lines.get(owner) ?? new Map<LaneIndex, Line>();
    const line = lines.get(lane) ?? { open: new Set(), waiting: new LinkedSet(), late: new LinkedSet() };
    this.#lines.set(owner, lines.set(lane, line));
    return line;
  }

  /** For lists that began to wait before the shards were known. */
  #sortByShard(): void {
    for (const { waiting, late } of this.#lines.get(this.#servers)?.values() ?? [])
      for (const ticket of [...late.toArray(), ...waiting.toArray()])
        this.#move(ticket, this.#lineOf(ticket.list, ticket.lane));
  }
}
