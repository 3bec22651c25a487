import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HealthService, reflectionTable } from '@kvorum/grpc';
import * as api from '@kvorum/protocol/api/kv.js';
import { authMethods } from '@kvorum/protocol/kvorum/v1/auth.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { etcdRows } from '../etcd/etcd-table.js';
import { kvStatus } from './kv-errors.js';
import { serviceRows } from './method-row.js';
import { grpcKeyMethodNames, grpcMethodNames, methodTable } from './method-table.js';
import { startForeign } from './testing/foreign-client.js';

test('every generated and every built-in method has one row', () => {
  const generated = [
    ...Object.values(kvMethods),
    ...Object.values(api.kvMethods),
    ...Object.values(authMethods),
    ...etcdRows,
  ].map(({ path }) => path);
  const builtIn = [...new HealthService().table.keys(), ...reflectionTable({ files: [] }).keys()];
  assert.deepEqual(methodTable.map(({ path }) => path).sort(), [...generated, ...builtIn].sort());
});

test('a missing row, a row without access, and a function of the wrong kind do not compile', () => {
  const methods = { get: kvMethods.get };
  // @ts-expect-error
  serviceRows(methods, kvStatus, {});
  // @ts-expect-error
  serviceRows(methods, kvStatus, { get: { answer: () => ({}) } });
  // @ts-expect-error
  serviceRows({ list: kvMethods.list }, kvStatus, { list: { access: 'open', answer: () => ({}) } });
  const [row] = serviceRows(methods, kvStatus, { get: { access: 'open', answer: () => ({}) } });
  assert.deepEqual([row?.service, row?.name, row?.access], ['kvorum.v1.KV', 'Get', 'open']);
});

test('metrics name each method once; streams, leases and sessions are no requests for keys', () => {
  assert.deepEqual(grpcMethodNames.slice(0, 7), ['Get', 'Set', 'Delete', 'List', 'Batch', 'Watch', 'GetServers']);
  const own = Object.keys({ ...kvMethods, ...authMethods }).length;
  assert.deepEqual(
    grpcMethodNames.slice(own).sort(),
    `Auth Campaign Cluster Compact DeleteRange Leader LeaseGrant LeaseKeepAlive LeaseLeases LeaseRevoke LeaseTimeToLive
    Lock Maintenance Observe Proclaim Put Range RangeStream Resign Unlock`.split(/\s+/),
  );
  for (const name of ['Get', 'Set', 'Delete', 'Batch', 'StreamBatch', 'Increment', 'Txn', 'ListPage', 'Range', 'Put'])
    assert.ok(grpcKeyMethodNames.includes(name));
  assert.deepEqual(
    grpcKeyMethodNames.filter((name) => /^List$|Watch|Lease|Session|Servers/.test(name)),
    [],
  );
});

test('every unary method of kvorum.v1.KV refuses an unknown keyspace', async (t) => {
  const { client } = await startForeign(t);
  for (const row of methodTable) {
    // The operations of a batch have their own keyspaces.
    if (row.kind !== 'unary' || row.service !== 'kvorum.v1.KV' || row.name === 'Batch') continue;
    const { error } = await client.failure(row.service, row.name, { keyspace: 'other', ttlMs: 1_000 });
    assert.deepEqual([row.name, error.code], [row.name, 'KEYSPACE_NOT_FOUND']);
  }
});
