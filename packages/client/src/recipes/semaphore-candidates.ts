/**
 * The candidates of one client for a lock with a limit above 1. The waiters follow a {@link SemaphoreLine}, and the
 * entry of their lease never moves.
 *
 * A failed step gives up the lease, so no other owner may rely on that lease. Therefore a candidate whose turn has come
 * is only admitted, and `ownership.ts` moves its key to a lease of its own. A candidate that never shared the lease
 * keeps it.
 */
import type { Candidate } from './candidate.js';
import { Candidates } from './candidates.js';
import type { OwnershipKeys, Registration } from './ownership-keys.js';
import { SemaphoreLine } from './semaphore-line.js';
import type { UntilOptions } from './watch-until.js';

export class SemaphoreCandidates extends Candidates {
  /** The candidates whose turn has come, until their keys have moved. They are no longer in line. */
  readonly #admitted = new Set<Candidate>();
  /** The keys of all programs, while the watch keeps them up to date. */
  #all: SemaphoreLine | undefined = undefined;

  /** A waiter is refused only after a new read. */
  protected async step(keys: OwnershipKeys): Promise<void> {
    const { first } = this.arrived;
    if (this.entry === undefined && first !== undefined) {
      const look = await this.joinFirst(first, (call) => keys.enter(first.value, call));
      if (look !== undefined && look.before === undefined) this.#giveTurn(keys, first, look.own);
    }
    await Promise.all([this.entry && this.join(keys), this.deleteKeys(keys)]);
    if (!this.needsLook()) return this.#admit(keys);
    const { prefix } = keys;
    const list = this.deps.kv.list({ prefix, ...this.call() });
    const all = new SemaphoreLine(prefix, await list.toArray(), await list.revision());
    this.throwIfClosed();
    const isEnough: UntilOptions['isEnough'] = (events) => {
      all.apply(events);
      this.#admit(keys);
      return false;
    };
    this.stopWatching();
    this.watchKeys({ prefix, isEnough }, all.revision, 0);
    this.#all = all;
    this.#admit(keys);
    this.refuseLate();
  }

  protected needsLook(): boolean {
    return this.line.size > 0 && (this.late.size > 0 || (this.hasWaiter() && this.watch === undefined));
  }

  protected leaveLine(candidate: Candidate): boolean {
    // Closing has ended the keys of the admitted candidates.
    return this.line.delete(candidate) || (this.#admitted.delete(candidate) && !this.closed.isEnded);
  }

  protected override hasCandidates(): boolean {
    return super.hasCandidates() || this.#admitted.size > 0;
  }

  protected override stopWatching(): void {
    super.stopWatching();
    this.#all = undefined;
  }

  /** Ends the wait of the candidates whose turn has come. */
  #admit(keys: OwnershipKeys): void {
    const all = this.#all;
    if (all === undefined) return;
    const holders = all.holders();
    for (const candidate of this.line.toArray(this.options.limit)) {
      const own = candidate.registration;
      if (own === undefined || own.token > all.revision || !this.line.has(candidate)) continue;
      if (holders.has(keys.keyOf(own.id))) this.#giveTurn(keys, candidate, own);
      else if (!all.limits.has(keys.keyOf(own.id))) this.dismiss(candidate, { kind: 'lost' });
    }
    if (!this.hasWaiter()) this.stopWatching();
  }

  /** @param own undefined if the candidate's key is gone */
  #giveTurn(keys: OwnershipKeys, candidate: Candidate, own: Registration | undefined): void {
    if (own === undefined) return this.dismiss(candidate, { kind: 'lost' });
    if (this.added === 1) {
      this.options.onClosed();
      return this.makeOwner(keys, candidate, own);
    }
    this.late.delete(candidate);
    this.line.delete(candidate);
    this.#admitted.add(candidate);
    candidate.outcome.resolve({ kind: 'admitted' });
  }
}
