import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ClientError } from './errors.js';
import { type ClientOptions, resolveClientOptions } from './options.js';
import { parseTarget } from './target.js';
import { tlsOf, type TlsOption } from './tls.js';

const fieldOf = (run: () => unknown): string | undefined => {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof ClientError && error.code === 'INVALID_ARGUMENT', String(error));
    return error.field;
  }
  return undefined;
};

test('each number has a range, and an error names the option and its value', () => {
  const ranges: [keyof ClientOptions, number, number][] = [
    ['timeoutMs', 1, 3_600_000],
    ['attemptTimeoutMs', 1, 60_000],
    ['connectTimeoutMs', 1, 3_600_000],
    ['dialTimeoutMs', 1, 60_000],
    ['keepaliveMs', 1_000, 3_600_000],
    ['maxBatchOperations', 1, 1_000],
    ['maxBatchesInFlight', 1, 1_000],
    ['connectionsPerServer', 1, 16],
    ['refreshMs', 100, 3_600_000],
  ];
  for (const [name, min, max] of ranges) {
    for (const value of [min, max]) assert.equal(resolveClientOptions({ [name]: value })[name], value);
    for (const value of [min - 1, max + 1, Number.NaN, ...(name.endsWith('Ms') ? [] : [min + 0.5])]) {
      assert.equal(
        fieldOf(() => resolveClientOptions({ [name]: value })),
        name,
        `${name} ${value}`,
      );
    }
  }
  assert.throws(
    () => resolveClientOptions({ refreshMs: 99 }),
    /refreshMs is 99; allowed: an integer from 100 to 3600000/,
  );
});

test('times may be text, with or without a unit; other numbers may not', () => {
  const { timeoutMs, refreshMs, keepaliveMs } = resolveClientOptions({
    timeoutMs: '5s',
    refreshMs: '1m30s',
    keepaliveMs: '2000',
  });
  assert.deepEqual([timeoutMs, refreshMs, keepaliveMs], [5_000, 90_000, 2_000]);
  for (const text of ['soon', '', '0s', '61m']) {
    assert.throws(() => resolveClientOptions({ timeoutMs: text }), {
      message: `timeoutMs is "${text}"; allowed: an integer from 1 to 3600000, in milliseconds or like '5s'`,
    });
  }
  assert.throws(() => resolveClientOptions(Object({ maxBatchOperations: '5' })), {
    message: 'maxBatchOperations is "5"; allowed: an integer from 1 to 1000',
  });
});

test('unknown options and wrong types are refused; undefined means the default', () => {
  const rows: [object, string][] = [
    [{ timeout: 5 }, 'timeout'],
    [{ session: 1 }, 'session'],
    [{ zone: '' }, 'zone'],
    [{ keyspace: 5 }, 'keyspace'],
  ];
  for (const [options, field] of rows)
    assert.equal(
      fieldOf(() => resolveClientOptions(options)),
      field,
    );
  assert.equal(resolveClientOptions(JSON.parse('{}')).timeoutMs, 10_000);
});

test('targets: schemes, lists, ports, IPv6', () => {
  const rows: [string | string[] | undefined, string[]][] = [
    [undefined, ['127.0.0.1:2379']],
    ['30080', ['127.0.0.1:30080']],
    ['https://:5,a', ['127.0.0.1:5', 'a:2379']],
    ['kvorum://a,b:1', ['a:2379', 'b:1']],
    ['kvorum://a/', ['a:2379']],
    ['a:1,b:1,a:1', ['a:1', 'b:1']],
    [
      ['kvorum://a:1', 'b'],
      ['a:1', 'b:2379'],
    ],
    ['[::1]:5', ['[::1]:5']],
    [' 10.0.0.1 , x.example ', ['10.0.0.1:2379', 'x.example:2379']],
  ];
  for (const [target, expected] of rows) assert.deepEqual(parseTarget(target).addresses, expected);
  for (const target of [
    '',
    'kvorum://',
    'ftp://a',
    ['http://a', 'https://b'],
    'a:0',
    'a:65536',
    'a:x',
    'u@a',
    '::1',
    'a b',
    [],
  ]) {
    assert.equal(
      fieldOf(() => parseTarget(target)),
      'target',
      JSON.stringify(target),
    );
  }
  // Callers without TypeScript may pass these.
  for (const target of [null, 2379, {}, [2379]]) {
    assert.throws(() => Reflect.apply(parseTarget, undefined, [target]), { code: 'INVALID_ARGUMENT', field: 'target' });
  }
});

test('the target or the tls option turns TLS on, and they must not disagree', () => {
  const given = { ca: 'pem' };
  const rows: [string, TlsOption | undefined, unknown][] = [
    ['a', undefined, undefined],
    ['kvorum://a', undefined, undefined],
    ['http://a', undefined, undefined],
    ['http://a', false, undefined],
    ['https://a', undefined, {}],
    ['kvorums://a,b', true, {}],
    ['a', true, {}],
    ['a', given, given],
    ['https://a', given, given],
    ['http://a', given, 'tls'],
    ['https://a', false, 'tls'],
  ];
  for (const [target, option, expected] of rows) {
    if (expected === 'tls')
      assert.equal(
        fieldOf(() => tlsOf(parseTarget(target), option)),
        'tls',
      );
    else assert.deepEqual(tlsOf(parseTarget(target), option), expected, target);
  }
  for (const tls of [
    '{"ca":5}',
    '{"ca":""}',
    '{"cert":"a"}',
    '{"key":"a"}',
    '{"verify":false}',
    '"on"',
    'null',
    '{"serverName":""}',
  ]) {
    assert.equal(
      fieldOf(() => resolveClientOptions({ tls: JSON.parse(tls) })),
      'tls',
      tls,
    );
  }
});

test('the reference has the options, defaults and ranges of the code', () => {
  const page = readFileSync(new URL('../../../../docs/reference/client.md', import.meta.url), 'utf8');
  const section = page.split('\n## ').find((text) => text.startsWith('ClientOptions\n')) ?? '';
  const rows = [...section.replace(/(?<=\d),(?=\d)/g, '').matchAll(/^\| `(\w+)\?: (.*)/gm)];
  const { extendsAttempts: _, ...defaults } = resolveClientOptions({});
  const documented = rows.map(([, name = '', text = '']) => [name, /Default (?:`')?(\w+)/.exec(text)?.[1] ?? '']);
  const inCode = Object.entries(defaults).map(([name, value]) => [
    name,
    JSON.stringify(value ?? '').replaceAll('"', ''),
  ]);
  assert.deepEqual(Object.fromEntries(documented), Object.fromEntries(inCode));
  for (const [, name = '', text = ''] of rows) {
    if (!text.startsWith('number')) continue;
    const [, min, max] = /From (\d+) to (\d+)\./.exec(text) ?? assert.fail(`${name} has no range`);
    for (const value of [Number(min) - 1, Number(max) + 1]) {
      assert.equal(
        fieldOf(() => resolveClientOptions({ [name]: value })),
        name,
      );
    }
    assert.deepEqual(
      [min, max].map((value) => fieldOf(() => resolveClientOptions({ [name]: Number(value) }))),
      [undefined, undefined],
    );
  }
});

test('wrong credentials are refused, and no message shows them', () => {
  const rows: [() => unknown, string][] = [
    [() => resolveClientOptions({ user: 'secret' }), 'password'],
    [() => resolveClientOptions({ password: 'secret' }), 'user'],
    [() => resolveClientOptions({ user: 'secret', password: '' }), 'password'],
    [() => resolveClientOptions({ user: 'a', password: 'secret', token: 'secret' }), 'token'],
    [() => resolveClientOptions({ token: 'secret\nsecret' }), 'token'],
    [() => resolveClientOptions(JSON.parse('{"token":["secret"]}')), 'token'],
    [() => resolveClientOptions(JSON.parse('{"getToken":"secret"}')), 'getToken'],
    [() => resolveClientOptions(JSON.parse('{"user":"a","getPassword":"secret"}')), 'getPassword'],
    [() => resolveClientOptions({ token: 'secret', getToken: () => 'secret' }), 'getToken'],
    [() => resolveClientOptions({ user: 'a', password: 'secret', getToken: () => 'secret' }), 'getToken'],
    [() => resolveClientOptions({ user: 'a', password: 'secret', getPassword: () => 'secret' }), 'getPassword'],
    [() => resolveClientOptions({ token: 'secret', getPassword: () => 'secret' }), 'token'],
    [() => resolveClientOptions({ getPassword: () => 'secret' }), 'user'],
    [() => parseTarget('kvorum://ann:secret@a'), 'target'],
    [() => parseTarget(['a', 'redis://:secret,secret@b']), 'target'],
    [() => parseTarget('a?token=secret'), 'target'],
  ];
  for (const [run, field] of rows) assert.throws(run, { code: 'INVALID_ARGUMENT', field, message: /^(?!.*secret)/ });
  assert.doesNotThrow(() => resolveClientOptions({ token: 'from-a-file\n' }));
});
