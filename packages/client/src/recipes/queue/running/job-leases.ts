/**
 * The leases of a worker's locks. All its marks share one lease, so one keep-alive renews them all, and all expire if
 * the worker dies. After a failed call, new jobs get a new lease, and the old lease ends with its last job.
 *
 * A cancel cannot revoke a shared lease, and a watch for each job would slow down short jobs. So the worker reads the
 * marks of the jobs that it holds every few seconds, and tells the jobs that were cancelled (`stored-jobs.ts`).
 */
import { isTransient } from '../../../base/error-kinds.js';
import { checkedMs } from '../../../kv/call-options.js';
import { readRegularly } from '../../own-key.js';
import { pause, type RecipeDeps } from '../../recipe.js';
import type { SharedLease } from './hold.js';

/** The delay before a call is repeated that ends jobs, or gives them back. */
export const REPEAT_MS = 1_000;
const CANCEL_READ_MS_MAX = 5_000;

export class JobLeases {
  readonly #deps: RecipeDeps;
  readonly #timeoutMs: number;
  /** The lease for the next jobs. */
  #current: SharedLease | undefined = undefined;
  #isTaking = false;

  constructor(deps: RecipeDeps, timeoutMs: number) {
    this.#deps = deps;
    this.#timeoutMs = timeoutMs;
  }

  /** Undefined if the next jobs need a new lease. */
  get current(): SharedLease | undefined {
    return this.#current?.lease.signal.aborted === false ? this.#current : undefined;
  }

  /** The lease for the next take. */
  async next(prefix: string): Promise<SharedLease> {
    if (this.current?.prefix === prefix) return this.current;
    const lease = await this.#deps.leaseForJobs({ ttl: checkedMs(this.#timeoutMs), key: prefix });
    const shared: SharedLease = { lease, prefix, takes: 0, holds: new Set() };
    const everyMs = Math.ceil(Math.min(this.#timeoutMs / 3, CANCEL_READ_MS_MAX));
    if (!lease.signal.aborted) readRegularly(this.#deps, everyMs, lease.signal, () => this.#readCancels(shared));
    return (this.#current = shared);
  }

  /** While jobs are being taken, the current lease stays even if it has no jobs. */
  setTaking(isTaking: boolean): void {
    this.#isTaking = isTaking;
    if (this.#current !== undefined) this.revokeIfUnused(this.#current);
  }

  /** Waits for a moment first, so that a loop that takes its next job at once keeps the lease. */
  revokeIfUnused(shared: SharedLease): void {
    const { lease, holds } = shared;
    const isUnused = (): boolean =>
      shared.takes + holds.size === 0 && !lease.signal.aborted && !(shared === this.#current && this.#isTaking);
    if (!isUnused()) return;
    this.#deps.clock.schedule(0, () => {
      // If this fails, the lease expires.
      if (isUnused()) lease.revoke().catch(() => undefined);
    });
  }

  /**
   * After a failed call, jobs may have this worker's marks, with nobody working on them. The lease gets no more jobs,
   * so it ends with its last job. That can take long, so `unmark` frees the marked jobs before. Never rejects: the
   * caller has the first error.
   */
  async giveBack(shared: SharedLease, unmark: () => Promise<unknown>): Promise<void> {
    const { signal } = shared.lease;
    if (this.#current === shared) this.#current = undefined;
    while (!signal.aborted && (await unmark().then(() => false, isTransient)))
      await pause(this.#deps, REPEAT_MS, signal);
  }

  async #readCancels({ lease: { signal }, holds }: SharedLease): Promise<void> {
    const reads = Array.from(holds, async (hold) => {
      const mark = await this.#deps.kv.get(hold.keys.mark, { signal });
      // An ending finds a cancel by itself, and must not change while it is in flight.
      if (!hold.isEnding) hold.checkMark(mark);
    });
    // A failed read shows nothing. The lease notices an outage or a denial.
    await Promise.allSettled(reads);
  }
}
