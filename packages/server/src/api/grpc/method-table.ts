/** All gRPC methods of the client port. A method without a row is not served. */
import type { Access } from '../../service/access.js';
import { etcdRows } from '../etcd/etcd-table.js';
import { apiKvRows } from './api-kv-table.js';
import { authRows } from './auth-table.js';
import { kvRows } from './kv-service-table.js';
import type { MethodRow } from './method-row.js';

/** A method that the gRPC package answers. It has no metrics and no spans. */
interface BuiltInRow {
  readonly kind: 'builtIn';
  readonly path: string;
  readonly access: Access;
}

export const methodTable: readonly (MethodRow | BuiltInRow)[] = [
  ...kvRows,
  ...authRows,
  ...apiKvRows,
  ...etcdRows,
  { kind: 'builtIn', path: '/grpc.health.v1.Health/Check', access: 'open' },
  { kind: 'builtIn', path: '/grpc.health.v1.Health/Watch', access: 'open' },
  { kind: 'builtIn', path: '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', access: 'user' },
  { kind: 'builtIn', path: '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', access: 'user' },
];

/** The values of the label `method` in metrics. */
export const grpcMethodNames = namesOf(() => true);

/** The methods that read or write keys and end at once. Lists and watches can last for any time. */
export const grpcKeyMethodNames = namesOf(
  ({ kind, access }) => access === 'write' || (kind === 'unary' && access === 'read'),
);

function namesOf(isWanted: (row: MethodRow) => boolean): readonly string[] {
  return [...new Set(methodTable.flatMap((row) => (row.kind !== 'builtIn' && isWanted(row) ? [row.name] : [])))];
}
