/**
 * The registry on top of the system shard. Every change is a loop: do a linearizable read, put the one row that is
 * missing or differs if it has not changed since, and repeat until nothing is left. So a lost response, another node
 * with the same task, or a new leader only cost one more round.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Clock, Log } from '../env/env.js';
import type { FailureReason } from '../shard/outcome.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import type { KeyspaceRow, ShardRow } from './placement.js';
import { type AdmissionRequest, admissionStep } from './admission.js';
import type { BuiltRegistry } from './build-registry.js';
import {
  type WantedClusterChange,
  clusterStep,
  createStep,
  nodeStep,
  placementStep,
  retireStep,
  type Step,
  type WantedNodeChange,
  type WantedPlacementChange,
} from './changes.js';
import { shardWrite } from './placement-rows.js';
import { type ClusterRow, EMPTY_REGISTRY, type NodeRow, type Registry, type RemovedRow } from './registry.js';
import { RegistryError } from './registry-error.js';
import { RegistryShard } from './registry-shard.js';

export interface RegistryStoreDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** The system shard on this node. */
  readonly shard: ShardAccess;
  /** Those of the backup that this node was restored from. Readers see them also before the registry exists. */
  readonly restoredKeyspaces?: readonly KeyspaceRow[];
}

export interface RegistryStoreOptions {
  /** Time limit of a read or a whole change. */
  readonly timeoutMs: number;
}

/** Failures of a put after which another read shows the result. */
export const uncertainFailures: ReadonlySet<FailureReason> = new Set([
  'superseded',
  'timeout',
  'disconnected',
  'snapshotInstalled',
]);

/** One per node, leader or not. Failures are {@link RegistryError}s. Repeating a change is safe. */
export class RegistryStore {
  readonly #deps: RegistryStoreDeps;
  readonly #options: RegistryStoreOptions;
  readonly #rows: RegistryShard;
  #lastStored: Registry = EMPTY_REGISTRY;
  #lastRead: Registry;
  /** Unreadable rows that were logged, as `key@modRevision`. */
  readonly #reported = new Set<string>();
  /** Settles after the last change of the placement; never rejects. */
  #placementChanges: Promise<unknown> = Promise.resolve();

  constructor(deps: RegistryStoreDeps, options: RegistryStoreOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#rows = new RegistryShard(deps.shard);
    this.#lastRead = this.#forReaders(EMPTY_REGISTRY);
  }

  /** Linearizable: includes every change acknowledged before the call. Otherwise like {@link RegistryStore.local}. */
  async read(isLinearizable: boolean): Promise<Registry> {
    if (isLinearizable) await this.#lookAfterBarrier(this.#options.timeoutMs);
    return this.local();
  }

  /** As last applied and readable on this node. Returns the same object until something changes. */
  local(): Registry {
    const built = this.#rows.look();
    if (typeof built !== 'string') this.#took(built);
    return this.#lastRead;
  }

  /**
   * Calls `listener` after the local registry changed, outside of the shard's turn. Returns a function that
   * unsubscribes.
   */
  onChange(listener: (registry: Registry) => void): () => void {
    let reported = this.#lastRead;
    let isDue = false;
    let isOver = false;
    const notify = (): void => {
      isDue = false;
      const now = this.local();
      if (isOver || now === reported) return;
      reported = now;
      listener(now);
    };
    const end = this.#rows.onChange(() => {
      if (!isDue) this.#deps.clock.defer(notify);
      isDue = true;
    });
    return () => {
      isOver = true;
      end();
    };
  }

  /** Creates the registry of a cluster whose nodes are known, or of a new one. An existing registry stays as it is. */
  adopt(cluster: ClusterRow, nodes: readonly NodeRow[]): Promise<ClusterRow> {
    return this.#change((built) => createStep(built, cluster, nodes, this.#deps.restoredKeyspaces));
  }

  /** Assigns a new id to a joining node; a known one keeps its row, with its new addresses. */
  admit(request: AdmissionRequest): Promise<NodeRow> {
    return this.#change((built) => admissionStep(built, request));
  }

  /** Changes the row of a node. Id and incarnation never change. */
  update(nodeId: number, change: WantedNodeChange): Promise<NodeRow> {
    return this.#change((built) => nodeStep(built, nodeId, change));
  }

  setCluster(change: WantedClusterChange): Promise<ClusterRow> {
    return this.#change((built) => clusterStep(built, change));
  }

  /** Removes a leaving or lost node for good. Call it when no shard has the node any more. */
  retire(nodeId: number, why: RemovedRow['why']): Promise<RemovedRow> {
    return this.#change((built) => retireStep(built, nodeId, why));
  }

  /**
   * Writes what `wanted` returns in one transaction, and asks it again, until it returns undefined. Resolves with the
   * registry of that last round. What `wanted` throws ends the change.
   */
  changePlacement(wanted: WantedPlacementChange): Promise<Registry> {
    // One at a time, because each would make all others start again.
    const untilMs = this.#deadline();
    const change = this.#placementChanges.then(() => this.#change((built) => placementStep(built, wanted), untilMs));
    this.#placementChanges = Promise.allSettled([change]);
    return change;
  }

  /** One compare-and-set: false if the row has changed since `before` was read. It must add no holder. */
  async replaceShard(before: ShardRow, after: ShardRow): Promise<boolean> {
    assert(
      after.id === before.id && after.holders.every((nodeId) => before.holders.includes(nodeId)),
      'only changePlacement adds holders',
    );
    const result = await this.#rows.put(shardWrite(after, before.revision), this.#options.timeoutMs);
    if (result.kind === 'failure') throw unavailable(result.reason, result.mayHaveHappened);
    return result.outcome.kind === 'put';
  }

  compact(): Promise<void> {
    return this.#rows.compact(this.#options.timeoutMs);
  }

  #deadline(): number {
    return this.#deps.clock.nowMs() + this.#options.timeoutMs;
  }

  async #change<T>(step: (built: BuiltRegistry) => Step<T>, untilMs = this.#deadline()): Promise<T> {
    const { clock } = this.#deps;
    for (let hasPut = false; ; hasPut = true) {
      const next = step(await this.#lookAfterBarrier(untilMs - clock.nowMs(), hasPut));
      if (next.kind === 'done') return next.value;
      const result = await this.#rows.put(next.write, Math.max(1, untilMs - clock.nowMs()));
      if (result.kind === 'failure' && !uncertainFailures.has(result.reason)) {
        throw unavailable(result.reason, hasPut || result.mayHaveHappened);
      }
    }
  }

  /** @param hasPut whether something was written before, which a failure then has to report */
  async #lookAfterBarrier(timeoutMs: number, hasPut = false): Promise<BuiltRegistry> {
    const failure = timeoutMs > 0 ? await this.#rows.barrier(timeoutMs) : 'timeout';
    const built = failure ?? this.#rows.look();
    if (typeof built === 'string') throw unavailable(built, hasPut);
    this.#took(built);
    return built;
  }

  /** Changes begin with the stored rows instead, so that they write what is missing. */
  #forReaders(stored: Registry): Registry {
    const { restoredKeyspaces = [] } = this.#deps;
    if (stored.cluster !== undefined || restoredKeyspaces.length === 0) return stored;
    const rows = [...restoredKeyspaces, ...stored.placement.keyspaces.values()];
    return { ...stored, placement: { ...stored.placement, keyspaces: new Map(rows.map((row) => [row.name, row])) } };
  }

  #took({ registry, bad }: BuiltRegistry): void {
    if (registry !== this.#lastStored) this.#lastRead = this.#forReaders(registry);
    this.#lastStored = registry;
    for (const { key, modRevision, reason } of bad) {
      const name = `${key}@${modRevision}`;
      if (this.#reported.has(name)) continue;
      this.#reported.add(name);
      this.#deps.log.warn(
        'cannot read an entry in the list of members; if another node runs a newer version of kvorum, upgrade this node',
        { key, modRevision, reason },
      );
    }
  }
}

export const failureCauses: Record<FailureReason, string> = {
  noLeader: 'there is no leader',
  overloaded: 'too many requests are waiting',
  noSpace: 'a disk is full',
  paused: 'a disk is full',
  stopping: 'the node is stopping',
  superseded: 'the leader changed',
  timeout: 'no quorum answered in time',
  disconnected: 'the connection to the leader was lost',
  snapshotInstalled: 'the node fell behind the leader',
  catchingUp: 'the node is still copying its data',
  notMember: 'the node that was asked has no copy of it yet',
  sealed: 'its shard has ended',
  split: 'its shard has ended',
  failed: 'the node has stopped after an error',
  corrupt: "the node's data is corrupt",
};

function unavailable(reason: FailureReason, mayHaveHappened: boolean): RegistryError {
  return new RegistryError(
    'UNAVAILABLE',
    `the list of members is not available at the moment, because ${failureCauses[reason]}`,
    mayHaveHappened,
  );
}
