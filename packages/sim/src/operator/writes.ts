/** Writes of new keys to every shard. Each one that was acknowledged must be there in the end. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { NodeCalls } from '../rights/node-calls.js';
import { pick } from '../world/chance.js';

/** The keys with this prefix are in one shard. */
export interface Place {
  readonly keyspace: string;
  readonly prefix: string;
}

export class Writes {
  sent = 0;
  readonly places: Place[] = [];
  readonly acknowledged: { readonly place: Place; readonly key: string }[] = [];
  readonly #calls: NodeCalls;

  constructor(calls: NodeCalls) {
    this.#calls = calls;
  }

  /** Goes on until the calls are stopped. */
  async keepWriting(random: Random, everyMs: number): Promise<never> {
    for (;;) {
      await this.#calls.sleep(everyMs);
      void this.write(pick(random, this.places));
    }
  }

  /** Resolves with the problem, if any. */
  async write(place: Place): Promise<string | undefined> {
    this.sent += 1;
    const key = `${place.prefix}${this.sent}`;
    const bytes = Buffer.from(key);
    const { problem } = await this.#calls.call(`put ${key} in ${place.keyspace}`, ({ node }) =>
      node.keyspace(place.keyspace).put(bytes, bytes),
    );
    if (problem === undefined) this.acknowledged.push({ place, key });
    return problem;
  }

  /** Calls `onLost` for each acknowledged write that a list lacks. Resolves with the problem, if there is no list. */
  async check(place: Place, onLost: (message: string) => void): Promise<string | undefined> {
    const { keyspace, prefix } = place;
    const missing = new Set(this.acknowledged.filter((write) => write.place === place).map(({ key }) => key));
    const { problem } = await this.#calls.call(`list ${prefix} in ${keyspace}`, async ({ node }) => {
      const { pages } = await node.keyspace(keyspace).list({ prefix: Buffer.from(prefix) });
      for await (const page of pages) for (const { value } of page) missing.delete(Buffer.from(value).toString());
    });
    if (problem === undefined) for (const key of missing) onLost(`${key} is missing in ${keyspace}`);
    return problem;
  }
}
