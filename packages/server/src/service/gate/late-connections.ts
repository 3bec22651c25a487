/**
 * Refusing calls helps a client whose calls would time out anyway, but harms one that can wait, such as an import. This
 * file is the policy for load shedding: it says whose calls admission control (`admission.ts`) may refuse.
 *
 * A connection is *late* once one of its calls has missed its deadline because it waited for admission. It stays late
 * until a second passes without a miss or a refusal. Only its calls with at most twice the missed timeout may be
 * refused. Meanwhile, other connections with many waiting calls are late, too: some clients reconnect after a timeout.
 *
 * For example, a put with a timeout of 1 s expires in the queue. Calls of that connection with timeouts of up to 2 s
 * may now be refused, while one with 60 s still waits.
 *
 * Misses do not count for 3 s after an election, because the calls that have piled up are soon served. After the loss
 * or the start of a node, this grace period is 15 s: nodes have new roles, and V8 must compile the code for them.
 */
import type { Ticket, Source } from './ticket.js';

const LATE_MS = 1_000;
/**
 * Cancels of calls without a deadline may have any reason. They show a time limit only if they go on for this long, and
 * reach this number and this share of the calls that wait.
 */
const UNTIMED_MS_MIN = 500;
const UNTIMED_MISSES_MIN = 10;
const UNTIMED_SHARE_MIN = 0.1;
/** Short, because an overload can cause an election. */
const AFTER_ELECTION_MS = 3_000;
const CATCH_UP_MS = 15_000;

/** When this node last saw each kind of outage. */
export interface Outages {
  /** A shard has lost or got a leader. */
  readonly electionMs: number;
  /** The connection to another node was lost or made. */
  readonly connectionMs: number;
}

interface Lateness {
  /** The longest timeout among the calls that missed their deadline. */
  missedMs: number;
  /** How long the client seems to wait for calls without a deadline. */
  untimedMs: number;
  untimedMisses: number;
  firstUntimedMissMs: number;
  untilMs: number;
}

export class LateConnections {
  readonly #outages: Outages;
  readonly #catchUpMs: number;
  readonly #late = new Map<Source, Lateness>();
  /** Of the connection that has last missed a deadline or was refused. */
  #latest: Lateness | undefined;
  /** The latest series of missed deadlines. */
  readonly #misses = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };

  constructor(outages: Outages, catchUpMs = CATCH_UP_MS) {
    this.#outages = outages;
    this.#catchUpMs = catchUpMs;
  }

  get isEmpty(): boolean {
    return this.#late.size === 0;
  }

  /** The timeout by which to judge a call. Infinite if it must not be refused. */
  timeOf(source: Source, timeoutMs: number | undefined, hasManyCalls: boolean, nowMs: number): number {
    const late = this.#late.get(source) ?? (hasManyCalls ? this.#copyLatest(source, nowMs) : undefined);
    if (late === undefined || late.untilMs <= nowMs) return Number.POSITIVE_INFINITY;
    const timeMs = timeoutMs ?? late.untimedMs;
    return timeMs <= 2 * late.missedMs ? timeMs : Number.POSITIVE_INFINITY;
  }

  /** Call it for each miss. Outages that follow each other do not excuse misses for ever. */
  isExcused(nowMs: number): boolean {
    const { electionMs, connectionMs } = this.#outages;
    if (nowMs - this.#misses.lastMs >= this.#catchUpMs) this.#misses.firstMs = nowMs;
    this.#misses.lastMs = nowMs;
    if (nowMs - this.#misses.firstMs >= this.#catchUpMs) return false;
    return nowMs - electionMs < AFTER_ELECTION_MS || nowMs - connectionMs < this.#catchUpMs;
  }

  /**
   * @param tookMs its timeout, or how long its client has waited
   * @param waiting the calls of its source that still wait
   */
  noteMiss({ source, timeoutMs }: Ticket, tookMs: number, waiting: number, nowMs: number): void {
    const late = this.#late.get(source) ?? newLateness();
    this.#late.set(source, late);
    late.untilMs = nowMs + LATE_MS;
    if (timeoutMs === undefined) {
      if (late.untimedMisses === 0) late.firstUntimedMissMs = nowMs;
      late.untimedMisses += 1;
      if (nowMs - late.firstUntimedMissMs < UNTIMED_MS_MIN) return;
      if (late.untimedMisses < Math.max(UNTIMED_MISSES_MIN, UNTIMED_SHARE_MIN * waiting)) return;
      late.untimedMs = tookMs;
    }
    late.missedMs = Math.max(late.missedMs, tookMs);
    this.#latest = late;
  }

  noteRefusal(source: Source, nowMs: number): void {
    const late = this.#late.get(source);
    if (late === undefined) return;
    late.untilMs = nowMs + LATE_MS;
    this.#latest = late;
  }

  forgetOld(nowMs: number): void {
    for (const [source, { untilMs }] of this.#late) if (untilMs <= nowMs) this.#late.delete(source);
  }

  #copyLatest(source: Source, nowMs: number): Lateness | undefined {
    if (this.#latest === undefined || this.#latest.untilMs <= nowMs) return undefined;
    const late = { ...newLateness(), missedMs: this.#latest.missedMs, untilMs: this.#latest.untilMs };
    this.#late.set(source, late);
    return late;
  }
}

function newLateness(): Lateness {
  return { missedMs: 0, untimedMs: Number.POSITIVE_INFINITY, untimedMisses: 0, firstUntimedMissMs: 0, untilMs: 0 };
}
