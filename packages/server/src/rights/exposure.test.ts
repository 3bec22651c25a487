import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ExposedPorts, plainPortsWarning, suggestClosing } from './exposure.js';
import { enable, give, startWithRights } from './testing/closed-node.js';

const off = { isEnabled: false, isNetworkTrusted: false };
const on = { ...off, isEnabled: true };
const trusted = { ...on, isNetworkTrusted: true };

test('health says who can get in, and warns only of rights on a plain network that is not trusted', () => {
  const cases: readonly [typeof off, string[], ExposedPorts['clients'], open: string[], RegExp][] = [
    [off, [], 'nobody', [], /^$/],
    [off, [], 'withCertificate', [], /^$/],
    [off, [], 'anybody', [], /^rights are off, so anybody .*$/],
    [off, ['peer'], 'withCertificate', [], /^whoever reaches a peer port .*$/],
    [on, [], 'anybody', [], /^$/],
    [on, ['client'], 'anybody', [], /^NO_TLS rights are on, but passwords .* --trust-network$/],
    [on, ['peer'], 'nobody', [], /^NO_TLS rights are on, but whoever .* To close the peer port, stop all nodes.*$/],
    [on, [], 'nobody', ['default'], /^$/],
    [on, [], 'anybody', ['default'], /^callers without .* default\. .* revoke anonymous readwrite --all$/],
    [on, [], 'withCertificate', ['a', 'b', 'c'], /^callers without .* a and 2 others\. .* --all --keyspace a$/],
    [trusted, [], 'anybody', [], /^$/],
    [trusted, ['client'], 'anybody', ['a'], /^the network is trusted .* plain text .*\ncallers without .*$/],
  ];
  for (const [rights, plainPorts, clients, open, expected] of cases) {
    const warning = plainPortsWarning(rights, { plainPorts, clients });
    const suggestions = suggestClosing(rights, { plainPorts, clients }, open);
    assert.match([...(warning === undefined ? [] : [`NO_TLS ${warning}`]), ...suggestions].join('\n'), expected);
  }
});

test('a keyspace is open if anonymous can write all of it, but health is silent on loopback', async (t) => {
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0' });
  assert.deepEqual((await node.cluster.health()).suggestions, []);
  await enable(rights);
  await give(rights, 'anonymous', ['read', ''], ['readwrite', 'public/']);
  assert.deepEqual(rights.openKeyspaces(), []);
  await give(rights, 'anonymous', ['write', '']);
  assert.deepEqual([rights.openKeyspaces(), (await node.cluster.health()).suggestions], [['default'], []]);
});
