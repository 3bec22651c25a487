/** Read-modify-write without losing concurrent writes. */
import { type Bytes, toText } from '../base/bytes.js';
import type { ClientClock } from '../base/deps.js';
import { ClientError } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import type { History } from '../servers/history.js';
import { checkUpdateOptions, type ReadOptions, type SetOptions, type UpdateOptions } from './call-options.js';
import type { SetResult } from './key-calls.js';
import { Turns } from './turns.js';

/** The revision of the write, and the value that was written. */
export type UpdateResult<Value> = SetResult & { readonly value: Value };

export interface UpdateDeps {
  get(key: Bytes, options: ReadOptions): Promise<KeyValue | undefined>;
  set(key: Bytes, value: Bytes, options: SetOptions): Promise<SetResult>;
}

/** How often to retry after concurrent writes. */
const ATTEMPTS_MAX = 1_000;

/** All updates of a client. */
export class Updates {
  readonly #client: UpdateDeps;
  /** Updates of the same key by this client run one after the other. */
  readonly #turns: Turns;
  readonly #history: () => History;

  constructor(client: UpdateDeps, clock: ClientClock, history: () => History) {
    this.#history = history;
    this.#client = client;
    this.#turns = new Turns(clock);
  }

  /** Reads the value, calls `change`, and writes the result. Starts over if the key was written in between. */
  async run<Value>(
    key: Bytes,
    change: (old: KeyValue | undefined) => Value | Promise<Value>,
    encode: (value: Value) => Bytes,
    options: UpdateOptions,
  ): Promise<UpdateResult<Value>> {
    checkUpdateOptions(options);
    const name = key instanceof Uint8Array ? toText(key) : String(key);
    return this.#turns.take(name, () => this.#update(key, change, encode, options), options.signal);
  }

  async #update<Value>(
    key: Bytes,
    change: (old: KeyValue | undefined) => Value | Promise<Value>,
    encode: (value: Value) => Bytes,
    { ttl, lease, ...call }: UpdateOptions,
  ): Promise<UpdateResult<Value>> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const found = await this.#client.get(key, call);
      const history = this.#history();
      const value = await change(found);
      // In another history, the same revision may belong to another value.
      if (history !== this.#history()) continue;
      const condition = found === undefined ? { ifAbsent: true } : { ifModRevision: found.modRevision };
      const isKept = found !== undefined && ttl === undefined && lease === undefined;
      const lifetime = isKept
        ? { ttl: 'keep' }
        : { ttl: found === undefined && ttl === 'keep' ? undefined : ttl, lease };
      try {
        const result = await this.#client.set(key, encode(value), { ...call, ...condition, ...lifetime });
        return { ...result, value };
      } catch (error) {
        if (!(error instanceof ClientError) || error.code !== 'CONDITION_FAILED') throw error;
      }
    }
    throw new ClientError(
      'CONDITION_FAILED',
      `other clients changed the key during each of ${ATTEMPTS_MAX} attempts; nothing was written`,
    );
  }
}
