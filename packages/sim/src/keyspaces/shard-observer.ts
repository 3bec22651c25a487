/**
 * Follows the registry and all placed shards, entry by entry, at the replica that applies it first. The rest of the run
 * learns here what is true, whatever single nodes believe.
 */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import {
  isEnded,
  isPlaced,
  isReplaced,
  type Placement,
  SYSTEM_SHARD,
} from '@kvorum/server/internal/registry/placement.js';
import { EMPTY_REGISTRY, type Registry } from '@kvorum/server/internal/registry/registry.js';
import { registryIn } from '@kvorum/server/internal/registry/registry-shard.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import { PlacedShards } from '../checkers/placed-shards.js';
import type { Machine } from '../machine/machine.js';
import type { Violate } from '../run-report.js';
import type { Tally } from '../world/tally.js';

export interface ShardObserverDeps {
  readonly counts: Tally;
  readonly violate: Violate;
  /** These are called in the turn of a node, which they must not disturb. */
  readonly onRegistry: (before: Placement, after: Placement) => void;
  readonly onApplied?: (shard: number, state: StateMachine) => void;
  readonly onSealed: (shard: number, state: StateMachine) => void;
}

export class ShardObserver {
  registry: Registry = EMPTY_REGISTRY;
  readonly shards: PlacedShards;
  /** By shard and node, the last replica that ran. */
  readonly #replicas = new Map<number, Map<number, Replica>>();
  readonly #deleted = new Set<string>();
  readonly #deps: ShardObserverDeps;

  constructor(deps: ShardObserverDeps) {
    this.#deps = deps;
    this.shards = new PlacedShards(deps.violate);
  }

  added({ processor, nodeId }: Machine, replica: Replica): void {
    const { shard } = replica;
    const applied = replica.applied.bind(replica);
    replica.applied = (...entry) => {
      applied(...entry);
      const { machine: state } = replica;
      if (state === undefined || processor?.isDead !== false) return;
      if (shard === SYSTEM_SHARD) this.#readRegistry(state);
      else if (isPlaced(shard)) this.#applied(replica, state);
    };
    if (!isPlaced(shard)) return;
    this.#look(shard);
    this.#replicas.getOrInsert(shard, new Map()).set(nodeId, replica);
    this.#look(shard);
    if (this.#deleted.delete(`${shard} ${nodeId}`)) this.#deps.counts.add('replicas that returned');
  }

  removed({ nodeId }: Machine, { shard }: Replica): void {
    const { placement } = this.registry;
    if (isEnded(placement, shard) || placement.shards.get(shard)?.isStopped === true) return;
    this.#look(shard);
    this.shards.deleted(shard, nodeId);
    this.#deleted.add(`${shard} ${nodeId}`);
    this.#deps.counts.add('replicas deleted');
  }

  look(): void {
    for (const [shard, row] of this.registry.placement.shards) {
      this.#look(shard);
      // A parent keeps the members of its seal.
      if (!isReplaced(row)) this.shards.retired(shard, this.registry.removed);
    }
  }

  #look(shard: number): void {
    for (const [node, replica] of this.#replicas.get(shard) ?? []) this.shards.look(logOf(node, replica));
  }

  #readRegistry(state: StateMachine): void {
    if (state.currentRevision <= this.registry.revision) return;
    const { placement: before, removed } = this.registry;
    this.registry = registryIn(state).registry;
    this.#deps.counts.add('nodes retired beside keyspaces', this.registry.removed.size - removed.size);
    this.look();
    this.#deps.onRegistry(before, this.registry.placement);
  }

  #applied({ shard, raw, confHistory }: Replica, state: StateMachine): void {
    const { appliedIndex: index, currentRevision: revision, isSealed } = state;
    const before = this.shards.newest(shard);
    if (before !== undefined && index <= before.index) return;
    const members = before === undefined || confHistory.lastIndex > before.index ? raw.confState() : before.members;
    if (members !== before?.members) this.#look(shard);
    this.shards.applied(shard, { index, revision, members, isSealed });
    this.#deps.onApplied?.(shard, state);
    if (!isSealed || before?.isSealed === true) return;
    if (state.children !== undefined) this.#countSplit(shard);
    this.#deps.onSealed(shard, state);
  }

  #countSplit(shard: number): void {
    const { isOversized, split } = this.registry.placement.shards.get(shard) ?? {};
    this.#deps.counts.add(isOversized === true ? 'splits by size' : 'splits by command');
    if (split === undefined) this.#deps.counts.add('splits sealed after their cancellation');
  }
}

/** Once a snapshot is accepted, the core counts it as stable, though a crash may still lose it. */
function logOf(node: number, { shard, raw, log }: Replica) {
  const { commit, firstIndex, lastIndex, stableIndex } = raw.basicStatus();
  return { node, shard, commit, lastIndex, stableIndex: firstIndex === log.firstIndex() ? stableIndex : 0 };
}
