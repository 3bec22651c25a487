/** Every row of the tables of routes and methods, on the ports of a node whose rights are on. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { bytesCodec, Metadata, Status } from '@kvorum/grpc';
import type { MethodShape } from '@kvorum/protocol';
import { RunningNodeInfo } from '../node/info.js';
import { abilities } from '../rights/rights.js';
import { addUser, enable, give, startWithRights, tokenOf } from '../rights/testing/closed-node.js';
import { freePorts } from '../testing/free-ports.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { etcdRows } from './etcd/etcd-table.js';
import { gatewayPaths } from './etcd/gateway.js';
import { post, refusal, send } from './etcd/testing/gateway-client.js';
import { StreamClient } from './etcd/testing/stream-client.js';
import { methodTable } from './grpc/method-table.js';
import { AUTH_BODY_BYTES_MAX } from './http/auth-routes.js';
import type { Route } from './http/route.js';
import { routes } from './http/routes.js';

const BROWSER = { 'User-Agent': 'Mozilla/5.0' };

const OPEN_METHODS = 'Auth/AuthStatus Auth/Authenticate Auth/SignIn Health/Check Health/Watch';
const USER_METHODS = `Auth/RoleGet Auth/UserChangePassword Auth/UserGet Cluster/MemberList Election/Campaign
  KV/CloseSession KV/GetLease KV/GetServers KV/GetShards KV/GrantLease KV/KeepAliveLease KV/KeepAliveSession
  KV/ListLeases KV/OpenSession KV/RevokeLease Lease/LeaseGrant Lease/LeaseKeepAlive Lease/LeaseLeases Lease/LeaseRevoke
  Lease/LeaseTimeToLive Lock/Lock Maintenance/Alarm Maintenance/Status ServerReflection/ServerReflectionInfo`;
const USER_ROUTES = `/auth/roles/{id} /auth/users/{id} /auth/users/{id}/password /cluster/members /isLeader /leases
  /leases/{id} /leases/{id}/keep-alive`;

function targetOf({ path, selector }: Route): string {
  return (
    path.replace('{key}/{value}', 'k/v').replaceAll(/\{\w+\}/g, '7') + (selector === undefined ? '' : `?${selector}`)
  );
}

/** `ann` has one prefix. `no-X` has all keys and all abilities but X. */
async function start(t: TestContext) {
  const opsAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0', opsAddress, demoRoutes: true });
  await addUser(rights, 'ann', ['readwrite', 'a/']);
  for (const lacking of [...abilities, 'root'])
    await addUser(rights, `no-${lacking}`, ['readwrite', ''], ...abilities.filter((each) => each !== lacking));
  await enable(rights);
  const open = (user: string | undefined, method: string, path: string, more = {}, address = node.clientAddress) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const headers = user === undefined ? more : { ...more, Authorization: `Bearer ${tokenOf(user)}` };
      // Unlike a value, a job cannot be empty.
      const body = (method === 'POST' && path.endsWith('/jobs')) || path.includes('every=') ? '1' : undefined;
      request(`http://${address}${path}`, { method, headers, agent: false }, resolve).on('error', reject).end(body);
    });
  const call = async (...asked: Parameters<typeof open>) => {
    const response = await open(...asked);
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  };
  return { node, rights, open, call, opsAddress };
}

test('the rows that need no right, or only a user, are those that were reviewed', () => {
  const methods = (wanted: string): string[] =>
    methodTable.flatMap(({ path, access }) => (access === wanted ? path.replace(/.*\./, '') : [])).sort();
  assert.deepEqual(methods('open'), OPEN_METHODS.split(' '));
  assert.deepEqual([...new Set(methods('user'))], USER_METHODS.split(/\s+/));
  const paths = routes.flatMap(({ path, access }) => (access === 'user' ? path : []));
  assert.deepEqual([...new Set(paths)].sort(), USER_ROUTES.split(/\s+/));
  for (const { path, methods, access } of routes)
    if (/^\/(cluster|keyspaces|recover|restore|compact)/.test(path) && !methods.includes('GET'))
      assert.equal(access, /gossip|^\/re/.test(path) || methods.includes('DELETE') ? 'root' : 'operate', path);
});

test('every route refuses callers without its right, before it reads parameters or a body', async (t) => {
  const { node, call } = await start(t);
  await node.put('queues/7/jobs/1', '1');
  const { receipt } = JSON.parse((await call('no-root', 'POST', '/queues/7/take')).body);
  for (const row of routes.filter(({ access }) => access !== 'open')) {
    for (const method of row.methods) {
      const [target, name] = [targetOf(row), `${method} ${row.path}`];
      const bad = `${target}${target.includes('?') ? '&' : '?'}unknown=1`;
      const early = await call(undefined, method, bad, { Expect: '100-continue', 'Content-Length': '0' });
      assert.equal(early.status, 401, name);
      assert.match(`${early.headers['www-authenticate']}`, /^Basic /, name);
      if (row.access === 'user' || row.path === '/txn' || (row.selector === 'watch' && method === 'HEAD')) continue;
      const isForKeys = row.access === 'read' || row.access === 'write';
      const keys = target
        .replace('?expire', '?expire=1s')
        .replace(/\/(job|result|retry|run-now)$/, '$&?id=7')
        .replace(/\/(done|fail|bury|postpone|release|extend)$/, `$&?receipt=${receipt}`)
        .replace('/postpone?', '$&delay=1s&')
        .replace(/\/repeating$/, { PUT: '$&?name=a&every=1s', DELETE: '$&?name=a' }[String(method)] ?? '$&')
        .replace(/^\/rate-limits.*/, '$&?limit=1&per=1s')
        .replace(method === 'POST' ? /\/clear$/ : /\/jobs$/, '$&?state=dead');
      assert.equal(
        (await call(isForKeys ? 'ann' : `no-${row.access}`, method, isForKeys ? keys : bad)).status,
        403,
        name,
      );
    }
  }
});

test("etcd's gateway refuses before it reads a body, and its open methods read only short ones", async (t) => {
  const { node, call } = await start(t);
  for (const [path, method] of gatewayPaths) {
    if (etcdRows.find((row) => row.path === method)?.access === 'open') {
      const long = ' '.repeat(AUTH_BODY_BYTES_MAX + 1);
      assert.deepEqual(await post(node, path, long), refusal(400, 3, 'request is too large'), path);
      continue;
    }
    // A body of this length would be refused, too, with another error.
    const huge = { Expect: '100-continue', 'Content-Length': '99999999' };
    assert.match((await call(undefined, 'POST', `/v3/${path}`, huge)).body, /user name is empty/, path);
    assert.equal((await call('nobody', 'POST', `/v3/${path}`, huge)).status, 401, path);
  }
});

test("etcd's status methods say no more than /health, and the open ones change nothing", async (t) => {
  const noted = t.mock.method(RunningNodeInfo.prototype, 'noteEtcdCall');
  const { node } = await start(t);
  await node.put('secret', 'x'.repeat(10_000));
  const status = await (await send(node, 'auth/status')).text();
  assert.match(status, /^{"header":{},"enabled":true,"authRevision":"\d+"}/);
  await post(node, 'auth/authenticate', { name: 'ann', password: '' });
  assert.equal(noted.mock.callCount(), 0);
  const sizes = async (user: string): Promise<number[]> => {
    const { body } = await post(node, 'maintenance/status', '', tokenOf(user));
    return [Number(body['dbSize']), Number(body['dbSizeInUse'])];
  };
  assert.deepEqual(await sizes('ann'), [1, 1]);
  assert.ok(Math.min(...(await sizes('no-root'))) > 9_000);
  assert.equal(noted.mock.callCount(), 2);
});

test('health reports name no data directory while rights are on, because the ops port has them', async (t) => {
  const stats = t.mock.method(RunningNodeInfo.prototype, 'stats');
  const dataDir = await temporaryDirectory();
  const { node, rights } = await startWithRights(t, { storage: 'disk', dataDir, diskReserveBytes: 0 });
  const reported = async (): Promise<string | undefined> => {
    await node.cluster.health();
    return stats.mock.calls.at(-1)?.result?.dataDir;
  };
  assert.equal(await reported(), dataDir);
  await enable(rights);
  assert.equal(await reported(), `DIR_OF_NODE_${node.status().nodeId}`);
});

test('every method refuses callers without its right', async (t) => {
  const { node } = await start(t);
  const client = new StreamClient(t, node);
  const send = (path: string, metadata: Metadata): Promise<unknown> => {
    const stream = client.open({ path, request: bytesCodec, response: bytesCodec } as MethodShape<unknown, unknown>, {
      metadata,
    });
    stream.send(Buffer.alloc(0));
    stream.endRequests();
    return stream.next();
  };
  for (const { path, access } of methodTable) {
    if (access === 'open') continue;
    await assert.rejects(send(path, new Metadata()), /has no credentials|user name is empty/, path);
    if (access === 'user' || access === 'read' || access === 'write') continue;
    await assert.rejects(
      send(path, new Metadata().append('token', tokenOf(`no-${access}`))),
      { code: Status.PERMISSION_DENIED },
      path,
    );
  }
});

test('open routes and the ops port say nothing about keys, and a user learns of no other keyspace', async (t) => {
  const { node, call, opsAddress } = await start(t);
  await node.cluster.keyspaces.create('orders', { replicas: 1 });
  await node.put('secret', 'value');
  assert.equal((await call(undefined, 'GET', '/health')).body, '{"health":"true"}\n');
  for (const path of ['/health', '/cluster/members'])
    assert.doesNotMatch((await call('ann', 'GET', path)).body, /orders|"keys"|Bytes|Hash|error/, path);
  assert.match((await call('no-root', 'GET', '/health')).body, /contentHash/);
  assert.doesNotMatch((await call('no-backup', 'GET', '/health')).body, /Hash/);
  assert.doesNotMatch((await call('no-root', 'GET', '/cluster/history')).body, /secret|a\//);
  for (const path of ['/health', '/metrics', '/cluster/health', '/cluster/members']) {
    const { status, body } = await call(undefined, 'GET', path, {}, opsAddress);
    assert.equal(status, 200, path);
    assert.doesNotMatch(body, /secret|\bann\b|contentHash/, path);
  }
});

test('a page of another site reads nothing, also as anonymous; no browser is asked for a password', async (t) => {
  const { rights, call, opsAddress } = await start(t);
  assert.equal((await call(undefined, 'GET', '/kv/a', BROWSER)).headers['www-authenticate'], 'Bearer realm="kvorum"');
  await give(rights, 'anonymous', ['read', ''], 'observe');
  const foreign = { ...BROWSER, Host: 'other.example' };
  assert.equal((await call(undefined, 'GET', '/kv/', BROWSER)).status, 200);
  for (const path of ['/kv/', '/metrics', '/cluster/health', '/auth/me', '/Get/a'])
    assert.match((await call(undefined, 'GET', path, foreign)).body, /browsers are not allowed to read/, path);
  assert.equal((await call(undefined, 'GET', '/metrics', foreign, opsAddress)).status, 400);
  assert.equal((await call(undefined, 'GET', '/health', foreign, opsAddress)).body, '{"health":"true"}\n');
  assert.equal((await call(undefined, 'GET', '/readyz', foreign)).status, 200);
});

test('event streams end with their right', async (t) => {
  const { rights, open } = await start(t);
  const streams = [await open('no-root', 'GET', '/cluster/live'), await open('no-root', 'GET', '/kv/?watch')];
  await rights.change({ kind: 'revokeRole', user: 'no-root', role: 'no-root' });
  for (const stream of streams) assert.match(await text(stream), /event: failure\ndata: .*PERMISSION_DENIED/);
});

test('the ability backup is enough for all keyspaces', async (t) => {
  const { node, rights, call } = await start(t);
  await node.cluster.keyspaces.create('orders', { replicas: 1 });
  await node.keyspace('orders').put(Buffer.from('saved-key'), Buffer.from('1'));
  await addUser(rights, 'cron', 'backup');
  const { status, body } = await call('cron', 'GET', '/backup?format=2');
  assert.equal(status, 200);
  assert.match(body, /orders/);
});
