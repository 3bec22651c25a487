/**
 * The `rate` option of workers: a fixed-window rate limiter that all workers of a queue share.
 *
 * The window is a counter of the jobs that were taken, and it expires at the window's end. The transaction that takes
 * jobs also increments it, so a job is either taken and counted, or untouched.
 *
 * A worker does not know how many jobs its claim will get. So it reserves as many as it asks for, and refunds the rest:
 * if it asks for 8 and gets 3, it gives back 5. If the refund fails, the window allows fewer jobs. Workers with the
 * same `per` share a counter, and each applies its own `limit`.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { checkOptions } from '../../../base/call-options-check.js';
import { isTransient, mayHaveHappened } from '../../../base/error-kinds.js';
import { invalidArgument } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { Duration } from '../../../base/quantity.js';
import { checkedMs, durationMs } from '../../../kv/call-options.js';
import type { Txn } from '../../../kv/txn.js';
import { checkCount, pause, type RecipeDeps } from '../../recipe.js';

/** How many attempts may begin in a time. */
export interface WorkRate {
  /** How many attempts each window allows. */
  readonly limit: number;
  /** The length of a window. A window begins when its first job is taken. */
  readonly per: Duration;
}

/** The checked {@link WorkRate}. */
export interface Rate {
  readonly limit: number;
  readonly perMs: number;
}

/** What a claim has counted. */
interface Counted {
  /** The counter after the claim. */
  readonly value: number;
  readonly revision: number;
  /** How many of the counted jobs the claim did not get. */
  readonly unused: number;
}

/** No job can be taken until this key changes after this revision, or expires at `endMs`. */
export interface Blocked {
  readonly key: string;
  readonly revision: number;
  readonly endMs?: number;
}

/** Jobs wait this long for the unused part of their claim to be refunded, because a job may end the program. */
const GIVE_BACK_WAIT_MS = 250;
/** A worker gives nothing back if others change the counter this often meanwhile. */
const LOSSES_MAX = 32;
/**
 * The first losses are usual. After more losses, a worker waits for a random time, which grows by up to `BACKOFF_MS`
 * with each loss.
 */
const QUICK_LOSSES = 3;
const BACKOFF_MS = 50;
const RETRY_MS = 1_000;
/**
 * A refund is tried for this long at most, so that a worker that was stopped in an outage does not try for all of a
 * long window.
 */
const GIVE_BACK_MS_MAX = 120_000;
const rateNames: ReadonlySet<string> = new Set(['limit', 'per']);

export function checkRate(rate: WorkRate): Rate {
  if (typeof rate !== 'object' || rate === null)
    throw invalidArgument('rate', "rate must be an object, such as { limit: 10, per: '1s' }");
  checkOptions(rate, rateNames);
  return { limit: checkCount('limit', rate.limit), perMs: durationMs('per', rate.per) };
}

/** One worker's use of the counter. `prefix` is the queue's prefix. */
export class RateCounter {
  readonly #deps: RecipeDeps;
  readonly #rate: Rate;
  /** About when the window ends. */
  #endMs = Number.NEGATIVE_INFINITY;
  /** The room that the last claim has left. Remembering it saves a read. */
  #left = 0;

  constructor(deps: RecipeDeps, rate: Rate) {
    this.#deps = deps;
    this.#rate = rate;
  }

  /** How many jobs the next take can probably count. */
  async room(prefix: string): Promise<number | Blocked> {
    const { kv, clock } = this.#deps;
    const [key, left, isOpen] = [this.#key(prefix), this.#left, clock.nowMs() < this.#endMs];
    this.#left = 0;
    if (isOpen && left > 0) return left;
    // An expired counter is deleted up to a heartbeat later. A read would wait for that, but a take begins a new
    // window.
    const counter = isOpen ? await kv.get(key) : undefined;
    this.#endMs = clock.nowMs() + (counter?.ttlMs ?? this.#rate.perMs);
    // The take reports a value that is not a number.
    const room = this.#rate.limit - (Number(counter?.text()) || 0);
    return counter !== undefined && room < 1 ? { key, revision: counter.revision, endMs: this.#endMs } : room;
  }

  /** Makes the transaction reject with OUT_OF_BOUNDS if the window has no room for these jobs. */
  count(txn: Txn, prefix: string, jobs: number): void {
    txn.increment(this.#key(prefix), { by: jobs, max: this.#rate.limit, ttl: checkedMs(this.#rate.perMs) });
  }

  /** Never rejects: the jobs of the claim must run, and the next take reports an outage or a denial. */
  async claimed(prefix: string, counted: Counted): Promise<void> {
    this.#left = this.#rate.limit - counted.value + counted.unused;
    if (counted.unused > 0) await pause(this.#deps, GIVE_BACK_WAIT_MS, this.#giveBack(this.#key(prefix), counted));
  }

  async #giveBack(key: string, counted: Counted): Promise<void> {
    // A window begins with its first job.
    if ((await this.#subtract(key, counted)) === 0)
      await this.#deps.kv.txn().if(key, 'value', '=', '0').delete(key).commit();
  }

  /**
   * Subtracts the unused jobs, and resolves with the counter's new value, or with undefined after giving up. The next
   * window must get nothing, however late the write arrives. That window has the same `createRevision` if it begins
   * before the expired counter is deleted. So windows are told apart by their ends, and the write compares the revision
   * whose end was checked.
   */
  async #subtract(key: string, { revision, unused }: Counted): Promise<number | undefined> {
    const { kv, clock, history, random } = this.#deps;
    const [endMs, countedIn] = [clock.nowMs() + Math.min(this.#rate.perMs, GIVE_BACK_MS_MAX), history()];
    let [checked, losses, isInDoubt] = [revision, 0, false];
    let windowEndMs: number | undefined;
    while (losses < LOSSES_MAX && clock.nowMs() < endMs && countedIn === history()) {
      try {
        const txn = kv.txn().if(key, 'modRevision', '=', checked).increment(key, { by: -unused, min: 0 });
        const { succeeded, results } = await txn.commit();
        if (succeeded) return results[0].value;
        if (isInDoubt) return undefined;
        windowEndMs ??= (await this.#read(key, revision))?.expiresAtMs ?? 0;
        if (losses >= QUICK_LOSSES) await pause(this.#deps, random.next() * losses * BACKOFF_MS);
        const counter = await this.#read(key);
        if (counter?.expiresAtMs === undefined || counter.expiresAtMs - windowEndMs >= this.#rate.perMs / 2)
          return undefined;
        [checked, losses] = [counter.modRevision, losses + 1];
      } catch (error) {
        if (!isTransient(error)) throw error;
        isInDoubt ||= mayHaveHappened(error);
        await pause(this.#deps, RETRY_MS);
      }
    }
    return undefined;
  }

  async #read(key: string, revision?: number): Promise<KeyValue | undefined> {
    const [counter] = await this.#deps.kv.list({ start: key, end: `${key}\0`, revision, lifetimes: true }).toArray();
    return counter;
  }

  /** Each length of a window has its own counter. */
  #key(prefix: string): string {
    return queueKey(prefix, 'rate', String(this.#rate.perMs));
  }
}
