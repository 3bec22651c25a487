import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeOptions } from './node-options.js';
import { showOption } from './option-table.js';
import { checkOptions, resolveOptions, toNodeOptions } from './resolve-options.js';

const peerFiles = { peerTlsCert: 'n.crt', peerTlsKey: 'n.key', peerTlsCa: 'ca.crt' };

test('certificate options have defaults, and resolve to the same again', () => {
  const given: NodeOptions = { tlsCert: 'a', tlsKey: 'b', tlsClientCa: 'c', ...peerFiles, opsAddress: '127.0.0.1:9' };
  const options = resolveOptions({ ...given, clusterName: 'orders' });
  assert.deepEqual(options.peerTlsNames, ['node.orders.kvorum']);
  assert.deepEqual(options.opsAddress, { host: '127.0.0.1', port: 9 });
  assert.deepEqual(resolveOptions(toNodeOptions(options)), options);
  const plain = resolveOptions({ tlsCert: 'none' });
  assert.equal(plain.tlsCert, undefined);
  assert.equal(showOption(plain, 'tlsCert'), 'none');
  assert.deepEqual(resolveOptions(toNodeOptions(plain)), plain);
});

test("allowed names in a peer's certificate", () => {
  const cases: readonly (readonly [string, readonly string[] | undefined])[] = [
    ['a.example', ['a.example']],
    ['*.nodes.example,b_1', ['*.nodes.example', 'b_1']],
    ['*', undefined],
    ['a.*.example', undefined],
    ['a..b', undefined],
    ['a b', undefined],
    [Array.from({ length: 16 }, (_, index) => `n${index}`).join(','), Array.from({ length: 16 }, (_, i) => `n${i}`)],
    [Array.from({ length: 17 }, (_, index) => `n${index}`).join(','), undefined],
  ];
  for (const [peerTlsNames, names] of cases) {
    assert.deepEqual(checkOptions({ peerTlsNames }).options?.peerTlsNames, names, peerTlsNames);
  }
});

test('host names for browsers have no port, scheme or wildcard', () => {
  for (const [browserHosts, names] of [
    ['kv.example.com,db', ['kv.example.com', 'db']],
    ['', []],
    ['*.example.com', undefined],
    ['kv.example.com:443', undefined],
    ['https://kv.example.com', undefined],
  ] as const) {
    assert.deepEqual(checkOptions({ browserHosts }).options?.browserHosts, names, browserHosts);
  }
});

test('contradicting security options are refused by name', () => {
  const cases: readonly (readonly [NodeOptions, readonly string[], RegExp])[] = [
    [{ tlsCert: 'a' }, ['tlsKey'], /tlsKey is missing: tlsCert needs it/],
    [{ tlsKey: 'a' }, ['tlsCert'], /tlsCert is missing: tlsKey needs it/],
    [{ tlsClientCa: 'a' }, ['tlsClientCa'], /tlsClientCa needs tlsCert and tlsKey/],
    [
      { statefulset: 'kv', tlsCert: 'a', tlsKey: 'b' },
      ['statefulset'],
      /statefulset .* requires client certificates: set tlsClientCa/,
    ],
    [{ peerTlsCa: 'a' }, ['peerTlsCert', 'peerTlsKey'], /is missing: peerTlsCa needs it/],
    [{ ...peerFiles, peerTlsKey: 'none' }, ['peerTlsKey'], /peerTlsKey is missing: peerTlsCert and peerTlsCa need it/],
    [{ gossipKeysFile: 'a', gossipKeys: 'AAAAAAAAAAAAAAAAAAAAAA==' }, ['gossipKeysFile'], /cannot be combined/],
    [{ clientAddress: 'a:1', opsAddress: 'a:1' }, ['opsAddress'], /a port other than/],
    [{ peerAddress: 'a:1', opsAddress: 'a:1' }, ['opsAddress'], /a port other than/],
  ];
  for (const [given, wrong, message] of cases) {
    const { problems } = checkOptions({ ...given });
    assert.deepEqual(
      problems.map(({ option }) => option),
      wrong,
    );
    assert.match(problems[0]?.message ?? '', message);
  }
});
