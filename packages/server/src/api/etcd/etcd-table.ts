/** All methods of etcd's API. They work on the keyspace `default`. */
import type { MethodRow } from '../grpc/method-row.js';

export const etcdRows: readonly MethodRow[] = [];
