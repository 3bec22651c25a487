import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { chmod, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { writePair } from '../certs/folder.js';
import { createAuthority } from '../certs/issue.js';
import { run } from '../testing/run.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
const DAY_MS = 86_400_000;

async function newFolder(): Promise<string> {
  return join(await temporaryDirectory(), 'certs');
}

async function readCertificate(folder: string, name: string): Promise<X509Certificate> {
  return new X509Certificate(await readFile(join(folder, `${name}.crt`)));
}

async function readKey(folder: string, name: string): Promise<string> {
  return readFile(join(folder, `${name}.key`), 'utf8');
}

test('certs create makes a CA and certificates, each with the right names, usages and dates', async () => {
  const folder = await newFolder();
  const nodes = ['--node', 'node-1=10.0.0.1,host1.example.com', '--node', 'host2'];
  const args = ['certs', 'create', '--out', folder, ...nodes, '--client', 'admin', '--cluster-name', 'orders'];
  const { code, err } = await run(args);
  assert.deepEqual([code, err], [0, '']);
  const authority = await readCertificate(folder, 'ca');
  assert.deepEqual([authority.ca, authority.subject], [true, 'O=orders\nCN=kvorum authority']);
  const own = 'DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1';
  for (const [name, names, usages] of [
    [
      'node-1',
      `DNS:node.orders.kvorum, IP Address:10.0.0.1, DNS:host1.example.com, ${own}`,
      [SERVER_AUTH, CLIENT_AUTH],
    ],
    ['host2', `DNS:node.orders.kvorum, DNS:host2, ${own}`, [SERVER_AUTH, CLIENT_AUTH]],
    ['admin', undefined, [CLIENT_AUTH]],
  ] as const) {
    const certificate = await readCertificate(folder, name);
    assert.deepEqual(
      [certificate.subject, certificate.subjectAltName, certificate.keyUsage, certificate.ca],
      [`CN=${name}`, names, usages, false],
    );
    assert.ok(certificate.checkIssued(authority) && certificate.verify(authority.publicKey), name);
    assert.ok(certificate.checkPrivateKey(createPrivateKey(await readKey(folder, name))), name);
    const days = (Date.parse(certificate.validTo) - Date.now()) / DAY_MS;
    assert.ok(days > 729.9 && days <= 730, `${name}: ${days}`);
  }
});

test('only the owner can read keys and list the folder', async () => {
  const folder = await newFolder();
  await run(['certs', 'create', '--out', folder, '--node', 'a=10.0.0.1', '--client', 'b']);
  const modeOf = async (path: string): Promise<string> => ((await stat(path)).mode & 0o777).toString(8);
  assert.equal(await modeOf(folder), '700');
  const files = await readdir(folder);
  assert.deepEqual(files, ['.gitignore', 'a.crt', 'a.key', 'b.crt', 'b.key', 'ca.crt', 'ca.key']);
  for (const file of files) if (file.endsWith('.key')) assert.equal(await modeOf(join(folder, file)), '600', file);
  // Also when it replaces a key that others could read.
  await chmod(join(folder, 'a.key'), 0o644);
  assert.equal((await run(['certs', 'node', 'a', '--out', folder, '--force'])).code, 0);
  assert.equal(await modeOf(join(folder, 'a.key')), '600');
});

test('certs replaces keys only with --force, and the CA only with certs ca --force', async () => {
  const folder = await newFolder();
  const make = (...args: string[]) => run(['certs', ...args, '--out', folder]);
  assert.equal((await make('ca')).code, 0);
  assert.equal((await make('node', 'a')).code, 0);
  const [authority, key] = [await readKey(folder, 'ca'), await readKey(folder, 'a')];

  const refused = await make('create', '--node', 'b', '--node', 'a');
  assert.equal(refused.code, 1);
  const taken = ['a.crt', 'a.key'].map((name) => join(folder, name)).join(', ');
  assert.equal(
    refused.err,
    `kvorum: already exists: ${taken}; nothing was changed\n  Choose another name or folder, or replace the files with --force.\n`,
  );
  assert.deepEqual(await readdir(folder), ['.gitignore', 'a.crt', 'a.key', 'ca.crt', 'ca.key']);
  assert.equal((await make('ca')).code, 1);
  assert.deepEqual([await readKey(folder, 'ca'), await readKey(folder, 'a')], [authority, key]);

  assert.equal((await make('create', '--node', 'a', '--force')).code, 0);
  assert.notEqual(await readKey(folder, 'a'), key);
  assert.equal(await readKey(folder, 'ca'), authority);
  assert.equal((await make('ca', '--force')).code, 0);
  assert.notEqual(await readKey(folder, 'ca'), authority);
});

test('certs ca --force keeps every earlier CA, also one without its certificate', async () => {
  const folder = await newFolder();
  const replace = async () => (await run(['certs', 'ca', '--force', '--out', folder])).out;
  assert.doesNotMatch(await replace(), /old CA/);
  const [first, { raw }] = [await readKey(folder, 'ca'), await readCertificate(folder, 'ca')];
  assert.match(await replace(), /^The old CA is kept as .*ca-old-1\.crt and .*ca-old-1\.key\.$/m);
  const second = await readKey(folder, 'ca');
  await rm(join(folder, 'ca.crt'));
  await replace();
  assert.deepEqual([await readKey(folder, 'ca-old-1'), await readKey(folder, 'ca-old-2')], [first, second]);
  assert.deepEqual((await readCertificate(folder, 'ca-old-1')).raw, raw);
  assert.equal((await stat(join(folder, 'ca-old-1.key'))).mode, (await stat(join(folder, 'ca.key'))).mode);
});

for (const [args, names] of [
  ['node a', 'node.orders.kvorum 10.0.0.1 *.example.org fe80::1'],
  ['create --node a', 'node.orders.kvorum 10.0.0.1 *.example.org fe80::1'],
  ['node a --cluster-name kvorum', 'node.kvorum.kvorum 10.0.0.1 *.example.org fe80::1'],
  ['node a 10.0.0.2 --cluster-name orders', 'node.orders.kvorum 10.0.0.2'],
  ['node new', 'node.kvorum.kvorum new'],
  ['node damaged', 'node.kvorum.kvorum damaged'],
] as const) {
  test(`certs ${args} --force gives the names ${names}`, async () => {
    const folder = await newFolder();
    const make = (line: string) => run(['certs', ...line.split(' '), '--out', folder, '--force', '--json']);
    await make('node a 10.0.0.1 *.example.org fe80::1 --cluster-name orders');
    await writeFile(join(folder, 'damaged.crt'), 'text');
    const { made } = JSON.parse((await make(args)).out);
    assert.equal(made[0].hosts.join(' '), `${names} localhost 127.0.0.1 ::1`);
  });
}

test('certs prints the next commands', async () => {
  const folder = await newFolder();
  const args = ['certs', 'create', '--out', folder, '--node', 'n=fe80::1', '--client', 'me', '--cluster-name', 'x'];
  const { out } = await run(args);
  const of = (name: string): string => join(folder, name);
  assert.equal(
    out.slice(out.indexOf('\n\n') + 2),
    `Add these flags when you start the node:

  kvorum serve --cluster-name x --tls-cert ${of('n.crt')} --tls-key ${of('n.key')} --tls-client-ca ${of('ca.crt')} \\
    --peer-tls-cert ${of('n.crt')} --peer-tls-key ${of('n.key')} --peer-tls-ca ${of('ca.crt')}

Give each node ca.crt and its own .crt and .key files. Never copy ca.key.

Connect to the cluster with:

  kvorum health -e https://[fe80::1]:2379 --ca ${of('ca.crt')} --cert ${of('me.crt')} --key ${of('me.key')}
`,
  );
  const node = await run(['certs', 'node', 'm', '--out', folder]);
  assert.ok(
    node.out.endsWith(
      `With --tls-client-ca, clients also need certificates: kvorum certs client NAME --out ${folder}\n`,
    ),
    node.out,
  );
});

test('no certificate outlives its CA, and an expired CA signs nothing', async () => {
  const folder = await newFolder();
  const nowMs = Date.now();
  const authority = (fromMs: number, untilMs: number) =>
    createAuthority('kvorum', { from: new Date(fromMs), until: new Date(untilMs) });
  await writePair(folder, 'ca', await authority(nowMs - DAY_MS, nowMs + DAY_MS));
  await run(['certs', 'client', 'a', '--out', folder]);
  const [ca, client] = [await readCertificate(folder, 'ca'), await readCertificate(folder, 'a')];
  assert.equal(client.validTo, ca.validTo);
  await writePair(folder, 'ca', await authority(nowMs - 2 * DAY_MS, nowMs - DAY_MS));
  const { code, err } = await run(['certs', 'client', 'b', '--out', folder, '--json']);
  assert.equal(code, 1);
  assert.equal(JSON.parse(err).error.code, 'AUTHORITY_EXPIRED');
});

test('an incomplete or inconsistent CA is refused', async () => {
  const folder = await newFolder();
  const args = ['certs', 'client', 'a', '--out', folder];
  await run(['certs', 'create', '--out', folder, '--node', 'n']);
  await writeFile(join(folder, 'ca.key'), await readKey(folder, 'n'));
  assert.match((await run(args)).err, /the key does not belong to the certificate/);
  await rm(join(folder, 'ca.key'));
  const { code, err } = await run(args);
  assert.equal(code, 1);
  assert.match(err, /ca\.crt exists, but .*ca\.key is missing\n {2}Put back the matching/);
});

test('exit 2: invalid names', async () => {
  const folder = await newFolder();
  for (const [args, expected] of [
    [['create'], /nothing to create: add --node or --client/],
    [['create', '--node', 'a=10.0.0.1:2379'], /"10\.0\.0\.1:2379" is not a valid host/],
    [['create', '--node', 'a=10.0.0.1000'], /"10\.0\.0\.1000" is not a valid host/],
    [['create', '--node', 'a='], /"" is not a valid host/],
    [['create', '--node', 'a', '--client', 'a'], /the name a is used twice/],
    [['client', '../a'], /"\.\.\/a" is not a valid name/],
    [['client', 'ca'], /the name "ca" is reserved for the CA; choose another name/],
    [['client', 'CA'], /the name "CA" is reserved for the CA; choose another name/],
    [['client', 'a', '--days', '0'], /Allowed: an integer from 1 to 36500/],
    [['node', 'a', '--cluster-name', 'a b'], /--cluster-name.*Allowed: 1 to 64 characters/],
  ] as const) {
    const { code, err } = await run(['certs', ...args, '--out', folder]);
    assert.equal(code, 2, err);
    assert.match(err, expected);
  }
  await assert.rejects(stat(folder), { code: 'ENOENT' });
});

test('certs show says what a certificate can be used for', async () => {
  const folder = await newFolder();
  await run(['certs', 'create', '--out', folder, '--node', 'n=10.0.0.1', '--client', 'c']);
  const show = (name: string) => run(['certs', 'show', join(folder, name)]);
  for (const [name, purpose] of [
    ['ca.crt', 'checking other certificates (--tls-client-ca and --peer-tls-ca of nodes, --ca of clients)'],
    ['n.crt', 'a node of cluster kvorum (--tls-cert and --peer-tls-cert)'],
    ['c.crt', 'a client (--cert)'],
  ] as const) {
    const { out } = await show(name);
    assert.ok(out.endsWith(`good for  ${purpose}\n`), out);
  }
  const { out } = await show('n.crt');
  assert.match(
    out,
    /^subject {3}CN=n\nissuer {4}O=kvorum, CN=kvorum authority\nnames {5}node\.kvorum\.kvorum, 10\.0\.0\.1, /,
  );
  assert.match(out, /\nusages {4}serverAuth, clientAuth\nvalid .* 729 days left\nsha256 {4}[0-9A-F:]{95}\n/);
  const key = await show('n.key');
  assert.equal(key.code, 1);
  assert.match(key.err, /the file has a private key, not a certificate; the certificate is usually next to it/);
  const json = await run(['certs', 'show', '--json', join(folder, 'c.crt')]);
  assert.deepEqual(JSON.parse(json.out).certificates[0].usages, ['clientAuth']);
});
