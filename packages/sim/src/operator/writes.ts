/** Writes of new keys to every shard. Each one that was acknowledged must be there in the end. */
import { slotOf } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Registry } from '@kvorum/server/internal/registry/registry.js';
import { ROOT } from '@kvorum/server/internal/rights/rights.js';
import type { Machine } from '../machine/machine.js';
import type { Answered, AtNode, NodeCalls } from '../rights/node-calls.js';
import { pick } from '../world/chance.js';

/** The keys with this prefix are in one shard. */
export interface ShardPrefix {
  readonly keyspace: string;
  readonly prefix: string;
}

export interface Write {
  readonly place: ShardPrefix;
  readonly key: string;
  readonly answeredMs: number;
}

export class Writes {
  sent = 0;
  /** Stops `keepWriting` for a while. */
  isPaused = false;
  readonly places: ShardPrefix[] = [];
  acknowledged: Write[] = [];
  readonly #calls: NodeCalls;

  constructor(calls: NodeCalls) {
    this.#calls = calls;
  }

  /** Goes on until the calls are stopped. */
  async keepWriting(random: Random, everyMs: number): Promise<never> {
    for (;;) {
      await this.#calls.sleep(everyMs);
      if (!this.isPaused) void this.write(pick(random, this.places));
    }
  }

  /** Resolves with the problem, if any. */
  async write(place: ShardPrefix): Promise<string | undefined> {
    return (await this.#put(place, ({ node }, key) => node.keyspace(place.keyspace).put(key, key))).problem;
  }

  /** If rights are on, the node must know the newest. */
  writeAsUser(place: ShardPrefix, at: Machine): Promise<Answered<unknown>> {
    const put = ({ as, rights }: AtNode, key: Uint8Array) => {
      const { isEnabled, users } = rights.local();
      const caller = isEnabled ? { userId: users.get(ROOT)?.id ?? 0 } : 'anonymous';
      return as(caller, place.keyspace).put(key, key);
    };
    return this.#put(place, put, at);
  }

  /** These writes may be missing in the end. */
  forget(lost: readonly Write[]): void {
    this.acknowledged = this.acknowledged.filter((write) => !lost.includes(write));
  }

  shardOf({ keyspace, prefix }: ShardPrefix, { placement }: Registry): number {
    const slot = slotOf(Buffer.from(prefix));
    const rows = placement.keyspaces.get(keyspace)?.shards.flatMap((id) => placement.shards.get(id) ?? []);
    return rows?.find(({ slots: [first, end] }) => first <= slot && slot < end)?.id ?? DEFAULT_SHARD;
  }

  /** Calls `onLost` for each acknowledged write that a list lacks. Resolves with the problem, if there is no list. */
  async check(place: ShardPrefix, onLost: (message: string, write: Write) => void): Promise<string | undefined> {
    const { keyspace, prefix } = place;
    const missing = new Map(
      this.acknowledged.filter((write) => write.place === place).map((write) => [write.key, write]),
    );
    const { problem } = await this.#calls.call(`list ${prefix} in ${keyspace}`, async ({ node }) => {
      const { pages } = await node.keyspace(keyspace).list({ prefix: Buffer.from(prefix) });
      for await (const page of pages) for (const { value } of page) missing.delete(Buffer.from(value).toString());
    });
    if (problem === undefined)
      for (const write of missing.values()) onLost(`${write.key} is missing in ${keyspace}`, write);
    return problem;
  }

  async #put(place: ShardPrefix, put: (node: AtNode, key: Uint8Array) => Promise<unknown>, at?: Machine) {
    this.sent += 1;
    const key = `${place.prefix}${this.sent}`;
    const told = await this.#calls.call(`put ${key} in ${place.keyspace}`, (node) => put(node, Buffer.from(key)), at);
    if (told.problem === undefined) this.acknowledged.push({ place, key, answeredMs: told.answeredMs });
    return told;
  }
}
