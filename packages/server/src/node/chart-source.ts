/** Reads the counters and values that the dashboard's charts are computed from. */
import { grpcKeyMethodNames } from '../api/grpc/method-table.js';
import { httpKeyRouteNames } from '../api/http/routes.js';
import type { TelemetrySource } from '../cluster/charts/telemetry.js';
import { grpcMethodMetrics, httpRouteMetrics } from '../env/node-metrics.js';
import type { ShardStatus } from '../service/kv-service.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import type { NodeParts } from './node-parts.js';

/** @param data the status of the shard that the charts show */
export function telemetrySource(
  { loop, metrics, probe, storage }: Pick<NodeParts, 'loop' | 'metrics' | 'probe' | 'storage'>,
  data: ShardStatus,
): TelemetrySource {
  const { grpc, http, shard, wal } = metrics;
  // Excludes long-lived streams, such as watches.
  const served = [
    ...grpcKeyMethodNames.map((name) => grpcMethodMetrics(grpc, name)),
    ...httpKeyRouteNames.map((name) => httpRouteMetrics(http, name)),
  ];
  const isLeader = data.role === 'leader';
  return {
    requests: sumOf(served.flatMap(({ answers }) => answers)) + grpc.furtherItems,
    writes: shard.appliedCommands,
    requestCounts: wal.syncMs.counts.map((_, at) => sumOf(served.map(({ latencyMs }) => latencyMs.counts[at] ?? 0))),
    syncCounts: [...wal.syncMs.counts],
    boundsMs: wal.syncMs.bounds,
    behindEntries: data.commitIndex - data.appliedIndex,
    missingEntries: isLeader ? missingEntriesOf(loop, data) : undefined,
    isLeader,
    compactRevision: data.compactRevision,
    memoryBytes: probe.memoryBytes(),
    dataBytes: data.liveBytes + data.historyBytes,
    diskBytes: storage.diskBytes(),
    connections: http.openConnections,
  };
}

/** Only the leader knows how far each node lags: a node that is cut off cannot tell what it is missing. */
function missingEntriesOf(loop: ShardLoop, { shard, lastIndex }: ShardStatus): TelemetrySource['missingEntries'] {
  const progress = loop.shard(shard)?.membershipStatus().progress ?? [];
  // Skips members that have not yet reported their log position to this leader.
  const known = progress.filter(({ match }) => match > 0);
  return Object.fromEntries(known.map(({ nodeId, match }) => [nodeId, lastIndex - match]));
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}
