/**
 * Messages of single shards that arrive late, which whole links cannot show. A node hears nothing of one shard for a
 * while, so that its registry or one replica is behind. And copies of old messages arrive when the node has deleted its
 * replica, when it has a new one, or minutes later.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import { isPlaced, type Placement, SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { FaultyCluster } from '../faults/cluster-faults.js';
import type { Machine } from '../machine/machine.js';
import { chance, exponential, pick, spread } from '../world/chance.js';

/** Share of the messages that arrive again. Votes and "no replica" are rare, and most dangerous when they are old. */
const COPIED_SHARE = { usual: 0.02, rare: 0.5 } as const;
const USUAL = /^Msg(App|Heartbeat|ReadIndex)/;
const LATE_MS = [200, 120_000] as const;
const DEAF_MS = [300, 6_000] as const;
const AMBUSH_SHARE = 0.3;

export class LateMessages {
  /** By machine and shard. */
  readonly #copies = new Map<string, Set<() => void>>();
  readonly #deafUntilMs = new Map<string, number>();
  #faultsUntilMs = 0;
  #isStopped = false;
  readonly #cluster: FaultyCluster;

  constructor(cluster: FaultyCluster) {
    this.#cluster = cluster;
  }

  /** Makes nodes deaf for one shard, until the phase with faults is over. */
  start(): void {
    const { queue, knobs } = this.#cluster;
    this.#faultsUntilMs = queue.nowMs + knobs.faultsMs;
    this.#deafenAtRandom();
  }

  /** Nodes hear all shards again, before the time of the faults is over. */
  heal(): void {
    this.#faultsUntilMs = 0;
    this.#deafUntilMs.clear();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** The node of the machine has started. */
  attach({ name, shards, processor }: Machine): void {
    if (shards === undefined || processor === undefined) return;
    const { queue, random } = this.#cluster;
    const { inbox } = shards;
    const onMessage = inbox.onMessage.bind(inbox);
    inbox.onMessage = (from, shard, message) => {
      const key = `${name} ${shard}`;
      const share = USUAL.test(message.type) ? COPIED_SHARE.usual : COPIED_SHARE.rare;
      if (isPlaced(shard) && chance(random, share)) {
        const copy = copyOf(message);
        const waiting = this.#copies.get(key) ?? new Set();
        const deliver = (): void => {
          if (!waiting.delete(deliver) || this.#isStopped || processor.isDead) return;
          this.#cluster.count('late message');
          this.#cluster.log(`late ${copy.type} of shard ${shard} from node ${from} to ${name}`);
          processor.input(() => onMessage(from, shard, copy));
        };
        this.#copies.set(key, waiting.add(deliver));
        queue.after(spread(random, ...LATE_MS), deliver);
      }
      if (queue.nowMs >= (this.#deafUntilMs.get(key) ?? 0)) onMessage(from, shard, message);
    };
  }

  /** The machine has a new replica of the shard, or has deleted one. */
  replicaChanged({ name }: Machine, shard: number): void {
    const { queue, random } = this.#cluster;
    for (const deliver of this.#copies.get(`${name} ${shard}`) ?? [])
      if (chance(random, 0.5)) queue.after(exponential(random, 300), deliver);
  }

  /** A move or a drop may have begun. Now and then, nodes that it concerns are the last to hear of it. */
  placementChanged(before: Placement, after: Placement): void {
    const { random, machines } = this.#cluster;
    const machinesOf = (ids: readonly number[]): Machine[] => machines.filter(({ nodeId }) => ids.includes(nodeId));
    for (const { id, keyspace, holders } of after.shards.values()) {
      const old = machinesOf(before.shards.get(id)?.holders ?? []);
      const added = machinesOf(holders).filter((machine) => !old.includes(machine));
      const isDropped = before.keyspaces.get(keyspace)?.state !== after.keyspaces.get(keyspace)?.state;
      if (old.length === 0 || (added.length === 0 && !isDropped) || !chance(random, AMBUSH_SHARE)) continue;
      this.deafen(pick(random, isDropped ? old : added), SYSTEM_SHARD);
      if (!isDropped) this.deafen(pick(random, old), id);
    }
  }

  #deafenAtRandom(): void {
    const { queue, random, machines, knobs } = this.#cluster;
    queue.after(exponential(random, 4 * knobs.faultEveryMs), () => {
      if (queue.nowMs >= this.#faultsUntilMs) return;
      const machine = pick(random, machines);
      const placed = [...(machine.shards?.all ?? [])].map(({ shard }) => shard).filter(isPlaced);
      this.deafen(machine, placed.length > 0 && chance(random, 0.5) ? pick(random, placed) : SYSTEM_SHARD);
      this.#deafenAtRandom();
    });
  }

  deafen({ name }: Machine, shard: number): void {
    const cluster = this.#cluster;
    const { nowMs } = cluster.queue;
    if (nowMs >= this.#faultsUntilMs) return;
    const forMs = Math.round(spread(cluster.random, ...DEAF_MS));
    cluster.count('shard unheard');
    cluster.log(`${name} hears nothing of shard ${shard} for ${forMs}`);
    this.#deafUntilMs.set(`${name} ${shard}`, nowMs + forMs);
  }
}

/** The bytes of entries belong to the transport. */
function copyOf(message: Message): Message {
  return { ...message, entries: message.entries.map((entry) => ({ ...entry, data: Uint8Array.from(entry.data) })) };
}
