/**
 * Leases that the client keeps alive. Servers count a lease's ttl from when they receive a keep-alive; the client
 * counts from when it sent the keep-alive, which is earlier. So the holder learns that a lease has expired before
 * anyone else can. Servers don't count time without a quorum, so they may still have such a lease: the client revokes it.
 *
 * The client waits for a keep-alive for a sixth of the ttl, and at most `attemptTimeoutMs`, so that it has time to try
 * other nodes. If a node answers that this was too short, the next attempt gets twice as long. Attempts never overlap,
 * so an answer belongs to the latest. If every answer takes longer than about a quarter of the ttl, the lease is lost.
 *
 * Keep-alives that are due at nearly the same time share a message.
 *
 * Longer than 400 lines because the grant of a lease and its keep-alives share their margins of time.
 */
import { slotCount, slotOf } from '@kvorum/protocol';
import { WORKER_LEASE_BITS } from '@kvorum/protocol/internal/recipe-keys.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { KeepAliveLeaseRequest } from '@kvorum/protocol/kvorum/v1/lease.js';
import type { Bytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import type { Closer } from '../base/closer.js';
import type { ClientDeps, Scheduled } from '../base/deps.js';
import { Ending } from '../base/ending.js';
import { ClientError, invalidArgument, isDenial } from '../base/errors.js';
import type { Duration } from '../base/quantity.js';
import { scheduleShared } from '../base/shared-timers.js';
import { traceMethods } from '../base/spans.js';
import type { Servers } from '../servers/servers.js';
import { type CallOptions, checkCallOptions, durationMs, timeoutOf } from './call-options.js';
import { type Moment, msSince, now } from './moment.js';
import { singleCall } from './single-call.js';
import type { SpareLease } from './spare-leases.js';
import type { VerbDeps } from './verb-deps.js';

/** Options of `lease`. */
export interface LeaseOptions extends CallOptions {
  /** How long the lease survives without keep-alives, for example after this program dies. At least 100 ms. */
  readonly ttl: Duration;
  /**
   * In a sharded keyspace, the lease holds only keys with the slot of this key, which need not exist. Required there,
   * unless the prefix of this `Kv` has a `{tag}`. Other keyspaces don't need it.
   */
  readonly key?: Bytes | undefined;
}

/** Keys that are set with a lease are deleted together when it ends. In JSON, its `id` is text. */
export interface Lease {
  /** Other programs can give keys to this lease with `{ lease: { id } }`. */
  readonly id: bigint;
  /** How long the lease lasts without a keep-alive. */
  readonly ttlMs: number;
  /**
   * Aborts when the lease has ended, when you call `revoke()`, and when the client closes. If the lease can't be
   * renewed because no server answers, the signal aborts a tenth of `ttlMs` before the servers can delete the keys.
   * The client then revokes the lease as soon as a server answers.
   */
  readonly signal: AbortSignal;
  /** Ends the lease and deletes its keys. Succeeds even if the lease has already ended. */
  revoke(options?: CallOptions): Promise<void>;
  /** The same as `revoke()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A lease as the servers know it. In JSON, its `id` is text. */
export interface LeaseInfo {
  /** Unique in its keyspace. */
  readonly id: bigint;
  /** How long the lease lasts without a keep-alive. */
  readonly ttlMs: number;
  /** The time until the lease expires, unless it is renewed. */
  readonly remainingMs: number;
  /** The user who created it; missing while rights are off. */
  readonly owner?: string;
}

const names: ReadonlySet<string> = new Set(['signal', 'timeoutMs', 'ttl', 'key']);
const KEY_NEEDED =
  "in a sharded keyspace a lease holds only keys of one slot, so it needs the option key; for example, lease({ ttl: '10s', key: '{node1}' }) can hold all keys with the tag {node1}";
const TTL_MS_MIN = 100;
/** Leases in one answer of a list. The timeout applies to each answer. */
const LIST_PAGE_LEASES = 5_000;
/** Fractions of `ttlMs`: the keep-alive interval, and how long before its expiry a lease counts as lost. */
const KEEP_ALIVE_PART = 1 / 3;
const MARGIN_PART = 1 / 10;
/** The delay after a failed keep-alive, as a fraction of `ttlMs`. */
const PAUSE_PART = 1 / 50;
const PAUSE_MS_MAX = 1_000;
/** Until this fraction of `ttlMs` has passed, `refresh` sends no keep-alive. */
const FRESH_PART = 1 / 100;
/** The delay after a failed attempt to revoke a lease that has run out. */
const REVOKE_PAUSE_MS = 100;
/** How often to check whether the machine was suspended: timers may stop meanwhile. */
const SUSPEND_CHECK_MS = 250;
/** Upper bounds, so that timer delays and call timeouts stay in their supported ranges. */
const KEEP_ALIVE_MS_MAX = 86_400_000;
const KEEP_ALIVE_TIMEOUT_MS_MAX = 3_600_000;

type LeaseDeps = Pick<ClientDeps, 'clock' | 'random'>;

/** The keyspace of a lease. */
interface LeaseOwner {
  /** Those of the client, so that a lease can be revoked after its `Kv` was closed. */
  readonly verbs: VerbDeps;
  readonly servers: Pick<Servers, 'historyEnded'>;
}

/** All leases of a client, in all its keyspaces. */
export class Leases {
  readonly #deps: LeaseDeps;
  readonly #kept = new Map<KeptLease, LeaseOwner>();
  /** Leases that have run out by this client's clock, and that the servers may still have. */
  readonly #abandoned = new Set<KeptLease>();
  #suspendCheck: Scheduled | undefined = undefined;

  constructor(deps: LeaseDeps) {
    this.#deps = deps;
  }

  get keptCount(): number {
    return this.#kept.size;
  }

  /** @param verbs those of the caller's `Kv`; closing that one ends the keep-alives */
  async grant(owner: LeaseOwner, verbs: VerbDeps, options: LeaseOptions, isForJobs = false): Promise<Lease> {
    checkOptions(options, names);
    if (verbs.closer.isClosing) throw verbs.closer.error();
    const { clock } = this.#deps;
    const ttlMs = durationMs('ttl', options.ttl, TTL_MS_MIN);
    const timeoutMs = timeoutOf(options, verbs.timeoutMs);
    const endMs = clock.nowMs() + timeoutMs;
    const slot = options.key === undefined ? verbs.prefix.slot : slotOf(verbs.prefix.key(options.key));
    const isSharded = slot === undefined && verbs.isSharded(options);
    if (isSharded !== false && (await isSharded)) throw invalidArgument('key', KEY_NEEDED);
    const firstMs = isSharded === false ? timeoutMs : Math.ceil(endMs - clock.nowMs());
    for (let leftMs = firstMs; ; leftMs = Math.ceil(endMs - clock.nowMs())) {
      if (leftMs <= 0)
        throw new ClientError(
          'TIMEOUT',
          `could not create a lease within ${timeoutMs} ms: no answer came in time for a ttl of ${ttlMs} ms; use a longer ttl, or check the cluster with kvorum health`,
        );
      const random = this.#newId(slot);
      const id = isForJobs ? (WORKER_LEASE_BITS << 52n) | BigInt.asUintN(52, random) : random;
      const sent = await this.#ask(verbs, id, ttlMs, { signal: options.signal, timeoutMs: leftMs });
      if (verbs.closer.isClosed) throw verbs.closer.error();
      if (sent !== undefined && msSince(sent, clock) < ttlMs * (1 - MARGIN_PART))
        return this.#keep(owner, id, ttlMs, sent, verbs);
    }
  }

  /** For the one recipe that uses a lease: calls `onEnd` when its signal aborts, or at once if it has. */
  static onEnd(lease: Lease, onEnd: () => void): void {
    const { lost } = kept(lease);
    if (lost.isEnded) onEnd();
    else lost.onEnd = onEnd;
  }

  /** Stops the keep-alives of a lease without revoking it. Its signal aborts with `reason`. */
  static pause(lease: Lease, reason: unknown): SpareLease {
    kept(lease).end(reason);
    return { id: lease.id, ttlMs: lease.ttlMs, lived: kept(lease).lived };
  }

  /**
   * For a lease that another program takes over: gives it its whole ttl, unless it still has nearly all of it. False if it
   * has run out. The servers may then still have it, but its revoke is on the way.
   */
  static refresh(lease: Lease): Promise<boolean> {
    return kept(lease).refresh();
  }

  /** Keeps a paused lease alive again. @param verbs as for `grant` */
  resume(owner: LeaseOwner, verbs: VerbDeps, { id, ttlMs, lived }: SpareLease): Lease {
    if (verbs.closer.isClosing) throw verbs.closer.error();
    return this.#keep(owner, id, ttlMs, lived, verbs);
  }

  async list(verbs: VerbDeps, options: CallOptions): Promise<readonly LeaseInfo[]> {
    checkCallOptions(options);
    const { path, request, response } = kvMethods.listLeases;
    const all: LeaseInfo[] = [];
    let cursor = 0;
    do {
      const page = { cursor, limit: LIST_PAGE_LEASES, owners: true };
      const encode = (keyspace: string): Uint8Array => request.encode({ keyspace, ...page });
      const answer = response.decode(await singleCall(verbs, { path, encode, target: undefined }, options));
      for (const { lease, ttlMs, remainingMs, owner } of answer.leases)
        all.push(leaseInfo(lease, ttlMs, remainingMs, owner));
      cursor = answer.cursor;
    } while (cursor !== 0);
    return all;
  }

  /**
   * Ends all leases of a keyspace. Those that a backup has brought back expire there, which gives their holders time to
   * stop.
   */
  leaveHistory(keyspace: LeaseOwner): void {
    const consequence = 'this lease has ended, and so has any lock that it held; stop the work that relied on it';
    for (const [lease, owner] of [...this.#kept]) {
      if (owner === keyspace) lease.end(keyspace.servers.historyEnded(consequence));
    }
  }

  /** Stops the timers that outlast the leases. Those that are not revoked yet expire on the servers. */
  close(): void {
    this.#suspendCheck?.cancel();
    for (const lease of this.#abandoned) lease.stopRevoking();
  }

  #keep(owner: LeaseOwner, id: bigint, ttlMs: number, sent: Moment, { closer, isStep }: VerbDeps): Lease {
    const onEnd = (): void => {
      this.#kept.delete(lease);
      stopListening();
    };
    const deps = { ...this.#deps, verbs: owner.verbs, onEnd, abandoned: this.#abandoned };
    const lease = new KeptLease({ ...deps, closer: isStep ? undefined : closer }, id, ttlMs);
    const stopListening = closer.onClose(() => lease.end(closer.error()));
    this.#kept.set(lease, owner);
    lease.livesFrom(sent);
    if (this.#kept.size === 1) this.#checkForSuspend();
    return lease;
  }

  /** After the machine was suspended, sends overdue keep-alives at once. */
  #checkForSuspend(): void {
    const { clock } = this.#deps;
    if (clock.wallMs === undefined) return;
    const before = now(clock);
    this.#suspendCheck?.cancel();
    this.#suspendCheck = clock.schedule(SUSPEND_CHECK_MS, () => {
      if (this.#kept.size === 0) return;
      const current = now(clock);
      const missedMs = current.wallMs - before.wallMs - (current.ms - before.ms);
      if (missedMs > SUSPEND_CHECK_MS) for (const lease of this.#kept.keys()) lease.catchUp();
      this.#checkForSuspend();
    });
  }

  /**
   * Creates the lease. Resolves with its start time, or undefined if the id is taken. The client chooses the id, so
   * that a retry does not create a second lease.
   */
  async #ask(verbs: VerbDeps, id: bigint, ttlMs: number, options: CallOptions): Promise<Moment | undefined> {
    const { path, request } = kvMethods.grantLease;
    const sent: Moment[] = [];
    const encode = (keyspace: string): Uint8Array => {
      sent.push(now(this.#deps.clock));
      return request.encode({ keyspace, ttlMs, lease: id });
    };
    try {
      await singleCall(verbs, { path, encode, target: id }, options);
      return sent.at(-1);
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== 'LEASE_EXISTS') throw error;
      // An earlier attempt created the lease, but the response was lost.
      return error.mayHaveHappened ? sent[0] : undefined;
    }
  }

  /** @param slot becomes the low bits of the id */
  #newId(slot: number | undefined): bigint {
    const half = (): bigint => BigInt(Math.floor(this.#deps.random.next() * 2 ** 32));
    const id = (half() << 32n) | half() | 1n;
    const slots = BigInt(slotCount);
    return slot === undefined ? id : ((id / slots) | 1n) * slots + BigInt(slot);
  }
}

interface KeptLeaseDeps extends Pick<LeaseDeps, 'clock'> {
  readonly verbs: VerbDeps;
  readonly onEnd: () => void;
  /** Waits for `revoke`. Undefined for the lease of a recipe, which also revokes when it stops waiting. */
  readonly closer: Closer | undefined;
  /** The lease is in it while it tries to revoke itself. */
  readonly abandoned: Set<KeptLease>;
}

/** One lease. It always has either a timer or an open call. */
class KeptLease implements Lease {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly #deps: KeptLeaseDeps;
  readonly lost = new Ending();
  /** Starts the next keep-alive, or the next attempt to revoke. Undefined while a keep-alive is in flight. */
  #timer: Scheduled | undefined = undefined;
  /** Ends the attempts to revoke a lease that has run out. */
  #revoking: AbortController | undefined = undefined;
  /** When the last answered keep-alive was sent. */
  #lived: Moment;

  constructor(deps: KeptLeaseDeps, id: bigint, ttlMs: number) {
    this.#deps = deps;
    this.id = id;
    this.ttlMs = ttlMs;
    this.#lived = now(deps.clock);
  }

  static {
    traceMethods(KeptLease.prototype, 'lease.', (lease) => lease.#deps.verbs, ['revoke']);
  }

  get signal(): AbortSignal {
    return this.lost.signal;
  }

  get lived(): Moment {
    return this.#lived;
  }

  revoke(options: CallOptions = {}): Promise<void> {
    return this.#deps.closer?.finish(() => this.#revoke(options)) ?? this.#revoke(options);
  }

  async #revoke(options: CallOptions): Promise<void> {
    checkCallOptions(options);
    this.end(new ClientError('CANCELLED', 'the lease was revoked'));
    try {
      await this.#call(kvMethods.revokeLease, options);
    } catch (error) {
      if (!isGone(error)) throw error;
    }
    this.stopRevoking();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke();
  }

  toString(): string {
    return `lease ${this.id}`;
  }

  toJSON(): object {
    return { id: String(this.id), ttlMs: this.ttlMs };
  }

  /** Records that a keep-alive was answered, and when it was sent. */
  livesFrom(sent: Moment): void {
    this.#lived = sent;
    this.#keepAliveIn(Math.min(this.ttlMs * KEEP_ALIVE_PART, KEEP_ALIVE_MS_MAX) - msSince(sent, this.#deps.clock));
  }

  async refresh(): Promise<boolean> {
    try {
      if (msSince(this.#lived, this.#deps.clock) > this.ttlMs * FRESH_PART)
        this.livesFrom(await this.#call(kvMethods.keepAliveLease, {}));
    } catch (error) {
      if (!isGone(error)) throw error;
      this.end(error);
    }
    return !this.signal.aborted;
  }

  /** Called after timers were delayed. */
  catchUp(): void {
    if (this.#leftMs() <= 0) this.#abandon();
    else if (this.#timer !== undefined) this.#keepAliveIn(0);
  }

  /** Stops the keep-alives. Idempotent. */
  end(reason: unknown): void {
    if (this.lost.isEnded) return;
    this.#timer?.cancel();
    this.#deps.onEnd();
    this.lost.end(() => reason);
  }

  /** Idempotent. */
  stopRevoking(): void {
    this.#timer?.cancel();
    this.#revoking?.abort();
    this.#deps.abandoned.delete(this);
  }

  /** The lease has run out. It is revoked only after its whole ttl, so that its holder keeps the time to stop. */
  #abandon(failure?: unknown): void {
    if (this.lost.isEnded) return;
    const revoking = new AbortController();
    this.#revoking = revoking;
    this.#deps.abandoned.add(this);
    const untilExpiryMs = this.ttlMs - msSince(this.#lived, this.#deps.clock);
    // The error of a keep-alive would tell the holder that it still has that time.
    this.end(failure === undefined || untilExpiryMs <= 0 ? tooLate() : failure);
    this.#revokeIn(untilExpiryMs, revoking.signal);
  }

  /** Nobody waits for the result. If it fails for good, the lease expires on the servers. */
  #revokeIn(delayMs: number, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#timer = this.#deps.clock.schedule(Math.max(0, delayMs), () => {
      this.#revoke({ signal }).catch((error: unknown) => {
        if (error instanceof ClientError && error.retryable) this.#revokeIn(REVOKE_PAUSE_MS, signal);
        else this.stopRevoking();
      });
    });
    this.#timer.holdProcess?.(false);
  }

  /** Time until the lease counts as lost. */
  #leftMs(): number {
    return this.ttlMs * (1 - MARGIN_PART) - msSince(this.#lived, this.#deps.clock);
  }

  /** @param failure why the last keep-alive failed, if it did */
  #keepAliveIn(delayMs: number, failure?: unknown): void {
    if (this.lost.isEnded) return;
    this.#timer?.cancel();
    const periodMs = this.ttlMs * (failure === undefined ? KEEP_ALIVE_PART : PAUSE_PART);
    this.#timer = scheduleShared(this.#deps.clock, Math.max(0, delayMs), periodMs, () => void this.#keepAlive(failure));
  }

  /** Never rejects. */
  async #keepAlive(failure: unknown): Promise<void> {
    this.#timer = undefined;
    const leftMs = this.#leftMs();
    if (leftMs <= 0) {
      this.#abandon(failure);
      return;
    }
    // The same for all leases with the same `ttlMs`, because calls with equal timeouts share a timer.
    const timeoutMs = Math.ceil(Math.min(leftMs, this.ttlMs / 2, KEEP_ALIVE_TIMEOUT_MS_MAX));
    try {
      this.livesFrom(await this.#call(kvMethods.keepAliveLease, { timeoutMs }));
    } catch (cause) {
      const pauseMs = Math.min(this.#leftMs(), this.ttlMs * PAUSE_PART, PAUSE_MS_MAX);
      if (isGone(cause) || isDenial(cause)) this.end(cause);
      else if (pauseMs <= 0) this.#abandon(cause);
      else this.#keepAliveIn(pauseMs, cause);
    }
  }

  /** Resolves with the time when the answered attempt was sent, since calls may queue first. */
  async #call(
    { path, request }: typeof kvMethods.keepAliveLease | typeof kvMethods.revokeLease,
    options: CallOptions,
  ): Promise<Moment> {
    const { clock, verbs } = this.#deps;
    let sent = now(clock);
    const fieldsOf = (keyspace: string): KeepAliveLeaseRequest => {
      sent = now(clock);
      return { keyspace, lease: this.id };
    };
    const encode = (keyspace: string): Uint8Array => request.encode(fieldsOf(keyspace));
    const keepAlive = path === kvMethods.keepAliveLease.path ? fieldsOf : undefined;
    await singleCall(verbs, { path, encode, keepAlive, target: this.id }, options);
    return sent;
  }
}

function kept(lease: Lease): KeptLease {
  if (lease instanceof KeptLease) return lease;
  throw new Error('bug in kvorum, please report it: this is no lease of a client');
}

/** `toJSON` is not enumerable, so that the result still equals a plain object. */
function leaseInfo(id: bigint, ttlMs: number, remainingMs: number, owner: string): LeaseInfo {
  const info = { id, ttlMs, remainingMs, ...(owner === '' ? {} : { owner }) };
  const toJSON = (): object => ({ ...info, id: String(id) });
  return Object.defineProperty(info, 'toJSON', { value: toJSON });
}

/** Whether the servers no longer have the lease. */
function isGone(error: unknown): boolean {
  return error instanceof ClientError && (error.code === 'LEASE_NOT_FOUND' || error.code === 'KEYSPACE_NOT_FOUND');
}

function tooLate(): ClientError {
  return new ClientError(
    'LEASE_NOT_FOUND',
    'the lease was not renewed in time, so it is lost, along with any keys or lock that it held. This can happen when the process is suspended or blocked, or the clock jumps; use a longer ttl',
  );
}
