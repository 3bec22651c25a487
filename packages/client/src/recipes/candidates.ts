/**
 * The candidates of one client for one lock or election. They share a lease, and only the first of them reads and
 * watches the keys of other clients, so a candidate costs the same however many there are.
 *
 * One loop makes all calls, one step at a time. If a step fails, nobody knows which keys exist, and a forgotten key
 * would block the line for as long as its lease lives. So the lease is given up, and the waiting candidates begin
 * again.
 *
 * The last candidate revokes the lease. But a candidate that was the only one, and did not wait here, deletes its keys
 * and leaves the lease to the next lock: see `kv/spare-leases.ts`.
 *
 * This class has the lease and the keys. `exclusive-candidates.ts` and `semaphore-candidates.ts` decide whose turn it
 * is.
 *
 * Longer than 400 lines because every write and every way to end changes the same sets of candidates.
 */
import { Deferred } from '../base/deferred.js';
import { Ending } from '../base/ending.js';
import { ClientError, isDenial } from '../base/errors.js';
import { LinkedSet } from '../base/linked-set.js';
import { nextTurn } from '../base/next-turn.js';
import { scheduleShared } from '../base/shared-timers.js';
import { withoutStack } from '../base/without-stack.js';
import { type CallOptions, checkedMs } from '../kv/call-options.js';
import { type Lease, Leases } from '../kv/leases.js';
import type { Candidate, Outcome } from './candidate.js';
import { checkOwnKey } from './own-key.js';
import {
  type Ownable,
  OwnershipKeys,
  candidatesPrefix,
  type Entered,
  type Entry,
  type Look,
  type Registration,
  withGrants,
} from './ownership-keys.js';
import type { RecipeDeps } from './recipe.js';
import { type StoredName, storedName } from './stored-name.js';
import { type UntilOptions, watchUntil } from './watch-until.js';

export interface CandidatesOptions extends Ownable {
  readonly ttlMs: number;
  /** How many owners there may be. */
  readonly limit: number;
  /** Called when no more candidates may be added, maybe more than once. */
  readonly onClosed: () => void;
}

/** The most keys that one step writes or deletes, so that each step ends well within its timeout. */
export const STEP_KEYS_MAX = 1_000;
/** The longest timeout of a step, if all candidates have a deadline. */
const STEP_MS_MAX = 10_000;
/** The largest timeout that a call supports. */
const REVOKE_MS_MAX = 3_600_000;
/**
 * A release whose delete is slow also revokes the lease, which passes the queue of an overloaded node. Slow means this
 * much longer than twice the time of the take, because on a far cluster every write takes long.
 */
const RELEASE_MS = 250;
const RELEASE_MS_MAX = 2_000;
/**
 * How long the key of a candidate that has left may block the line before the lease is given up, as a fraction of the
 * ttl.
 */
const REMOVAL_PART = 1 / 2;

const givenUp = {
  lock: () => withoutStack(() => new ClientError('CANCELLED', 'this program has given up the lock')),
  election: () => withoutStack(() => new ClientError('CANCELLED', 'this program has given up the election')),
};

export abstract class Candidates {
  readonly options: CandidatesOptions;
  protected readonly deps: RecipeDeps;
  /** Ends when the lease is lost or given up. */
  protected readonly closed = new Ending();
  /** The candidates whose keys are not written yet. */
  protected readonly arrived = new LinkedSet<Candidate>();
  /** The candidates whose keys are written, in the order of their tokens. */
  protected readonly line = new LinkedSet<Candidate>();
  /** The candidates in `arrived` or `line` that don't want to wait any longer. */
  protected readonly late = new Set<Candidate>();
  /** The candidates that have left, until their keys are deleted. */
  protected readonly left = new LinkedSet<Candidate>();
  /** The candidates whose keys are being written. */
  #joining: ReadonlySet<Candidate> | undefined = undefined;
  #ownable: (Ownable & StoredName) | undefined;
  #keys: OwnershipKeys | undefined = undefined;
  /**
   * The lease's entry in the index. It stands for the first candidate in line, or for a candidate that has left. With a
   * limit above 1, the entry never moves.
   */
  protected entry: Entry | undefined = undefined;
  /** The first candidate in line, if its turn has come. */
  protected owner: Candidate | undefined = undefined;
  /**
   * This is set while the last look of the first candidate in line is still true. Aborting it ends the watch that waits
   * for a change.
   */
  protected watch: AbortController | undefined = undefined;
  /** The latest deadline of all candidates so far. */
  #endMs = 0;
  #isRunning = false;
  /** The number of candidates so far. */
  protected added = 0;
  /** Whether the lease is a spare lease that no write has used yet. Somebody may have revoked such a lease. */
  protected isUntried = false;
  /** How long the write of the first key took. */
  #takeMs = 0;
  /** In a sharded keyspace a lease holds only one slot, so the lease is of no use to other locks. */
  #isSharded = true;

  constructor(deps: RecipeDeps, options: CandidatesOptions) {
    this.deps = deps;
    this.options = options;
  }

  get hasOwner(): boolean {
    return this.owner !== undefined;
  }

  /** @param endMs when the candidate's calls should time out, or infinity */
  add(candidate: Candidate, endMs: number): void {
    this.#endMs = Math.max(this.#endMs, endMs);
    this.added += 1;
    this.arrived.add(candidate);
    this.#start();
  }

  /** Lets the next answer of a server decide: the candidate is the owner, or is refused. */
  hurry(candidate: Candidate): void {
    if (candidate === this.owner || !(this.arrived.has(candidate) || this.line.has(candidate))) return;
    this.late.add(candidate);
    this.#start();
  }

  /** Takes an owner or a waiting candidate out of the line. Resolves when its key is gone. Idempotent. */
  remove(candidate: Candidate): Promise<void> {
    if (candidate.removal !== undefined) return candidate.removal.promise;
    const removal = new Deferred<void>();
    candidate.removal = removal;
    const wasOwner = candidate === this.owner;
    if (wasOwner) this.owner = undefined;
    this.late.delete(candidate);
    this.arrived.delete(candidate);
    const hasKey = this.leaveLine(candidate) || this.#joining?.has(candidate) === true;
    if (hasKey || wasOwner) this.left.add(candidate);
    else removal.resolve();
    if (this.closed.isEnded) {
      if (wasOwner) this.#revoke({});
    } else if (this.hasCandidates()) {
      this.#start();
      // A key that has moved to another lease blocks nobody.
      if (this.left.has(candidate) && (candidate.registration !== undefined || this.#joining?.has(candidate) === true))
        this.#limitRemoval(removal.promise);
    } else {
      this.#close();
      if (wasOwner) this.#release(candidate);
      else this.#revoke(this.#patiently());
    }
    candidate.ownership.end(givenUp[this.options.kind]);
    return removal.promise;
  }

  /** Makes the calls that are due: writes and deletes keys, and finds out whose turn it is. */
  protected abstract step(keys: OwnershipKeys): Promise<void>;

  /** Whether a step must read the keys of other candidates. */
  protected abstract needsLook(): boolean;

  /** Returns whether the candidate was in line. */
  protected abstract leaveLine(candidate: Candidate): boolean;

  protected hasCandidates(): boolean {
    return this.arrived.size + this.line.size > 0;
  }

  #start(): void {
    if (this.#isRunning || this.closed.isEnded) return;
    this.#isRunning = true;
    void this.#run();
  }

  /** Never rejects. After each call, `closed` is checked: other code may have ended the lease meanwhile. */
  async #run(): Promise<void> {
    await this.#endOfTurn();
    let waiting: readonly Candidate[] = [];
    try {
      while (this.#hasWork()) {
        waiting = this.arrived.toArray(STEP_KEYS_MAX);
        await this.step(this.#keys ?? this.#takeSpare() ?? (await this.#grant()));
        if (this.#hasWork()) await this.#endOfTurn();
      }
    } catch (error) {
      const isSpareVoid = this.isUntried && (isDenial(error) || isLeaseGone(error));
      if (isSpareVoid) this.deps.spareLeases.clear();
      const waited = waiting.length === STEP_KEYS_MAX ? undefined : new Set(waiting);
      this.#fail(withGrants(error, this.#ownable, this.deps), isSpareVoid ? new Set() : waited);
    }
    this.#isRunning = false;
  }

  /** Candidates that arrive or leave in the same turn share a step, and the steps of all locks share a message. */
  #endOfTurn(): Promise<void> {
    const { clock } = this.deps;
    return clock.defer === undefined ? Promise.resolve() : nextTurn(clock);
  }

  #hasWork(): boolean {
    return !this.closed.isEnded && (this.arrived.size + this.left.size > 0 || this.needsLook());
  }

  protected hasWaiter(): boolean {
    return this.line.size > (this.hasOwner ? 1 : 0);
  }

  /** Only a keyspace without shards has spare leases, and only in its present history. So the name needs no tag. */
  #takeSpare(): OwnershipKeys | undefined {
    const { kind, name, ttlMs } = this.options;
    const spare = this.deps.spareLeases.take(ttlMs);
    if (spare === undefined) return undefined;
    [this.isUntried, this.#isSharded] = [true, false];
    this.#ownable = { kind, name, tagEnd: 0 };
    return this.#use(this.#ownable, this.deps.resumeLease(spare));
  }

  async #grant(): Promise<OwnershipKeys> {
    const { kv, isSharded } = this.deps;
    const { kind, name, ttlMs } = this.options;
    const ownable = { kind, ...(await storedName(this.deps, name, this.call())) };
    this.#ownable = ownable;
    const lease = await kv.lease({ ttl: checkedMs(ttlMs), key: candidatesPrefix(ownable), ...this.call() });
    const keys = this.#use(ownable, lease);
    // The lease may be from a keyspace that was created again, in which other programs use other keys.
    if ((await storedName(this.deps, name, this.call())).name !== ownable.name) {
      throw this.deps.historyEnded(`the ${kind} was not taken; try again`);
    }
    this.#isSharded = await isSharded(this.call());
    return keys;
  }

  #use(ownable: Ownable & StoredName, lease: Lease): OwnershipKeys {
    this.#keys = new OwnershipKeys(this.deps, ownable, lease);
    if (this.closed.isEnded) this.#revoke(this.#patiently());
    Leases.onEnd(lease, () => this.#lose(lease));
    return this.#keys;
  }

  /**
   * Writes the key of the first candidate, and looks. Resolves with what the look saw, if the candidate is in line now.
   * @param write resolves with undefined if it has written nothing
   */
  protected async joinFirst(
    first: Candidate,
    write: (call: CallOptions) => Promise<Entered | undefined>,
  ): Promise<Look | undefined> {
    const beganMs = this.deps.clock.nowMs();
    this.#joining = new Set([first]);
    // The write gets no signal, because a listener is costly. Closing revokes the lease, so this write cannot stay.
    const look = await write({ timeoutMs: this.#timeoutMs() }).catch((error) => this.#refuseValue(first, error));
    this.throwIfClosed();
    this.#joining = undefined;
    this.#takeMs = this.deps.clock.nowMs() - beganMs;
    if (look === undefined) return undefined;
    this.isUntried = false;
    this.entry = look.entry;
    first.registration = look.own;
    if (!this.arrived.delete(first)) return undefined;
    this.line.add(first);
    return look;
  }

  /**
   * Writes the keys of later candidates. These keys need no entry, because the lease has an entry for an earlier
   * candidate.
   */
  protected async join(keys: OwnershipKeys): Promise<void> {
    const joining = this.arrived.toArray(STEP_KEYS_MAX);
    const options = { lease: keys.lease, ...this.call() };
    this.#joining = new Set(joining);
    const write = async (candidate: Candidate): Promise<void> => {
      const id = keys.nextId();
      const written = await this.deps.kv
        .set(keys.keyOf(id), candidate.value, options)
        .catch((error: unknown) => this.#refuseValue(candidate, error));
      candidate.registration = written && { id, token: written.createRevision };
    };
    await Promise.all(joining.map(write));
    this.throwIfClosed();
    this.#joining = undefined;
    // Retries can change the order.
    joining.sort((a, b) => (a.registration?.token ?? 0) - (b.registration?.token ?? 0));
    for (const candidate of joining) if (this.arrived.delete(candidate)) this.line.add(candidate);
  }

  /** A value that cannot be written fails only its own candidate. Throws all other errors. */
  #refuseValue(candidate: Candidate, error: unknown): undefined {
    const isOwnFault = error instanceof ClientError && ['INVALID_ARGUMENT', 'REQUEST_TOO_LARGE'].includes(error.code);
    if (!isOwnFault || error.mayHaveHappened) throw error;
    this.dismiss(candidate, { kind: 'failed', error });
    return undefined;
  }

  /** @param keptId the key of this candidate stays for now */
  protected async deleteKeys(keys: OwnershipKeys, keptId?: string): Promise<void> {
    const call = this.call();
    const remove = async (candidate: Candidate): Promise<void> => {
      const { registration } = candidate;
      if (registration !== undefined && registration.id === keptId) return;
      if (registration !== undefined) await this.deps.kv.delete(keys.keyOf(registration.id), call);
      this.noteRemoved(candidate);
    };
    await Promise.all(this.left.toArray(STEP_KEYS_MAX).map(remove));
    this.throwIfClosed();
  }

  /** Idempotent. */
  protected makeOwner(keys: OwnershipKeys, candidate: Candidate, { id, token }: Registration): void {
    if (candidate === this.owner) return;
    this.late.delete(candidate);
    const key = keys.keyOf(id);
    const onGone = (): void => this.dismiss(candidate, { kind: 'lost' });
    checkOwnKey(this.deps, key, this.options.ttlMs, candidate.ownership, onGone);
    this.owner = candidate;
    this.#endMs = Number.POSITIVE_INFINITY;
    candidate.outcome.resolve({ kind: 'owner', key, token, lease: keys.lease });
  }

  protected refuseLate(): void {
    for (const late of [...this.late]) if (this.line.has(late)) this.dismiss(late, { kind: 'refused' });
  }

  /** Watches keys, and looks again when the watch ends. */
  protected watchKeys(
    watched: Pick<UntilOptions, 'key' | 'prefix' | 'isEnough'>,
    revision: number,
    delayMs: number,
  ): void {
    const watch = new AbortController();
    this.watch = watch;
    const begin = async (): Promise<void> => {
      // In the same turn, the candidate may be refused, or look again.
      await Promise.resolve();
      if (watch.signal.aborted) return;
      try {
        await watchUntil(this.deps, {
          ...watched,
          fromRevision: revision + 1,
          endMs: Number.POSITIVE_INFINITY,
          signals: [watch.signal],
        });
      } catch (error) {
        this.#fail(error, new Set());
      }
      if (this.watch !== watch) return;
      this.stopWatching();
      this.#start();
    };
    if (delayMs === 0) return void begin();
    const timer = this.deps.clock.schedule(delayMs, () => void begin());
    watch.signal.addEventListener('abort', () => timer.cancel());
  }

  protected stopWatching(): void {
    this.watch?.abort(null);
    this.watch = undefined;
  }

  protected dismiss(candidate: Candidate, outcome: Outcome): void {
    if (candidate === this.owner) {
      const message = `the key of the ${this.options.kind} was deleted, so another program may have it`;
      candidate.ownership.end(() => new ClientError('LEASE_NOT_FOUND', message));
    }
    void this.remove(candidate);
    candidate.outcome.resolve(outcome);
  }

  protected noteRemoved(candidate: Candidate): void {
    this.left.delete(candidate);
    candidate.removal?.resolve();
  }

  /**
   * The lease has ended by itself. The lease is not revoked here, because an owner needs the rest of the ttl to stop.
   */
  #lose(lease: Lease): void {
    if (!this.closed.isEnded) {
      for (const candidate of this.#close()) candidate.outcome.resolve({ kind: 'lost' });
      this.#settleLeft(lease.signal.reason);
    }
    this.owner?.ownership.end(() => lease.signal.reason);
  }

  /**
   * Gives up the lease, as soon as no owner needs it.
   * @param waited the candidates without a key that have waited for the whole step; undefined for all candidates
   */
  #fail(error: unknown, waited: ReadonlySet<Candidate> | undefined): void {
    if (this.closed.isEnded) return;
    for (const candidate of this.#close()) {
      const isConcerned = candidate.registration !== undefined || (waited?.has(candidate) ?? true);
      candidate.outcome.resolve(isConcerned ? { kind: 'failed', error } : { kind: 'lost' });
    }
    // Without space, the entry cannot be moved, but revoking works.
    const canRevoke = !this.hasOwner && error instanceof ClientError && error.code === 'NO_SPACE';
    if (!canRevoke) this.#settleLeft(error);
    if (!this.hasOwner) this.#revoke(this.#patiently());
  }

  /** Ends all calls. Returns the candidates that were waiting, in order. */
  #close(): readonly Candidate[] {
    const all = [...this.line.toArray(), ...this.arrived.toArray()];
    for (const candidate of all) if (!this.line.delete(candidate)) this.arrived.delete(candidate);
    this.#joining = undefined;
    this.stopWatching();
    this.closed.end(() => null);
    this.options.onClosed();
    return all.filter((candidate) => candidate !== this.owner);
  }

  /** Ends the lease of the last owner, or makes it a spare lease if no other write can be on its way. */
  #release({ inherited }: Candidate): void {
    const { spareLeases, upkeep, history } = this.deps;
    const [keys, entry, began] = [this.#keys, this.entry, history()];
    const wasAlone = this.added === 1 && keys && entry && (entry.part !== 'at' || inherited !== undefined);
    if (!wasAlone || this.#isSharded || !spareLeases.wants(this.options.ttlMs)) return this.#revoke({});
    const spare = Leases.pause(keys.lease, null);
    let isRevoked = false;
    // The caller gets the outcome of the revoke, unless the delete is done first.
    const revoke = (): void => {
      timer.cancel();
      if (!isRevoked) this.#revoke({});
      isRevoked = true;
    };
    const timer = scheduleShared(upkeep, Math.min(RELEASE_MS + 2 * this.#takeMs, RELEASE_MS_MAX), RELEASE_MS, revoke);
    keys.deleteEntry(entry, {}).then(() => {
      timer.cancel();
      if (!isRevoked && history() === began) spareLeases.add(spare);
      this.#settleLeft(undefined);
    }, revoke);
  }

  /** Under overload, a step can wait much longer than the ttl, while keep-alives pass. */
  #limitRemoval(removal: Promise<void>): void {
    const timer = this.deps.upkeep.schedule(this.options.ttlMs * REMOVAL_PART, () => {
      if (this.hasOwner || this.closed.isEnded) return;
      for (const candidate of this.#close()) candidate.outcome.resolve({ kind: 'lost' });
      this.#revoke(this.#patiently());
    });
    const cancel = (): void => timer.cancel();
    removal.then(cancel, cancel);
  }

  /** Deletes all keys. If that fails, the keys expire with the lease. */
  #revoke(call: CallOptions): void {
    const revoked = this.#keys?.lease.revoke(call) ?? Promise.resolve();
    revoked.then(
      () => this.#settleLeft(undefined),
      (error: unknown) => this.#settleLeft(error),
    );
  }

  /** Tells the candidates that have left how the lease has ended. */
  #settleLeft(error: unknown): void {
    const wasDenied = isDenial(error) && isDenial(this.#keys?.lease.signal.reason);
    const isGone = error === undefined || wasDenied || isLeaseGone(error);
    for (const candidate of this.left.toArray()) {
      if (!isGone) candidate.removal?.reject(error);
      this.noteRemoved(candidate);
    }
  }

  /**
   * The options for a revoke that nobody waits for. An outage does not count towards the ttl, so the revoke should
   * outlast the outage.
   */
  #patiently(): CallOptions {
    return { timeoutMs: Math.min(this.options.ttlMs, REVOKE_MS_MAX) };
  }

  protected call(): CallOptions {
    return { signal: this.closed.signal, timeoutMs: this.#timeoutMs() };
  }

  #timeoutMs(): number | undefined {
    const leftMs = Math.ceil(this.#endMs - this.deps.clock.nowMs());
    return Number.isFinite(leftMs) ? Math.max(1, Math.min(leftMs, STEP_MS_MAX)) : undefined;
  }

  protected throwIfClosed(): void {
    if (this.closed.isEnded) this.closed.signal.throwIfAborted();
  }
}

function isLeaseGone(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'LEASE_NOT_FOUND';
}
