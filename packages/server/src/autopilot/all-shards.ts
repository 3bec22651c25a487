/** What the shards that every node has know about their members, for decisions that need more than one shard. */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { Replica } from '../shard/replica.js';
import { isJoint, membersOf } from '../shard/configuration/membership.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { passBarrier } from '../shard/shard-requests.js';
import { isPlaced, SYSTEM_SHARD } from '../registry/placement.js';

/** The node's open shards, and how to query them. */
export type Shards = Pick<ShardLoop, 'all' | 'shard' | 'requests' | 'isStopping' | 'onAdded' | 'onRemoved'>;

export class AllShards {
  readonly #loop: Shards;
  readonly #timeoutMs: number;

  constructor(loop: Shards, options: { readonly timeoutMs: number }) {
    this.#loop = loop;
    this.#timeoutMs = options.timeoutMs;
  }

  /** Without placed replicas. */
  get replicas(): readonly Replica[] {
    return [...this.#loop.all].filter(({ shard }) => !isPlaced(shard));
  }

  get leadsSystem(): boolean {
    return this.#system()?.isLeader === true;
  }

  /** Calls `listener` whenever this node becomes leader of the system shard. Returns a function that unsubscribes. */
  onLeadingSystem(listener: () => void): () => void {
    let didLead = false;
    const end = this.#system()?.state.onChange(() => {
      const begins = this.leadsSystem && !didLead;
      didLead = this.leadsSystem;
      if (begins) listener();
    });
    return () => end?.();
  }

  /** As applied on this node. */
  confStates(): readonly ConfState[] {
    return this.replicas.map((replica) => replica.raw.confState());
  }

  /**
   * Voters of the system shard, which `shard` should prefer. None for the system shard itself, and none while they
   * change, so that nobody follows a moving target.
   */
  preferredBy(shard: number): readonly number[] {
    const confState = this.#system()?.raw.confState();
    return shard === SYSTEM_SHARD || confState === undefined || isJoint(confState) ? [] : confState.voters;
  }

  /**
   * Whether a shard led by this node has found the node's replica corrupt. That node is about to stop, in every shard.
   */
  isAccused(nodeId: number): boolean {
    return this.replicas.some((replica) => replica.comparison.isAccused(nodeId));
  }

  /** Members of other shards, which the system shard must keep. Undefined if that cannot be determined now. */
  async heldBy(shard: number): Promise<readonly number[] | undefined> {
    if (shard !== SYSTEM_SHARD) return [];
    if (!(await this.haveCaughtUp())) return undefined;
    const others = this.replicas.filter((other) => other.shard !== shard);
    return others.flatMap(({ raw }) => membersOf(raw.confState()));
  }

  /** Resolves with true when this node has applied every membership change made before the call. */
  async haveCaughtUp(): Promise<boolean> {
    const barriers = this.replicas.map(({ shard }) => passBarrier(this.#loop.requests(shard), this.#timeoutMs));
    return (await Promise.all(barriers)).every(Boolean);
  }

  #system(): Replica | undefined {
    return this.#loop.shard(SYSTEM_SHARD);
  }
}
