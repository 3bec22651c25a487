/**
 * Opens the client's session on the first write, keeps it alive, replaces it if it expires, and closes it at the end.
 * If the answer to opening one is lost, that session stays unused until the servers expire it.
 *
 * A sharded keyspace has a keeper for each shard. Only writes keep those sessions alive, because keep-alives would cost
 * a timer and a log entry per shard. One that was unused for long is replaced before it can expire under a write.
 *
 * After a split, each child has a copy of its parent's session, and goes on with that once the parent's writes have
 * ended. In a new session, a write could be followed by an earlier one whose outcome was unknown.
 */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { attemptTimes, doubledLimit } from '../base/attempt-times.js';
import { backoffMs } from '../base/backoff.js';
import type { ClientDeps, Scheduled } from '../base/deps.js';
import { type Endpoint, Lane } from '../servers/endpoint.js';
import { type Failure, failureOf, isTooSlow, isUnauthenticated, moreInformative } from '../servers/failure.js';
import { ORDER_LEVEL } from '../servers/resolver.js';
import type { Servers } from '../servers/servers.js';
import type { Shard } from '../servers/shard-map.js';
import type { Session } from './session.js';
import { SessionWindow } from './session-window.js';

/** The time limit for closing the session. */
const CLOSE_TIMEOUT_MS = 1_000;
/** The keep-alive interval, as a fraction of the session's idle timeout. */
const KEEP_ALIVE_PART = 1 / 3;
/** A shard's session is replaced if it was unused for this fraction of its idle timeout. */
const UNUSED_PART = 1 / 2;
const LEVEL_TOO_LOW = `this client needs feature level ${ORDER_LEVEL}: upgrade all nodes, and start or remove those that are down`;

export interface SessionKeeperOptions {
  readonly keyspace: string;
  readonly attemptTimeoutMs: number;
  readonly extendsAttempts?: boolean;
  readonly shard?: Shard | undefined;
  readonly parent?: ParentSessions | undefined;
}

/** Of the shard before a split, which gets no new calls. */
export interface ParentSessions {
  readonly keeper: SessionKeeper;
  readonly hasQueued: () => boolean;
}

/** What waits for a session. */
export interface SessionWaiter {
  /** A session is open, or it is time to ask for one again. */
  onSession(): void;
  /** No session can be opened: fail the waiting writes. */
  onNoSession(failure: Failure): void;
}

export class SessionKeeper {
  readonly #deps: ClientDeps;
  readonly #servers: Servers;
  readonly #options: SessionKeeperOptions;
  readonly #waiter: SessionWaiter;
  readonly #keyspace: string;
  #session: Session | undefined = undefined;
  /** Names the shard, if there is one. */
  readonly #place: (Shard['slots'] & { readonly key: Uint8Array }) | undefined;
  #parent: ParentSessions | undefined;
  #usedMs = 0;
  #isOpening = false;
  #failures = 0;
  /** The last attempt to open a session needed more time than it had. */
  #wasTooShort = false;
  #timer: Scheduled | undefined = undefined;
  #isClosed = false;
  /** Why the last attempt to open a session failed. */
  lastFailure: Failure | undefined = undefined;

  constructor(deps: ClientDeps, servers: Servers, options: SessionKeeperOptions, waiter: SessionWaiter) {
    this.#deps = deps;
    this.#servers = servers;
    this.#options = options;
    this.#waiter = waiter;
    this.#parent = options.parent;
    this.#keyspace = options.keyspace === 'default' ? '' : options.keyspace;
    this.#place = options.shard && { key: options.shard.someKey(), ...options.shard.slots };
  }

  get isIdle(): boolean {
    return !this.#isOpening && this.#timer === undefined;
  }

  /** The session for new writes. If there is none, starts to open one and calls the waiter later. */
  current(): Session | undefined {
    if (this.#session === undefined && this.#inherit() && this.#session === undefined) this.#startOpening();
    return this.#session;
  }

  /** For a shard: call this before its writes get their session. */
  use(nowMs: number): void {
    if (this.#session !== undefined && nowMs - this.#usedMs > this.#session.idleMs * UNUSED_PART) this.forget();
    this.#usedMs = nowMs;
  }

  /** The servers no longer know `session`. */
  expired(session: Session): void {
    if (this.#session === session) this.forget();
  }

  /** The next write opens a new session. */
  forget(): void {
    this.#session = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Closes the session. Its numbers must not be used any more. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const session = this.#session;
    this.#session = undefined;
    if (session !== undefined) await this.#end(session.id);
  }

  /** A session that could not be closed expires by itself. */
  async #end(session: number): Promise<void> {
    const { path, request } = kvMethods.closeSession;
    const bytes = request.encode({ keyspace: this.#keyspace, ...this.#place, session });
    await this.#ask(path, bytes, CLOSE_TIMEOUT_MS).catch(() => undefined);
  }

  /** Takes the parent's session, if it has one. Returns false while that is in use. */
  #inherit(): boolean {
    if (this.#parent === undefined) return true;
    const { keeper, hasQueued } = this.#parent;
    if (hasQueued() || !keeper.#inherit() || keeper.#session?.window.isEmpty === false) return false;
    this.#parent = undefined;
    this.#session = keeper.#session && { ...keeper.#session, window: keeper.#session.window.continued() };
    this.#usedMs = keeper.#usedMs;
    this.use(this.#deps.clock.nowMs());
    return true;
  }

  #startOpening(): void {
    if (this.#isOpening || this.#timer !== undefined || this.#isClosed) return;
    this.#isOpening = true;
    const { history } = this.#servers;
    // In another history, the same id may belong to the session of another client.
    const isOutdated = (): boolean => history !== this.#servers.history;
    this.#open().then(
      (session) => (isOutdated() ? this.#openAgain() : this.#opened(session)),
      (cause: unknown) => (isOutdated() ? this.#openAgain() : this.#openFailed(failureOf(cause))),
    );
  }

  #openAgain(): void {
    this.#isOpening = false;
    this.#waiter.onSession();
  }

  async #open(): Promise<Session> {
    const { path, request, response } = kvMethods.openSession;
    const opening = request.encode({ keyspace: this.#keyspace, ...this.#place });
    const { history } = this.#servers;
    const { extendsAttempts } = this.#options;
    // Calls wait for this attempt however long an outage has lasted, so its limit doubles only once.
    const limitMs = doubledLimit(this.#options, this.#wasTooShort ? 1 : 0);
    const { bytes, endpoint } = await this.#ask(path, opening, limitMs, extendsAttempts === true ? limitMs : 0);
    const { session, idleMs, window, historyId, featureLevel } = response.decode(bytes);
    if (session === 0 || idleMs === 0 || window === 0)
      throw new Error('invalid answer to OpenSession; check that the address belongs to a kvorum node');
    if (featureLevel < ORDER_LEVEL) {
      // Each retry opens another session, and too many would push out those of other clients.
      await this.#end(session);
      throw new Error(LEVEL_TOO_LOW);
    }
    // A client that connected during the first election has no id yet, and would repeat writes in another history.
    if (history === this.#servers.history) this.#servers.learnHistoryId(historyId, endpoint);
    if (history === this.#servers.history) {
      this.#servers.featureLevel = Math.max(this.#servers.featureLevel, featureLevel);
      this.#servers.isLevelSettled = true;
    }
    return { id: session, idleMs, window: new SessionWindow(window) };
  }

  #opened(session: Session): void {
    this.#isOpening = false;
    if (this.#isClosed) return;
    this.#failures = 0;
    this.#wasTooShort = false;
    this.lastFailure = undefined;
    this.#session = session;
    this.#usedMs = this.#deps.clock.nowMs();
    if (this.#options.shard === undefined) this.#scheduleKeepAlive(session);
    this.#waiter.onSession();
  }

  #openFailed(failure: Failure): void {
    this.#isOpening = false;
    if (this.#isClosed) return;
    this.#failures += 1;
    this.#wasTooShort = isTooSlow(failure);
    this.lastFailure = moreInformative(this.lastFailure, failure);
    if (failure.isAnswer && !failure.error.retryable && failure.error.code !== 'HISTORY_CHANGED') {
      this.#waiter.onNoSession(failure);
      return;
    }
    this.#timer = this.#deps.clock.schedule(backoffMs(this.#failures, this.#deps.random), () => {
      this.#timer = undefined;
      this.#waiter.onSession();
    });
  }

  #scheduleKeepAlive(session: Session): void {
    this.#timer = this.#deps.clock.schedule(session.idleMs * KEEP_ALIVE_PART, () => {
      this.#keepAlive(session).catch(() => undefined);
    });
  }

  /** Runs at every interval, even right after a write: keep-alives are too rare to be worth skipping. */
  async #keepAlive(session: Session): Promise<void> {
    this.#scheduleKeepAlive(session);
    const { path, request } = kvMethods.keepAliveSession;
    const bytes = request.encode({ keyspace: this.#keyspace, session: session.id });
    try {
      await this.#ask(path, bytes, this.#options.attemptTimeoutMs);
    } catch (cause) {
      const failure = failureOf(cause);
      // Otherwise an idle client would keep sending a wrong password.
      if (failure.error.code === 'SESSION_EXPIRED' || isUnauthenticated(failure)) this.expired(session);
    }
  }

  async #ask(
    path: string,
    request: Uint8Array,
    timeoutMs: number,
    extraMs = 0,
  ): Promise<{ bytes: Uint8Array; endpoint: Endpoint }> {
    const { shard } = this.#options;
    const endpoint = await this.#servers.choose(Lane.write, shard);
    // A server that waits for one shard must not look silent, or the other shards would avoid it.
    const answerMarginMs = shard !== undefined || extraMs > 0 ? attemptTimes(timeoutMs, undefined).answerMarginMs : 0;
    const attempt = { timeoutMs, answerMarginMs, extraMs, historyId: this.#servers.history.id };
    try {
      const bytes = await endpoint.channel.unary(path, request, attempt);
      endpoint.succeeded();
      return { bytes, endpoint };
    } catch (cause) {
      this.#servers.failed(endpoint, failureOf(cause), shard);
      throw cause;
    }
  }
}
