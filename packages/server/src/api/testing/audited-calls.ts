/** Calls each route and method of a real node, and reads its audit lines. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { type IncomingMessage, request } from 'node:http';
import { test, type TestContext } from 'node:test';
import { bytesCodec, Metadata, Status } from '@kvorum/grpc';
import type { MethodShape } from '@kvorum/protocol';
import type { Server } from '../../node/server.js';
import { addUser, enable, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { AuditLines } from '../../service/audit/testing/audit-lines.js';
import { gatewayPaths } from '../etcd/gateway.js';
import { StreamClient } from '../etcd/testing/stream-client.js';
import { auditRowOf as rowOfMethod, type MethodRow } from '../grpc/method-row.js';
import { methodTable } from '../grpc/method-table.js';
import { auditRowOf as rowOfRoute } from '../http/audited-routes.js';
import type { Route } from '../http/route.js';
import { routes } from '../http/routes.js';

export const SECRET = 'a-secret-text';

export const methods = methodTable.filter((row): row is MethodRow => row.kind !== 'builtIn');
export const ownRoutes = routes.filter(({ name }) => name !== 'etcd');
const levelsOf = { off: [], admin: ['always', 'admin'], writes: ['always', 'admin', 'writes'] } as const;
export const bytes = (text: string) => Buffer.from(text);

/** Makes the data routes succeed. All others get a secret in each place that could take one. */
const queries: Record<string, string> = {
  expire: 'expire=1h',
  'POST /leases': 'ttl=1h',
  'GET /queues/{id}/job': 'id=7',
  'DELETE /queues/{id}/job': 'id=7',
  'GET /queues/{id}/result': 'id=7',
  'POST /queues/{id}/run-now': 'id=7',
  'POST /queues/{id}/retry': 'id=7',
  'POST /queues/{id}/clear': 'state=waiting',
  'POST /queues/{id}/take': 'wait=0',
  'POST /locks/{name}': 'wait=0',
  'POST /rate-limits/{name}': 'limit=1&per=1h',
  'POST /compact': 'revision=1',
};
const bodies: Record<string, string> = {
  '/txn': `{"then":[{"set":"k","value":"${SECRET}"}]}`,
  '/queues/{id}/jobs': JSON.stringify(SECRET),
  '/kv/{key}': SECRET,
  '/auth/sign-in': JSON.stringify({ user: SECRET, password: SECRET }),
  '/auth/users': JSON.stringify({ name: 'new', password: SECRET }),
  '/auth/users/{id}/password': JSON.stringify({ password: SECRET }),
  '/cluster/gossip-keys/install': SECRET,
};

export function ask(node: Server, method: string, path: string, user?: string, body?: string): Promise<unknown> {
  const headers = user === undefined ? {} : { Authorization: `Bearer ${tokenOf(user)}` };
  return new Promise((resolve, reject) => {
    const onResponse = (response: IncomingMessage): void => {
      response.on('error', () => undefined).on('close', () => resolve(undefined));
      if (/watch|live$|observe/.test(path)) response.destroy();
      else response.resume();
    };
    request(`http://${node.clientAddress}${path}`, { method, headers, agent: false }, onResponse)
      .on('error', reject)
      .end(body);
  });
}

export function askRoute(node: Server, route: Route, method: string, user?: string, at = ''): Promise<unknown> {
  const { path, selector, secretPart } = route;
  const part = secretPart === 'path' && path.startsWith('/auth') ? SECRET : '7';
  const target = path.replace('{key}/{value}', `k/${SECRET}`).replaceAll(/\{\w+\}/g, part);
  const query = secretPart === 'query' ? `key=${SECRET}` : (queries[selector ?? `${method} ${path}`] ?? selector);
  const hasBody = (method === 'PUT' || method === 'POST') && selector === undefined;
  return ask(
    node,
    method,
    `${at}${target}${query === undefined ? '' : `?${query}`}`,
    user,
    hasBody ? bodies[path] : undefined,
  );
}

/** One request for all methods: each takes the fields that it has. */
function fieldsFor({ path, service }: MethodRow, keyspace: string): object {
  const [key, value] = [bytes('k'), bytes(SECRET)];
  const set = { keyspace, key, value };
  if (service === 'api.KV') return { key: 'k', value };
  if (service.endsWith('.Auth')) return { name: 'new', user: SECRET, role: 'new', password: SECRET };
  if (service.startsWith('v3')) return { name: bytes(service), key, value, lease: 1n, leader: { key, rev: 1 } };
  if (path.endsWith('etcdserverpb.KV/Txn')) return { success: [{ requestPut: { key, value } }] };
  if (path.endsWith('/Txn')) return { keyspace, txn: { success: [{ set: { key, value } }] } };
  if (service.startsWith('etcd'))
    return { key, value, ID: path.endsWith('Grant') ? 1n : 9n, TTL: 600, createRequest: { key } };
  return { ...set, ttlMs: 600_000, prefix: bytes('{k}/'), marks: bytes('{k}-marks/'), operations: [{ set }] };
}

export async function callMethod(client: StreamClient, row: MethodRow, user?: string, keyspace = ''): Promise<void> {
  const metadata = user === undefined ? new Metadata() : new Metadata().append('token', tokenOf(user));
  const shape = { path: row.path, request: bytesCodec, response: bytesCodec } as MethodShape<unknown, unknown>;
  const stream = client.open(shape, { metadata, timeoutMs: 10_000 });
  stream.send(row.request.encode(fieldsFor(row, keyspace)));
  if (row.kind !== 'bidi') stream.endRequests();
  await stream
    .next()
    .catch((error: { code?: number }) => assert.notEqual(error.code, Status.DEADLINE_EXCEEDED, row.path));
  await stream.close();
}

export async function start(t: TestContext, audit: 'off' | 'admin' | 'writes' | 'all') {
  const lines = new AuditLines();
  const options = { clientAddress: '127.0.0.1:0', demoRoutes: true, audit, log: lines.log };
  const { node, rights } = await startWithRights(t, options);
  await addUser(rights, 'ann');
  await rights.change({ kind: 'grantRole', user: 'ann', role: 'root' });
  await enable(rights);
  await node.put('{k}/1', '');
  await lines.take();
  return { node, lines, client: new StreamClient(t, node) };
}

/** Turning rights off would change all that follows. */
function withoutDisable<Row extends { readonly path: string }>(rows: readonly Row[]): Row[] {
  return rows.filter(({ path }) => !/disable$/i.test(path));
}

export function testEachRow(audit: 'off' | 'admin' | 'writes' | 'all', user: string | undefined): void {
  test(`audit ${audit}: one line for each route and method of its level, for the token of ${user}`, async (t) => {
    const { node, lines, client } = await start(t, audit);
    const check = async (level: string, isOpen: boolean, name: string, asked: Promise<unknown>): Promise<void> => {
      const isWanted = audit === 'all' ? level !== 'never' : levelsOf[audit].some((each) => each === level);
      await asked;
      // A lock is a lease and a transaction.
      const count = isWanted && user === 'ann' && name === 'POST /locks/{name}' ? 2 : Number(isWanted);
      const found = await lines.take(count, name);
      // The keyspace 7 was created before.
      const isDrop = level === 'always' && user === 'ann';
      assert.equal(found.length, Math.max(count, Number(isDrop)), `${name}: ${JSON.stringify(found)}`);
      for (const line of found) {
        assert.equal(line.address, '127.0.0.1', name);
        if (isOpen) continue;
        if (user === 'ann') assert.deepEqual([line.user, line.token], ['ann', 'test'], name);
        else assert.deepEqual([line.user, line.outcome, line.error], ['anonymous', 'failed', 'UNAUTHENTICATED'], name);
      }
    };
    const onRoute = (route: Route, method: string) =>
      check(
        rowOfRoute(route).level,
        route.access === 'open',
        `${method} ${route.path}`,
        askRoute(node, route, method, user),
      );
    for (const route of withoutDisable(ownRoutes)) for (const method of route.methods) await onRoute(route, method);
    for (const row of withoutDisable(methods)) {
      const { level: whenLogged, isDiscovery } = rowOfMethod(row);
      const level = isDiscovery === true && user === 'ann' ? 'never' : whenLogged;
      await check(level, row.access === 'open', row.path, callMethod(client, row, user));
      for (const [path, method] of gatewayPaths) {
        if (method !== row.path) continue;
        // Without a lease, a lock is two writes. Broken JSON does not reach its method.
        const body = /lock\/lock|campaign|observe|txn|watch/.test(path) ? '{' : '{"key":"aw=="}';
        await check(level, row.access === 'open', `/v3/${path}`, ask(node, 'POST', `/v3/${path}`, user, body));
      }
    }
    for (const route of ownRoutes.filter(({ path }) => path === '/auth/disable')) await onRoute(route, 'POST');
    assert.doesNotMatch(lines.text, new RegExp(`${SECRET}|kvt_|${bytes(SECRET).toString('base64')}`));
  });
}
