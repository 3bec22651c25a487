/**
 * What a running node reports: its status, whether it is ready, its health, its metrics.
 *
 * Longer than 400 lines because every part of the node has something to report.
 */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import { resolve } from 'node:path';
import { KvorumError } from '@kvorum/protocol';
import { type CollectDeps, collectMetrics } from './collect-metrics.js';
import { READY_TIMEOUT_MS } from '../api/http/options.js';
import { waitingForRoom } from '../cluster/health/room-warnings.js';
import type { RecentHealth, Survey } from '../cluster/health/recent-health.js';
import type { LastingFaults } from './lasting-faults.js';
import { type Warning, warn, warningFields } from '../env/warnings.js';
import { passBarrier } from '../shard/shard-requests.js';
import { voterSpaceWarnings } from '../cluster/health/voter-space.js';
import type { NodeStats } from '../membership/calls/call-table.js';
import { RecentSyncs } from '../cluster/health/recent-syncs.js';
import { historyOutlook } from './history-outlook.js';
import type { Timer } from '../env/env.js';
import { waitUntil } from '../env/wait-until.js';
import type { Router } from '../forwarding/router.js';
import type { BackupSchedule } from '../backups/backup-schedule.js';
import type { RightsStore } from '../rights/rights-store.js';
import { expiryWarning } from '../rights/token-expiry.js';
import type { KeyspacesHealth } from '../membership/cluster-service.js';
import { DEFAULT_SHARD, isPlaced, SYSTEM_KEYSPACE, SYSTEM_SHARD } from '../registry/placement.js';
import { MetricsRegistry } from '../ops/metrics.js';
import type { HistoryOutlook, MemberStatus, NodeInfo, NodePosition, NodeStatus } from '../service/kv-service.js';
import type { Admission } from '../service/gate/admission.js';
import { LEADER_EXPECTED_TIMEOUTS } from '../service/node-position.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../service/request-checks.js';
import type { Replica } from '../shard/replica.js';
import { readTimeout } from '../options/timeout.js';
import { hasReserve, isNodeFull } from './budget.js';
import { telemetrySource } from './chart-source.js';
import type { NodeFailedError } from './errors.js';
import type { ServedShard } from './served-shard.js';
import type { ServedShards } from './served-shards.js';
import type { NodeMembership } from './membership.js';
import { fullShardWarnings, nearlyFullWarnings, type Usage } from './nearly-full.js';
import { secondProcessWarning } from './copy-check.js';
import { keptDataWarnings } from './kept-data-warnings.js';
import { oldCopiesWarning } from './old-copies.js';
import type { NodeParts } from './node-parts.js';
import { type CatchUp, LEADERLESS_TIMEOUTS } from './catch-up.js';
import type { RepairWait } from './repair-wait.js';
import type { ReplicaSet } from './replicas/replica-set.js';
import {
  corruptionWarning,
  damagedValuesWarning,
  formingWarning,
  noSpaceWarning,
  replicaReport,
  shardStatus,
  statusWarnings,
  undecidedWarning,
  withAway,
} from './status.js';
import { version } from './version.js';
import type { SpaceGuard } from './space/space-guard.js';
import { memoryWarning } from './space/memory-room.js';

/**
 * A follower's request goes to the leader, and waits there for a running round of heartbeats and for its own. A read may
 * have to wait for an earlier request first.
 */
const READ_ROUND_TRIPS_MAX = 6;

export interface NodeInfoDeps extends NodeParts, Pick<CollectDeps, 'audit' | 'queueReporter'> {
  readonly rights: Pick<RightsStore, 'local' | 'warnings' | 'suggestions'>;
  readonly membership: NodeMembership;
  readonly served: ServedShards;
  readonly router: Pick<Router, 'watchTotals'>;
  /** The keyspace that leader, members and readiness refer to. */
  readonly defaultShard: ServedShard;
  /** The other keyspaces of the cluster, for metrics. */
  readonly placed: (recent: Survey | undefined) => KeyspacesHealth;
  readonly recentHealth: RecentHealth;
  readonly faults: LastingFaults;
  readonly gate: Pick<Admission, 'warnings'>;
  readonly replicas: Pick<ReplicaSet, 'lostWritesWarning' | 'waitingCopies'>;
  readonly catchUp: CatchUp;
  readonly repairWait: RepairWait;
  readonly spaceGuard: SpaceGuard;
  readonly backupSchedule: BackupSchedule | undefined;
}

/** Nodes that start together connect within this time, in milliseconds. */
const FIRST_MISSING_LOG_MS = 3_000;
const MISSING_LOG_MS = 30_000;

/** Use it when the shards are open. */
export class RunningNodeInfo implements NodeInfo {
  readonly #deps: NodeInfoDeps;
  readonly #metricsRegistry: MetricsRegistry;
  readonly #syncs: RecentSyncs;
  readonly #startedMs: number;
  #missingNodesTimer: Timer | undefined;

  constructor(deps: NodeInfoDeps) {
    const { env, metrics, probe, recentHealth } = deps;
    this.#deps = deps;
    this.#startedMs = env.clock.nowMs();
    const placed = () => deps.placed(recentHealth.forScrape());
    const problems = () => [
      ...this.#warnings('health', this.#members()),
      ...(recentHealth.forScrape()?.health.problems ?? []),
    ];
    this.#metricsRegistry = new MetricsRegistry({
      counts: metrics,
      status: () => this.status(),
      placed,
      problems,
      probe,
    });
    this.#syncs = new RecentSyncs(env.clock, metrics.wal.syncMs);
  }

  /** Begins to take samples for health reports and charts. */
  start(): void {
    const { defaultShard, telemetry } = this.#deps;
    this.#syncs.start();
    telemetry.start(() => telemetrySource(this.#deps, shardStatus(defaultShard.replica, defaultShard.name)));
  }

  /** Idempotent. */
  close(): void {
    this.#missingNodesTimer?.cancel();
    this.#syncs.close();
    this.#deps.telemetry.close();
  }

  status(): NodeStatus {
    const { data, env, lifecycle, options, ports } = this.#deps;
    const members = this.#members();
    return {
      nodeId: data.nodeId,
      clusterId: data.clusterId,
      version,
      state: lifecycle.state,
      isReady: this.isReady(),
      ...warningFields(this.#warnings('status', members)),
      shards: this.#replicas().map((replica) => shardStatus(replica, this.#keyspaceOf(replica))),
      members,
      clientAddress: ports.clientAddress,
      peerAddress: ports.peerAddress,
      storage: options.storage,
      uptimeMs: Math.round(env.clock.nowMs() - this.#startedMs),
    };
  }

  /** This node's part of the cluster's health. */
  stats(withReplicas = false): NodeStats {
    const { backupSchedule, budget, data, defaultShard, lifecycle, options, rights, security, sockets } = this.#deps;
    const { nodeId, incarnation, clusterId } = data;
    const { role, leader, appliedIndex, lastIndex } = shardStatus(defaultShard.replica, defaultShard.name);
    const members = this.#members();
    const away = members.flatMap(({ nodeId: id, isConnected, obstacle = '' }) =>
      isConnected ? [] : { nodeId: id, obstacle },
    );
    return {
      ...{ nodeId, incarnation, clusterId, isReady: this.isReady(), role, leader, appliedIndex, lastIndex },
      syncs: this.#syncs.stats(),
      gossipHealthScore: sockets?.gossip?.healthScore,
      gossipKeys: sockets?.gossip?.keys?.view,
      awaited: lifecycle.state === 'forming' ? away : undefined,
      isCutOff: this.#deps.membership.links.isCutOff,
      ...this.#deps.faults.report(),
      wallMs: this.#deps.env.clock.wallMs(),
      isNoSpace: isNodeFull(this.#deps),
      isMemoryFull: budget.isMemoryFull || undefined,
      hasReserve: isNodeFull(this.#deps) ? hasReserve(this.#deps) : undefined,
      shortage: this.#deps.storage.nodeLog.isNoSpace || options.storage === 'memory' ? undefined : budget.shortage,
      dataDir: options.storage === 'disk' ? this.#shownDataDir() : undefined,
      ...warningFields(this.#warnings('health', members)),
      suggestions: [rights, security, backupSchedule].flatMap((part) => part?.suggestions() ?? []),
      ...(withReplicas ? this.#replicaReports() : {}),
    };
  }

  /** Waits until the node serves. Requests to a placed replica that is catching up wait for it by themselves. */
  async ready(timeoutMs?: Duration): Promise<void> {
    const { defaultShard, env, lifecycle, membership, options } = this.#deps;
    const { clock } = env;
    // The first election begins after up to two election timeouts, and a split vote takes as long again.
    const electionsMs = Math.min(5 * options.electionTimeoutMs, REQUEST_TIMEOUT_MS_MAX);
    const untilMs = clock.nowMs() + readTimeout(timeoutMs ?? Math.max(options.requestTimeoutMs, electionsMs));
    // A node that has just joined waits until the leader adds it to the shard, and a new cluster waits for its first
    // voters.
    const isIn = () => defaultShard.replica.isMember && membership.readyRefusal() === undefined;
    await waitUntil(clock, untilMs, () => lifecycle.state !== 'forming' && (lifecycle.state !== 'running' || isIn()));
    await this.checkServing(Math.max(1, untilMs - clock.nowMs()));
  }

  async checkReady(timeoutMs: number): Promise<void> {
    const times = this.#deps.membership.peers.roundTripsMs().values();
    const furthestMs = times.reduce<number>((longestMs, ms = 0) => Math.max(longestMs, ms), 0);
    await this.checkServing(timeoutMs + Math.ceil(READ_ROUND_TRIPS_MAX * furthestMs));
    const behind = this.#waitReason();
    if (behind !== undefined) throw new KvorumError('UNAVAILABLE', behind);
  }

  async checkServing(timeoutMs: number): Promise<void> {
    const { catchUp, defaultShard, env, loop, options } = this.#deps;
    const untilMs = env.clock.nowMs() + timeoutMs;
    const refusal = this.#servingRefusal();
    if (refusal !== undefined) throw refusal;
    await defaultShard.service.checkServing(timeoutMs).catch((error: unknown) => {
      throw withAway(error, this.#members());
    });
    catchUp.passedBarrier(DEFAULT_SHARD);
    if (!catchUp.awaits(SYSTEM_SHARD)) return;
    // The system shard may still be in its first election. If it takes longer, `default` serves without it.
    const waitMs = Math.min(Math.max(1, untilMs - env.clock.nowMs()), LEADERLESS_TIMEOUTS * options.electionTimeoutMs);
    if (await passBarrier(loop.requests(SYSTEM_SHARD), waitMs)) catchUp.passedBarrier(SYSTEM_SHARD);
  }

  /** Logs which nodes a new cluster waits for, until it has started. */
  logMissingNodes(afterMs = FIRST_MISSING_LOG_MS): void {
    const { env, lifecycle } = this.#deps;
    this.#missingNodesTimer = env.clock.setTimer(afterMs, () => {
      if (lifecycle.state !== 'forming') return;
      env.log.warn(formingWarning(this.#members()));
      this.logMissingNodes(MISSING_LOG_MS);
    });
  }

  historyId(): number {
    return this.#deps.defaultShard.replica.machine?.historyId ?? 0;
  }

  position(): NodePosition {
    const { clusterId, nodeId } = this.#deps.data;
    const { leader, machine, raw } = this.#deps.defaultShard.replica;
    return { clusterId, nodeId, leader, term: raw.term, revision: machine?.currentRevision ?? 0 };
  }

  expectsLeader(): boolean {
    const { defaultShard, options } = this.#deps;
    return defaultShard.replica.role.leaderlessMs < LEADER_EXPECTED_TIMEOUTS * options.electionTimeoutMs;
  }

  noteEtcdCall(): void {
    this.#deps.defaultShard.compactions.noteEtcdCall();
  }

  historyOutlook(keyspace: string): HistoryOutlook {
    const { budget, data, membership } = this.#deps;
    const isShort = isNodeFull(this.#deps) || budget.shortage !== undefined;
    return historyOutlook(membership.registry.local(), keyspace, { nodeId: data.nodeId, isShort });
  }

  isLive(): boolean {
    return this.#deps.lifecycle.failure === undefined;
  }

  metricsText(): Promise<string> {
    collectMetrics(this.#deps);
    return this.#metricsRegistry.text();
  }

  /** Health reports are also on the ops port, which stays open while rights are on. */
  #shownDataDir(): string {
    const { data, options, rights } = this.#deps;
    return rights.local().isEnabled ? `DIR_OF_NODE_${data.nodeId}` : resolve(options.dataDir);
  }

  #replicaReports(): Pick<NodeStats, 'replicas' | 'systemReplica' | 'hasUnopened'> {
    const { loop, options } = this.#deps;
    // With a corrupt shard 0 or 1, the node is about to give up all its replicas.
    const isStopping = loop.isStopping || this.#corruptionWarnings().length > 0;
    const [systemReplica, ...replicas] = this.#replicas().map((replica) => ({
      ...replicaReport(replica, options, isStopping),
      memoryBytes: this.#deps.budget.bytesOf(replica.machine),
    }));
    return { systemReplica, replicas, hasUnopened: this.#deps.replicas.waitingCopies === 'opening' || undefined };
  }

  /** By shard: the system's, that of `default`, then the placed ones. */
  #replicas(): readonly Replica[] {
    return [...this.#deps.loop.all].sort((a, b) => a.shard - b.shard);
  }

  #members(): readonly MemberStatus[] {
    const { leader, raw } = this.#deps.defaultShard.replica;
    return this.#deps.membership.peers.members(leader, raw.confState());
  }

  /** As {@link RunningNodeInfo.checkReady}, but it only estimates whether a read would work. */
  isReady(): boolean {
    // Then the read of `/readyz` does not end in time.
    const isLate = this.#deps.defaultShard.replica.freshness.isBehindBy(READY_TIMEOUT_MS);
    return this.hasCaughtUp() && this.#waitReason() === undefined && !isLate;
  }

  /** As {@link RunningNodeInfo.isReady}, but the node may still wait for repairs. */
  hasCaughtUp(): boolean {
    const { catchUp, defaultShard } = this.#deps;
    const { leader, isMember, isPaused } = defaultShard.replica;
    const refusal = this.#servingRefusal() ?? catchUp.refusal();
    return refusal === undefined && leader !== undefined && isMember && !isPaused;
  }

  /** Why the node does not serve, as far as it knows without a read. */
  #servingRefusal(): KvorumError | undefined {
    const { lifecycle, membership } = this.#deps;
    if (lifecycle.state === 'forming') return new KvorumError('UNAVAILABLE', formingWarning(this.#members()));
    if (lifecycle.state !== 'running') return stoppedError(lifecycle.failure);
    const [corrupt] = this.#corruptionWarnings();
    return corrupt === undefined ? membership.readyRefusal() : new KvorumError('CORRUPT', corrupt);
  }

  /** Why the next node may not go yet, though this one may serve. */
  #waitReason(): string | undefined {
    return this.#deps.catchUp.refusal() ?? this.#deps.repairWait.refusal();
  }

  /**
   * Problems, each as a sentence with what to do. A health report leaves out those of the whole cluster, such as
   * missing nodes: the node that collects the reports finds them, and names them once.
   */
  #warnings(reader: 'status' | 'health', members: readonly MemberStatus[]): readonly Warning[] {
    const { defaultShard, served, lifecycle, membership, security, storage } = this.#deps;
    const { leader } = defaultShard.replica;
    // What is the same on all replicas of a shard, only its leader reports.
    const led = served.all.filter(({ replica }) => replica.isLeader);
    const undecided = this.#replicas().filter(({ isServing, comparison }) => isServing && comparison.isUndecided());
    const advice = served.blockerAdvice();
    const disks = voterSpaceWarnings(served.all, advice.voters);
    const isHealth = reader === 'health';
    const ownDisk =
      storage.nodeLog.isNoSpace && defaultShard.voterSpace.refusal === undefined
        ? noSpaceWarning(led, advice['disk space'])
        : undefined;
    const rights = this.#deps.rights.local();
    return [
      ...warn('TWO_CLUSTERS', membership.readRefusal()?.message),
      ...(this.#deps.ports.transport?.secondProcesses() ?? []).flatMap((run) =>
        warn('SECOND_PROCESS', secondProcessWarning(run)),
      ),
      ...this.#corruptionWarnings().flatMap((message) => warn('REPLICA_CORRUPT', message)),
      ...warn('WRITES_LOST', this.#deps.replicas.lostWritesWarning()),
      ...keptDataWarnings(
        this.#deps.data.directory.keptData,
        this.#shownDataDir(),
        this.#deps.spaceGuard.lacksDiskSpace,
      ),
      ...this.#deps.spaceGuard.oldData.warnings(this.#shownDataDir()),
      ...warn(
        'ONLY_COPY',
        oldCopiesWarning(
          this.#deps.data.directory.oldData,
          membership.registry.local().placement,
          this.#shownDataDir(),
        ),
      ),
      ...served.all.flatMap(({ name, replica }) =>
        warn('VALUES_DAMAGED', damagedValuesWarning(name, replica.guard.damagedRevisions)),
      ),
      ...(isHealth ? [] : [...this.#notReadyWarning(), ...statusWarnings(lifecycle.state, members, leader)]),
      // Without a leader, nothing can catch up, and other warnings say why.
      ...(leader === undefined
        ? []
        : warn(this.#deps.catchUp.refusal() ? 'CATCHING_UP' : 'AWAITING_REPAIR', this.#waitReason())),
      ...warn('REPLICAS_DIFFER', undecidedWarning(undecided.map((replica) => ({ name: this.#keyspaceOf(replica) })))),
      ...this.#deps.faults.warnings(),
      ...this.#deps.gate.warnings(),
      ...disks,
      ...warn('DISK_FULL', ownDisk),
      ...memoryWarning(
        this.#deps.budget,
        served.all,
        rights,
        advice.memory,
        () => waitingForRoom(membership.registry.local()).length > 0,
      ),
      ...this.#deps.spaceGuard.warnings(
        advice[storage.nodeLog.isNoSpace || !this.#deps.budget.isMemoryFull ? 'disk space' : 'memory'],
      ),
      ...(isHealth ? membership.gossipKeys.warnings().flatMap((text) => warn('GOSSIP_KEY_MISSING', text)) : []),
      ...(isHealth ? this.#deps.rights.warnings() : []),
      ...(isHealth && defaultShard.replica.isLeader ? expiryWarning(rights, this.#deps.env.clock.wallMs()) : []),
      ...security.warnings(),
      ...(this.#deps.backupSchedule?.warnings() ?? []),
      ...fullShardWarnings(
        led.map(({ name, replica }) => ({ name, machine: replica.machine })),
        rights,
      ),
      ...nearlyFullWarnings(this.#usage(), rights),
    ];
  }

  #notReadyWarning(): readonly Warning[] {
    const { membership } = this.#deps;
    if (membership.readRefusal() !== undefined) return [];
    return warn(membership.writeRefusal() ? 'CLUSTER_FORMING' : 'NODE_STARTING', membership.readyRefusal()?.message);
  }

  #usage(): Usage {
    const { metrics, ports, router, served } = this.#deps;
    const limits = [served.watchTotals.watches, router.watchTotals.watches, served.watchTotals.memory.shares];
    const shares = limits.reduce((most, each) => (each.total / each.limit > most.total / most.limit ? each : most));
    const watches = { shares, count: Math.ceil(shares.total) };
    if (ports.clientPort === undefined) return { watches };
    const { connections, streamShares } = ports.clientPort;
    return {
      connections: { shares: connections.shares, count: metrics.http.openConnections, max: connections.limit },
      watches,
      httpWatches: { shares: streamShares.httpWatches },
      dashboards: { shares: streamShares.dashboards, count: metrics.http.openDashboards },
    };
  }

  /** Without placed replicas: a corrupt one is copied again while the node goes on. */
  #corruptionWarnings(): readonly string[] {
    return [...this.#deps.loop.all].flatMap((replica) => {
      const { corruption } = replica.guard;
      return corruption === undefined || isPlaced(replica.shard)
        ? []
        : corruptionWarning(this.#keyspaceOf(replica), corruption, this.#deps.membership.removalWatch.isHeldBack);
    });
  }

  #keyspaceOf({ shard }: Replica): string {
    return shard === SYSTEM_SHARD ? SYSTEM_KEYSPACE : (this.#deps.served.ofShard(shard)?.name ?? String(shard));
  }
}

function stoppedError(cause: NodeFailedError | undefined): KvorumError {
  const message =
    cause === undefined
      ? 'the node is not running'
      : `the node has stopped and must be started again: ${cause.message}`;
  return new KvorumError('STOPPED', message, {}, cause);
}
