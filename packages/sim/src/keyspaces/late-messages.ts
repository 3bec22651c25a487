/**
 * Messages of single shards that arrive late, which whole links cannot show. A node hears nothing of one shard for a
 * while, so that its registry or one replica is behind. And copies of old messages arrive when the node has deleted its
 * replica, when it has a new one, or minutes later.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import { isPlaced } from '@kvorum/server/internal/membership/placement/placement.js';
import { SYSTEM_SHARD } from '@kvorum/server/internal/node/status.js';
import type { FaultyCluster } from '../faults/cluster-faults.js';
import type { Machine } from '../machine/machine.js';
import { chance, exponential, pick, spread } from '../world/chance.js';

/** Share of the messages that arrive again. Votes and "no replica" are rare, and most dangerous when they are old. */
const COPIED_SHARE = { usual: 0.02, rare: 0.5 } as const;
const USUAL = /^Msg(App|Heartbeat|ReadIndex)/;
const LATE_MS = [200, 120_000] as const;
const DEAF_MS = [300, 6_000] as const;

export class LateMessages {
  /** By machine and shard. */
  readonly #copies = new Map<string, Set<() => void>>();
  readonly #deafUntilMs = new Map<string, number>();
  #isStopped = false;
  readonly #cluster: FaultyCluster;

  constructor(cluster: FaultyCluster) {
    this.#cluster = cluster;
  }

  /** Makes nodes deaf for one shard, until the phase with faults is over. */
  start(): void {
    const { queue, knobs } = this.#cluster;
    this.#deafenUntil(queue.nowMs + knobs.faultsMs);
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

  #deafenUntil(endMs: number): void {
    const cluster = this.#cluster;
    const { queue, random, machines, knobs } = cluster;
    queue.after(exponential(random, 2 * knobs.faultEveryMs), () => {
      if (queue.nowMs >= endMs) return;
      const { name, shards } = pick(random, machines);
      const placed = [...(shards?.all ?? [])].map(({ shard }) => shard).filter(isPlaced);
      const shard = placed.length > 0 && chance(random, 0.5) ? pick(random, placed) : SYSTEM_SHARD;
      const forMs = Math.round(spread(random, ...DEAF_MS));
      cluster.count('shard unheard');
      cluster.log(`${name} hears nothing of shard ${shard} for ${forMs}`);
      this.#deafUntilMs.set(`${name} ${shard}`, queue.nowMs + forMs);
      this.#deafenUntil(endMs);
    });
  }
}

/** The bytes of entries belong to the transport. */
function copyOf(message: Message): Message {
  return { ...message, entries: message.entries.map((entry) => ({ ...entry, data: Uint8Array.from(entry.data) })) };
}
