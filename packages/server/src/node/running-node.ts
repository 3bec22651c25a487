/**
 * Creates the parts of a node, each from parts before it. Only `start.ts`, `shutdown.ts` and `kvorum-node.ts` see all
 * of them.
 */
import type { RowsAtPeers } from '../autopilot/placed-autopilot.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import { RAISED_LIMITS_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { RecentHealth, type Survey } from '../cluster/health/recent-health.js';
import { LastingFaults } from './lasting-faults.js';
import { hostOf } from '../api/client-connection.js';
import type { CallTracer } from '../api/tracing/call-tracer.js';
import type { LinkReport } from '../autopilot/links.js';
import { fetchLinks } from '../cluster/health/fetch-stats.js';
import { LogLimiter } from '../env/log-limiter.js';
import { BackupSchedule } from '../backups/backup-schedule.js';
import { createBackupService, type NodeBackups } from '../recovery/backup-service.js';
import {
  requireKeyspaceLevel,
  requireQuotaLevel,
  requireSplitLevel,
} from '../cluster/keyspaces/node-keyspace-service.js';
import { NodeClusterService } from '../cluster/node-cluster-service.js';
import { createProcessProbe } from '../env/process-probe.js';
import type { ForwardHost } from '../forwarding/forward-host.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import { Passwords } from '../rights/passwords.js';
import type { RightsStore } from '../rights/rights-store.js';
import { Audit } from '../service/audit/audit.js';
import { createExecute, DEFAULT_KEYSPACE, type Execute } from '../service/execute.js';
import { Authorizer } from '../service/authorizer.js';
import type { RequestLimits } from '../service/request-limits.js';
import { ShardLoop, type ShardLoopDeps } from '../shard/shard-loop.js';
import { IndexSaver } from '../shard/state/index-saver.js';
import { StoreChecker } from '../shard/state/store-checker.js';
import { createBudget, isNodeFull, lendMemory, tickBudget } from './budget.js';
import { clusterParts } from './cluster.js';
import { createForwarding } from './forwarding.js';
import { RunningNodeInfo } from './info.js';
import { type ServedShard, ServedShards } from './served-shard.js';
import { NodeMembership } from './membership.js';
import { isNeededByLeaders, nextToRejoin } from './next-to-rejoin.js';
import type { NodeParts, Ports } from './node-parts.js';
import { Refusals } from './refusals.js';
import { RepairWait } from './repair-wait.js';
import { rowsAtPeers } from './replicas/confirmed-shards.js';
import { ReplicaSet } from './replicas/replica-set.js';
import { createRights } from './rights.js';
import type { Router } from '../forwarding/router.js';
import { SpaceGuard } from './space/space-guard.js';

export interface RunningNode extends NodeParts {
  readonly membership: NodeMembership;
  readonly cluster: NodeClusterService;
  readonly rights: RightsStore;
  readonly served: ServedShards;
  /** The replicas of placed shards. */
  readonly replicas: ReplicaSet;
  /** Status, health and calls between nodes name no keyspace: they mean this one. */
  readonly defaultShard: ServedShard;
  readonly info: RunningNodeInfo;
  readonly authorizer: Authorizer;
  readonly limits: RequestLimits;
  readonly passwords: Passwords;
  readonly execute: Execute;
  readonly audit: Audit;
  readonly forwardHost: ForwardHost;
  readonly backups: NodeBackups;
  /** Undefined without `backupDir`. */
  readonly backupSchedule: BackupSchedule | undefined;
  readonly storeChecker: StoreChecker;
  readonly indexSaver: IndexSaver;
  /** Undefined without tracing. */
  readonly tracer: CallTracer | undefined;
  /** Settles when everything is closed; missing while the node runs. */
  ending?: Promise<void>;
}

/** Opens no file and no port. The parts call `onRefusedBy`, `members` and `stats` only after the start. */
export function createNode(
  opened: Omit<NodeParts, 'budget' | 'loop' | 'ports' | 'probe' | 'space'>,
  tracer?: CallTracer,
): RunningNode {
  const { deps, env, lifecycle, options } = opened;
  const { fail } = lifecycle;
  const probe = deps.probe ?? createProcessProbe();
  const ports: Ports = {};
  const limiter = new LogLimiter(env.clock);
  const loop = createLoop(opened, probe, {
    onTick: () => {
      replicas.splitter.tick();
      tickBudget(parts);
      lendMemory(parts, served.watchTotals.memory, limiter);
      repairWait.tick();
      spaceGuard.tick();
      faults.tick();
      recentHealth.tick();
    },
    admitSnapshot: (snapshot, receive) => spaceGuard.copies.admit(snapshot, receive),
    flushTransport: () => ports.transport?.flush(),
    onRefusedBy: (peer, refusal) => refusals.handle(peer, refusal),
  });
  const budget = createBudget({ ...opened, settings: () => membership.registry.local().cluster });
  const parts: NodeParts = { ...opened, budget, loop, ports, probe, space: opened.storage.space };
  const members = async () => (await cluster.members()).members;
  const ownState: SpaceGuard['ownChange'] = (row) => ({ ...spaceGuard.ownChange(row), ...repairWait.ownChange() });
  const askLinks = (nodeId: number, timeoutMs: number): Promise<LinkReport | undefined> =>
    fetchLinks(forCluster, nodeId, timeoutMs);
  const knowsRights = (): boolean => rights.local().isKnown;
  const mayRejoin = (isOutvoted: boolean): Promise<boolean> =>
    isFreeToRejoin({ ...parts, replicas, cluster }, isOutvoted);
  const atPeers = (): RowsAtPeers | undefined =>
    loop.shard(SYSTEM_SHARD)?.guard.corruption && rowsAtPeers(peers, parts.data.clusterId, registry.local());
  const forMembership = { members, askLinks, ownState, knowsRights, mayRejoin, rowsAtPeers: atPeers };
  const membership = new NodeMembership({ ...parts, ...forMembership, ownDisk: () => faults.diskState() });
  const { directory, registry, removalWatch } = membership;
  const refusals: Refusals = new Refusals({ ...env, lifecycle, directory, removalWatch });
  const stats = (withReplicas?: boolean) => info.stats(withReplicas);
  const areRightsOn = (): boolean => rights.local().isEnabled;
  const forCluster = clusterParts({ ...parts, membership, defaultShard: DEFAULT_SHARD, stats, areRightsOn });
  const faults: LastingFaults = new LastingFaults({ ...parts, directory });
  const recentHealth: RecentHealth = new RecentHealth({ ...env, survey: () => cluster.survey() });
  const spaceGuard: SpaceGuard = new SpaceGuard({ ...parts, registry, recentHealth, peers: forCluster.peers });
  const cluster: NodeClusterService = new NodeClusterService(forCluster);
  const rights: RightsStore = createRights({ ...parts, membership, cluster: forCluster });
  const base = { ...parts, membership, rights, spaceGuard };
  const getAfterDamage: Router['getAfterDamage'] = (...get) => router.getAfterDamage(...get);
  const served = new ServedShards({ ...base, fail, cluster: forCluster, members, getAfterDamage });
  const defaultShard = served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD);
  const { peers } = forCluster;
  const replicas: ReplicaSet = new ReplicaSet({ ...parts, directory, served, registry, peers });
  const repairWait: RepairWait = new RepairWait({ ...parts, registry });
  const placed = (recent: Survey | undefined) => cluster.keyspaces.known(recent);
  const forInfo = { placed, catchUp: replicas.catchUp, repairWait, faults, recentHealth };
  const limits = limitsOf(parts);
  const authorizer = new Authorizer({ rights, limits, clock: env.clock, requestTimeoutMs: options.requestTimeoutMs });
  const { router, forwardHost } = createForwarding({ ...parts, served, registry, authorizer, limits });
  const findService = (name: string) => (name === DEFAULT_KEYSPACE ? defaultShard.service : undefined);
  const unaudited = createExecute({ findService, route: router.execute, authorizer, limits, tracer });
  const audit = new Audit({ ...env, execute: unaudited, rights, authorizer, hostOf }, options);
  const { execute } = audit;
  const serving = { ...base, cluster, served, replicas, defaultShard, authorizer, execute, audit, forwardHost, tracer };
  const upkeep = createUpkeep(serving, forCluster, () => info.hasCaughtUp());
  const info: RunningNodeInfo = new RunningNodeInfo({ ...serving, ...forInfo, ...upkeep, router });
  return { ...serving, ...upkeep, info, limits, passwords: new Passwords(env) };
}

function createLoop(
  {
    env,
    lifecycle,
    metrics,
    options,
    storage,
    telemetry,
  }: Pick<NodeParts, 'env' | 'lifecycle' | 'metrics' | 'options' | 'storage' | 'telemetry'>,
  probe: NodeParts['probe'],
  hooks: Pick<ShardLoopDeps, 'onTick' | 'admitSnapshot' | 'flushTransport' | 'onRefusedBy'>,
): ShardLoop {
  const onLoopDelay = (ms: number): void => {
    probe.delayed(ms);
    telemetry.delayed(ms);
  };
  return new ShardLoop(
    { ...env, ...hooks, nodeLog: storage.nodeLog, metrics: metrics.shard, onLoopDelay, onFailed: lifecycle.fail },
    { tickMs: options.heartbeatMs, electionTimeoutMs: options.electionTimeoutMs },
  );
}

async function isFreeToRejoin(
  { cluster, data, replicas }: Pick<RunningNode, 'cluster' | 'data' | 'replicas'>,
  isOutvoted: boolean,
): Promise<boolean> {
  const look = async () => {
    const survey = await cluster.survey();
    return { ...survey, askedNodes: survey.health.nodes.map(({ nodeId }) => nodeId) };
  };
  if (!isOutvoted) return !isNeededByLeaders(data.nodeId, await look());
  const shards = await replicas.openAll();
  return shards !== undefined && nextToRejoin({ ...(await look()), placement: { shards } }) === data.nodeId;
}

function limitsOf({ loop, options: { maxRequestBytes, maxTxnOps } }: NodeParts): RequestLimits {
  const isUpgraded = () => (loop.shard(SYSTEM_SHARD)?.machine?.featureLevel ?? 0) >= RAISED_LIMITS_LEVEL;
  return { maxRequestBytes, maxTxnOps, isUpgraded };
}

/** The parts that back up and check the stored data, and save its index. */
function createUpkeep(
  node: NodeParts & Pick<RunningNode, 'execute' | 'authorizer' | 'membership' | 'replicas'>,
  forCluster: ReturnType<typeof clusterParts>,
  isReady: () => boolean,
): Pick<RunningNode, 'backups' | 'backupSchedule' | 'storeChecker' | 'indexSaver'> {
  const { deps, env, execute, authorizer, lifecycle, loop, metrics, options, replicas } = node;
  const { nodeId, clusterId, incarnation } = node.data;
  const { gate, space } = node.storage;
  const isFull = () => isNodeFull(node);
  const { registry } = node.membership;
  const { backupDir, dataDir } = options;
  const requireLevel = () => requireKeyspaceLevel(forCluster);
  const requireQuota = (quota: Quota) => requireQuotaLevel(forCluster, quota);
  const forBackups = {
    env,
    execute,
    authorizer,
    isFull,
    space,
    replicas,
    nodeId,
    clusterId,
    registry,
    requireLevel,
    requireQuota,
    clusterLevel: () => forCluster.shards.featureLevel(SYSTEM_SHARD),
    requireSplits: () => requireSplitLevel(forCluster),
    dataDir,
  };
  const backups = createBackupService({ ...forBackups, peers: forCluster.peers }, options);
  const forSchedule = {
    ...env,
    nodeId,
    incarnation,
    options,
    space,
    registry,
    isReady,
    open: () => backups.open({}, 'local'),
  };
  const forStores = { ...env, loop, fail: lifecycle.fail, gate, space, metrics: metrics.store };
  return {
    backups,
    backupSchedule: backupDir === undefined ? undefined : new BackupSchedule(forSchedule, backupDir),
    storeChecker: new StoreChecker(forStores, deps.checkPace),
    indexSaver: new IndexSaver(forStores, deps.savePace),
  };
}
