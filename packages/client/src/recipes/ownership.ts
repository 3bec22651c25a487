/**
 * Ownership of a name, for locks and elections: one caller's wait, and what the caller gets. Candidates become the
 * owner in order of arrival. `ownership-keys.ts` describes their keys, and `candidates.ts` makes the calls.
 */
import { checkOptions } from '../base/call-options-check.js';
import type { Scheduled } from '../base/deps.js';
import { ClientError } from '../base/errors.js';
import type { Duration } from '../base/quantity.js';
import { type SpanSource, traced } from '../base/spans.js';
import { durationMs } from '../kv/call-options.js';
import type { Lease } from '../kv/leases.js';
import { type Txn, TxnBuilder } from '../kv/txn.js';
import { Candidate, type Outcome } from './candidate.js';
import type { Candidates } from './candidates.js';
import { ExclusiveCandidates } from './exclusive-candidates.js';
import { type Ownable, candidatesPrefix } from './ownership-keys.js';
import { pause, type RecipeDeps } from './recipe.js';
import { SemaphoreCandidates } from './semaphore-candidates.js';

export interface OwnershipOptions {
  /**
   * How long others have to wait if this program dies or loses contact with the cluster. At least 100 ms; default 10 s.
   */
  readonly ttl?: Duration | undefined;
  /**
   * How long to wait in line before rejecting with CONDITION_FAILED. 0: don't wait. Default: no limit. If no node
   * answers by then, the call rejects with TIMEOUT, up to 3 s later. After an outage, a waiter may lose its place.
   */
  readonly wait?: Duration | undefined;
  /** Cancels the wait. Has no effect once the call has resolved. */
  readonly signal?: AbortSignal | undefined;
}

export const ownershipOptionNames: ReadonlySet<string> = new Set(['ttl', 'wait', 'signal']);
const TTL_MS_DEFAULT = 10_000;
const TTL_MS_MIN = 100;
/**
 * How long after `wait` the servers may take to say whether the lock is free. With `wait: 0`, the servers get only this
 * time.
 */
const ANSWER_MS = 2_000;
/** A wait ends this much later, so that its call to the server times out first. The call's error says more. */
const ERROR_MS = 100;
/** How long a candidate that gives up waits until its key is deleted. The attempt continues after that. */
const WITHDRAW_MS = 1_000;
/** The delay before a candidate queues again after an error. */
const PAUSE_MS = 100;
/** After these errors, the lease or the revisions of a candidate are void. */
const lostCodes: ReadonlySet<string> = new Set(['HISTORY_CHANGED', 'LEASE_NOT_FOUND', 'SESSION_EXPIRED', 'COMPACTED']);
export const outageCodes: ReadonlySet<string> = new Set(['TIMEOUT', 'UNAVAILABLE', 'STOPPED', 'TOO_MANY_REQUESTS']);

/** The candidates of each client, by prefix, and then by ttl and limit. */
const allCandidates = new WeakMap<RecipeDeps, Map<string, Map<string, Candidates>>>();

/** The lock or election to acquire, and the value that others can read about the owner. */
export interface Wanted extends Ownable {
  readonly value: string;
  /** How many owners there may be. Default: 1. The value must name the limit, too. */
  readonly limit?: number;
  /** Whether to wait out an outage even before the first answer of a server. */
  readonly isPatient?: boolean;
}

/** What an owner has. */
export interface Held extends SpanSource {
  /** The owner's key as it is stored, so that the key can guard a transaction below another prefix. */
  readonly key: Uint8Array;
  readonly token: number;
  /** The owner's lease. Later candidates of this client may share it. */
  readonly lease: Lease;
  readonly ownership: { readonly signal: AbortSignal };
  readonly end: () => Promise<void>;
}

/** Ownership of a lock or an election. */
export class Ownership {
  /** The name of the lock or election. */
  readonly name: string;
  /**
   * A fencing token, higher than the token of every earlier owner. Pass it to external storage, which can then block
   * earlier owners by rejecting any token lower than the highest it has seen. That does not work for a lock with a
   * `limit` above 1.
   */
  readonly token: number;
  readonly #kind: Ownable['kind'];
  readonly #held: Held;

  constructor({ kind, name }: Ownable, held: Held) {
    this.name = name;
    this.token = held.token;
    this.#kind = kind;
    this.#held = held;
  }

  /**
   * Aborts when ownership ends. If the cluster is unreachable, the signal aborts before another program can become the
   * owner, so that work can stop in time. If the owner's key is deleted by hand, the signal aborts within the ttl. A
   * suspended process may notice too late; use {@link Ownership.guard} to block its writes.
   */
  get signal(): AbortSignal {
    return this.#held.ownership.signal;
  }

  /**
   * Makes the transaction conditional on ownership. If this program is no longer the owner, `commit()` changes nothing
   * and rejects with CONDITION_FAILED. Throws INVALID_ARGUMENT for a transaction of another keyspace.
   * @example
   * await lock.guard(kv.txn()).set('report', text).commit();
   */
  guard<T extends Txn<readonly unknown[], readonly unknown[], 'then' | 'else'>>(txn: T): T {
    if (!(txn instanceof TxnBuilder))
      throw new TypeError('guard() needs a transaction that is not committed yet, as in guard(kv.txn())');
    const message = `this program has lost the ${this.#kind} ${JSON.stringify(this.name)} or has given it up, so nothing was written`;
    const { keyspace, key } = this.#held;
    txn.guard({ keyspace, key, createRevision: this.token, message });
    return txn;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  /** Gives up ownership. */
  protected end(): Promise<void> {
    const ended = traced(this.#kind === 'lock' ? 'lock.release' : 'leadership.resign', this.#held, this.#held.end);
    // Programs need not await the promise.
    ended.catch(() => undefined);
    return ended;
  }
}

/** Waits until this program is the owner. */
export async function acquire(deps: RecipeDeps, wanted: Wanted, options: OwnershipOptions): Promise<Held> {
  const prefix = candidatesPrefix(wanted);
  checkOptions(options, ownershipOptionNames);
  const { ttl = TTL_MS_DEFAULT, wait, signal } = options;
  const ttlMs = durationMs('ttl', ttl, TTL_MS_MIN);
  const endMs = wait === undefined ? Number.POSITIVE_INFINITY : deps.clock.nowMs() + durationMs('wait', wait, 0);
  const what = `the ${wanted.kind} ${JSON.stringify(wanted.name)}`;
  /** Without a `wait`, a program that has never reached a server fails as any other call does. */
  let isPatient = wait !== undefined || wanted.isPatient === true;
  for (;;) {
    if (signal?.aborted === true) throw new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason);
    if (deps.closer.isClosing) throw deps.closer.error();
    const line = candidatesFor(deps, wanted, prefix, ttlMs);
    const waiting: Waiting = { candidates: line, candidate: new Candidate(wanted.value), endMs, signal, what };
    const turn = await waitInLine(deps, waiting);
    const [{ candidates, candidate }, outcome] =
      turn.kind === 'admitted' ? await moveToOwnLease(deps, waiting) : [waiting, turn];
    const end = (): Promise<void> => candidates.remove(candidate);
    if (outcome.kind === 'owner') {
      const { keyspace, spans, closer, prefix: keys } = deps;
      const [{ key, token, lease }, { ownership }] = [outcome, candidate];
      return { key: keys.key(key), token, lease, keyspace, spans, ownership, end: () => closer.finish(end) };
    }
    isPatient ||= waiting.candidate.registration !== undefined;
    if (outcome.kind === 'lost') continue;
    const error = outcome.kind === 'failed' ? outcome.error : refusal(deps, wanted, prefix, what);
    const code = error instanceof ClientError ? error.code : '';
    const hasTime = deps.clock.nowMs() + PAUSE_MS < endMs + ANSWER_MS;
    const isAgain = hasTime && (lostCodes.has(code) || (isPatient && outageCodes.has(code)));
    const withdrawn = end();
    if (!deps.closer.isClosing) await pause(deps, WITHDRAW_MS, withdrawn);
    if (!isAgain) throw error;
    await pause(deps, PAUSE_MS);
  }
}

function candidatesFor(deps: RecipeDeps, { kind, name, limit = 1 }: Wanted, prefix: string, ttlMs: number): Candidates {
  const byPrefix = allCandidates.get(deps) ?? new Map<string, Map<string, Candidates>>();
  const byOptions = byPrefix.get(prefix) ?? new Map<string, Candidates>();
  const options = `${ttlMs} ${limit}`;
  const onClosed = (): void => {
    if (byOptions.get(options) !== candidates) return;
    byOptions.delete(options);
    if (byOptions.size === 0) byPrefix.delete(prefix);
  };
  const Line = limit > 1 ? SemaphoreCandidates : ExclusiveCandidates;
  const candidates = byOptions.get(options) ?? new Line(deps, { kind, name, ttlMs, limit, onClosed });
  allCandidates.set(deps, byPrefix.set(prefix, byOptions.set(options, candidates)));
  return candidates;
}

function refusal(deps: RecipeDeps, { limit = 1 }: Wanted, prefix: string, what: string): ClientError {
  if (limit > 1) return new ClientError('CONDITION_FAILED', `${what} is held by as many callers as their limits allow`);
  const isOwn = [...(allCandidates.get(deps)?.get(prefix)?.values() ?? [])].some(({ hasOwner }) => hasOwner);
  return new ClientError('CONDITION_FAILED', `${what} is held by ${isOwn ? 'this' : 'another'} program`);
}

interface Waiting {
  readonly candidates: Candidates;
  readonly candidate: Candidate;
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
  readonly what: string;
}

/** A place of a semaphore has its own lease, so that a revoke frees this place and no other place. */
async function moveToOwnLease(deps: RecipeDeps, shared: Waiting): Promise<readonly [Waiting, Outcome]> {
  const { value, registration } = shared.candidate;
  const candidates = new ExclusiveCandidates(deps, {
    ...shared.candidates.options,
    limit: 1,
    onClosed: () => undefined,
  });
  const own = { ...shared, candidates, candidate: new Candidate(value, registration) };
  const began = deps.history();
  const outcome = await waitInLine(deps, own);
  // A backup can bring back the key together with earlier keys.
  const isVoid = outcome.kind === 'owner' && deps.history() !== began;
  // The key has moved, so the old line must not delete it.
  if (outcome.kind === 'owner') shared.candidate.registration = undefined;
  const left = pause(deps, WITHDRAW_MS, shared.candidates.remove(shared.candidate));
  if (outcome.kind === 'owner' && !isVoid) return [own, outcome];
  await Promise.all([left, pause(deps, WITHDRAW_MS, own.candidates.remove(own.candidate))]);
  return [own, isVoid ? { kind: 'lost' } : outcome];
}

async function waitInLine({ clock, aborts, closer }: RecipeDeps, waiting: Waiting): Promise<Outcome> {
  const { candidates, candidate, endMs, signal, what } = waiting;
  const fail = (error: ClientError): void => candidate.outcome.resolve({ kind: 'failed', error });
  const timeOut = (): void => {
    const message = `no answer in time, so it is unknown whether ${what} is free; check the health of the cluster, or use a longer wait`;
    fail(new ClientError('TIMEOUT', message));
  };
  const leftMs = (): number => Math.ceil(endMs - clock.nowMs());
  const hurry = (): void => {
    candidates.hurry(candidate);
    timer = clock.schedule(Math.max(0, leftMs() + ANSWER_MS + ERROR_MS), timeOut);
  };
  candidates.add(candidate, endMs + ANSWER_MS);
  let timer: Scheduled | undefined;
  if (leftMs() <= 0) hurry();
  else if (Number.isFinite(endMs)) timer = clock.schedule(leftMs(), hurry);
  const stopListening =
    signal &&
    aborts.listen(signal, () => fail(new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason)));
  const stopClosing = closer.onClosing(() => fail(closer.error()));
  const outcome = await candidate.outcome.promise;
  stopClosing();
  timer?.cancel();
  stopListening?.();
  return outcome;
}
