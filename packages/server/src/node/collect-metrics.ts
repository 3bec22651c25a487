/** Before a scrape, copies the numbers that parts keep themselves into the node's metrics. */
import type { TransportMetrics } from '../env/node-metrics.js';
import type { BackupSchedule } from '../backups/backup-schedule.js';
import type { QueueReporter } from '../ops/queue-reporter.js';
import type { Audit } from '../service/audit/audit.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import type { NodeMembership } from './membership.js';
import type { NodeParts } from './node-parts.js';

export interface CollectDeps
  extends Pick<NodeParts, 'budget' | 'env' | 'loop' | 'metrics' | 'options' | 'ports' | 'security' | 'sockets'> {
  readonly membership: Pick<NodeMembership, 'directory' | 'peers'>;
  readonly backupSchedule: BackupSchedule | undefined;
  readonly audit: Audit;
  readonly queueReporter: QueueReporter;
}

export function collectMetrics(deps: CollectDeps): void {
  const { backupSchedule, budget, env, loop, membership, metrics, ports, security, sockets } = deps;
  const { clientPort, transport } = ports;
  if (transport !== undefined)
    Object.assign(metrics.transport, transportMetrics(transport, membership.directory.peers().keys()));
  metrics.roundTripsMs = membership.peers.roundTripsMs();
  Object.assign(metrics.gossip, sockets?.gossip?.metrics);
  metrics.certificates.expiriesMs = security.expiries();
  metrics.backups = backupSchedule?.metrics();
  metrics.queues = deps.queueReporter.metrics();
  metrics.queueSources = deps.options.queueMetrics.length;
  metrics.grpc.openConnections = clientPort?.grpcConnections ?? 0;
  metrics.store.ringBytes = [...loop.all].reduce((sum, { machine }) => sum + (machine?.unflushedBytes ?? 0), 0);
  metrics.memory = budget.parts();
  metrics.log.lostLines = env.log.lostLines ?? 0;
  metrics.log.lostAuditLines = deps.audit.log.lostLines;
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
