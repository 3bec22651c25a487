/** Every row of the tables of routes and methods gives one audit line, on the node where its request arrives. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tokenOf } from '../rights/testing/closed-node.js';
import { AuditLines, essentials, type Written } from '../service/audit/testing/audit-lines.js';
import { startCluster } from '../testing/cluster.js';
import { StreamClient } from './etcd/testing/stream-client.js';
import { auditRowOf as rowOfMethod } from './grpc/method-row.js';
import { auditRowOf as rowOfRoute } from './http/audited-routes.js';
import type { Route } from './http/route.js';
import {
  ask,
  askRoute,
  bytes,
  callMethod,
  methods,
  ownRoutes,
  SECRET,
  start,
  testEachRow,
} from './testing/audited-calls.js';

const NEVER = `GET /Health,GET /health,GET /livez,GET /metrics,GET /readyz,GET /ui/{file},GET /version,KV/KeepAliveLease,KV/KeepAliveSession,Lease/LeaseKeepAlive,POST /leases/{id}/keep-alive,POST /queues/{id}/extend`;

test('the rows that never get a line are those that were reviewed', () => {
  const rows = [...ownRoutes.map(rowOfRoute), ...methods.map(rowOfMethod)];
  const never = rows.flatMap(({ level, operation }) => (level === 'never' ? operation : []));
  assert.deepEqual(never.sort(), NEVER.split(','));
  const onlyFailures = rows.flatMap(({ isDiscovery, operation }) => (isDiscovery === true ? operation : []));
  assert.deepEqual(onlyFailures.sort(), ['KV/GetServers', 'KV/GetServers', 'KV/GetShards']);
  for (const route of ownRoutes)
    if (!route.methods.includes('GET') && route.selector !== 'watch')
      assert.notEqual(rowOfRoute(route).level, 'all', route.path);
});

testEachRow('all', 'ann');

test('the ticks that a node adds for a worker over HTTP have the name of that user', async (t) => {
  const { node, lines } = await start(t, 'writes');
  await ask(node, 'PUT', '/queues/q/repeating?name=a&every=100ms&overlap=skip', 'ann', '1');
  await lines.take();
  await ask(node, 'POST', '/queues/q/take', 'ann');
  const found = await lines.take(3);
  assert.match(JSON.stringify(found), /queues\/q\/repeat\/a/);
  assert.deepEqual(new Set(found.map(({ user, address }) => `${user} ${address}`)), new Set(['ann 127.0.0.1']));
});

test('a forwarded request has its one line on the node where it arrives', async (t) => {
  const logs = [new AuditLines(), new AuditLines()];
  const options = { storage: 'memory', clientAddress: '127.0.0.1:0', audit: 'all', electionTimeoutMs: 1_000 } as const;
  const cluster = await startCluster(2, options, {}, (id) => ({ log: (logs[id - 1] ?? assert.fail()).log }));
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await leader.cluster.keyspaces.create('a', { replicas: 1, shards: 2 });
  await Promise.all([leader.kv, leader.keyspace('a')].map((kv) => kv.put(bytes('{k}/1'), bytes(''))));
  await Promise.all(logs.map((lines) => lines.take()));
  for (const [id, node] of cluster.nodes) {
    const [own = assert.fail(), other = assert.fail()] = id === 1 ? logs : logs.toReversed();
    const client = new StreamClient(t, node);
    const check = async (level: string, name: string, asked: Promise<unknown>): Promise<void> => {
      await asked;
      const count = Number(level !== 'never');
      const found: Written[][] = [await own.take(count, name), await other.take()];
      assert.deepEqual([found[0]?.length, found[1]?.length], [count, 0], `${name}: ${JSON.stringify(found)}`);
    };
    const isForData = ({ path }: Route): boolean => /^\/(kv|txn|leases|queues|compact)/.test(path);
    for (const keyspace of ['default', 'a']) {
      for (const route of ownRoutes.filter(isForData))
        for (const method of route.methods)
          await check(
            rowOfRoute(route).level,
            `${method} ${route.path}`,
            askRoute(node, route, method, undefined, `/ks/${keyspace}`),
          );
      for (const row of methods.filter(({ service }) => service === 'kvorum.v1.KV')) {
        const { level, isDiscovery } = rowOfMethod(row);
        await check(isDiscovery === true ? 'never' : level, row.path, callMethod(client, row, undefined, keyspace));
      }
    }
    for (const [method, path] of [
      ['PUT', '/keyspaces/b?replicas=1'],
      ['DELETE', '/keyspaces/b'],
      ['GET', '/backup'],
    ] as const)
      await check('admin', path, ask(node, method, path));
    await check('admin', 'a new role', ask(node, 'POST', '/auth/roles', undefined, `{"name":"r${id}"}`));
  }
});

test('changes of the cluster and of rights say what they change, and failed ones only names that exist', async (t) => {
  const { node, lines } = await start(t, 'admin');
  const lineOf = async (method: string, path: string, body?: object): Promise<object> => {
    await ask(node, method, path, 'ann', body && JSON.stringify(body));
    return essentials((await lines.take(1))[0] ?? {});
  };
  const done = (operation: string, target: object) => ({ operation, outcome: 'ok', target });
  const refused = { operation: 'POST /auth/sign-in', outcome: 'failed', error: 'UNAUTHENTICATED' };
  const grant = { access: 'read', prefix: 'a/' };
  assert.deepEqual(
    await lineOf('POST', '/auth/roles/ann/grant', grant),
    done('POST /auth/roles/{id}/grant', { name: 'ann', ...grant }),
  );
  assert.deepEqual(
    await lineOf('POST', '/auth/tokens', { name: 'web' }),
    done('POST /auth/tokens', { name: 'web', user: 'ann' }),
  );
  assert.deepEqual(
    await lineOf('POST', '/auth/sign-in', { token: tokenOf('ann'), cookie: true }),
    done('POST /auth/sign-in', { user: 'ann' }),
  );
  assert.deepEqual(await lineOf('POST', '/auth/sign-in', { user: 'ann', password: SECRET }), {
    ...refused,
    target: { user: 'ann' },
  });
  assert.deepEqual(await lineOf('POST', '/auth/sign-in', { user: SECRET, password: 'ann' }), refused);
  assert.deepEqual(
    await lineOf('PUT', '/cluster/settings?history=2h'),
    done('PUT /cluster/settings', { history: '2h' }),
  );
  assert.deepEqual(
    await lineOf('POST', '/v3/auth/user/grant', { user: 'root', role: 'ann' }),
    done('Auth/UserGrantRole', { user: 'root', role: 'ann' }),
  );
  await ask(node, 'DELETE', '/auth/tokens/test', 'ann');
  assert.deepEqual(
    (await lines.take(1)).map(({ user, token }) => [user, token]),
    [['ann', 'test']],
  );
  assert.doesNotMatch(lines.text, /kvt_/);
});
