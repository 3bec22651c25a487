/**
 * Reports how the attempts of a worker's jobs went, and releases their locks. `job.ts` decides what to write, and
 * `endings.ts` batches it. This file repeats a report during an outage, and shortens it if there is no room.
 *
 * This file needs nothing of the code that takes jobs: a `Hold` is enough to end a job.
 */
import { LOOK_KEY } from '@kvorum/protocol/internal/recipe-keys.js';
import { isTransient, mayHaveHappened } from '../../../base/error-kinds.js';
import { ClientError } from '../../../base/errors.js';
import { pause, type RecipeDeps } from '../../recipe.js';
import { type OwnOptions, ownOptionsOf } from '../formats/job-keys.js';
import { Endings } from './endings.js';
import type { Change, Hold } from './hold.js';
import { JobLeases, REPEAT_MS } from './job-leases.js';

/** With these errors, the servers no longer know their answer to a transaction. */
const unanswered: ReadonlySet<string> = new Set(['COMPACTED', 'SESSION_EXPIRED']);

export class Attempts {
  readonly leases: JobLeases;
  readonly endings: Endings;
  readonly #deps: RecipeDeps;

  constructor(deps: RecipeDeps, timeoutMs: number) {
    this.leases = new JobLeases(deps, timeoutMs);
    this.endings = new Endings(deps);
    this.#deps = deps;
  }

  /**
   * Ends an attempt. While the servers are away, the call tries again as long as the lease holds. Rejects with
   * CONDITION_FAILED if another worker has taken the job. A cancelled job only loses its lock.
   * @param change a function if it needs calls, such as {@link Attempts.ownOptions}
   */
  async end(hold: Hold, change: Change | (() => Promise<Change>)): Promise<void> {
    const { keys, claim } = hold;
    if (hold.isEnding) {
      throw new ClientError('CONDITION_FAILED', `done(), retry() or bury() was already called for job ${keys.id}`);
    }
    hold.isEnding = true;
    if (!hold.isOver) claim.open -= 1;
    const isLast = claim.open === 0;
    try {
      if (hold.progress !== undefined) await hold.progress.stop();
      const known = typeof change === 'function' ? await change() : change;
      hold.isFreed = known.deletes.includes(keys.mark);
      const more = [isLast ? claim.key : undefined, hold.progress || hold.isOfReceipt ? keys.progress : undefined];
      const whole = isLast || hold.progress ? { ...known, deletes: [...known.deletes, ...more] } : known;
      await this.endings.send(hold, whole).catch((error: unknown) => this.#sendAgain(hold, whole, error));
    } catch (error) {
      hold.isEnding = false;
      // The worker still has the job, and sends its report again.
      if (hold.isOfReceipt) throw error;
      const { signal } = claim.shared.lease;
      void this.leases.giveBack(claim.shared, () =>
        this.#deps.kv
          .txn()
          .if(keys.mark, 'value', '=', claim.token)
          .delete(keys.mark)
          .delete(keys.progress)
          .commit({ signal }),
      );
      throw error;
    } finally {
      hold.close();
      this.leases.revokeIfUnused(claim.shared);
    }
  }

  /** Gives back a job without counting the attempt. Never rejects: after an error, the job is only freed. */
  putBack(hold: Hold): Promise<void> {
    return this.end(hold, hold.undoing()).catch(() => undefined);
  }

  /** Stores whether the attempt counts if this program dies. False if the worker no longer holds the job. */
  async record(hold: Hold, outcome: 'not begun' | 'begun' | 'spared'): Promise<boolean> {
    const { keys, claim } = hold;
    const { key, value } = hold.record(outcome);
    if (hold.isLost) return false;
    hold.hasRecord = true;
    const txn = this.#deps.kv.txn().if(keys.mark, 'value', '=', claim.token).if(keys.mark, 'version', '=', 1);
    return (await txn.set(key, value).commit()).succeeded;
  }

  async ownOptions(hold: Hold): Promise<OwnOptions> {
    while (hold.own === undefined) {
      try {
        hold.own = ownOptionsOf(await this.#deps.kv.get(hold.keys.options));
      } catch (error) {
        await this.#beforeRepeating(hold, error);
      }
    }
    return hold.own ?? {};
  }

  /**
   * Repeats a report that has failed. Without room, the report loses its optional parts. See "Full nodes" in
   * `README.md`.
   */
  async #sendAgain(hold: Hold, whole: Change, firstError: unknown): Promise<void> {
    const { prefix, lease } = hold.claim.shared;
    let doubt: unknown;
    let isUnmarked = false;
    for (let error = firstError, change = whole; ;) {
      if (mayHaveHappened(error)) doubt ??= error;
      const code = error instanceof ClientError ? error.code : undefined;
      if (doubt !== undefined && code === 'CONDITION_FAILED') isUnmarked = true;
      else if ((code === 'NO_SPACE' || code === 'REQUEST_TOO_LARGE') && change.result !== undefined)
        change = await change.result.drop(change, error);
      else if (code === 'NO_SPACE' && change.sets?.some(({ isOptional }) => isOptional))
        change = { ...change, sets: change.sets.filter(({ isOptional }) => !isOptional) };
      else await this.#beforeRepeating(hold, error, doubt);
      try {
        // If the lease still exists, the mark has not expired: the call without an answer has removed it.
        await (isUnmarked ? this.#deps.kv.set(`${prefix}${LOOK_KEY}`, '', { lease }) : this.endings.send(hold, change));
        return;
      } catch (next) {
        error = next;
      }
    }
  }

  /** Waits, or rejects with `reported` if the failed call is not to be repeated. */
  async #beforeRepeating(hold: Hold, error: unknown, reported: unknown = error): Promise<void> {
    const canHelp = isTransient(error) || (error instanceof ClientError && unanswered.has(error.code));
    if (!canHelp || hold.isOver || hold.isOfReceipt || hold.stop?.aborted === true) throw reported;
    await pause(this.#deps, REPEAT_MS, hold.claim.shared.lease.signal);
    if (hold.isLost) throw reported;
  }
}
