/** Faults that only a run with keyspaces has: a death past the grace time, a lost disk, a corrupt placed replica. */
import { isPlaced } from '@kvorum/server/internal/registry/placement.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { FaultyCluster } from '../faults/cluster-faults.js';
import type { LoggedEvent, Machine } from '../machine/machine.js';
import type { Violate } from '../run-report.js';
import { perform } from '../workload/perform.js';
import { chance, pick, spread } from '../world/chance.js';
import { RECIPES_KEYSPACE } from './keyspace-knobs.js';
import { isInSlots } from './one-slot.js';
import type { ShardObserver } from './shard-observer.js';

/** The only key that is ever corrupted. Nothing else uses it, because any node may forward a read to a corrupt replica. */
export const CORRUPTED_KEY = 'corrupted';
const CORRUPTED_VALUE = 'right value';
const TRY_EVERY_MS = 700;
/** Gossip needs about this long to declare a node dead. */
const DETECTION_MS = [2_000, 9_000] as const;

export class KeyspaceFaults {
  /** The node whose disk was lost. */
  lostNode: number | undefined;
  /** The shard in which a corrupt replica has replaced the state of a voter. No majority may be right any more. */
  spoiledShard: number | undefined;
  #corruptShard: number | undefined;
  #corruptNode: number | undefined;
  #writes = 0;
  readonly #cluster: FaultyCluster;
  readonly #observer: ShardObserver;

  constructor(cluster: FaultyCluster, observer: ShardObserver) {
    this.#cluster = cluster;
    this.#observer = observer;
  }

  start(): void {
    const { knobs, random } = this.#cluster;
    const soon = (strike: () => void): void => this.#cluster.later(0.5 * random.float() * knobs.faultsMs, strike);
    if (knobs.faults.includes('powerCut')) soon(() => this.#die());
    if (knobs.sureFaults.includes('wipe')) soon(() => this.#wipe());
    if (knobs.sureFaults.includes('silentCorruption')) soon(() => this.#corrupt());
  }

  /** A snapshot may have spread the wrong value, so any replica of that shard may be found corrupt. */
  logged({ name, nodeId, shards }: Machine, { event, shard, text }: LoggedEvent, violate: Violate): void {
    if (event === logEvents.sendingSnapshot && shard === this.#corruptShard && nodeId === this.#corruptNode) {
      const to = Number(/"to":(\d+)/.exec(text)?.[1]);
      if (shards?.shard(shard)?.raw.confState().learners.includes(to) === false) this.spoiledShard = shard;
    }
    if (event !== logEvents.replicaCorrupt) return;
    if (shard !== this.#corruptShard) violate('only wrong replicas stop', `${name}: ${text}`);
    else if (isPlaced(shard)) this.#cluster.count('placed replica found corrupt');
  }

  /** After a restart, only the tombstone tells the node that it once had the replica. */
  replicaRemoved(machine: Machine): void {
    const cluster = this.#cluster;
    if (!cluster.knobs.faults.includes('processKill') || !chance(cluster.random, 0.3)) return;
    cluster.later(spread(cluster.random, 1, 300), () => {
      if (!machine.isUp) return;
      cluster.count('restart after a deletion');
      machine.kill();
      cluster.start(machine);
    });
  }

  #die(): void {
    const cluster = this.#cluster;
    const machine = pick(cluster.random, cluster.machines);
    cluster.count('death');
    machine.cutPower();
    cluster.later(cluster.knobs.deadNodeGraceMs + spread(cluster.random, ...DETECTION_MS), () =>
      cluster.start(machine),
    );
  }

  #wipe(): void {
    const cluster = this.#cluster;
    const machine = pick(cluster.random, cluster.machines);
    const { keyspaces, shards } = this.#observer.registry.placement;
    // A keyspace that is missing may be in the log already, with only the two founders that were reachable.
    const areAllThere = keyspaces.size === cluster.knobs.keyspaces + (cluster.knobs.recipePrograms > 0 ? 1 : 0);
    const isSafe = areAllThere && [...shards.keys()].every((id) => this.#mayLoseOne(id));
    if (!isSafe || !cluster.mayLose(machine)) return cluster.later(TRY_EVERY_MS, () => this.#wipe());
    cluster.count('disk with placed replicas lost');
    this.lostNode = machine.nodeId;
    machine.wipe();
    cluster.startLater(machine);
  }

  /** Writes the key until one replica has got it wrong. It does so each time it applies that entry. */
  #corrupt(): void {
    const cluster = this.#cluster;
    if (this.#corruptShard !== undefined) return;
    cluster.later(TRY_EVERY_MS, () => this.#corrupt());
    const rows = [...this.#observer.registry.placement.shards.values()].filter(
      ({ id, slots, keyspace }) =>
        keyspace !== RECIPES_KEYSPACE && isInSlots(CORRUPTED_KEY, slots) && this.#mayLoseOne(id),
    );
    if (rows.length === 0) return;
    const { id, keyspace } = pick(cluster.random, rows);
    const machine = pick(cluster.random, cluster.machines);
    const { node, processor, shards, name } = machine;
    if (node === undefined || shards?.shard(id) === undefined) return;
    this.#writes += 1;
    const value = `${CORRUPTED_VALUE} ${this.#writes}.`;
    for (const other of cluster.machines) other.misreadPlaced = undefined;
    machine.misreadPlaced = (shard, entry, index) => {
      const at = shard === id ? Buffer.from(entry.buffer, entry.byteOffset, entry.length).indexOf(value) : -1;
      if (at === -1) return entry;
      cluster.log(`${name} carries out entry ${index} of shard ${shard} wrongly`);
      this.#corruptShard = shard;
      this.#corruptNode = machine.nodeId;
      const wrong = Uint8Array.from(entry);
      wrong[at] = 0;
      return wrong;
    };
    processor?.input(() => void perform(node.keyspace(keyspace), { kind: 'put', key: CORRUPTED_KEY, value }));
  }

  #mayLoseOne(shard: number): boolean {
    const { voters = [], votersOutgoing = [] } = this.#observer.shards.newest(shard)?.members ?? {};
    return voters.length >= 3 && (votersOutgoing.length === 0 || votersOutgoing.length >= 3);
  }
}
