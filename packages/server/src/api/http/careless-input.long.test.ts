/**
 * What careless programs send, in every query parameter and JSON field: nothing of it may drop a condition, widen a
 * range, or make something permanent. So all is refused, except what the tables here list. The names come from the
 * routes themselves, and a new one that takes such a value fails until it has a row.
 */
// A transaction's JSON has a field named `then`, but these objects are never awaited.
/* oxlint-disable unicorn/no-thenable */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseFlag, type Parser } from './query.js';
import type { Route } from './route.js';
import { routes } from './routes.js';
import { type Call, startHttpNode } from './testing/http-node.js';

const TIMESTAMP = Date.UTC(2030, 0);
const TEXTS = ['', 'null', 'undefined', 'NaN'];

/** Flags that `name=` switches on, as `URLSearchParams` writes a flag. None of them switches a check off. */
const PLAIN_FLAGS =
  'count erase forDelete ifMissing increment keys lifetimes prev preview reverse serializable shallow shortIds watch';

/**
 * The statuses for {@link TEXTS} of each parameter that is free text; `#` stands for the text. An empty `prefix` or
 * `start` is before all keys, and an empty `zone` is that of nodes without one.
 */
const freeTexts: Record<string, string> = {
  'DELETE /auth/tokens/7?user=#': '404 404 404 404',
  'DELETE /leases?owner=#': '400 400 400 400',
  'DELETE /queues/7/job?id=#': '400 404 404 404',
  'DELETE /queues/7/job?prefix=#&id=1': '404 404 404 404',
  'GET /backup?keyspace=#': '404 404 404 404',
  'GET /cluster/can-stop?zone=#': '409 404 404 404',
  'GET /keyspaces/7/locate?key=#': '400 200 200 200',
  'GET /kv/7?watch&cursor=#': '400 400 400 400',
  'GET /kv/?cursor=#': '400 400 400 400',
  'GET /kv/?end=#': '400 200 200 200',
  'GET /kv/?prefix=#': '200 200 200 200',
  'GET /kv/?start=#': '200 200 200 200',
  'GET /kv/?watch&cursor=#': '400 400 400 400',
  'GET /kv/?watch&prefix=#': '200 200 200 200',
  'GET /position?prefix=#': '200 200 200 200',
  'GET /queues/7/job?id=#': '400 404 404 404',
  'GET /queues/7/job?prefix=#&id=1': '404 404 404 404',
  'GET /queues/7/jobs?cursor=#&state=dead': '200 200 200 200',
  'GET /queues/7/jobs?group=#&state=dead': '400 200 200 200',
  'GET /queues/7/jobs?prefix=#&state=dead': '200 200 200 200',
  'GET /queues/7/jobs?state=#': '400 400 400 400',
  'GET /queues/7/result?id=#&wait=0': '400 404 404 404',
  'GET /queues/7/result?prefix=#&id=1&wait=0': '404 404 404 404',
  'GET /queues/7?group=#': '400 200 200 200',
  'GET /queues/7?prefix=#': '200 200 200 200',
  'GET /recover?keyspace=#': '400 404 404 404',
  'POST /compact?cursor=#': '400 400 400 400',
  'POST /keyspaces/7?maxBytes=#': '400 400 400 400',
  'POST /keyspaces/7?splitAt=#': '400 400 400 400',
  'POST /leases?key=#&ttl=1h': '400 200 200 200',
  'POST /queues/7/clear?group=#&state=dead': '400 200 200 200',
  'POST /queues/7/clear?prefix=#&state=dead': '200 200 200 200',
  'POST /queues/7/clear?state=#': '400 400 400 400',
  'POST /queues/7/jobs?group=#': '400 200 200 200',
  'POST /queues/7/jobs?id=#': '400 200 200 200',
  'POST /queues/7/jobs?prefix=#': '200 200 200 200',
  'POST /queues/7/retry?id=#': '400 404 404 404',
  'POST /queues/7/retry?prefix=#&id=1': '404 404 404 404',
  'POST /queues/7/run-now?id=#': '400 404 404 404',
  'POST /queues/7/run-now?prefix=#&id=1': '404 404 404 404',
  'POST /recover?keyspace=#': '400 404 404 404',
  'POST /restore?keyspace=#': '400 400 400 400',
  'PUT /cluster/gossip-keys/remove?key=#': '400 400 400 400',
  'PUT /cluster/gossip-keys/use?key=#': '400 400 400 400',
  'PUT /cluster/settings?history=#': '400 400 400 400',
  'PUT /cluster/settings?historyBytes=#': '400 400 400 400',
  'PUT /keyspaces/7?maxBytes=#': '400 400 400 400',
  'PUT /keyspaces/7?splitAt=#': '400 400 400 400',
  'DELETE /queues/7/repeating?name=#': '400 404 404 404',
  'DELETE /queues/7/repeating?prefix=#&name=a': '404 404 404 404',
  'GET /queues/7/repeating?prefix=#': '200 200 200 200',
  'POST /locks/7?prefix=#': '200 200 200 200',
  'POST /queues/7/take?prefix=#&wait=0': '200 200 200 200',
  'POST /queues/7/take?worker=#&wait=0&prefix=none': '400 204 204 204',
  'POST /rate-limits/7?prefix=#&limit=1&per=1s': '200 200 200 200',
  'PUT /queues/7/repeating?cron=#&name=a': '400 400 400 400',
  'PUT /queues/7/repeating?name=#&every=1h': '400 200 200 200',
  'PUT /queues/7/repeating?overlap=#&name=a&every=1h': '400 400 400 400',
  'PUT /queues/7/repeating?prefix=#&name=a&every=1h': '200 200 200 200',
  'PUT /queues/7/repeating?timeZone=#&name=a&cron=0+0+*+*+*': '400 400 400 400',
  'POST /queues/7/done?dropped=#': '400 400 400 400',
  ...Object.fromEntries(
    ['done', 'fail', 'bury', 'postpone', 'release', 'extend'].flatMap((route) =>
      ['prefix', 'receipt'].map((name) => [`POST /queues/7/${route}?${name}=#`, '400 400 400 400']),
    ),
  ),
};

/** They have no parameters, and ignore a query: probes, pages, and etcd's gateway. The demo's routes are off. */
const ignoresQuery = ({ group, path }: Route): boolean =>
  group === 'ops' || group === 'demo' || /^\/(ui|v3|cluster\/live)/.test(path);

function requestOf({ methods, path, selector }: Route, name: string, text: string): string {
  const selected =
    selector === undefined || selector === name ? '' : `${selector}${selector === 'expire' ? '=1h' : ''}&`;
  return `${methods[0]} ${path.replaceAll(/\{\w+\}/g, '7')}?${selected}${name}=${text}`;
}

function takes(parser: Parser<unknown>, text: string): boolean {
  try {
    parser(text, 'field');
    return true;
  } catch {
    return false;
  }
}

const parameters = routes.flatMap((route) =>
  Object.entries(route.parameters).map(([name, parser]) => ({ route, name, parser })),
);

test('a misspelled query parameter is refused', async (t) => {
  const call = await startHttpNode(t);
  for (const route of routes.filter((each) => !ignoresQuery(each) && each.methods[0] !== 'HEAD')) {
    for (const name of ['if', ...Object.keys(route.parameters).map((each) => `${each}x`)]) {
      const request = requestOf(route, name, '1');
      const { status, error } = await call(request);
      // Starting and stopping nodes needs a header first.
      if (error['field'] !== 'X-Kvorum-Dashboard') assert.deepEqual([status, error['field']], [400, name], request);
    }
  }
  for (const route of routes.filter(ignoresQuery)) assert.deepEqual(route.parameters, {}, route.path);
});

test('a query parameter refuses empty text, null, undefined and NaN, unless it is a plain flag or free text', async (t) => {
  const call = await startHttpNode(t);
  const [flags, free] = [new Set<string>(), new Set<string>()];
  for (const { route, name, parser } of parameters) {
    if (parser === parseFlag) flags.add(name);
    for (const text of TEXTS.slice(parser === parseFlag ? 1 : 0)) {
      const request = requestOf(route, name, text);
      if (takes(parser, text)) free.add(requestOf(route, name, '#'));
      else assert.equal((await call(request)).status, 400, request);
    }
  }
  assert.equal([...flags].sort().join(' '), PLAIN_FLAGS);
  const listed = Object.keys(freeTexts).map((request) => request.replace(/#.*/, '#'));
  assert.deepEqual([...free].sort(), listed.sort());
});

test('free text is taken literally, or refused', async (t) => {
  const call = await startHttpNode(t);
  await call('PUT /keyspaces/7?shards=2');
  const found: Record<string, string> = {};
  for (const request of Object.keys(freeTexts)) {
    const statuses = [];
    for (const text of TEXTS) {
      const body = /^(POST .queues.7.jobs|PUT .queues)/.test(request) ? '1' : undefined;
      statuses.push((await call(request.replace('#', text), body, 'progress')).status);
    }
    found[request] = statuses.join(' ');
  }
  assert.deepEqual(found, freeTexts);
});

/** The other parameters that a request needs. */
async function restOf(call: Call, { path }: Route, name: string): Promise<string> {
  if (/\/(fail|postpone)$/.test(path))
    return `&receipt=${JSON.parse((await call('POST /queues/7/take')).text).receipt}`;
  if (path.endsWith('/repeating')) return name === 'every' ? '&name=a' : '&name=a&every=1h';
  return /^\/(locks|rate-limits)/.test(path) ? '&limit=10' : '';
}

test('a time in a query needs a unit, and a timestamp gets advice', async (t) => {
  const call = await startHttpNode(t);
  const times = parameters.filter(({ parser }) => takes(parser, '3650d') && !takes(parser, 'NaN'));
  assert.deepEqual(
    times.map(({ name }) => name),
    'ttl ttl expire ttl delay backoff timeout backoff keep delay delay every backoff ttl per age'.split(' '),
  );
  for (const { route, name } of times) {
    const body = /\/(jobs|repeating)$/.test(route.path) ? '1' : undefined;
    assert.equal((await call(requestOf(route, name, '60'), body)).status, 400, name);
    const { error } = await call(requestOf(route, name, `${TIMESTAMP}`), body);
    assert.match(String(error['message']), /^\w+ looks like a timestamp: give the time from now on instead; allowed/);
    for (const time of name === 'age' ? [] : ['3650d', '20800d', `${Date.now()}ms`]) {
      if (/\/(take|fail|postpone)$/.test(route.path)) await call('POST /queues/7/jobs', '1');
      const request = requestOf(route, name, time) + (await restOf(call, route, name));
      assert.equal((await call(request, route.name === 'put' ? '1' : body)).status, 200, request);
    }
  }
});

const VALUES = { absent: undefined, null: null, empty: '', NaN: 'NaN', digits: '60', timestamp: TIMESTAMP };
const TEXT = 'empty NaN digits';
const NAME = 'NaN digits';

type Json = Record<string, unknown>;
/** A valid object, and for each of its fields the names of the {@link VALUES} that are not refused as invalid. */
type Body = readonly [path: string, wrap: (fields: Json) => Json, fields: Record<string, readonly [unknown, string]>];

const whole = (fields: Json): Json => fields;
const compare = (fields: Json): Json => ({ if: [fields] });
const step = (fields: Json): Json => ({ then: [fields] });

const bodies: readonly Body[] = [
  // Programs in Go send an empty list as null.
  ['/txn', whole, { if: [[], 'absent'], then: [[], 'absent null'], else: [[], 'absent null'] }],
  ['/txn', compare, { key: ['k', NAME], operator: ['>', 'absent'], value: ['v', `${TEXT} timestamp`] }],
  ['/txn', compare, { prefix: ['k', TEXT], version: [1, 'timestamp'] }],
  ['/txn', compare, { keyBase64: ['aw==', ''], createRevision: [1, 'timestamp'] }],
  ['/txn', compare, { prefixBase64: ['aw==', 'empty'], modRevision: [1, 'timestamp'] }],
  ['/txn', step, { get: ['k', NAME] }],
  ['/txn', step, { list: ['k', TEXT], limit: [1, 'absent'], keysOnly: [true, 'absent null'] }],
  ['/txn', step, { set: ['k', NAME], value: ['v', TEXT], ttl: ['20800d', 'absent'] }],
  ['/txn', step, { set: ['k', NAME], valueBase64: ['dg==', 'empty'], lease: ['7', 'absent digits'] }],
  ['/txn', step, { delete: ['k', NAME] }],
  ['/txn', step, { deletePrefix: ['k', TEXT] }],
  [
    '/txn',
    step,
    {
      increment: ['n', NAME],
      by: [1, 'absent timestamp'],
      min: [0, 'absent timestamp'],
      max: [2 ** 50, 'absent timestamp'],
      ttl: ['1h', 'absent'],
    },
  ],
  ['/txn', step, { add: ['q', NAME], job: [1, `null ${TEXT} timestamp`], group: ['g', `absent ${NAME}`] }],
  [
    '/txn',
    step,
    {
      add: ['q', NAME],
      job: [1, `null ${TEXT} timestamp`],
      id: ['i', `absent ${NAME}`],
      delay: ['20800d', 'absent'],
      backoff: ['20800d', 'absent'],
      priority: [1, 'absent'],
      attempts: [1, 'absent timestamp'],
      prefix: ['p/', `absent ${TEXT}`],
    },
  ],
  ['/auth/roles', whole, { name: ['r', NAME] }],
  [
    '/auth/users',
    whole,
    {
      name: ['u', NAME],
      password: ['long enough', `absent ${NAME}`],
      roles: [[], 'absent null'],
      reuseName: [true, 'absent'],
    },
  ],
  // Without a password, nobody can sign in with one.
  ['/auth/users/u/password', whole, { password: ['long enough', `null ${NAME}`] }],
  ...['grant', 'revoke'].flatMap((verb): Body[] => [
    [`/auth/users/u/${verb}`, whole, { role: ['r', NAME] }],
    [`/auth/roles/r/${verb}`, whole, { ability: ['observe', ''] }],
    [
      `/auth/roles/r/${verb}`,
      whole,
      { access: ['read', ''], keyspace: ['default', `absent ${NAME}`], key: ['k', NAME] },
    ],
    [`/auth/roles/r/${verb}`, whole, { access: ['read', ''], prefix: ['k', TEXT] }],
    [`/auth/roles/r/${verb}`, whole, { access: ['read', ''], from: ['0', TEXT], to: ['z', `absent ${NAME}`] }],
  ]),
  ['/auth/tokens', whole, { name: ['t', NAME], user: ['u', NAME], ttl: ['20800d', 'absent'] }],
  ['/auth/sign-in', whole, { user: ['u', TEXT], password: ['wrong', TEXT], cookie: [true, 'absent'] }],
  ['/auth/sign-in', whole, { token: ['wrong', TEXT], cookie: [true, ''] }],
  ['/auth/sign-out', whole, { token: ['wrong', `absent ${TEXT}`] }],
  ['/auth/disable', whole, {}],
  ['/auth/enable', whole, { password: ['long enough', `absent ${NAME}`], trustNetwork: [true, 'absent'] }],
];

/** The refusal of an unknown field lists all that the route has asked for. */
async function knownFields(call: Call, [path, wrap]: Body, valid: Json): Promise<string[]> {
  const { status, error } = await call(`POST ${path}`, JSON.stringify(wrap({ ...valid, misspelled: 1 })));
  assert.deepEqual([status, /^unknown field .*misspelled/.test(String(error['message']))], [400, true], path);
  return String(error['allowed']).match(/\w+/g) ?? [];
}

test('a JSON field takes only the careless values of its row, and a misspelled one is refused', async (t) => {
  const posts = routes.filter(({ group, methods }) => group === 'auth' && methods.includes('POST'));
  assert.deepEqual(
    new Set(bodies.map(([path]) => path.replace(/\/[ur]\//, '/{id}/'))),
    new Set(['/txn', ...posts.map(({ path }) => path)]),
  );
  const shared = await startHttpNode(t);
  const [found, expected]: [string[], string[]] = [[], []];
  for (const body of bodies) {
    const [path, wrap, fields] = body;
    const valid = Object.fromEntries(Object.entries(fields).map(([name, [value]]) => [name, value]));
    const listed = bodies.flatMap((other) => (other[0] === path && other[1] === wrap ? Object.keys(other[2]) : []));
    for (const name of await knownFields(shared, body, valid)) assert.ok(listed.includes(name), `${path}: ${name}`);
    for (const [name, [, accepted]] of Object.entries(fields)) {
      const taken = [];
      for (const [label, value] of Object.entries(VALUES)) {
        // Once rights are on, a node asks for a sign-in first.
        const call = path === '/auth/enable' ? await startHttpNode(t) : shared;
        const { error } = await call(`POST ${path}`, JSON.stringify(wrap({ ...valid, [name]: value })));
        if (error['code'] !== 'INVALID_ARGUMENT') taken.push(label);
        if (name === 'ttl' && value === TIMESTAMP) assert.match(String(error['message']), /ttl looks like a timestamp/);
      }
      found.push(`${path} ${name}: ${taken.join(' ')}`);
      expected.push(`${path} ${name}: ${accepted}`);
    }
    await shared(`POST ${path}`, JSON.stringify(wrap(path === '/auth/enable' ? { misspelled: 1 } : valid)));
  }
  assert.deepEqual(found, expected);
});
