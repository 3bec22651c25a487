/** All methods of etcd's API. They work on the keyspace `default`. */
import type { MethodRow } from '../grpc/method-row.js';
import { etcdAuthRows } from './auth.js';
import { clusterRows } from './cluster.js';
import { etcdKvRows } from './kv.js';
import { leaseRows } from './lease.js';
import { electionRows, lockRows } from './lock.js';
import { maintenanceRows } from './maintenance.js';
import { watchRows } from './watch.js';

export const etcdRows: readonly MethodRow[] = [
  ...etcdKvRows,
  ...watchRows,
  ...leaseRows,
  ...lockRows,
  ...electionRows,
  ...clusterRows,
  ...maintenanceRows,
  ...etcdAuthRows,
];
