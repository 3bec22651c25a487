import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseFlag } from './query.js';
import { type Route, route } from './route.js';
import { httpMetricNames, routes } from './routes.js';
import { startTestApi } from './testing/test-api.js';

/** A request that the row takes. */
function targetOf({ path, selector }: Route): string {
  return path.replaceAll(/\{\w+\}/g, '7') + (selector === undefined ? '' : `?${selector}`);
}

test('a row needs its access, and a handler gets only the parameters of its row', () => {
  const row = { methods: ['GET'], path: '/new', parameters: { all: parseFlag }, ports: 'client' } as const;
  // @ts-expect-error: `access` is missing.
  const withoutAccess = route(row, () => undefined);
  // @ts-expect-error: `other` is no parameter.
  const complete = route({ ...row, access: 'read' }, (exchange, { other }) => exchange.sendJson(200, other));
  assert.deepEqual([withoutAccess.access, complete.access], [undefined, 'read']);
});

test('no two rows take the same request', () => {
  const requests = routes.flatMap((row) => row.methods.map((method) => `${method} ${targetOf(row)}`));
  assert.equal(new Set(requests).size, requests.length);
});

test('only probes, the version, signing in and the files of the dashboard are open to everybody', () => {
  const open = routes.filter(({ access }) => access === 'open').map(({ path }) => path);
  const signIn = ['/auth/status', '/auth/me', '/auth/sign-in', '/auth/sign-out'];
  // Each of its methods has its own rule.
  const gateway = ['/v3/{method}', '/v3beta/{method}'];
  assert.deepEqual(open, [...signIn, '/Health', '/livez', '/readyz', '/health', '/version', '/ui/{file}', ...gateway]);
});

test('the labels in metrics come from the rows', () => {
  const known = 'get put delete increment txn lease list watch compact backup cluster demo ops other'.split(' ');
  for (const name of known) assert.ok(httpMetricNames.includes(name), name);
});

test('every path refuses another method, and allows that of its row', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  for (const row of routes) {
    const { status, headers } = await api.call('PATCH', targetOf(row));
    assert.equal(status, 405, row.path);
    for (const method of row.methods) assert.ok(headers.allow?.split(', ').includes(method), `${method} ${row.path}`);
  }
});

test('every write refuses a page of another site', async (t) => {
  const api = await startTestApi(t, { demoRoutes: true });
  for (const row of routes.filter(
    ({ methods, access }) => access === 'write' || /PUT|POST|DELETE/.test(`${methods}`),
  )) {
    const answer = await api.call(`${row.methods[0]}`, targetOf(row), { headers: { 'Sec-Fetch-Site': 'cross-site' } });
    assert.equal(answer.status, 400, row.path);
    assert.match(answer.text, /cross-site writes/, row.path);
  }
});

test('the ops port has no data, and changes nothing', async (t) => {
  const api = await startTestApi(t, { opsOnly: true, demoRoutes: true });
  for (const row of routes) {
    if (row.ports !== 'client') {
      assert.ok(['open', 'user', 'observe'].includes(row.access) && row.methods[0] === 'GET', row.path);
      continue;
    }
    const { status, text } = await api.call(`${row.methods[0]}`, targetOf(row));
    assert.equal(status, 404, row.path);
    if (row.methods[0] !== 'HEAD') assert.match(text, /this port \(opsAddress\)/, row.path);
  }
});
