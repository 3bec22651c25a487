/**
 * Stores what a running job reports with `job.progress`.
 *
 * A handler may report in a tight loop, so the writes are throttled: only the latest value is stored, a few times a
 * second at most. The key has the worker's lease, so it disappears if the worker dies. The progress is a plain write,
 * because a transaction with a lease would use up the space that is reserved for ending jobs ("Full nodes" in
 * `README.md`).
 */
import type { Scheduled } from '../../../base/deps.js';
import { ClientError } from '../../../base/errors.js';
import type { Lease } from '../../../kv/leases.js';
import type { RecipeDeps } from '../../recipe.js';
import { dropped, jsonBytes } from '../formats/job-json.js';
import { jobsOfTestNodes } from './test-jobs.js';

export const PROGRESS_BYTES_MAX = 16 * 1024;
const WRITE_EVERY_MS = 250;
const RETRY_MS = 2_000;

export class Progress {
  readonly #deps: RecipeDeps;
  readonly #key: string;
  readonly #lease: Lease;
  /** Undefined after the first error: a loop would cause the same error again and again. */
  #report: ((error: unknown) => void) | undefined;
  #unwritten: { readonly value: unknown } | undefined;
  #writing: Promise<void> | undefined;
  #timer: Scheduled | undefined;
  #isStopped = false;

  constructor(deps: RecipeDeps, key: string, lease: Lease, report: (error: unknown) => void) {
    this.#deps = deps;
    this.#key = key;
    this.#lease = lease;
    this.#report = report;
  }

  set(value: unknown): void {
    this.#unwritten = { value };
    if (this.#writing === undefined) this.#next();
  }

  /** Resolves when no write is in flight, so that the key can be deleted. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#writing;
  }

  #next(): void {
    const latest = this.#unwritten;
    this.#unwritten = undefined;
    this.#writing = latest === undefined || this.#isOver() ? undefined : this.#write(latest);
  }

  #isOver(): boolean {
    return this.#isStopped || this.#lease.signal.aborted;
  }

  #reportOnce(error: ClientError): void {
    this.#report?.(error);
    this.#report = undefined;
  }

  /** Never rejects. */
  async #write(latest: { readonly value: unknown }): Promise<void> {
    const { kv, clock, strictJson } = this.#deps;
    const lease = this.#lease;
    // The time of a test node stands still, so a pause would not end.
    let delayMs = jobsOfTestNodes.has(clock) ? 0 : WRITE_EVERY_MS;
    try {
      let loss: ClientError | undefined;
      const json = jsonBytes(latest.value, strictJson, PROGRESS_BYTES_MAX, (error) => (loss = error));
      await kv.set(this.#key, json, { lease, signal: lease.signal });
      if (loss !== undefined) this.#reportOnce(dropped('progress', loss, true));
    } catch (error) {
      // The end of the job reports a lost lease.
      if (lease.signal.aborted) return;
      this.#reportOnce(dropped('progress', error));
      if (error instanceof ClientError && error.retryable) {
        this.#unwritten ??= latest;
        delayMs = RETRY_MS;
      }
    }
    if (!this.#isOver()) this.#timer = clock.schedule(delayMs, () => this.#next());
  }
}
