/** What a running node reports: its status, whether it is ready, its metrics. Changes nothing. */
import { KvorumError } from '@kvorum/protocol';
import type { Timer } from '../env/env.js';
import type { TransportMetrics } from '../env/node-metrics.js';
import { waitUntil } from '../env/wait-until.js';
import { withoutAdvice } from '../service/public-errors.js';
import type { NodeFailedError } from './errors.js';
import { nearlyFullWarnings } from './nearly-full.js';
import {
  awayWarning,
  corruptionWarnings,
  DEFAULT_SHARD,
  formingWarning,
  memberStatus,
  shardStatus,
  statusWarnings,
} from './status.js';
import { MetricsRegistry } from '../ops/metrics.js';
import type { RunningNode } from './running-node.js';
import type { Replica } from '../shard/replica.js';
import type { MemberStatus, NodeInfo, NodeStatus } from '../service/kv-service.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import { version } from './version.js';

/** Nodes that start together connect within this time, in milliseconds. */
const FIRST_MISSING_LOG_MS = 3_000;
const MISSING_LOG_MS = 30_000;

export class RunningNodeInfo implements NodeInfo {
  readonly #node: RunningNode;
  readonly #metricsRegistry: MetricsRegistry;
  readonly #startedMs: number;

  constructor(node: RunningNode) {
    this.#node = node;
    this.#startedMs = node.env.clock.nowMs();
    const { metrics: counts, probe } = node;
    this.#metricsRegistry = new MetricsRegistry({ counts, status: () => this.status(), probe });
  }

  status(): NodeStatus {
    const { clientAddress, data, env, host, lifecycle, membership, options, peerAddress, security, transport } =
      this.#node;
    const shards = [...host.all].map(shardStatus);
    const corrupt = corruptionWarnings(host.all);
    const refusal = membership.readyRefusal();
    const { leader, isMember = false, raw } = host.shard(DEFAULT_SHARD) ?? {};
    const members = memberStatus({
      nodeId: data.nodeId,
      zone: options.zone ?? '',
      nodes: membership.nodes(),
      leader,
      ownClientAddress: this.#node.advertisedClientAddress || undefined,
      isConnected: (nodeId) => transport?.isConnected(nodeId) ?? false,
      introductionOf: (nodeId) => transport?.introductionOf(nodeId),
      obstacleTo: (nodeId) => transport?.obstacleTo(nodeId),
      confState: raw?.confState(),
    });
    return {
      nodeId: data.nodeId,
      clusterId: data.clusterId,
      version,
      state: lifecycle.state,
      isReady:
        lifecycle.state === 'running' &&
        leader !== undefined &&
        isMember &&
        corrupt.length === 0 &&
        refusal === undefined,
      warnings: [
        ...corrupt,
        ...(refusal === undefined ? [] : [refusal.message]),
        ...statusWarnings(lifecycle.state, members, leader),
        ...membership.cluster.spaceWarnings(),
        ...security.warnings(),
        ...this.nearlyFullWarnings(),
      ],
      shards,
      members,
      clientAddress,
      peerAddress,
      storage: options.storage,
      uptimeMs: Math.round(env.clock.nowMs() - this.#startedMs),
    };
  }

  /** Sessions and leases are the same on all nodes, so only the leader reports them. */
  nearlyFullWarnings(): readonly string[] {
    const { host, kv, metrics, options } = this.#node;
    const { isLeader, machine } = host.shard(DEFAULT_SHARD) ?? {};
    const { openConnections: connections, openWatches: httpWatches, openDashboards: dashboards } = metrics.http;
    const shared = isLeader === true &&
      machine !== undefined && { sessions: machine.sessionCount, leases: machine.leaseCount };
    const usage = { ...shared, connections, watches: kv.watchCount, httpWatches, dashboards };
    return nearlyFullWarnings(usage, options.maxConnections);
  }

  /** As {@link RunningNodeInfo.checkReady}, but waits until the node is ready. */
  async ready(timeoutMs = this.#node.options.requestTimeoutMs): Promise<void> {
    const { env, host, lifecycle, membership } = this.#node;
    const { clock } = env;
    const untilMs = clock.nowMs() + timeoutMs;
    // A node that has just joined waits until the leader adds it to the shard, and a new cluster waits for its first
    // voters.
    const isIn = () => host.shard(DEFAULT_SHARD)?.isMember === true && membership.readyRefusal() === undefined;
    await waitUntil(clock, untilMs, () => lifecycle.state !== 'forming' && (lifecycle.state !== 'running' || isIn()));
    await this.checkReady(Math.max(1, untilMs - clock.nowMs()));
  }

  async checkReady(timeoutMs: number): Promise<void> {
    const { host, kv, lifecycle, membership } = this.#node;
    if (lifecycle.state !== 'running' && lifecycle.state !== 'forming') throw stoppedError(lifecycle.failure);
    const { members } = this.status();
    if (lifecycle.state === 'forming') throw new KvorumError('UNAVAILABLE', formingWarning(members));
    const [corrupt] = corruptionWarnings(host.all);
    if (corrupt !== undefined) throw new KvorumError('CORRUPT', corrupt);
    const refusal = membership.readyRefusal();
    if (refusal !== undefined) throw refusal;
    await kv.checkServing(timeoutMs).catch((error: unknown) => {
      throw withAway(error, this.status().members);
    });
  }

  /** Logs which nodes a new cluster waits for, until it has started. Cancel the timer when the node stops. */
  logMissingNodes(): Timer {
    const { env, lifecycle } = this.#node;
    const log = (): void => {
      if (lifecycle.state !== 'forming') return;
      env.log.warn(formingWarning(this.status().members));
      timer = env.clock.setTimer(MISSING_LOG_MS, log);
    };
    let timer = env.clock.setTimer(FIRST_MISSING_LOG_MS, log);
    return { cancel: () => timer.cancel() };
  }

  historyId(): number {
    return this.#node.host.shard(DEFAULT_SHARD)?.machine?.historyId ?? 0;
  }

  isLive(): boolean {
    return this.#node.lifecycle.failure === undefined;
  }

  metricsText(): Promise<string> {
    const { clientPort, env, host, membership, metrics, security, transport } = this.#node;
    if (transport !== undefined)
      Object.assign(metrics.transport, transportMetrics(transport, membership.directory.peers().keys()));
    Object.assign(metrics.gossip, membership.gossipMetrics);
    metrics.certificates.expiriesMs = security.expiries();
    metrics.grpc.openConnections = clientPort?.grpcConnections ?? 0;
    metrics.store.ringBytes = unflushedBytes(host.all);
    metrics.log.lostLines = env.log.lostLines ?? 0;
    return this.#metricsRegistry.text();
  }
}

/** Without a leader or quorum, missing nodes are the likely cause, so the error names them. */
function withAway(error: unknown, members: readonly MemberStatus[]): unknown {
  const away = awayWarning(members);
  const isOfQuorum = error instanceof KvorumError && (error.code === 'UNAVAILABLE' || error.code === 'TIMEOUT');
  if (!isOfQuorum || away === undefined) return error;
  return new KvorumError(error.code, `${withoutAdvice(error)}; ${away}`, error.details, error);
}

function stoppedError(cause: NodeFailedError | undefined): KvorumError {
  const message =
    cause === undefined
      ? 'the node is not running'
      : `the node has stopped and must be started again: ${cause.message}`;
  return new KvorumError('STOPPED', message, {}, cause);
}

/** Traffic with other nodes since the start. */
function transportMetrics(transport: PeerTransport, nodeIds: Iterable<number>): TransportMetrics {
  const sum = { sentBytes: 0, receivedBytes: 0, sentFrames: 0, receivedFrames: 0, droppedFrames: 0, connects: 0 };
  for (const nodeId of nodeIds) {
    const counters = transport.countersOf(nodeId);
    if (counters === undefined) continue;
    sum.sentBytes += counters.sentBytes;
    sum.receivedBytes += counters.receivedBytes;
    sum.sentFrames += counters.sentFrames;
    sum.receivedFrames += counters.receivedFrames;
    sum.droppedFrames += counters.droppedMessages + counters.droppedForwards;
    sum.connects += counters.connections;
  }
  return sum;
}

/** Bytes of records that are not yet written to a store. */
function unflushedBytes(shards: Iterable<Replica>): number {
  let bytes = 0;
  for (const { machine } of shards) bytes += machine?.unflushedBytes ?? 0;
  return bytes;
}
