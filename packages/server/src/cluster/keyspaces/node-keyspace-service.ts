/** The keyspace service of a node: writes changes to the registry, and asks the holders of shards what they have. */
import { KvorumError, keyBytesMax, slotOf } from '@kvorum/protocol';
import type { Survey } from '../health/recent-health.js';
import { randomId } from '../../env/random-ids.js';
import { waitUntil } from '../../env/wait-until.js';
import type { KeyspacesHealth } from '../../membership/cluster-service.js';
import type {
  CreateKeyspaceOptions,
  KeyLocation,
  KeyspaceInfo,
  KeyspaceService,
  KeyspaceWaitOptions,
  Rebalance,
} from '../../membership/keyspace-service.js';
import { planExchange } from '../../placement/exchange.js';
import {
  alterKeyspace,
  checkDefaultChange,
  createKeyspace,
  dropKeyspace,
  existingKeyspace,
  firstSplitAt,
  type KeyspaceChange,
} from '../../placement/keyspace-changes.js';
import {
  type KeyspaceRow,
  type Placement,
  type PlacementChange,
  REPLICAS_DEFAULT,
  SPLIT_AT_BYTES_DEFAULT,
} from '../../registry/placement.js';
import { changedQuota } from '../../placement/quotas.js';
import { replan } from '../../placement/replan.js';
import type { Registry } from '../../registry/registry.js';
import { RegistryError } from '../../registry/registry-error.js';
import { defaultQuota } from '../../registry/settings.js';
import { readTimeout } from '../../options/timeout.js';
import type { ClusterParts } from '../cluster-parts.js';
import { viewOf } from '../cluster-view.js';
import type { ShardVotes } from '../health/survival.js';
import { KEYSPACE_CHANGES_MAX, MEMBER_CHANGE_MS_DEFAULT, REGISTRY_WAIT_MS } from '../limits.js';
import { explainRegistryError, membersUnwritten } from '../member-errors.js';
import {
  type ClusterVotes,
  describeAll,
  describeDefault,
  describeKeyspace,
  hasAppliedQuota,
  placedVotes,
  type Reports,
  shardsOf,
  unplacedVotes,
} from './keyspace-view.js';
import { waitingForRoom } from '../health/room-warnings.js';
import { rebalanceOf } from './rebalance-view.js';
import { requireRoomForReplicas } from '../room-without.js';
import { ReplicaReports } from './replica-reports.js';
import { requireRegistry } from './require-registry.js';
import { withSplits } from './split-view.js';

/** How often a change looks whether it is done, in milliseconds. */
const POLL_MS = 25;
/** The pause between two calls to the nodes of a new keyspace doubles up to this. */
const PAUSE_MS_MAX = 500;
/** A new keyspace can serve while its leader cannot write its row. */
const ASK_ANYWAY_MS = 5_000;

export class NodeKeyspaceService implements KeyspaceService {
  readonly #parts: ClusterParts;
  readonly #reports: ReplicaReports;
  /** Changes wait here for their turn, because the registry's time limit is too short for hundreds in a row. */
  #lastChange: Promise<unknown> = Promise.resolve();
  #changes = 0;
  /** The last result of `#planOf`. */
  #plan: { readonly registry: Registry; readonly placement: Placement } | undefined;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.#reports = new ReplicaReports(parts);
  }

  async create(name: string, options: CreateKeyspaceOptions = {}): Promise<KeyspaceInfo> {
    const { replicas = REPLICAS_DEFAULT, shards, ifMissing = false, timeoutMs = MEMBER_CHANGE_MS_DEFAULT } = options;
    const { clock, log, peers, random } = this.#parts;
    const waitMs = readTimeout(timeoutMs);
    const untilMs = clock.nowMs() + waitMs;
    const quota = changedQuota(undefined, options);
    const splitAt = firstSplitAt(options);
    if (ifMissing && name === 'default') return this.describe(name);
    const id = randomId(random.float());
    const created = await this.#change(untilMs, (now) => {
      if (ifMissing && now.placement.keyspaces.get(name)?.state === 'active') return undefined;
      const splitAtBytes = (splitAt ?? SPLIT_AT_BYTES_DEFAULT) || undefined;
      const keyspace = { name, id, replicas, shards, quota, splitAtBytes };
      return createKeyspace(now, keyspace, (nodeId) => peers.isConnected(nodeId));
    });
    if (created.placement.keyspaces.get(name)?.id === id)
      log.info(`created keyspace ${name}`, { replicas, shards, ...quota });
    // A leader soon writes its voters into the row. Waiting for that costs nothing, unlike asking the nodes.
    const hasReported = (): boolean => {
      const { placement } = this.#parts.registry.local();
      const row = placement.keyspaces.get(name);
      return row === undefined || shardsOf(row, placement).every(({ voters }) => voters.length > 0);
    };
    const isServing = (info: KeyspaceInfo, reports: Reports): boolean =>
      hasAppliedQuota(info, reports) &&
      info.shards.every(
        ({ id, leader, hasMajority, missing }) =>
          leader !== null && hasMajority && !missing.some((nodeId) => reports.get(nodeId)?.has(id) === false),
      );
    return this.#describeWhen(name, untilMs, `exists, but does not serve after ${waitMs} ms`, isServing, hasReported);
  }

  async list(): Promise<readonly KeyspaceInfo[]> {
    const registry = await this.#read();
    return this.describeAll(registry, await this.askAll(registry));
  }

  async describe(name: string): Promise<KeyspaceInfo> {
    return (await this.#describe(await this.#read(name), name)).info;
  }

  async locate(name: string, key: string | Uint8Array): Promise<KeyLocation> {
    const bytes = typeof key === 'string' ? new TextEncoder().encode(key) : key;
    if (!(bytes instanceof Uint8Array && bytes.length > 0 && bytes.length <= keyBytesMax)) {
      const allowed = `a string or a Uint8Array of 1 to ${keyBytesMax} bytes`;
      throw new KvorumError('INVALID_ARGUMENT', `invalid key; allowed: ${allowed}`, { field: 'key', allowed });
    }
    const slot = slotOf(bytes);
    const { isSharded, shards } = await this.describe(name);
    const shard = shards.find(({ firstSlot, endSlot }) => slot >= firstSlot && slot < endSlot);
    if (shard !== undefined) return { keyspace: name, slot: isSharded ? slot : null, shard };
    const message = `the keyspace ${name} waits for its data from a backup. To load it: kvorum keyspace restore FILE ${name}`;
    throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  }

  async alter(name: string, change: KeyspaceChange): Promise<KeyspaceInfo> {
    const untilMs = this.#parts.clock.nowMs() + MEMBER_CHANGE_MS_DEFAULT;
    const isOfQuota = change.maxBytes !== undefined || change.whenFull !== undefined;
    const { replicas, shards, splitAt, maxBytes, whenFull } = change;
    const fields = { replicas, shards, splitAt, maxBytes, whenFull };
    const logChange = () => this.#parts.log.info(`changed keyspace ${name}`, fields);
    if (name === 'default') await this.#alterDefault(change, untilMs).then(logChange);
    else {
      const registry = await this.#change(untilMs, (now) => {
        const altered = alterKeyspace(now, name, change);
        for (const row of altered?.keyspaces ?? []) requireRoomForReplicas(now, row);
        return altered;
      });
      logChange();
      const { state } = existingKeyspace(registry.placement, name);
      if (!isOfQuota || state !== 'active') return (await this.#describe(registry, name)).info;
    }
    return this.#describeWhen(name, untilMs, 'was changed, but not all its shards have the quota yet', hasAppliedQuota);
  }

  async drop(name: string, { timeoutMs = MEMBER_CHANGE_MS_DEFAULT }: KeyspaceWaitOptions = {}): Promise<void> {
    const { clock, log, registry } = this.#parts;
    const waitMs = readTimeout(timeoutMs);
    const untilMs = clock.nowMs() + waitMs;
    let row: KeyspaceRow | undefined;
    await this.#change(untilMs, (now) => {
      row ??= existingKeyspace(now.placement, name);
      return dropKeyspace(now, row);
    });
    log.info(`dropped keyspace ${name}`);
    const isFree = (): boolean => registry.local().placement.keyspaces.get(name)?.id !== row?.id;
    if (await this.#wait(untilMs, isFree)) return;
    const message = `not finished within ${waitMs} ms, but the keyspace ${name} is still being dropped. To see what is missing: kvorum health`;
    throw new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
  }

  async rebalance(): Promise<Rebalance> {
    return this.#rebalance(await this.#read());
  }

  pause(): Promise<Rebalance> {
    return this.#setPaused(true);
  }

  resume(): Promise<Rebalance> {
    return this.#setPaused(false);
  }

  /** As {@link NodeKeyspaceService.list}, from reports that the caller has. */
  describeAll(registry: Registry, reports: Reports): readonly KeyspaceInfo[] {
    const placement = this.planOf(registry);
    const all = describeAll(this.#default(registry), placement, reports, this.#needed(registry, reports));
    return withSplits(all, { ...registry, placement }, reports);
  }

  /** The voters of all shards, from reports that the caller has. */
  votes(registry: Registry, reports: Reports): ClusterVotes {
    const { serving, loading } = placedVotes(this.planOf(registry), reports);
    return { serving: [...this.#unplaced(registry, reports), ...serving], loading };
  }

  /** For metrics, which wait for no other node: by this node's registry and connections, and what others said recently. */
  known(recent: Survey | undefined): KeyspacesHealth {
    const registry = this.#parts.registry.local();
    const placement = this.planOf(registry);
    const connected = viewOf(this.#parts, registry).members.filter(({ isConnected }) => isConnected);
    const reports = new Map(connected.map(({ nodeId }) => [nodeId, undefined]));
    const detailed = new Map(connected.map(({ nodeId }) => [nodeId, recent?.reports.get(nodeId)]));
    // The replicas of a shard that is newer than the reports would all seem to be missing.
    const wasAsked = (id: number): boolean => (recent?.placement.shards.get(id)?.voters.length ?? 0) > 0;
    const all = [...placement.keyspaces.values()].map((row) =>
      describeKeyspace(row, placement, row.shards.every(wasAsked) ? detailed : reports),
    );
    return { keyspaces: withSplits(all, { ...registry, placement }, reports), isRebalancePaused: placement.isPaused };
  }

  /** The placement as it will be when the planner has run: right after a join, its rows would show no move. */
  planOf(registry: Registry): Placement {
    if (this.#plan?.registry !== registry) {
      const { placement } = registry;
      const shards = new Map(placement.shards);
      for (const row of replan(registry)) shards.set(row.id, row);
      const planned = { ...placement, shards };
      for (const row of planExchange({ ...registry, placement: planned })) shards.set(row.id, row);
      this.#plan = { registry, placement: planned };
    }
    return this.#plan.placement;
  }

  async #alterDefault(change: KeyspaceChange, untilMs: number): Promise<void> {
    checkDefaultChange(change);
    await requireRegistry(this.#parts, untilMs);
    await this.#parts.registry
      .setCluster(({ cluster }) => ({ defaultMaxBytes: changedQuota(defaultQuota(cluster), change)?.maxBytes }))
      .catch((error: unknown) => {
        throw explainRegistryError(error);
      });
  }

  async #setPaused(isPaused: boolean): Promise<Rebalance> {
    const untilMs = this.#parts.clock.nowMs() + MEMBER_CHANGE_MS_DEFAULT;
    return this.#rebalance(
      await this.#change(untilMs, ({ placement }) => (placement.isPaused === isPaused ? undefined : { isPaused })),
    );
  }

  async #rebalance(registry: Registry): Promise<Rebalance> {
    const reports = await this.askAll(registry);
    const placement = this.planOf(registry);
    const { length } = waitingForRoom({ ...registry, placement });
    return {
      ...rebalanceOf(this.describeAll(registry, reports), placement, reports),
      ...(length > 0 && { waitingForRoom: length }),
    };
  }

  async #describe(registry: Registry, name: string): Promise<{ info: KeyspaceInfo; reports: Reports }> {
    if (name === 'default') {
      const reports = await this.askAll(registry);
      return { info: describeDefault(this.#default(registry), reports, this.#needed(registry, reports)), reports };
    }
    const row = existingKeyspace(registry.placement, name);
    const placement = this.planOf(registry);
    const { nodes } = registry;
    const nodeIds = new Set(shardsOf(row, placement).flatMap(({ holders, planned }) => [...holders, ...planned]));
    const { self, shards } = this.#parts;
    const { voters, votersOutgoing } = shards.membership(shards.systemShard).confState;
    if (self.areRightsOn()) for (const nodeId of [...voters, ...votersOutgoing]) nodeIds.add(nodeId);
    const reports = await this.#reports.ask([...nodeIds].flatMap((nodeId) => nodes.get(nodeId) ?? []));
    const info = describeKeyspace(row, placement, reports, this.#needed(registry, reports));
    return { info: withSplits([info], { nodes, placement }, reports)[0] ?? info, reports };
  }

  /**
   * Asks the nodes of a keyspace until `isDone`.
   * @param problem what is true of the keyspace at `untilMs`
   * @param mayBeDone by the local registry; until then the nodes are seldom asked
   */
  async #describeWhen(
    name: string,
    untilMs: number,
    problem: string,
    isDone: (info: KeyspaceInfo, reports: Reports) => boolean,
    mayBeDone = (): boolean => true,
  ): Promise<KeyspaceInfo> {
    const { clock } = this.#parts;
    for (let pauseMs = POLL_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      await this.#wait(Math.min(untilMs, clock.nowMs() + ASK_ANYWAY_MS), mayBeDone);
      const { info, reports } = await this.#describe(this.#parts.registry.local(), name);
      if (isDone(info, reports)) return info;
      if (clock.nowMs() >= untilMs) {
        const message = `the keyspace ${name} ${problem}; to see the reason: kvorum health`;
        throw new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
      }
      await new Promise<void>((resolve) => clock.setTimer(pauseMs, resolve));
    }
  }

  /** What a request needs beside the shard of its key. */
  #needed(registry: Registry, reports: Reports): readonly ShardVotes[] {
    return this.#parts.self.areRightsOn() ? this.#unplaced(registry, reports).slice(0, 1) : [];
  }

  #unplaced(registry: Registry, reports: Reports): readonly ShardVotes[] {
    return unplacedVotes(registry, reports, (shard) => this.#parts.shards.membership(shard).confState.voters);
  }

  /** No report is older than the call. */
  askAll(registry: Registry): Promise<Reports> {
    return this.#reports.ask(viewOf(this.#parts, registry).members);
  }

  #default({ cluster }: Registry) {
    const { self, shards } = this.#parts;
    const { voters } = shards.membership(shards.defaultShard).confState;
    const wantedVoters = cluster?.wantedVoters ?? self.wantedVoters;
    return { shard: shards.defaultShard, voters, wantedVoters, quota: defaultQuota(cluster) };
  }

  /**
   * Keyspaces go on serving while the system shard has no quorum, so then the local copy counts. It cannot show that
   * the keyspace `name` does not exist.
   */
  async #read(name?: string): Promise<Registry> {
    const { clock, registry, self, shards } = this.#parts;
    const hasCopy = (): boolean => !self.hasRegistry() || registry.local().cluster !== undefined;
    if (!(await waitUntil(clock, clock.nowMs() + REGISTRY_WAIT_MS, hasCopy))) throw membersUnwritten();
    const isKnown = name === undefined || name === 'default' || registry.local().placement.keyspaces.has(name);
    if (isKnown && shards.membership(shards.systemShard).leader === undefined) return registry.local();
    return registry.read(true).catch((error: unknown) => {
      if (isKnown && error instanceof RegistryError) return registry.local();
      throw explainRegistryError(error);
    });
  }

  /** For the effect of a change; false at `untilMs`. It must not keep the process of a stopped node alive. */
  async #wait(untilMs: number, isDone: () => boolean): Promise<boolean> {
    const { clock, shards } = this.#parts;
    const hasEnded = await waitUntil(clock, untilMs, () => shards.haveStopped() || isDone(), POLL_MS);
    if (!shards.haveStopped()) return hasEnded;
    const message =
      'this node has stopped, but the cluster continues the change; to see its state, ask another node: kvorum keyspace list';
    throw new KvorumError('STOPPED', message, { mayHaveHappened: true });
  }

  /** Resolves with the registry after the change. */
  async #change(untilMs: number, step: (registry: Registry) => PlacementChange | undefined): Promise<Registry> {
    if (this.#changes >= KEYSPACE_CHANGES_MAX) {
      const message = `too many changes of keyspaces at once on this node; allowed: ${KEYSPACE_CHANGES_MAX}`;
      throw new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
    }
    this.#changes += 1;
    try {
      await requireRegistry(this.#parts, untilMs);
      const change = this.#lastChange.then(() => {
        if (this.#parts.clock.nowMs() < untilMs) return this.#parts.registry.changePlacement(step);
        const message = 'earlier changes of keyspaces took too long, and nothing was changed; try again';
        throw new KvorumError('TIMEOUT', message, { mayHaveHappened: false });
      });
      this.#lastChange = Promise.allSettled([change]);
      return await change;
    } catch (error) {
      throw explainRegistryError(error);
    } finally {
      this.#changes -= 1;
    }
  }
}
