/** A storage adapter for Keyv. */
import { EventEmitter } from 'node:events';
import { checkOptions } from '../base/call-options-check.js';
import { invalidArgument } from '../base/errors.js';
import type { Kv } from '../kv-interface.js';
import { keysOf, type KvOrTarget, type OwnedKv, setFor, writeAll } from './keys-of.js';

export interface KeyvKvorumOptions {
  /** The prefix of all keys. Default `keyv/`. */
  readonly prefix?: string | undefined;
}

/** An entry of `setMany`. Keyv 6 passes an expiry time, Keyv 5 a time to live. */
interface Entry {
  readonly key: string;
  readonly value: unknown;
  readonly expires?: number | undefined;
  readonly ttl?: number | undefined;
}

type Listener = (...values: unknown[]) => void;

const optionNames: ReadonlySet<string> = new Set(['prefix']);
const async = { exists: true, methodType: 'async' } as const;
const methods = {
  ...{ get: async, getMany: async, has: async, hasMany: async, set: async, setMany: async },
  ...{ delete: async, deleteMany: async, clear: async, disconnect: async, iterator: async },
};

/**
 * A storage adapter for Keyv 4, 5 and 6. It stores only text. Keyv 4 and 5 add the namespace to each key themselves, so
 * it appears twice; in Keyv 5, `useKeyPrefix: false` prevents that.
 * @example
 * const users = new Keyv({ store: new KeyvKvorum('kvorum://10.0.0.1'), namespace: 'users', ttl: 60_000 });
 * await users.set('ann', { age: 41 });
 */
export class KeyvKvorum extends EventEmitter {
  readonly #kv: Kv;
  readonly #close: OwnedKv['close'];
  readonly #prefix: string;
  readonly #opts = { dialect: 'redis' };
  #isBefore6 = false;
  /** Set by Keyv. Namespaces do not share keys. */
  namespace: string | undefined = undefined;
  /** Read by Keyv 6. `expires` makes Keyv pass an expiry time to `set` instead of a time to live. */
  readonly capabilities = { compatible: true, store: 'keyvStorage', expires: true, methods } as const;

  /**
   * @param kv a client, a node, or a target for `connect()`; `disconnect()` closes only a connection that was opened
   * here
   */
  constructor(kv?: KvOrTarget, options: KeyvKvorumOptions = {}) {
    super();
    checkOptions(options, optionNames);
    ({ kv: this.#kv, close: this.#close } = keysOf(kv));
    this.#prefix = options.prefix ?? 'keyv/';
  }

  /** Only Keyv 4 and 5 read this, before any call. They support `iterator()` only for dialects that they know. */
  get opts(): { dialect: string } {
    this.#isBefore6 = true;
    return this.#opts;
  }

  async get<Value = string>(key: string): Promise<Value | undefined> {
    try {
      const [value] = await this.getMany<Value>([key]);
      return value;
    } catch (error) {
      // Keyv 5 treats an error as a missing key, so it is also emitted.
      if (this.#isBefore6 && this.listenerCount('error') > 0) this.emit('error', error);
      throw error;
    }
  }

  async getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    const rows = await this.#kv.getMany(keys.map((key) => this.#place(key)));
    // Keyv stores text, which it serialized itself.
    return rows.map((row) => row?.text() as Value | undefined);
  }

  async has(key: string): Promise<boolean> {
    return (await this.#kv.get(this.#place(key))) !== undefined;
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  /** @param time the expiry time in milliseconds since 1970; in Keyv 4 and 5, the time to live in milliseconds */
  async set(key: string, value: unknown, time?: number): Promise<boolean> {
    if (typeof value !== 'string') {
      throw invalidArgument(
        'value',
        `Keyv passed a value of type ${typeof value} instead of text; leave serialization turned on in Keyv`,
      );
    }
    await setFor(this.#kv, { key: this.#place(key), value, ms: this.#msLeft(time) });
    return true;
  }

  // Keyv 5's types declare no result, but Keyv passes the result on to its caller.
  setMany(entries: readonly Entry[]): Promise<void>;
  setMany(entries: readonly Entry[]): Promise<boolean[]>;
  async setMany(entries: readonly Entry[]): Promise<boolean[] | void> {
    return writeAll(
      entries,
      ({ key, value, expires, ttl }) => this.set(key, value, expires ?? ttl),
      ({ value }) => value,
    );
  }

  async delete(key: string): Promise<boolean> {
    return (await this.#kv.delete(this.#place(key))).deleted;
  }

  // Keyv 6 expects one result for each key, Keyv 5 a single one.
  deleteMany(keys: readonly string[]): Promise<boolean>;
  deleteMany(keys: readonly string[]): Promise<boolean[]>;
  async deleteMany(keys: readonly string[]): Promise<boolean | boolean[]> {
    const deleted = await writeAll(keys, (key) => this.delete(key));
    return this.#isBefore6 ? deleted.every(Boolean) : deleted;
  }

  /** Deletes all keys of this namespace. */
  async clear(): Promise<void> {
    await this.#kv.deletePrefix(this.#place(''));
  }

  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    const begin = this.#place('');
    for await (const row of this.#kv.list({ prefix: begin })) yield [row.keyText().slice(begin.length), row.text()];
  }

  async disconnect(): Promise<void> {
    await this.#close();
  }

  // Narrows the return type: Node.js's types allow any function here, but Keyv 6's don't.
  override listeners(event: string | symbol): Listener[] {
    return super.listeners(event) as Listener[];
  }

  override rawListeners(event: string | symbol): Listener[] {
    return super.rawListeners(event) as Listener[];
  }

  /** Colons are escaped, so that no namespace is a prefix of another. */
  #place(key: string): string {
    return `${this.#prefix}${(this.namespace ?? '').replace(/[%:]/g, encodeURIComponent)}:${key}`;
  }

  #msLeft(time: number | undefined): number | undefined {
    if (this.#isBefore6) return time === 0 ? undefined : time;
    return time === undefined ? undefined : time - Date.now();
  }
}
