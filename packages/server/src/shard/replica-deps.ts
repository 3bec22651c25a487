/** What a replica gets from its node, and its limits. Types only. */
import type { StateMachineOptions } from '@kvorum/core/kv/state-machine.js';
import type { Clock, Log } from '../env/env.js';
import type { Failpoints } from '../env/failpoints.js';
import type { ShardMetrics, StoreMetrics } from '../env/node-metrics.js';
import type { FlushMutex } from '../storage/stores/flush-mutex.js';
import type { FlushPolicy } from '../storage/stores/flush-policy.js';
import type { ShardStore } from '../storage/stores/shard-stores.js';
import type { Transport } from '../transport/transport.js';
import type { NodeLog } from './log/node-log.js';
import type { LeaderLeaseOptions } from './reads/leader-lease.js';
import type { Replica } from './replica.js';
import type { ShardLoop } from './shard-loop.js';
import type { SnapshotSlots } from './snapshots/snapshot-slots.js';
import type { ComparisonCadence } from './state-comparison/state-comparison.js';

export interface ReplicaDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: () => number;
  readonly loop: Pick<ShardLoop, 'schedule' | 'turnEnd' | 'roleChanged'>;
  readonly nodeLog: NodeLog;
  readonly store: ShardStore;
  /** Shared by all shards of the node. */
  readonly gate: FlushMutex;
  /** Undefined while the node has none. */
  readonly transport: () => Transport | undefined;
  readonly metrics: ShardMetrics;
  readonly storeMetrics: StoreMetrics;
  /** Whether puts are refused because of this disk, or those of other voters. Called while this replica leads. */
  readonly refusesPuts?: (() => boolean) | undefined;
  /** While puts are refused: whether this node and enough voters have room for the workers of queues. */
  readonly hasReserve?: (() => boolean) | undefined;
  /** Whether a guard ends transfers before they fill the disk. Without one, a backup keeps to its time limit. */
  readonly isDiskGuarded?: boolean | undefined;
  /** Whether the next writes could make this disk full. The log then keeps less for followers. */
  readonly isDiskAlmostFull?: (() => boolean) | undefined;
  /** Of another node, by its own report. Default: no disk hangs. */
  readonly hasHungDisk?: ((nodeId: number) => boolean) | undefined;
  /** The voters that a leader should prefer as its successor. Default: none. */
  readonly nearSuccessors?: ((voters: readonly number[]) => readonly number[]) | undefined;
  /** Whether a repair of this replica would take the majority from a shard now. Without it, all damage stops it. */
  readonly isRepairHarmful?: ((replica: Pick<Replica, 'shard' | 'raw'>) => boolean) | undefined;
  /** Only for a placed shard. */
  readonly snapshotSlots?: SnapshotSlots | undefined;
  /** The feature level that the shard must not exceed. Default: none. */
  readonly featureLevelCap?: (() => number) | undefined;
  /** Stops the node. */
  readonly fail: (error: unknown) => void;
  readonly failpoints?: Failpoints | undefined;
}

/** Limits of one replica; sizes in bytes. */
export interface ReplicaOptions {
  readonly shard: number;
  readonly nodeId: number;
  /** Whether the shard can have leases, or keys with a time to live. */
  readonly hasDeadlines: boolean;
  /** Whether damage to its store stops only this replica, not the node. */
  readonly survivesDamage?: boolean | undefined;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  readonly queueBytesMax: number;
  readonly queueCommandsMax: number;
  /** Above this size, log entries are removed even if a follower needs them. */
  readonly logCapBytes: number;
  readonly machine: StateMachineOptions;
  /** Default: the flusher's own. */
  readonly flushPolicy?: FlushPolicy | undefined;
  /** Whether it is a node of the cluster, even if not a member of this shard. */
  readonly isKnownNode: (nodeId: number) => boolean;
  readonly comparison: ComparisonCadence;
  /** Ticks without activity after which a leader sends fewer heartbeats. */
  readonly quietAfterTicks: number;
  /** The newest feature level that this node supports. */
  readonly featureLevelMax: number;
  /** Undefined: no leader leases, and no promises for those of others. */
  readonly leaderLease?: LeaderLeaseOptions | undefined;
}
