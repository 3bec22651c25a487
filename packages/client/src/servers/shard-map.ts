/**
 * Where the shards of a sharded keyspace are, as GetShards describes them. It is only a hint: any server answers any
 * call, so an outdated map costs one more hop.
 */
import { hasTag, slotCount, slotOf, slotOfRange } from '@kvorum/protocol';
import type { Shard as WireShard } from '@kvorum/protocol/kvorum/v1/servers.js';
import type { Endpoint } from './endpoint.js';
import { type Failure, isOfServer, isTooStale } from './failure.js';

/** How long a shard's calls prefer other servers to one that could not serve it. */
const AVOID_MS = 1_000;

/** The stored keys of a list or a watch. */
export type KeyChoice = { readonly [Name in 'key' | 'prefix' | 'start' | 'end']?: Uint8Array };

/**
 * The shards of one history. After a split, new calls go to the children. Earlier calls stay with the parent's object,
 * whose session works in both children.
 */
export class ShardMap {
  all: readonly Shard[] = [];
  readonly #indexOfSlot = new Uint8Array(slotCount);

  constructor(shards: readonly WireShard[]) {
    this.#take(shards.map((shard) => new Shard(shard)));
  }

  ofSlot(slot: number): Shard | undefined {
    return this.all[this.#indexOfSlot[slot] ?? 0];
  }

  /** Undefined if the keys can have several slots. */
  ofKeys({ key, prefix, start, end }: KeyChoice): Shard | undefined {
    const named = key ?? (prefix !== undefined && hasTag(prefix) ? prefix : undefined);
    const slot = named === undefined ? start && slotOfRange(start, end) : slotOf(named);
    return slot === undefined ? undefined : this.ofSlot(slot);
  }

  update(shards: readonly WireShard[], endpoints: readonly Endpoint[]): void {
    const byId = new Map(endpoints.map((endpoint) => [endpoint.info?.id, endpoint]));
    // A server that is behind still has the parent of known shards. Its lower id keeps them from taking its leader.
    const children = shards.filter((shard) => this.ofSlot(shard.firstSlot)?.isWiderThan(shard));
    if (children.length > 0) {
      const parents = new Set(children.map(({ firstSlot }) => this.ofSlot(firstSlot)));
      this.#take([...this.all.filter((shard) => !parents.has(shard)), ...children.map((child) => new Shard(child))]);
    }
    for (const shard of shards) this.ofSlot(shard.firstSlot)?.update(shard, byId);
  }

  #take(all: readonly Shard[]): void {
    this.all = all;
    for (const [at, { slots }] of all.entries()) this.#indexOfSlot.fill(at, slots.firstSlot, slots.endSlot);
  }
}

export class Shard {
  readonly slots: Pick<WireShard, 'firstSlot' | 'endSlot'>;
  leader: Endpoint | undefined = undefined;
  /** The servers that answer without forwarding. */
  replicas: readonly Endpoint[] = [];
  #known: WireShard;
  readonly #avoidUntilMs = new WeakMap<object, number>();

  constructor(known: WireShard) {
    this.#known = known;
    this.slots = { firstSlot: known.firstSlot, endSlot: known.endSlot };
  }

  isWiderThan({ firstSlot, endSlot }: WireShard): boolean {
    return this.slots.endSlot - this.slots.firstSlot > endSlot - firstSlot;
  }

  get hasLeader(): boolean {
    return this.#known.leader !== '';
  }

  /** Some key of this shard, which names it in the calls for sessions. The keys of two bytes cover all slots. */
  someKey(): Uint8Array {
    const { firstSlot, endSlot } = this.slots;
    const key = new Uint8Array(2);
    for (let number = 0; number <= 0xffff; number += 1) {
      [key[0], key[1]] = [number >> 8, number & 0xff];
      const slot = slotOf(key);
      if (slot >= firstSlot && slot < endSlot) break;
    }
    return key;
  }

  /** Ignores the answer of a server that is behind. A recovered shard has a higher id, and its own terms. */
  update(answer: WireShard, byId: ReadonlyMap<string | undefined, Endpoint>): void {
    const known = this.#known;
    const lead = answer.id - known.id || answer.term - known.term;
    if (lead > 0 || (lead === 0 && (answer.leader !== '' || !this.hasLeader))) this.#known = answer;
    this.leader = byId.get(this.#known.leader);
    this.replicas = this.#known.replicas.flatMap((id) => byId.get(id) ?? []);
  }

  /** Records a failed call. A server that says it cannot serve this shard may well serve the others. */
  failed(endpoint: Endpoint, failure: Failure, nowMs: number): void {
    if (!failure.isAnswer || !isOfServer(failure) || isTooStale(failure)) return;
    this.#avoidUntilMs.set(endpoint, nowMs + AVOID_MS);
    this.leader = this.replicas.find(({ address }) => address === failure.error.details.leader) ?? this.leader;
  }

  /** Until when other servers are preferred for this shard. A silent server is avoided for all shards. */
  avoidUntilMs(server: Pick<Endpoint, 'isAnswering' | 'avoidUntilMs'>): number {
    return server.isAnswering === true ? (this.#avoidUntilMs.get(server) ?? 0) : server.avoidUntilMs;
  }

  /** Whether some replica is a better choice than any server that forwards. */
  hasGoodReplica(nowMs: number): boolean {
    return this.replicas.some(
      (replica) =>
        replica.isAnswering === true &&
        replica.isOfOurCluster !== false &&
        replica.info?.isConnected === true &&
        nowMs >= this.avoidUntilMs(replica),
    );
  }
}
