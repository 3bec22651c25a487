/** The metrics of etcd's standard alerts for which kvorum has the same quantity. etcd's API serves only `default`. */
import { DEFAULT_KEYSPACE } from '../service/execute.js';
import type { ShardStatus } from '../service/kv-service.js';
import type { MetricRow, MetricSource, NumberMetric } from './metric-list.js';

const size = ({ liveBytes, historyBytes }: ShardStatus): number => liveBytes + historyBytes;

export const etcdMetricRows: readonly MetricRow[] = [
  ofDefault('etcd_server_has_leader', '1 if this node knows a leader of default, otherwise 0.', ({ leader }) =>
    Number(leader !== undefined),
  ),
  ofDefault('etcd_server_is_leader', '1 if this node is the leader of default, otherwise 0.', ({ role }) =>
    Number(role === 'leader'),
  ),
  ofDefault(
    'etcd_server_leader_changes_seen_total',
    'Changes of the leader of default that this node has seen.',
    ({ shard }, { counts }) => counts.shard.leaderChanges.get(shard) ?? 0,
  ),
  ofDefault(
    'etcd_server_proposals_failed_total',
    'The same as kvorum_shard_failed_proposals_total.',
    (_, { counts }) => counts.shard.failedProposals,
  ),
  ofDefault('etcd_mvcc_db_total_size_in_bytes', 'Bytes of the keys and history of default.', size),
  ofDefault(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'The same as etcd_mvcc_db_total_size_in_bytes, because stores need no defragmentation.',
    size,
  ),
  {
    type: 'histogram',
    name: 'etcd_disk_wal_fsync_duration_seconds',
    help: 'The same as kvorum_wal_sync_duration_seconds.',
    labels: [],
    scale: 0.001,
    read: ({ counts }) => [[{}, counts.wal.syncMs]],
  },
  {
    type: 'histogram',
    name: 'etcd_disk_backend_commit_duration_seconds',
    help: 'The same as kvorum_store_flush_duration_seconds.',
    labels: [],
    scale: 0.001,
    read: ({ counts }) => [[{}, counts.store.flushMs]],
  },
];

function ofDefault(
  name: string,
  help: string,
  read: (shard: ShardStatus, source: MetricSource) => number,
): NumberMetric {
  return {
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    name,
    help,
    labels: [],
    read: (source) => {
      const shard = source.status.shards.find(({ keyspace }) => keyspace === DEFAULT_KEYSPACE);
      return [[{}, shard === undefined ? 0 : read(shard, source)]];
    },
  };
}
