/**
 * The ports for clients and probes while a node looks for its cluster and opens its data: `/livez`, `/health` and
 * `/metrics` answer, `/readyz` says what the node waits for, and every other request gets an error that can be retried.
 */
import { KvorumError } from '@kvorum/protocol';
import { startingMetricsText } from '../ops/metrics.js';
import { warn, warningFields } from '../env/warnings.js';
import { ClientPort } from '../api/client-port.js';
import { portOptionsOf } from '../api/http/options.js';
import { OpsPort } from '../api/ops-port.js';
import type { ClusterService } from '../membership/cluster-service.js';
import type { NodeMetrics } from '../env/node-metrics.js';
import { noChecks } from '../service/authorizer.js';
import { defaultLimits } from '../service/request-limits.js';
import { ownConnections, planMemory } from '../shard/memory-plan.js';
import { connectionsBeside } from './descriptors.js';
import type { NodeSecurity } from './security.js';
import { formatAddress } from '../options/address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { createExecute } from '../service/execute.js';
import type { NodeInfo, NodeStatus } from '../service/kv-service.js';
import { LEADER_EXPECTED_TIMEOUTS, positionOf } from '../service/node-position.js';
import { version } from './version.js';

export interface WaitingPorts {
  /** Sets what the node waits for, in words. */
  readonly reportWait: (reason: string) => void;
  /** The node has joined a cluster and is about to open its data. */
  readonly joined: () => void;
  /** Frees the addresses for the node. */
  readonly close: () => Promise<void>;
}

/**
 * Fails like the node itself if an address is in use. Port 0 stays closed, because the node's real port is not known
 * yet.
 */
export async function openWaitingPorts(
  { env, client: certificates }: NodeSecurity,
  metrics: Pick<NodeMetrics, 'http' | 'grpc' | 'wal'>,
  options: ResolvedNodeOptions,
): Promise<WaitingPorts> {
  const { clock, log } = env;
  const { clientAddress, opsAddress, demoRoutes, maxConnections } = options;
  const common = { ...portOptionsOf(options), drainTimeoutMs: 0 };
  const startMs = clock.nowMs();
  let text = 'this node has not joined a cluster yet, and will look for one in a moment';
  let hasJoined = false;
  const refusal = (): KvorumError => new KvorumError('UNAVAILABLE', text, { mayHaveHappened: false });
  const refuse = (): Promise<never> => Promise.reject(refusal());
  const status = (): NodeStatus => ({
    ...noNode,
    ...warningFields(warn(hasJoined ? 'NODE_STARTING' : 'NO_CLUSTER', text)),
    clientAddress: clientAddress && formatAddress(clientAddress),
    storage: options.storage,
    uptimeMs: Math.round(clock.nowMs() - startMs),
  });
  const info = waitingInfo(status, refuse, options.electionTimeoutMs);
  const execute = createExecute({ findService: () => undefined, authorizer: noChecks, limits: defaultLimits, refusal });
  const services = {
    execute,
    authorizer: noChecks,
    limits: defaultLimits,
    backups: { open: refuse, restore: refuse, recover: refuse },
    cluster: refusingCluster(refuse),
    info,
    clock,
    log,
    random: env.random,
  };
  const opened: (ClientPort | OpsPort)[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(opened.map((port) => port.close()));
  };
  try {
    if (opsAddress !== undefined && opsAddress.port !== 0) {
      const port = new OpsPort({ ...services, metrics: metrics.http }, opsAddress, common);
      opened.push(port);
      await port.start();
    }
    if (clientAddress !== undefined && clientAddress.port !== 0) {
      const fitting = [ownConnections(planMemory(env, options), options), connectionsBeside(0, env, options)];
      const connectionsMax = Math.min(maxConnections, ...fitting);
      const portOptions = { ...clientAddress, ...common, demoRoutes, connectionsMax };
      const port = new ClientPort({ ...services, metrics, certificates }, portOptions);
      opened.push(port);
      await port.start();
    }
  } catch (error) {
    await close();
    throw error;
  }
  return {
    reportWait: (reason) => {
      text = `this node has not joined a cluster yet; its status: ${reason}`;
    },
    joined: () => {
      hasJoined = true;
      text = 'this node is still starting; try again in a moment';
    },
    close,
  };
}

/** A node without id, cluster and data. */
const noNode = {
  nodeId: 0,
  clusterId: '',
  version,
  state: 'starting',
  isReady: false,
  shards: [],
  members: [],
  peerAddress: undefined,
} as const;

function waitingInfo(status: () => NodeStatus, refuse: () => Promise<never>, electionTimeoutMs: number): NodeInfo {
  return {
    status,
    checkServing: refuse,
    checkReady: refuse,
    historyId: () => 0,
    position: () => positionOf(status()),
    expectsLeader: () => status().uptimeMs < LEADER_EXPECTED_TIMEOUTS * electionTimeoutMs,
    isLive: () => true,
    metricsText: () => Promise.resolve(startingMetricsText({ status: status(), problems: status().problems })),
  };
}

function refusingCluster(refuse: () => Promise<never>): ClusterService {
  return {
    gossipKeys: { list: refuse, install: refuse, use: refuse, remove: refuse, rotate: refuse },
    keyspaces: {
      ...{ create: refuse, list: refuse, describe: refuse, alter: refuse, drop: refuse },
      ...{ rebalance: refuse, pause: refuse, resume: refuse, locate: refuse },
    },
    members: refuse,
    health: refuse,
    canStop: refuse,
    roomWithout: refuse,
    history: refuse,
    promote: refuse,
    demote: refuse,
    unpin: refuse,
    remove: refuse,
    leave: refuse,
    cancelLeave: refuse,
    transferLeader: refuse,
    setWantedVoters: refuse,
    settings: refuse,
    changeSettings: refuse,
  };
}
