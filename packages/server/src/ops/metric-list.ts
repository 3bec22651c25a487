/**
 * All metrics of a node: name, type, meaning and source. docs/metrics.md has a line for each (checked by a test). Units
 * are those of Prometheus: seconds, bytes.
 *
 * Longer than 400 lines because it is one table.
 */
import { type HealthSource, healthMetricRows } from './health-metric-rows.js';
import { grpcMethodNames } from '../api/grpc/method-table.js';
import { httpMetricNames } from '../api/http/routes.js';
import type { HistogramCounts, NodeMetrics } from '../env/node-metrics.js';
import { grpcMethodMetrics, grpcStatusNames, httpRouteMetrics } from '../env/node-metrics.js';
import type { ProcessStats } from '../env/process-probe.js';
import type { KeyspacesHealth } from '../membership/cluster-service.js';
import type { NodeStatus, ShardStatus } from '../service/kv-service.js';
import { etcdMetricRows } from './etcd-metric-rows.js';
import { gossipMetricRows } from './gossip-metric-rows.js';
import { keyspaceMetricRows } from './keyspace-metric-rows.js';
import { memoryMetricRows } from './memory-metric-rows.js';
import { queueMetricRows } from './queue-metric-rows.js';

/** The input of a scrape, read once. */
export interface MetricSource extends HealthSource {
  readonly counts: NodeMetrics;
  readonly status: NodeStatus;
  readonly process: ProcessStats;
  /** Without `default`. */
  readonly placed: KeyspacesHealth;
}

export type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [labels: Labels, value: number];

export interface NumberMetric<Source = MetricSource> {
  /** A summary has quantiles as samples, but no sum and count. */
  readonly type: 'counter' | 'gauge' | 'summary';
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly read: (source: Source) => readonly Sample[];
}

export interface HistogramMetric {
  readonly type: 'histogram';
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  /** Factor for bounds and sums: 0.001 converts milliseconds to seconds. */
  readonly scale: number;
  readonly read: (source: MetricSource) => readonly (readonly [labels: Labels, counts: HistogramCounts])[];
}

export type MetricRow = NumberMetric | HistogramMetric;

const statusClasses = ['gone', '1xx', '2xx', '3xx', '4xx', '5xx'] as const;

export const metricList: readonly MetricRow[] = [
  ...healthMetricRows,
  ...nodeRows(),
  ...shardRows(),
  ...shardCounterRows(),
  ...memoryMetricRows,
  ...keyspaceMetricRows,
  ...queueMetricRows,
  ...httpRows(),
  ...grpcRows(),
  ...gateRows(),
  ...walRows(),
  ...storeRows(),
  ...transportRows(),
  ...forwardingRows(),
  ...gossipMetricRows,
  {
    type: 'gauge',
    name: 'kvorum_certificate_expiry_timestamp_seconds',
    help: 'When the certificate of a port, or an authority that it needs, expires, in seconds since 1970; only with TLS.',
    labels: ['port'],
    read: ({ counts }) => [...counts.certificates.expiriesMs].map(([port, ms]) => [{ port }, ms / 1000]),
  },
  {
    type: 'gauge',
    name: 'kvorum_backup_last_success_timestamp_seconds',
    help: 'When the newest scheduled backup of this node began, in seconds since 1970, or 0; only with backupDir.',
    labels: [],
    read: ({ counts: { backups } }) => (backups === undefined ? [] : [[{}, backups.newestWallMs / 1000]]),
  },
  {
    type: 'gauge',
    name: 'kvorum_backup_overdue',
    help: '1 if a scheduled backup is due and has failed, or is late; only with backupDir.',
    labels: [],
    read: ({ counts: { backups } }) => (backups === undefined ? [] : [[{}, Number(backups.isOverdue)]]),
  },
  counter('kvorum_log_lost_lines_total', 'Log lines that could not be written.', ({ counts }) => counts.log.lostLines),
  counter(
    'kvorum_audit_lost_lines_total',
    'Audit lines that could not be written, or were above the limits for large deletes and refused requests.',
    ({ counts }) => counts.log.lostAuditLines,
  ),
  ...processRows(),
  ...etcdMetricRows,
];

function nodeRows(): MetricRow[] {
  return [
    {
      type: 'gauge',
      name: 'kvorum_node_info',
      help: 'Always 1; the labels name the node and its version.',
      labels: ['node', 'cluster', 'version', 'storage'],
      read: ({ status }) => [
        [
          { node: String(status.nodeId), cluster: status.clusterId, version: status.version, storage: status.storage },
          1,
        ],
      ],
    },
    gauge('kvorum_node_uptime_seconds', 'Time since this node started.', ({ status }) => status.uptimeMs / 1000),
    gauge(
      'kvorum_node_members',
      'Nodes of the cluster that this node knows, including itself.',
      ({ status }) => status.members.length,
    ),
    gauge(
      'kvorum_node_members_connected',
      'Nodes that this node is connected to, including itself.',
      ({ status }) => status.members.filter((member) => member.isConnected || member.isSelf).length,
    ),
  ];
}

function shardRows(): MetricRow[] {
  return [
    shardGauge('is_leader', '1 if this replica is the leader of its shard, otherwise 0.', (shard) =>
      Number(shard.role === 'leader'),
    ),
    shardGauge('has_leader', '1 if this replica knows a leader of its shard, otherwise 0.', (shard) =>
      Number(shard.leader !== undefined),
    ),
    shardGauge('term', 'Raft term of this replica.', (shard) => shard.term),
    shardGauge('last_index', 'Index of the newest entry in the log of this replica.', (shard) => shard.lastIndex),
    shardGauge('commit_index', 'Index of the last log entry known to be committed.', (shard) => shard.commitIndex),
    shardGauge('applied_index', 'Index of the last log entry that was applied.', (shard) => shard.appliedIndex),
    shardGauge('flushed_index', 'Last log index flushed to the store on disk.', (shard) => shard.flushedIndex),
    shardGauge('revision', 'Newest revision of the shard.', (shard) => shard.revision),
    shardGauge('compact_revision', 'Oldest revision that can still be read.', (shard) => shard.compactRevision),
    shardGauge('keys', 'Keys that exist now.', (shard) => shard.keys),
    shardGauge('live_bytes', 'Bytes of the current versions of all keys.', (shard) => shard.liveBytes),
    shardGauge('history_bytes', 'Bytes of older versions of keys (history).', (shard) => shard.historyBytes),
    shardGauge(
      'max_bytes',
      "The shard's part of the quota of its keyspace; 0 without one.",
      (shard) => shard.maxBytes ?? 0,
    ),
    shardGauge(
      'counted_bytes',
      'What the quota counts: the live bytes, or the memory of the keys if that is more; 0 without a quota.',
      (shard) => shard.countedBytes ?? 0,
    ),
    ...[
      shardGauge(
        'cache_hits_total',
        'Reads of a single key of a cache that this replica answered with a value.',
        (shard) => shard.cacheHits ?? 0,
      ),
      shardGauge(
        'cache_misses_total',
        'Reads of a single key of a cache that this replica did not find.',
        (shard) => shard.cacheMisses ?? 0,
      ),
      shardGauge('evicted_keys_total', 'Keys that a cache has evicted.', (shard) => shard.evictedKeys ?? 0),
    ].map((row): MetricRow => ({ ...row, type: 'counter' })),
    shardGauge(
      'feature_level',
      'Data format version in effect for the shard; can rise once all replicas are upgraded. 0 during snapshot installation.',
      (shard) => shard.featureLevel,
    ),
    shardGauge('corrupt', '1 if this replica is corrupt and has stopped serving, otherwise 0.', (shard) =>
      Number(shard.corruption !== undefined),
    ),
  ];
}

function shardCounterRows(): MetricRow[] {
  return [
    counter('kvorum_shard_proposals_total', 'Raft proposals of this node.', ({ counts }) => counts.shard.proposals),
    counter(
      'kvorum_shard_failed_proposals_total',
      'Raft proposals of this node that failed, or whose outcome is unknown.',
      ({ counts }) => counts.shard.failedProposals,
    ),
    counter(
      'kvorum_shard_applied_commands_total',
      'Commands from the Raft log that this node has applied.',
      ({ counts }) => counts.shard.appliedCommands,
    ),
    counter('kvorum_shard_leader_changes_total', 'Changes of leader that this node has seen.', ({ counts }) =>
      [...counts.shard.leaderChanges.values()].reduce((sum, count) => sum + count, counts.shard.leaderChangesOfRemoved),
    ),
    counter(
      'kvorum_shard_read_index_rounds_total',
      'ReadIndex rounds: quorum checks by the leader for linearizable reads.',
      ({ counts }) => counts.shard.readIndexRounds,
    ),
    counter(
      'kvorum_shard_log_reads_total',
      'Reads of old log entries from disk, for slow followers.',
      ({ counts }) => counts.shard.logReads,
    ),
    counter(
      'kvorum_shard_log_read_bytes_total',
      'Bytes of old log entries read from disk.',
      ({ counts }) => counts.shard.logReadBytes,
    ),
    counter(
      'kvorum_shard_state_comparisons_total',
      'Corruption checks passed: this leader found the same data on a majority of replicas.',
      ({ counts }) => counts.shard.stateComparisons,
    ),
    counter('kvorum_shard_splits_total', 'Shards that this node has split.', ({ counts }) => counts.shard.splits),
    counter(
      'kvorum_shard_cancelled_splits_total',
      'Copies for a split that this node has given up.',
      ({ counts }) => counts.shard.cancelledSplits,
    ),
    counter(
      'kvorum_shard_lease_reads_total',
      'Linearizable reads that this leader answered without asking other nodes, because it had a lease.',
      ({ counts }) => counts.shard.leaseReads,
    ),
  ];
}

function httpRows(): MetricRow[] {
  return [
    {
      type: 'counter',
      name: 'kvorum_http_requests_total',
      help: 'HTTP requests by route and status class; "gone" means that the client left before the answer.',
      labels: ['route', 'status'],
      read: ({ counts }) =>
        httpMetricNames.flatMap((route) =>
          statusClasses.map(
            (status, index): Sample => [{ route, status }, httpRouteMetrics(counts.http, route).answers[index] ?? 0],
          ),
        ),
    },
    {
      type: 'histogram',
      name: 'kvorum_http_request_duration_seconds',
      help: 'Time from the headers of an HTTP request until its answer was sent.',
      labels: ['route'],
      scale: 0.001,
      read: ({ counts }) => httpMetricNames.map((route) => [{ route }, httpRouteMetrics(counts.http, route).latencyMs]),
    },
    gauge('kvorum_http_open_requests', 'Open HTTP requests.', ({ counts }) => counts.http.openRequests),
    gauge(
      'kvorum_http_open_connections',
      'Open client connections, HTTP and gRPC.',
      ({ counts }) => counts.http.openConnections,
    ),
    counter(
      'kvorum_http_refused_connections_total',
      'Connections refused because maxConnections were open.',
      ({ counts }) => counts.http.refusedConnections,
    ),
    counter(
      'kvorum_http_bad_requests_total',
      'Requests that were invalid HTTP or took too long to arrive.',
      ({ counts }) => counts.http.badRequests,
    ),
  ];
}

function grpcRows(): MetricRow[] {
  return [
    {
      type: 'counter',
      name: 'kvorum_grpc_calls_total',
      help: 'gRPC calls that have ended, by method and status code.',
      labels: ['method', 'code'],
      read: ({ counts }) =>
        grpcMethodNames.flatMap((method) =>
          grpcStatusNames.map(
            (code, index): Sample => [{ method, code }, grpcMethodMetrics(counts.grpc, method).answers[index] ?? 0],
          ),
        ),
    },
    {
      type: 'histogram',
      name: 'kvorum_grpc_call_duration_seconds',
      help: 'Time from the request of a gRPC call until the last message of the answer was sent.',
      labels: ['method'],
      scale: 0.001,
      read: ({ counts }) =>
        grpcMethodNames.map((method) => [{ method }, grpcMethodMetrics(counts.grpc, method).latencyMs]),
    },
    gauge('kvorum_grpc_open_calls', 'Open gRPC calls, including watches.', ({ counts }) => counts.grpc.openCalls),
    gauge(
      'kvorum_grpc_open_connections',
      'Open client connections that speak gRPC.',
      ({ counts }) => counts.grpc.openConnections,
    ),
  ];
}

function walRows(): MetricRow[] {
  return [
    counter(
      'kvorum_wal_appended_entries_total',
      'Entries appended to the write-ahead log.',
      ({ counts }) => counts.wal.appendedEntries,
    ),
    counter(
      'kvorum_wal_appended_bytes_total',
      'Bytes appended to the write-ahead log.',
      ({ counts }) => counts.wal.appendedBytes,
    ),
    histogram(
      'kvorum_wal_sync_duration_seconds',
      'Duration of a write to the write-ahead log, including the sync to disk.',
      0.001,
      ({ counts }) => counts.wal.syncMs,
    ),
    histogram(
      'kvorum_wal_entries_per_sync',
      'Log entries that one sync wrote to disk.',
      1,
      ({ counts }) => counts.wal.entriesPerSync,
    ),
  ];
}

function storeRows(): MetricRow[] {
  return [
    counter(
      'kvorum_store_flushed_records_total',
      'Records that were written from memory to the store on disk.',
      ({ counts }) => counts.store.flushedRecords,
    ),
    histogram(
      'kvorum_store_flush_duration_seconds',
      'Duration of a flush from memory to the store on disk.',
      0.001,
      ({ counts }) => counts.store.flushMs,
    ),
    gauge(
      'kvorum_store_ring_bytes',
      'Bytes of records in memory that are not yet in the store on disk.',
      ({ counts }) => counts.store.ringBytes,
    ),
    gauge(
      'kvorum_store_check_timestamp_seconds',
      'When the last background check of all stores ended; 0 before the first.',
      ({ counts }) => (counts.store.lastCheck?.endedWallMs ?? 0) / 1000,
    ),
    gauge(
      'kvorum_store_check_duration_seconds',
      'How long the last check took.',
      ({ counts }) => (counts.store.lastCheck?.ms ?? 0) / 1000,
    ),
    gauge(
      'kvorum_store_check_bytes',
      'Bytes that the last check found intact.',
      ({ counts }) => counts.store.lastCheck?.bytes ?? 0,
    ),
  ];
}

function gateRows(): MetricRow[] {
  return [
    gauge(
      'kvorum_waiting_calls',
      'Calls that wait to start, because the node has enough work under way; a batch is one call.',
      ({ counts }) => counts.gate.waitingCalls,
    ),
    counter(
      'kvorum_refused_calls_total',
      'Calls that were refused because the node was overloaded.',
      ({ counts }) => counts.gate.refusedCalls,
    ),
    counter(
      'kvorum_dropped_calls_total',
      'Calls that timed out or were cancelled while they waited to start.',
      ({ counts }) => counts.gate.droppedCalls,
    ),
  ];
}

function forwardingRows(): MetricRow[] {
  return [
    counter(
      'kvorum_forwarding_sent_requests_total',
      'Requests that this node forwarded to a node with a replica of their keyspace.',
      ({ counts }) => counts.forwarding.forwardedRequests,
    ),
    counter(
      'kvorum_forwarding_received_requests_total',
      'Requests that other nodes forwarded to this one.',
      ({ counts }) => counts.forwarding.receivedRequests,
    ),
    counter(
      'kvorum_forwarding_retries_total',
      'Further attempts after a replica could not serve a request.',
      ({ counts }) => counts.forwarding.repeatedRequests,
    ),
  ];
}

function transportRows(): MetricRow[] {
  return [
    counter(
      'kvorum_transport_sent_bytes_total',
      'Bytes sent to other nodes.',
      ({ counts }) => counts.transport.sentBytes,
    ),
    counter(
      'kvorum_transport_received_bytes_total',
      'Bytes received from other nodes.',
      ({ counts }) => counts.transport.receivedBytes,
    ),
    counter(
      'kvorum_transport_sent_frames_total',
      'Messages (frames) sent to other nodes.',
      ({ counts }) => counts.transport.sentFrames,
    ),
    counter(
      'kvorum_transport_received_frames_total',
      'Messages (frames) received from other nodes.',
      ({ counts }) => counts.transport.receivedFrames,
    ),
    counter(
      'kvorum_transport_dropped_frames_total',
      'Messages (frames) dropped because the queue to another node was full.',
      ({ counts }) => counts.transport.droppedFrames,
    ),
    counter(
      'kvorum_transport_connects_total',
      'Connections made with other nodes, in either direction.',
      ({ counts }) => counts.transport.connects,
    ),
    {
      type: 'gauge',
      name: 'kvorum_transport_round_trip_seconds',
      help: 'The shortest recent round trip to another node, by its id.',
      labels: ['peer'],
      read: ({ counts }) =>
        [...(counts.roundTripsMs ?? [])].flatMap(([id, ms]) =>
          ms === undefined ? [] : [[{ peer: String(id) }, ms / 1000]],
        ),
    },
  ];
}

function processRows(): MetricRow[] {
  return [
    {
      type: 'counter',
      name: 'kvorum_process_cpu_seconds_total',
      help: 'CPU time of the process, summed over all threads.',
      labels: ['mode'],
      read: ({ process }) => [
        [{ mode: 'user' }, process.cpuUserSeconds],
        [{ mode: 'system' }, process.cpuSystemSeconds],
      ],
    },
    gauge(
      'kvorum_process_resident_memory_bytes',
      'Resident memory of the process.',
      ({ process }) => process.residentBytes,
    ),
    gauge('kvorum_process_heap_used_bytes', 'JavaScript heap in use.', ({ process }) => process.heapUsedBytes),
    gauge(
      'kvorum_process_external_memory_bytes',
      'Memory of buffers outside the JavaScript heap.',
      ({ process }) => process.externalBytes,
    ),
    {
      type: 'summary',
      name: 'kvorum_process_event_loop_delay_seconds',
      help: 'Delay of the event loop since the last scrape; percentiles and maximum.',
      labels: ['quantile'],
      read: ({ process }) => [
        [{ quantile: '0.5' }, process.loopDelayP50Seconds],
        [{ quantile: '0.99' }, process.loopDelayP99Seconds],
        [{ quantile: '1' }, process.loopDelayMaxSeconds],
      ],
    },
    counter('kvorum_process_gc_pauses_total', 'Garbage collections.', ({ process }) => process.gcPauses),
    counter(
      'kvorum_process_gc_seconds_total',
      'Time spent in garbage collections.',
      ({ process }) => process.gcSeconds,
    ),
    gauge(
      'kvorum_process_gc_longest_seconds',
      'Longest garbage collection since the last scrape.',
      ({ process }) => process.gcMaxSeconds,
    ),
  ];
}

type ReadNumber = (source: MetricSource) => number;

function gauge(name: string, help: string, read: ReadNumber): NumberMetric {
  return { type: 'gauge', name, help, labels: [], read: (source) => [[{}, read(source)]] };
}

function counter(name: string, help: string, read: ReadNumber): NumberMetric {
  return { type: 'counter', name, help, labels: [], read: (source) => [[{}, read(source)]] };
}

function histogram(
  name: string,
  help: string,
  scale: number,
  read: (source: MetricSource) => HistogramCounts,
): HistogramMetric {
  return { type: 'histogram', name, help, labels: [], scale, read: (source) => [[{}, read(source)]] };
}

function shardGauge(name: string, help: string, read: (shard: ShardStatus) => number): NumberMetric {
  return {
    type: 'gauge',
    name: `kvorum_shard_${name}`,
    help,
    labels: ['shard', 'keyspace'],
    read: ({ status }) =>
      status.shards.map((shard) => [{ shard: String(shard.shard), keyspace: shard.keyspace }, read(shard)]),
  };
}
