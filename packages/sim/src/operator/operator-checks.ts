/** The checkers that look inside the nodes of a run with an operator. */
import { SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Registry } from '@kvorum/server/internal/registry/registry.js';
import { registryIn } from '@kvorum/server/internal/registry/registry-shard.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import { Majorities, type Reaches } from '../checkers/majorities.js';
import { InsideChecks } from '../inside-checks.js';
import { ShardObserver } from '../keyspaces/shard-observer.js';
import type { Machine } from '../machine/machine.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import type { Tally } from '../world/tally.js';

const ignore = (): void => undefined;

/** What the checkers remember since the start, or since their last pause. */
interface Memory {
  isVoid: boolean;
  readonly inside: InsideChecks;
  readonly observer: ShardObserver;
  readonly majorities: Majorities;
}

export class OperatorChecks {
  /** False while the operator stops a majority on purpose. */
  isMajorityDue = true;
  #memory: Memory;
  readonly #cluster: SimCluster;
  readonly #counts: Tally;
  readonly #violate: Violate;

  constructor(cluster: SimCluster, counts: Tally, violate: Violate) {
    this.#cluster = cluster;
    this.#counts = counts;
    this.#violate = violate;
    this.#memory = this.#newMemory();
  }

  /** In a pause, that of the leader, because the registry itself may have gone back. */
  get registry(): Registry {
    const { isVoid, observer } = this.#memory;
    const state = isVoid ? this.#cluster.leaderOf(SYSTEM_SHARD)?.shards?.shard(SYSTEM_SHARD)?.machine : undefined;
    return state === undefined ? observer.registry : registryIn(state).registry;
  }

  /** Reads the voters anew, because a change of them can begin and end between two looks. */
  get majorities(): Majorities {
    const { majorities } = this.#memory;
    for (const { shards } of this.#cluster.machines)
      for (const { shard, raw, machine: state } of shards?.all ?? [])
        majorities.applied(shard, state?.appliedIndex ?? 0, raw.confState());
    return majorities;
  }

  get isPaused(): boolean {
    return this.#memory.isVoid;
  }

  /** For a disk that is put back. */
  pause(): void {
    this.#memory.isVoid = true;
  }

  /** Ends a pause, if there is one. The checkers begin anew. */
  resume(): void {
    if (!this.#memory.isVoid) return;
    const { registry } = this;
    this.#memory = this.#newMemory();
    this.#memory.observer.registry = registry;
    for (const machine of this.#cluster.machines)
      for (const replica of machine.shards?.all ?? []) this.onReplica(machine, replica, true);
    this.look();
  }

  leads(machine: Machine, shard: number, term: number): void {
    this.#memory.inside.leads(machine, shard, term);
  }

  onReplica(machine: Machine, replica: Replica, isAdded: boolean): void {
    this.#memory.observer[isAdded ? 'added' : 'removed'](machine, replica);
  }

  look(): void {
    const { isVoid, inside, observer } = this.#memory;
    const { machines } = this.#cluster;
    for (const machine of machines) inside.look(machine);
    observer.look();
    const lost = this.lostMajority(machines.filter(({ shards }) => shards).map(({ nodeId }) => nodeId));
    if (lost !== undefined && this.isMajorityDue && !isVoid) this.#violate('majorities', lost);
  }

  /** Undefined if these nodes are a majority of every shard that is not sealed. */
  lostMajority(nodes: readonly number[], reaches?: Reaches): string | undefined {
    const { observer } = this.#memory;
    return this.majorities.lost(nodes, (shard) => observer.shards.newest(shard)?.isSealed === true, reaches);
  }

  #newMemory(): Memory {
    const violate: Violate = (checker, message) => {
      if (!memory.isVoid) this.#violate(checker, message);
    };
    const observer = new ShardObserver({ counts: this.#counts, violate, onRegistry: ignore, onSealed: ignore });
    const memory = { isVoid: false, inside: new InsideChecks(violate), observer, majorities: new Majorities() };
    return memory;
  }
}
