/** A session store for express-session. */
import { callbackify } from 'node:util';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { type Duration, durationMs } from '../kv/call-options.js';
import type { Kv } from '../kv-interface.js';
import { keysOf, type KvOrTarget, setFor } from './keys-of.js';

export interface KvorumStoreOptions {
  /** The prefix of all keys. Default `session/`. */
  readonly prefix?: string | undefined;
  /** How long a session lives if its cookie has no expiry time. Default `'1d'`. */
  readonly ttl?: Duration | undefined;
}

/** The part of a session that the store reads. */
interface SessionData {
  readonly cookie: { readonly expires?: Date | string | null | undefined };
}

type Callback<Result = void> = (error: unknown, result?: Result) => void;

/** The store's methods. Each returns a promise, and also calls the callback if you pass one. */
export interface KvorumSessions {
  get<Data = SessionData>(id: string, callback?: Callback<Data | null>): Promise<Data | null>;
  set(id: string, session: SessionData, callback?: Callback): Promise<void>;
  /**
   * Extends the session to its cookie's new expiry time. Does nothing if the session was destroyed or changed
   * meanwhile.
   */
  touch(id: string, session: SessionData, callback?: Callback): Promise<void>;
  destroy(id: string, callback?: Callback): Promise<void>;
  /** All sessions, each with its `id`. */
  all<Data = SessionData>(callback?: Callback<(Data & { id: string })[]>): Promise<(Data & { id: string })[]>;
  length(callback?: Callback<number>): Promise<number>;
  /** Deletes all sessions. */
  clear(callback?: Callback): Promise<void>;
  /** Closes the connection if the store opened it. A client or node that you passed in stays open. */
  close(): Promise<void>;
}

const optionNames: ReadonlySet<string> = new Set(['prefix', 'ttl']);
/**
 * express-session calls `touch` on every request. The write is skipped until this fraction of the session's lifetime
 * has passed.
 */
const TOUCHED_SHARE = 0.01;

/**
 * Creates a store for express-session.
 * @param session the `express-session` module
 * @param given a client, a node, or a target for `connect()`
 * @example
 * app.use(session({ store: kvorumStore(session, 'kvorum://10.0.0.1'), secret, resave: false, saveUninitialized: false }));
 */
export function kvorumStore<Store extends object>(
  session: { readonly Store: abstract new () => Store },
  given?: KvOrTarget,
  options: KvorumStoreOptions = {},
): Store & KvorumSessions {
  if (typeof session?.Store !== 'function') {
    throw invalidArgument('session', 'the first argument must be the express-session module: kvorumStore(session, …)');
  }
  checkOptions(options, optionNames);
  const ttlMs = durationMs('ttl', options.ttl ?? '1d');
  const { kv, close } = keysOf(given);
  const sessions = new Sessions(kv, options.prefix ?? 'session/', ttlMs);
  const store: KvorumSessions = {
    get: (id, callback) => notifyCallback(sessions.get(id), callback),
    set: (id, data, callback) => notifyCallback(sessions.set(id, data), callback),
    touch: (id, data, callback) => notifyCallback(sessions.touch(id, data), callback),
    destroy: (id, callback) => notifyCallback(sessions.destroy(id), callback),
    all: (callback) => notifyCallback(sessions.all(), callback),
    length: (callback) => notifyCallback(sessions.length(), callback),
    clear: (callback) => notifyCallback(sessions.clear(), callback),
    close,
  };
  // `Store` is abstract only in its types; the methods are added below.
  const Base = session.Store as new () => Store;
  return Object.assign(new Base(), store);
}

/**
 * Errors thrown by the callback don't affect the call. The promise may be ignored, as `request.session.destroy()` does,
 * without an unhandled rejection.
 */
function notifyCallback<Result>(outcome: Promise<Result>, callback: Callback<Result> | undefined): Promise<Result> {
  if (callback === undefined) outcome.catch(() => undefined);
  else callbackify(() => outcome)(callback);
  return outcome;
}

class Sessions {
  readonly #kv: Kv;
  readonly #prefix: string;
  readonly #ttlMs: number;

  constructor(kv: Kv, prefix: string, ttlMs: number) {
    this.#kv = kv;
    this.#prefix = prefix;
    this.#ttlMs = ttlMs;
  }

  async get<Data>(id: string): Promise<Data | null> {
    return (await this.#kv.json.get<Data>(this.#prefix + id))?.value ?? null;
  }

  async set(id: string, data: SessionData): Promise<void> {
    await setFor(this.#kv, { key: this.#prefix + id, value: JSON.stringify(data), ms: this.#msLeft(data) });
  }

  async touch(id: string, { cookie }: SessionData): Promise<void> {
    const key = this.#prefix + id;
    const found = await this.#kv.get(key);
    if (found === undefined) return;
    const data = { ...found.json<SessionData>(), cookie };
    const ms = this.#msLeft(data);
    if (Math.abs(ms - (found.ttlMs ?? 0)) < ms * TOUCHED_SHARE) return;
    const write = { key, value: JSON.stringify(data), ms };
    await setFor(this.#kv, write, { ifModRevision: found.modRevision }).catch((error: unknown) => {
      // Someone else wrote the session meanwhile, and set its expiry time.
      if (!(error instanceof ClientError) || error.code !== 'CONDITION_FAILED') throw error;
    });
  }

  async destroy(id: string): Promise<void> {
    await this.#kv.delete(this.#prefix + id);
  }

  async all<Data>(): Promise<(Data & { id: string })[]> {
    const rows = this.#kv.json.list<Data>({ prefix: this.#prefix });
    return rows.map((row) => ({ ...row.value, id: row.keyText().slice(this.#prefix.length) })).toArray();
  }

  length(): Promise<number> {
    return this.#kv.count({ prefix: this.#prefix });
  }

  async clear(): Promise<void> {
    await this.#kv.deletePrefix(this.#prefix);
  }

  #msLeft({ cookie }: SessionData): number {
    const ms = cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : Number.NaN;
    return Number.isNaN(ms) ? this.#ttlMs : ms;
  }
}
