import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { decodeStoredRights } from '../storage/snapshots/backup-rights.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { type ExposedPorts, exposureWarnings, suggestClosing } from './exposure.js';
import { restoredRows, TRUST_KEY } from './rows.js';
import { enable, give, startWithRights } from './testing/closed-node.js';

const off = { isEnabled: false, isNetworkTrusted: false, trustNetwork: false };
const on = { ...off, isEnabled: true };
const trusted = { ...on, isNetworkTrusted: true };
const option = { trustNetwork: true };

test('health says who can get in, and warns only of what the operator has not chosen', () => {
  const cases: readonly [typeof off, string[], ExposedPorts['clients'], open: string[], RegExp][] = [
    [off, [], 'nobody', [], /^$/],
    [off, [], 'withCertificate', [], /^$/],
    [off, [], 'anybody', [], /^RIGHTS_OFF rights are off, so this node serves only its own machine\. .*$/],
    [{ ...off, isNetworkTrusted: true }, ['client'], 'anybody', [], /^RIGHTS_OFF .*$/],
    [{ ...off, ...option }, ['peer', 'client'], 'anybody', [], /^rights are off, so anybody .*$/],
    [{ ...off, ...option }, ['peer'], 'withCertificate', [], /^the network is trusted .* a peer port .*$/],
    [on, [], 'anybody', [], /^$/],
    [on, ['client'], 'anybody', [], /^NO_TLS rights are on, but passwords .* --trust-network$/],
    [{ ...on, ...option }, ['peer', 'client'], 'anybody', [], /^the network is trusted .* peer port .* plain text .*$/],
    [on, [], 'nobody', ['default'], /^$/],
    [on, [], 'anybody', ['default'], /^callers without .* default\. .* revoke anonymous readwrite --all$/],
    [on, [], 'withCertificate', ['a', 'b', 'c'], /^callers without .* a and 2 others\. .* --all --keyspace a$/],
    [trusted, [], 'anybody', [], /^$/],
    [trusted, ['client'], 'anybody', ['a'], /^the network is trusted .* plain text .*\ncallers without .*$/],
  ];
  for (const [given, plainPorts, clients, open, expected] of cases) {
    const ports = { ...given, plainPorts, clients };
    const warnings = exposureWarnings(given, ports).map(({ code, message }) => `${code} ${message}`);
    assert.match([...warnings, ...suggestClosing(given, ports, open)].join('\n'), expected);
  }
});

test('the choice to trust the network is stored on a running cluster, and only if root makes it', async (t) => {
  const rootPasswordFile = join(await temporaryDirectory(), 'password');
  writeFileSync(rootPasswordFile, 'secret');
  const { node, rights } = await startWithRights(t, { clientAddress: '0.0.0.0:0', rootPasswordFile });
  const turnOn = (trustNetwork?: boolean | 'once') => () => rights.enable({ trustNetwork });
  const warned = /^degraded NO_TLS $/;
  const isTrusted = /^ok {2}[^\n]*the network is trusted [^\n]+$/;
  const shutOut = /^degraded RIGHTS_OFF $/;
  const steps: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [turnOn(), warned],
    [turnOn(true), isTrusted],
    [() => rights.change({ kind: 'disable' }), shutOut],
    [() => assert.rejects(turnOn(), { reason: 'plainNetwork', message: /plain text without TLS/ }), shutOut],
    [turnOn('once'), warned],
    [turnOn(), warned],
    [turnOn(true), isTrusted],
    [turnOn(), isTrusted],
    [turnOn('once'), isTrusted],
    [() => rights.change({ kind: 'addRole', role: 'other' }), isTrusted],
    [turnOn(false), warned],
  ];
  for (const [step, expected] of steps) {
    await step();
    const { status, problems, suggestions } = await node.cluster.health();
    assert.match(`${status} ${problems.map(({ code }) => code).join()} ${suggestions.join('\n')}`, expected);
    const rows = restoredRows(decodeStoredRights(rights.forBackup() ?? assert.fail()));
    assert.equal(new Map(rows).has(TRUST_KEY), expected === isTrusted);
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
