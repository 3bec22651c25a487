import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdRows } from './etcd-table.js';
import { gatewayPaths } from './gateway.js';
import { type Answer, post, refusal, startEtcdNode } from './testing/gateway-client.js';

const ok = (body: Answer['body'] = {}): Answer => ({ status: 200, body });
const denied = refusal(403, 7, 'permission denied');
const invalid = refusal(400, 3, 'invalid auth management');
const prefix = { key: btoa('app/'), range_end: btoa('app0') };
const all = { key: 'AA==', range_end: 'AA==' };

type Step = readonly [path: string, request: unknown, expected: Answer];

test('users and roles are managed as in etcd, and every method has its rule', async (t) => {
  const node = await startEtcdNode(t);
  const play = async (token: string | undefined, steps: readonly Step[]): Promise<void> => {
    for (const [path, request, expected] of steps)
      assert.deepEqual([path, request, await post(node, path, request, token)], [path, request, expected]);
  };
  const tokenOf = async (name: string) =>
    String((await post(node, 'auth/authenticate', { name, password: name })).body['token']);
  await play('ignored', [
    ['auth/authenticate', { name: 'root' }, refusal(400, 9, 'authentication is not enabled')],
    ['auth/enable', {}, refusal(400, 9, 'root user does not exist')],
    ['auth/user/add', {}, refusal(400, 3, 'user name is empty')],
    ['auth/user/add', { name: 'root', password: 'root' }, ok()],
    ['auth/user/add', { name: 'app', password: 'app' }, ok()],
    ['auth/user/add', { name: 'app' }, refusal(400, 9, 'user name already exists')],
    ['auth/enable', {}, refusal(400, 9, 'root user does not have root role')],
    ['auth/user/grant', { user: 'app', role: 'root' }, ok()],
    ['auth/enable', {}, refusal(400, 9, 'root user does not have root role')],
    ['auth/user/revoke', { name: 'app', role: 'root' }, ok()],
    ['auth/role/list', {}, ok()],
    ['auth/role/add', { name: 'root' }, ok()],
    ['auth/role/add', { name: 'app' }, ok()],
    ['auth/role/add', { name: 'app' }, refusal(400, 9, 'role name already exists')],
    ['auth/role/grant', { name: 'app' }, refusal(400, 3, 'permission not given')],
    ['auth/role/grant', { name: 'app', perm: {} }, invalid],
    ['auth/role/grant', { name: 'app', perm: { key: 'Yg==', range_end: 'YQ==' } }, invalid],
    ['auth/role/grant', { name: 'app', perm: all }, ok()],
    ['auth/role/grant', { name: 'app', perm: { permType: 'READWRITE', ...prefix } }, ok()],
    ['auth/role/grant', { name: 'app', perm: { permType: 'WRITE', key: 'eg==' } }, ok()],
    [
      'auth/role/get',
      { role: 'app' },
      ok({ perm: [all, { permType: 'READWRITE', ...prefix }, { permType: 'WRITE', key: 'eg==' }] }),
    ],
    ['auth/role/revoke', { role: 'app', ...all }, ok()],
    ['auth/role/revoke', { role: 'app', ...all }, refusal(400, 9, 'permission is not granted to the role')],
    ['auth/role/get', { role: 'root' }, ok({ perm: [{ permType: 'READWRITE', range_end: 'AA==' }] })],
    ['auth/user/grant', { user: 'app', role: 'other' }, refusal(400, 9, 'role name not found')],
    ['auth/user/grant', { user: 'app', role: 'app' }, ok()],
    ['auth/user/grant', { user: 'root', role: 'root' }, ok()],
    ['auth/enable', {}, ok()],
    ['auth/authenticate', { name: 'app' }, refusal(400, 3, 'authentication failed, invalid user ID or password')],
  ]);
  const [root, app] = [await tokenOf('root'), await tokenOf('app')];
  for (const [path, method] of gatewayPaths) {
    const { access, kind } = etcdRows.find((row) => row.path === method) ?? assert.fail();
    assert.equal(access === 'open', ['auth/authenticate', 'auth/status'].includes(path), path);
    const inForm = ({ status, body }: Answer): Answer => ({ status, body: kind === 'unary' ? body : { error: body } });
    if (access === 'open') continue;
    await play(undefined, [[path, {}, inForm(refusal(400, 3, 'user name is empty'))]]);
    await play('wrong', [[path, {}, inForm(refusal(401, 16, 'invalid auth token'))]]);
    const isForOperators =
      /^(auth|cluster|maintenance)|compaction/.test(path) && !/member\/list|status|alarm/.test(path);
    if (isForOperators) await play(app, [[path, {}, inForm(denied)]]);
  }
  await play(app, [
    ['kv/put', { key: btoa('app/a') }, ok()],
    ['kv/range', { key: 'eg==' }, denied],
    ['auth/user/get', { name: 'app' }, ok({ roles: ['app'] })],
    ['auth/user/get', { name: 'root' }, denied],
    ['auth/user/changepw', { name: 'app', password: 'app' }, ok()],
    ['auth/user/changepw', { name: 'app', password: 'new' }, ok()],
    ['auth/user/get', { name: 'app' }, refusal(401, 16, 'invalid auth token')],
  ]);
  await play(root, [
    ['auth/user/list', {}, ok({ users: ['app', 'root'] })],
    ['auth/user/delete', { name: 'root' }, invalid],
    ['auth/user/revoke', { name: 'app', role: 'root' }, refusal(400, 9, 'role is not granted to the user')],
    ['auth/role/delete', { role: 'app' }, ok()],
    ['auth/role/list', {}, ok({ roles: ['root'] })],
    ['auth/user/delete', { name: 'app' }, ok()],
    ['auth/user/get', { name: 'app' }, refusal(400, 9, 'user name not found')],
    ['auth/disable', {}, ok()],
  ]);
  assert.equal((await post(node, 'auth/status')).body['enabled'], undefined);
});

test('the role anonymous gets no new right, but keeps those that kvorum gave it', async (t) => {
  const node = await startEtcdNode(t);
  const grant = (perm: object) => post(node, 'auth/role/grant', { name: 'anonymous', perm });
  await post(node, '/auth/roles/anonymous/grant', { access: 'read', prefix: 'app/' });
  for (const perm of [all, { ...prefix, permType: 'READWRITE' }, { ...prefix, permType: 'WRITE' }])
    assert.match(JSON.stringify((await grant(perm)).body), /"code":9.*kvorum role grant anonymous/);
  assert.deepEqual(await grant(prefix), ok());
  assert.deepEqual(await post(node, 'auth/role/list'), ok({ roles: ['anonymous'] }));
  assert.deepEqual(await post(node, 'auth/role/get', { role: 'anonymous' }), ok({ perm: [prefix] }));
  assert.deepEqual(await post(node, 'auth/role/revoke', { role: 'anonymous', ...prefix }), ok());
});
