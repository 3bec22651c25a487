/**
 * Creates the parts of a node in stages: {@link createNode} lists them. A stage gets the parts of those before it. Where
 * a part must call one that is created after it, the call is in {@link laterCalls}. Only `start.ts`, `shutdown.ts` and
 * `server.ts` see all parts.
 */
import { RecentHealth, type Survey } from '../cluster/health/recent-health.js';
import { LastingFaults } from './lasting-faults.js';
import { addressOf } from '../api/client-connection.js';
import type { CallTracer } from '../api/tracing/call-tracer.js';
import { fetchLinks } from '../cluster/health/fetch-stats.js';
import { LogLimiter } from '../env/log-limiter.js';
import { BackupSchedule } from '../backups/backup-schedule.js';
import { createBackupService, type NodeBackups } from '../recovery/backup-service.js';
import { requireRegistry } from '../cluster/keyspaces/require-registry.js';
import type { ClusterParts } from '../cluster/cluster-parts.js';
import { NodeClusterService } from '../cluster/node-cluster-service.js';
import { createProcessProbe } from '../env/process-probe.js';
import type { ForwardHost } from '../forwarding/forward-host.js';
import { QueueReporter } from '../ops/queue-reporter.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import { Passwords } from '../rights/passwords.js';
import type { RightsStore } from '../rights/rights-store.js';
import { Audit } from '../service/audit/audit.js';
import { createExecute, DEFAULT_KEYSPACE, type Execute } from '../service/execute.js';
import { Authorizer } from '../service/authorizer.js';
import { Admission } from '../service/gate/admission.js';
import { ClusterLoad } from '../service/load/cluster-load.js';
import { LoadMeter } from '../service/load/load-meter.js';
import type { RequestLimits } from '../service/request-limits.js';
import { ShardLoop, type ShardLoopDeps } from '../shard/shard-loop.js';
import { IndexSaver } from '../shard/state/index-saver.js';
import { StoreChecker } from '../shard/state/store-checker.js';
import { createBudget, isNodeFull, lendMemory, tickBudget } from './budget.js';
import { clusterParts } from './cluster.js';
import { createForwarding } from './forwarding.js';
import { RunningNodeInfo } from './info.js';
import type { ServedShard } from './served-shard.js';
import { ServedShards } from './served-shards.js';
import { NodeMembership, type NodeMembershipDeps } from './membership.js';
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
  readonly gate: Admission;
  readonly meter: LoadMeter;
  readonly load: ClusterLoad;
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

/** What the start has opened before. */
type Opened = Omit<NodeParts, 'budget' | 'loop' | 'ports' | 'probe' | 'space'>;

/** With the parts that only other parts use. */
interface WholeNode extends RunningNode {
  readonly clusterParts: ClusterParts;
  readonly faults: LastingFaults;
  readonly queueReporter: QueueReporter;
  readonly recentHealth: RecentHealth;
  readonly refusals: Refusals;
  readonly repairWait: RepairWait;
  readonly router: Router;
  readonly spaceGuard: SpaceGuard;
}

type LaterCalls = ReturnType<typeof laterCalls>;

/** Opens no file and no port. */
export function createNode(opened: Opened, tracer?: CallTracer): RunningNode {
  const later = laterCalls(() => node, new LogLimiter(opened.env.clock));
  const withLoop = addLoop(opened, later);
  const withCluster = addCluster(withLoop, later);
  const withShards = addShards(withCluster, later);
  const withRequests = addRequests(withShards, tracer);
  const withUpkeep = addUpkeep(withRequests, later);
  const node: WholeNode = addInfo(withUpkeep);
  return node;
}

/** All calls from a part to one that is created after it. No constructor may make them: the node does not exist yet. */
function laterCalls(node: () => WholeNode, limiter: LogLimiter) {
  const members = async () => (await node().cluster.members()).members;
  return {
    ofLoop: {
      onTick: () => tick(node(), limiter),
      admitSnapshot: (snapshot, receive) => node().spaceGuard.copies.admit(snapshot, receive),
      onRefusedBy: (peer, refusal) => node().refusals.handle(peer, refusal),
      hasHungDisk: (nodeId) => node().membership.disks.hangs(nodeId),
      nearSuccessors: (voters) => node().membership.nearSuccessors(voters),
    } satisfies Partial<ShardLoopDeps>,
    ofBudget: { settings: () => node().membership.registry.local().cluster },
    ofMembership: {
      members,
      askLinks: (nodeId, timeoutMs) => fetchLinks(node().clusterParts, nodeId, timeoutMs),
      ownState: (row) => ({ ...node().spaceGuard.ownChange(row), ...node().repairWait.ownChange() }),
      ownDisk: () => node().faults.diskState(),
      knowsRights: () => node().rights.local().isKnown,
      mayRejoin: (isOutvoted) => isFreeToRejoin(node(), isOutvoted),
      rowsAtPeers: () =>
        node().loop.shard(SYSTEM_SHARD)?.guard.corruption &&
        rowsAtPeers(node().clusterParts.peers, node().data.clusterId, node().membership.registry.local()),
    } satisfies Partial<NodeMembershipDeps>,
    ofCluster: {
      stats: (withReplicas?: boolean) => node().info.stats(withReplicas),
      areRightsOn: () => node().rights.local().isEnabled,
    },
    ofShards: {
      members,
      getAfterDamage: (...get: Parameters<Router['getAfterDamage']>) => node().router.getAfterDamage(...get),
    },
    ofBackups: { isReady: () => node().info.hasCaughtUp() },
  };
}

/** The order matters: the space guard acts on what the budget has just counted. */
function tick(node: WholeNode, limiter: LogLimiter): void {
  node.replicas.splitter.tick();
  tickBudget(node);
  const ended = lendMemory(node, node.served.watchTotals.memory);
  if (ended > 0 && limiter.isDue('takenBack')) {
    const message =
      'ended watches or connections to take back borrowed memory; to keep them, give the node more memory';
    node.env.log.warn(message, { ended });
  }
  node.repairWait.tick();
  node.spaceGuard.tick();
  node.faults.tick();
  node.served.tick();
  node.meter.tick();
  node.recentHealth.tick();
  node.queueReporter.tick();
}

/** The loop that runs all replicas, and the budget that they share. */
function addLoop(opened: Opened, later: LaterCalls): NodeParts {
  const { deps, env, lifecycle, metrics, options, storage, telemetry } = opened;
  const probe = deps.probe ?? createProcessProbe();
  const ports: Ports = {};
  const loop = new ShardLoop(
    {
      ...env,
      ...later.ofLoop,
      nodeLog: storage.nodeLog,
      metrics: metrics.shard,
      flushTransport: () => ports.transport?.flush(),
      onLoopDelay: (ms) => {
        probe.delayed(ms);
        telemetry.delayed(ms);
      },
      onFailed: lifecycle.fail,
    },
    { tickMs: options.heartbeatMs, electionTimeoutMs: options.electionTimeoutMs },
  );
  const budget = createBudget({ ...opened, ...later.ofBudget });
  return { ...opened, budget, loop, ports, probe, space: storage.space };
}

/** What the node knows of its cluster: members, health and rights. */
function addCluster(node: NodeParts, later: LaterCalls) {
  const { env, lifecycle } = node;
  const membership = new NodeMembership({ ...node, ...later.ofMembership });
  const { directory, removalWatch } = membership;
  const refusals = new Refusals({ ...env, lifecycle, directory, removalWatch });
  const parts = clusterParts({ ...node, ...later.ofCluster, membership, defaultShard: DEFAULT_SHARD });
  const faults = new LastingFaults({ ...node, directory });
  const cluster = new NodeClusterService(parts);
  const recentHealth = new RecentHealth({ ...env, survey: () => cluster.survey() });
  const rights = createRights({ ...node, membership, cluster: parts });
  return { ...node, membership, refusals, clusterParts: parts, faults, cluster, recentHealth, rights };
}

/** The shards on this node, and the room for them. */
function addShards(node: ReturnType<typeof addCluster>, later: LaterCalls) {
  const { directory, registry } = node.membership;
  const { peers } = node.clusterParts;
  const { fail } = node.lifecycle;
  const spaceGuard = new SpaceGuard({ ...node, registry, peers });
  const served = new ServedShards({ ...node, ...later.ofShards, spaceGuard, fail, cluster: node.clusterParts });
  const defaultShard = served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD);
  const replicas = new ReplicaSet({ ...node, directory, served, registry, peers });
  const repairWait = new RepairWait({ ...node, registry });
  return { ...node, spaceGuard, served, defaultShard, replicas, repairWait };
}

/** The path of a request: gate, audit, rights, then a shard here or on another node. */
function addRequests(node: ReturnType<typeof addShards>, tracer: CallTracer | undefined) {
  const { defaultShard, env, membership, options, rights } = node;
  const featureLevel = (): number => node.loop.shard(SYSTEM_SHARD)?.machine?.featureLevel ?? 0;
  const limits = { maxRequestBytes: options.maxRequestBytes, maxTxnOps: options.maxTxnOps, featureLevel };
  const authorizer = new Authorizer({ rights, limits, clock: env.clock, requestTimeoutMs: options.requestTimeoutMs });
  const { router, forwardHost } = createForwarding({ ...node, registry: membership.registry, authorizer, limits });
  const findService = (name: string) => (name === DEFAULT_KEYSPACE ? defaultShard.service : undefined);
  const meter = new LoadMeter({ ...env, nodeId: node.data.nodeId, rights, addressOf });
  const load = new ClusterLoad({ meter, parts: node.clusterParts, rights, authorizer });
  const path = { findService, route: router.execute, authorizer, limits };
  const unaudited = createExecute({ ...path, tracer, meter });
  const audit = new Audit({ ...env, execute: unaudited, rights, authorizer, addressOf }, options);
  const passwords = new Passwords(env);
  const gate = createGate(node, meter);
  const { execute } = audit;
  const forQueues = { ...env, loop: node.loop, registry: membership.registry, execute: createExecute(path) };
  const queueReporter = new QueueReporter(forQueues, options.queueMetrics);
  const parts = { limits, authorizer, router, forwardHost, gate, meter, load, audit, execute, passwords, tracer };
  return { ...node, ...parts, queueReporter };
}

function createGate({ deps, env, loop, metrics, options }: NodeParts, meter: LoadMeter): Admission {
  const lastSyncMs = (): number => metrics.wal.lastSyncMs ?? 0;
  return new Admission(
    { ...env, meter, metrics: metrics.gate, lastSyncMs, outages: loop.outages },
    options,
    deps.gateLimits,
  );
}

/** The parts that back up and check the stored data, and save its index. */
function addUpkeep(node: ReturnType<typeof addRequests>, later: LaterCalls) {
  const { deps, env, execute, authorizer, lifecycle, loop, metrics, options, replicas } = node;
  const { nodeId, clusterId, incarnation } = node.data;
  const { gate, space } = node.storage;
  const isFull = () => isNodeFull(node);
  const { registry } = node.membership;
  const { backupDir, dataDir } = options;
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
    requireRegistry: () => requireRegistry(node.clusterParts),
    dataDir,
  };
  const backups = createBackupService({ ...forBackups, peers: node.clusterParts.peers }, options);
  const forSchedule = {
    ...env,
    nodeId,
    incarnation,
    options,
    space,
    registry,
    directory: node.data.directory,
    ...later.ofBackups,
    open: () => backups.open({}, 'local'),
  };
  const forStores = { ...env, loop, fail: lifecycle.fail, gate, space, metrics: metrics.store };
  return {
    ...node,
    backups,
    backupSchedule: backupDir === undefined ? undefined : new BackupSchedule(forSchedule, backupDir),
    storeChecker: new StoreChecker(forStores, deps.checkPace),
    indexSaver: new IndexSaver(forStores, deps.savePace),
  };
}

/** Status, readiness and metrics, which read all other parts. */
function addInfo(node: ReturnType<typeof addUpkeep>): WholeNode {
  const placed = (recent: Survey | undefined) => node.cluster.keyspaces.known(recent);
  return { ...node, info: new RunningNodeInfo({ ...node, placed, catchUp: node.replicas.catchUp }) };
}

async function isFreeToRejoin(
  { cluster, data, replicas }: Pick<RunningNode, 'cluster' | 'data' | 'replicas'>,
  isOutvoted: boolean,
): Promise<boolean | undefined> {
  const look = async () => {
    const survey = await cluster.survey();
    return { ...survey, askedNodes: survey.health.nodes.map(({ nodeId }) => nodeId) };
  };
  if (!isOutvoted) return !isNeededByLeaders(data.nodeId, await look());
  const shards = await replicas.openAll();
  if (shards === undefined) return replicas.isOpening ? undefined : false;
  return nextToRejoin({ ...(await look()), placement: { shards } }) === data.nodeId;
}
