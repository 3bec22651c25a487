/** What tests and the simulator can replace. */
import type { Env } from '../env/env.js';
import type { ProcessProbe } from '../env/process-probe.js';
import type { NodeRunner } from '../membership/node-runner.js';
import type { RightsStore } from '../rights/rights-store.js';
import type { GateLimits } from '../service/gate/admission.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import type { SavePace } from '../shard/state/index-saver.js';
import type { CheckPace } from '../shard/state/store-checker.js';
import type { ComparisonCadence } from '../shard/state-comparison/state-comparison.js';
import type { FlushPolicy } from '../storage/stores/flush-policy.js';
import type { StoreKind } from '../storage/revision-store.js';
import type { RewriteOptions } from '../storage/stores/store-rewriter.js';
import type { WalTestSwitches } from '../storage/wal/wal.js';

/** Members of all shards of a new cluster, among the configured nodes; the same on all nodes. */
export interface FirstMembers {
  readonly voters: readonly number[];
  readonly learners?: readonly number[] | undefined;
}

/** For tests and the simulator: another machine, or faults on purpose. */
export interface StartDeps {
  readonly env?: Env | undefined;
  /** How stores are kept when `storage` is `disk`. Default: LMDB. */
  readonly storeKind?: StoreKind | undefined;
  /** When flushes are due. Default: the store's own policy. */
  readonly flushPolicy?: FlushPolicy | undefined;
  /** Where process metrics come from. Default: this process. */
  readonly probe?: ProcessProbe | undefined;
  /** Members of the shards of a new cluster; the same on all nodes. Default: all configured nodes vote. */
  readonly firstMembers?: FirstMembers | undefined;
  /** How long `bootstrap` listens for members of a running cluster. Default: the constant in `join-cluster.ts`. */
  readonly bootstrapCheckMs?: number | undefined;
  /** When a store is rewritten to free disk space. Default: the constants in `store-rewriter.ts`. */
  readonly rewrite?: RewriteOptions | undefined;
  /** The steps of the background check of the stores. Default: the constants in `store-checker.ts`. */
  readonly checkPace?: CheckPace | undefined;
  /** When key indexes are saved. Default: the constants in `index-saver.ts`. */
  readonly savePace?: SavePace | undefined;
  /** How many operations may run at once. Default: the constants in `admission.ts`. */
  readonly gateLimits?: GateLimits | undefined;
  /** The smallest window of a connection to a peer. Default: that in `transport-options.ts`. */
  readonly windowBytesMin?: number | undefined;
  /** Called with the open shards, which it must not change, and the store of users and rights. */
  readonly inspect?: ((loop: ShardLoop, rights: RightsStore) => void) | undefined;
  /** Deliberate faults of the log. @internal */
  readonly testing?: WalTestSwitches | undefined;
  /** Starts and stops node processes. Default: not available. */
  readonly runner?: NodeRunner | undefined;
  /** How often replicas compare their states. Default: the constants in `state-comparison.ts`. */
  readonly comparison?: ComparisonCadence | undefined;
  /**
   * Ticks without writes after which a leader sends fewer heartbeats. Default: the constant in `idle-heartbeats.ts`.
   */
  readonly quietAfterTicks?: number | undefined;
  /**
   * The newest peer protocol of this node, to simulate an older version; it also limits the feature level. Default: the
   * newest there is.
   */
  readonly protocolMax?: number | undefined;
  /** Replaces the content of an entry before it is applied, to corrupt a replica silently. */
  readonly misread?: ((shard: number, entry: Uint8Array, index: number) => Uint8Array) | undefined;
}
