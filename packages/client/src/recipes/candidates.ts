/**
 * The candidates of one client for one lock or election. They share a lease, and only the first of them reads and
 * watches the keys of others, so a candidate costs the same however many there are.
 *
 * One loop makes all calls, one step at a time. If a step fails, nobody knows which keys exist, and a forgotten key
 * would block the line for as long as its lease lives. So the lease is given up, and those who wait begin again.
 *
 * That needs a lease that no other owner relies on. So with a limit above 1, the waiters follow a {@link SemaphoreLine}, and
 * one whose turn has come is only admitted: `ownership.ts` moves its key to a lease of its own. One that was alone keeps this.
 *
 * The last candidate revokes the lease. But if it was the only one, and did not wait here, it deletes its keys and
 * leaves the lease to the next lock: see `kv/spare-leases.ts`.
 *
 * Longer than 400 lines because every step and every way to end changes the same sets of candidates.
 */
import { Deferred } from '../base/deferred.js';
import { ClientError, isDenial } from '../base/errors.js';
import { LinkedSet } from '../base/linked-set.js';
import { nextTurn } from '../base/next-turn.js';
import { withoutStack } from '../base/without-stack.js';
import { type CallOptions, checkedMs } from '../kv/call-options.js';
import { Leases } from '../kv/leases.js';
import type { Candidate, Outcome } from './candidate.js';
import { checkOwnKey } from './own-key.js';
import {
  type Ownable,
  OwnershipKeys,
  candidatesPrefix,
  type Entry,
  type Look,
  type Registration,
  withGrants,
} from './ownership-keys.js';
import { pause, type RecipeDeps } from './recipe.js';
import { SemaphoreLine } from './semaphore-line.js';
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
const STEP_KEYS_MAX = 1_000;
/** The longest timeout of a step, if all candidates have a deadline. */
const STEP_MS_MAX = 10_000;
/** The largest timeout that a call supports. */
const REVOKE_MS_MAX = 3_600_000;
/** An owner usually says when it leaves. Only after this time is its key watched, in case somebody deletes it. */
const OWNER_WATCH_DELAY_MS = 250;
/** A release whose delete takes longer also revokes the lease, which passes the queue of an overloaded node. */
const RELEASE_MS = 250;
/** How long the key of one who has left may block the line before the lease is given up, as a fraction of the ttl. */
const REMOVAL_PART = 1 / 2;

export class Candidates {
  readonly #deps: RecipeDeps;
  readonly #options: CandidatesOptions;
  readonly #isSemaphore: boolean;
  /** Aborts when the lease is lost or given up. */
  readonly #closed = new AbortController();
  /** Those whose keys are not written yet. */
  readonly #arrived = new LinkedSet<Candidate>();
  /** Those whose keys are written, in the order of their tokens. */
  readonly #line = new LinkedSet<Candidate>();
  /** Those of both that don't want to wait any longer. */
  readonly #late = new Set<Candidate>();
  /** Those who have left, until their keys are deleted. */
  readonly #left = new LinkedSet<Candidate>();
  /** Those whose keys are being written. */
  #joining: ReadonlySet<Candidate> = new Set();
  #ownable: (Ownable & StoredName) | undefined;
  #keys: OwnershipKeys | undefined = undefined;
  /** It stands for the first in line, or for one that has left. With a limit above 1, it never moves. */
  #entry: Entry | undefined = undefined;
  /** The first in line, if its turn has come. */
  #owner: Candidate | undefined = undefined;
  /** Those of a semaphore whose turn has come, until their keys have moved. They are no longer in `#line`. */
  readonly #admitted = new Set<Candidate>();
  /** Only with a limit above 1, while the watch keeps it up to date. */
  #semaphore: SemaphoreLine | undefined = undefined;
  /** Set while the last look of the first in line is still true. Aborting it ends the watch for that. */
  #watch: AbortController | undefined = undefined;
  /** The latest deadline of all candidates so far. */
  #endMs = 0;
  #isRunning = false;
  /** The number of candidates so far. */
  #added = 0;
  /** Whether the lease is a spare one that no write has used yet. Somebody may have revoked it. */
  #isUntried = false;
  /** In a sharded keyspace a lease holds only one slot, so it is of no use to other locks. */
  #isSharded = true;

  constructor(deps: RecipeDeps, options: CandidatesOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#isSemaphore = options.limit > 1;
  }

  get hasOwner(): boolean {
    return this.#owner !== undefined;
  }

  /** A line for a candidate that inherits the key of an admitted one. */
  forOneOwner(): Candidates {
    return new Candidates(this.#deps, { ...this.#options, limit: 1, onClosed: () => undefined });
  }

  /** @param endMs when its calls should time out, or infinity */
  add(candidate: Candidate, endMs: number): void {
    this.#endMs = Math.max(this.#endMs, endMs);
    this.#added += 1;
    this.#arrived.add(candidate);
    this.#start();
  }

  /** Lets the next answer of a server decide: the candidate is the owner, or is refused. */
  hurry(candidate: Candidate): void {
    if (candidate === this.#owner || !(this.#arrived.has(candidate) || this.#line.has(candidate))) return;
    this.#late.add(candidate);
    this.#start();
  }

  /** Takes an owner or a waiting candidate out of the line. Resolves when its key is gone. Idempotent. */
  remove(candidate: Candidate): Promise<void> {
    if (candidate.removal !== undefined) return candidate.removal.promise;
    const removal = new Deferred<void>();
    candidate.removal = removal;
    const wasOwner = candidate === this.#owner;
    if (wasOwner) this.#owner = undefined;
    if (candidate === this.#line.first && !this.#isSemaphore) this.#stopWatching();
    this.#late.delete(candidate);
    this.#arrived.delete(candidate);
    const hasKey = this.#line.delete(candidate) || this.#admitted.delete(candidate) || this.#joining.has(candidate);
    if (hasKey || wasOwner) this.#left.add(candidate);
    else removal.resolve();
    const message = `this program has given up the ${this.#options.kind}`;
    const reason = withoutStack(() => new ClientError('CANCELLED', message));
    if (this.#closed.signal.aborted) {
      if (wasOwner) this.#revoke({});
    } else if (this.#arrived.size + this.#line.size + this.#admitted.size > 0) {
      this.#start();
      // A key that has moved to another lease blocks nobody.
      if (this.#left.has(candidate) && (candidate.registration !== undefined || this.#joining.has(candidate)))
        this.#limitRemoval(removal.promise);
    } else {
      this.#close();
      if (wasOwner) void this.#release(candidate, reason);
      else this.#revoke(this.#patiently());
    }
    candidate.ownership.abort(reason);
    return removal.promise;
  }

  #start(): void {
    if (this.#isRunning || this.#closed.signal.aborted) return;
    this.#isRunning = true;
    void this.#run();
  }

  /** Never rejects. After each call, `#closed` is checked: other code may have ended the lease meanwhile. */
  async #run(): Promise<void> {
    await this.#endOfTurn();
    let waiting: readonly Candidate[] = [];
    try {
      while (this.#hasWork()) {
        waiting = this.#arrived.toArray(STEP_KEYS_MAX);
        const keys = this.#keys ?? (await this.#grant());
        if (this.#isSemaphore) await this.#stepOfSemaphore(keys);
        else if (this.#isHandOver()) await Promise.all([this.#join(keys), this.#advance(keys)]);
        else {
          await (this.#entry === undefined ? this.#joinFirst(keys) : this.#join(keys));
          await this.#deleteKeys(keys);
          await this.#advance(keys);
        }
        await this.#endOfTurn();
      }
    } catch (error) {
      const isSpareVoid = this.#isUntried && (isDenial(error) || isLeaseGone(error));
      if (isSpareVoid) this.#deps.spareLeases.clear();
      const waited = waiting.length === STEP_KEYS_MAX ? undefined : new Set(waiting);
      this.#fail(withGrants(error, this.#ownable, this.#deps), isSpareVoid ? new Set() : waited);
    }
    this.#isRunning = false;
  }

  /** Those who arrive or leave in the same turn share a step, and the steps of all locks share a message. */
  #endOfTurn(): Promise<void> {
    const { clock } = this.#deps;
    return clock.defer === undefined ? Promise.resolve() : nextTurn(clock);
  }

  /**
   * Whether only the entry's candidate has left, and another is in line. Then the entry stays before all new keys, so they
   * can be written while it moves, in the same sync.
   */
  #isHandOver(): boolean {
    return this.#line.size > 0 && this.#left.size === 1 && this.#left.first?.registration?.id === this.#entry?.id;
  }

  #hasWork(): boolean {
    return !this.#closed.signal.aborted && (this.#arrived.size + this.#left.size > 0 || this.#needsLook());
  }

  #needsLook(): boolean {
    const { first } = this.#line;
    if (first === undefined) return false;
    if (this.#isSemaphore) return this.#late.size > 0 || (this.#hasWaiter() && this.#watch === undefined);
    if (this.#late.size > 0 || this.#entry?.id !== first.registration?.id) return true;
    return first === this.#owner
      ? this.#watch === undefined && this.#line.size > 1
      : this.#watch === undefined || this.#entry?.isNew === true;
  }

  #hasWaiter(): boolean {
    return this.#line.size > (this.hasOwner ? 1 : 0);
  }

  async #grant(): Promise<OwnershipKeys> {
    const { kv, spareLeases, resumeLease, isSharded } = this.#deps;
    const { kind, name, ttlMs } = this.#options;
    const ownable = { kind, ...(await storedName(this.#deps, name, this.#call())) };
    this.#ownable = ownable;
    const spare = spareLeases.take(ttlMs);
    this.#isUntried = spare !== undefined;
    const lease =
      spare === undefined
        ? await kv.lease({ ttl: checkedMs(ttlMs), key: candidatesPrefix(ownable), ...this.#call() })
        : resumeLease(spare);
    this.#keys = new OwnershipKeys(this.#deps, ownable, lease);
    if (this.#closed.signal.aborted) this.#revoke(this.#patiently());
    // With `once`, a paused lease does not keep all this in memory until a full garbage collection.
    if (lease.signal.aborted) this.#lose(lease.signal.reason);
    else lease.signal.addEventListener('abort', () => this.#lose(lease.signal.reason), { once: true });
    // The lease may be from a keyspace that was created again, in which other programs use other keys.
    if ((await storedName(this.#deps, name, this.#call())).name !== ownable.name) {
      throw this.#deps.historyEnded(`the ${kind} was not taken; try again`);
    }
    this.#isSharded = await isSharded(this.#call());
    return this.#keys;
  }

  /** Writes the first key together with the lease's entry, and looks: a free lock takes this one round trip. */
  async #joinFirst(keys: OwnershipKeys): Promise<void> {
    const { first } = this.#arrived;
    if (first === undefined) return;
    const { inherited, value } = first;
    const entry = inherited === undefined ? keys.newEntry(keys.nextId()) : keys.entryAt(inherited);
    this.#joining = new Set([first]);
    // Without the signal, whose listener is costly. Closing revokes the lease, so this write cannot stay.
    const call = { timeoutMs: this.#call().timeoutMs };
    const written = inherited === undefined ? keys.enter(entry, value, call) : keys.adopt(inherited, value, call);
    const look = await written.catch((error: unknown) => this.#refuseValue(first, error));
    this.#closed.signal.throwIfAborted();
    this.#joining = new Set();
    if (look === undefined) return;
    this.#isUntried = false;
    this.#entry = entry;
    first.registration = look.own;
    if (!this.#arrived.delete(first)) return;
    this.#line.add(first);
    if (!this.#isSemaphore || look.before === undefined) this.#follow(keys, first, look);
  }

  /** Later keys need no entry: the lease has one, for an earlier candidate. */
  async #join(keys: OwnershipKeys): Promise<void> {
    const joining = this.#arrived.toArray(STEP_KEYS_MAX);
    const options = { lease: keys.lease, ...this.#call() };
    this.#joining = new Set(joining);
    const write = async (candidate: Candidate): Promise<void> => {
      const id = keys.nextId();
      const written = await this.#deps.kv
        .set(keys.keyOf(id), candidate.value, options)
        .catch((error: unknown) => this.#refuseValue(candidate, error));
      candidate.registration = written && { id, token: written.createRevision };
    };
    await Promise.all(joining.map(write));
    this.#closed.signal.throwIfAborted();
    this.#joining = new Set();
    // Retries can change the order.
    joining.sort((a, b) => (a.registration?.token ?? 0) - (b.registration?.token ?? 0));
    for (const candidate of joining) if (this.#arrived.delete(candidate)) this.#line.add(candidate);
  }

  /** A value that cannot be written fails only its own candidate. Throws all other errors. */
  #refuseValue(candidate: Candidate, error: unknown): undefined {
    const isOwnFault = error instanceof ClientError && ['INVALID_ARGUMENT', 'REQUEST_TOO_LARGE'].includes(error.code);
    if (!isOwnFault || error.mayHaveHappened) throw error;
    this.#dismiss(candidate, { kind: 'failed', error });
    return undefined;
  }

  /** The key that the entry stands for is left to `#advance`, which deletes both at once. */
  async #deleteKeys(keys: OwnershipKeys): Promise<void> {
    const call = this.#call();
    const remove = async (candidate: Candidate): Promise<void> => {
      const { registration } = candidate;
      if (registration !== undefined && registration.id === this.#entry?.id && !this.#isSemaphore) return;
      if (registration !== undefined) await this.#deps.kv.delete(keys.keyOf(registration.id), call);
      this.#noteRemoved(candidate);
    };
    await Promise.all(this.#left.toArray(STEP_KEYS_MAX).map(remove));
    this.#closed.signal.throwIfAborted();
  }

  /** Moves the entry to the first in line, and finds out whether that is the owner. */
  async #advance(keys: OwnershipKeys): Promise<void> {
    const old = this.#entry;
    const { first } = this.#line;
    const registration = first?.registration;
    if (old === undefined || (first !== undefined && !this.#needsLook())) return;
    const entry = registration && keys.entryAt(registration);
    const gone = this.#left.toArray(STEP_KEYS_MAX).find((left) => left.registration?.id === old.id);
    const isMoved = entry?.key !== old.key;
    const deleted = isMoved ? [old.key, ...(old.id === registration?.id ? [] : [keys.keyOf(old.id)])] : [];
    let look: Look | undefined;
    if (registration === undefined) await keys.deleteEntry(old, this.#call());
    else look = await keys.look(registration, isMoved ? { entry, deleted } : {}, this.#call());
    this.#closed.signal.throwIfAborted();
    this.#entry = entry;
    if (gone !== undefined) this.#noteRemoved(gone);
    if (look !== undefined && first !== undefined && first === this.#line.first) this.#follow(keys, first, look);
  }

  /** A step for a limit above 1. A waiter is refused only after a new read. */
  async #stepOfSemaphore(keys: OwnershipKeys): Promise<void> {
    if (this.#entry === undefined) await this.#joinFirst(keys);
    await Promise.all([this.#entry && this.#join(keys), this.#deleteKeys(keys)]);
    if (!this.#needsLook()) return this.#admit(keys);
    const { prefix } = keys;
    const list = this.#deps.kv.list({ prefix, ...this.#call() });
    const line = new SemaphoreLine(prefix, await list.toArray(), await list.revision());
    this.#closed.signal.throwIfAborted();
    const isEnough: UntilOptions['isEnough'] = (events) => {
      line.apply(events);
      this.#admit(keys);
      return false;
    };
    this.#stopWatching();
    this.#watchKeys({ prefix, isEnough }, line.revision, 0);
    this.#semaphore = line;
    this.#admit(keys);
    this.#refuseLate();
  }

  /** Ends the wait of those whose turn has come in a semaphore. */
  #admit(keys: OwnershipKeys): void {
    const line = this.#semaphore;
    if (line === undefined) return;
    const holders = line.holders();
    for (const candidate of this.#line.toArray(this.#options.limit)) {
      const own = candidate.registration;
      if (own === undefined || own.token > line.revision || !this.#line.has(candidate)) continue;
      if (holders.has(keys.keyOf(own.id))) this.#makeOwner(keys, candidate, own);
      else if (!line.limits.has(keys.keyOf(own.id))) this.#dismiss(candidate, { kind: 'lost' });
    }
    if (!this.#hasWaiter()) this.#stopWatching();
  }

  /** Acts on what the first in line has seen. */
  #follow(keys: OwnershipKeys, first: Candidate, { own, before, revision }: Look): void {
    this.#stopWatching();
    if (own === undefined) {
      this.#dismiss(first, { kind: 'lost' });
      return;
    }
    const isEnough: UntilOptions['isEnough'] = (events) => events.some(({ type }) => type === 'delete');
    if (before === undefined) this.#makeOwner(keys, first, own);
    if (before !== undefined) this.#watchKeys({ key: before, isEnough }, revision, 0);
    else if (this.#hasWaiter()) this.#watchKeys({ key: keys.keyOf(own.id), isEnough }, revision, OWNER_WATCH_DELAY_MS);
    this.#refuseLate();
  }

  /** Idempotent. */
  #makeOwner(keys: OwnershipKeys, candidate: Candidate, { id, token }: Registration): void {
    if (candidate === this.#owner) return;
    this.#late.delete(candidate);
    if (this.#isSemaphore && this.#added > 1) {
      this.#line.delete(candidate);
      this.#admitted.add(candidate);
      return candidate.outcome.resolve({ kind: 'admitted' });
    }
    if (this.#isSemaphore) this.#options.onClosed();
    const key = keys.keyOf(id);
    const onGone = (): void => this.#dismiss(candidate, { kind: 'lost' });
    checkOwnKey(this.#deps, key, this.#options.ttlMs, candidate.ownership.signal, onGone);
    this.#owner = candidate;
    this.#endMs = Number.POSITIVE_INFINITY;
    candidate.outcome.resolve({ kind: 'owner', key, token, lease: keys.lease });
  }

  #refuseLate(): void {
    for (const late of [...this.#late]) if (this.#line.has(late)) this.#dismiss(late, { kind: 'refused' });
  }

  /** Looks again when the watch ends. */
  #watchKeys(watched: Pick<UntilOptions, 'key' | 'prefix' | 'isEnough'>, revision: number, delayMs: number): void {
    const watch = new AbortController();
    this.#watch = watch;
    const begin = async (): Promise<void> => {
      // In the same turn, the candidate may be refused, or look again.
      await Promise.resolve();
      if (watch.signal.aborted) return;
      try {
        await watchUntil(this.#deps, {
          ...watched,
          fromRevision: revision + 1,
          endMs: Number.POSITIVE_INFINITY,
          signals: [watch.signal],
        });
      } catch (error) {
        this.#fail(error, new Set());
      }
      if (this.#watch !== watch) return;
      this.#stopWatching();
      this.#start();
    };
    if (delayMs === 0) return void begin();
    const timer = this.#deps.clock.schedule(delayMs, () => void begin());
    watch.signal.addEventListener('abort', () => timer.cancel());
  }

  #stopWatching(): void {
    this.#watch?.abort(null);
    this.#watch = undefined;
    this.#semaphore = undefined;
  }

  #dismiss(candidate: Candidate, outcome: Outcome): void {
    if (candidate === this.#owner) {
      const message = `the key of the ${this.#options.kind} was deleted, so another program may have it`;
      candidate.ownership.abort(new ClientError('LEASE_NOT_FOUND', message));
    }
    void this.remove(candidate);
    candidate.outcome.resolve(outcome);
  }

  #noteRemoved(candidate: Candidate): void {
    this.#left.delete(candidate);
    candidate.removal?.resolve();
  }

  /** The lease has ended by itself. It is not revoked here, because an owner needs the rest of the ttl to stop. */
  #lose(reason: unknown): void {
    if (!this.#closed.signal.aborted) {
      for (const candidate of this.#close()) candidate.outcome.resolve({ kind: 'lost' });
      this.#settleLeft(reason);
    }
    this.#owner?.ownership.abort(reason);
  }

  /**
   * Gives up the lease, as soon as no owner needs it.
   * @param waited those without a key that have waited for the whole step; undefined for all
   */
  #fail(error: unknown, waited: ReadonlySet<Candidate> | undefined): void {
    if (this.#closed.signal.aborted) return;
    for (const candidate of this.#close()) {
      const isConcerned = candidate.registration !== undefined || (waited?.has(candidate) ?? true);
      candidate.outcome.resolve(isConcerned ? { kind: 'failed', error } : { kind: 'lost' });
    }
    // Without space, the entry cannot be moved, but revoking works.
    const canRevoke = !this.hasOwner && error instanceof ClientError && error.code === 'NO_SPACE';
    if (!canRevoke) this.#settleLeft(error);
    if (!this.hasOwner) this.#revoke(this.#patiently());
  }

  /** Ends all calls. Returns those who were waiting, in order. */
  #close(): readonly Candidate[] {
    const all = [...this.#line.toArray(), ...this.#arrived.toArray()];
    for (const candidate of all) if (!this.#line.delete(candidate)) this.#arrived.delete(candidate);
    this.#joining = new Set();
    this.#admitted.clear();
    this.#stopWatching();
    this.#closed.abort(null);
    this.#options.onClosed();
    return all.filter((candidate) => candidate !== this.#owner);
  }

  /** Ends the lease of the last owner, or makes it a spare one if no other write can be on its way. */
  async #release({ inherited }: Candidate, reason: ClientError): Promise<void> {
    const { spareLeases, upkeep, aborts, history } = this.#deps;
    const [keys, entry, began] = [this.#keys, this.#entry, history()];
    const wasAlone = this.#added === 1 && keys && entry && (entry.isNew || inherited !== undefined);
    if (!wasAlone || this.#isSharded || !spareLeases.wants(this.#options.ttlMs)) return this.#revoke({});
    const spare = Leases.pause(keys.lease, reason);
    const deleted = keys.deleteEntry(entry, {}).then(() => this.#settleLeft(undefined));
    await pause({ clock: upkeep, aborts }, RELEASE_MS, deleted);
    // The delete has failed or is slow. The caller gets the outcome of the revoke, unless the delete is done first.
    if (this.#left.size > 0) this.#revoke({});
    else if (history() === began) spareLeases.add(spare);
  }

  /** Under overload, a step can wait much longer than the ttl, while keep-alives pass. */
  #limitRemoval(removal: Promise<void>): void {
    const timer = this.#deps.upkeep.schedule(this.#options.ttlMs * REMOVAL_PART, () => {
      if (this.hasOwner || this.#closed.signal.aborted) return;
      for (const candidate of this.#close()) candidate.outcome.resolve({ kind: 'lost' });
      this.#revoke(this.#patiently());
    });
    const cancel = (): void => timer.cancel();
    removal.then(cancel, cancel);
  }

  /** Deletes all keys. If that fails, they expire with the lease. */
  #revoke(call: CallOptions): void {
    const revoked = this.#keys?.lease.revoke(call) ?? Promise.resolve();
    revoked.then(
      () => this.#settleLeft(undefined),
      (error: unknown) => this.#settleLeft(error),
    );
  }

  /** Tells those who have left how the lease has ended. */
  #settleLeft(error: unknown): void {
    const wasDenied = isDenial(error) && isDenial(this.#keys?.lease.signal.reason);
    const isGone = error === undefined || wasDenied || isLeaseGone(error);
    for (const candidate of this.#left.toArray()) {
      if (!isGone) candidate.removal?.reject(error);
      this.#noteRemoved(candidate);
    }
  }

  /** For revoking when nobody waits for it. An outage does not count towards the ttl, so it is worth waiting out. */
  #patiently(): CallOptions {
    return { timeoutMs: Math.min(this.#options.ttlMs, REVOKE_MS_MAX) };
  }

  #call(): CallOptions {
    const leftMs = Math.ceil(this.#endMs - this.#deps.clock.nowMs());
    const timeoutMs = Number.isFinite(leftMs) ? Math.max(1, Math.min(leftMs, STEP_MS_MAX)) : undefined;
    return { signal: this.#closed.signal, timeoutMs };
  }
}

function isLeaseGone(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'LEASE_NOT_FOUND';
}
