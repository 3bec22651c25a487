import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { CertificateFiles, type CertificateFilesOptions } from './certificate-files.js';
import { DiskError } from '../env/disk.js';
import { inspectCertificates } from '../env/real-certificates.js';
import { type KeyPair, TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';

let authority: TestAuthority;
let first: KeyPair;
let second: KeyPair;
before(async () => {
  authority = await TestAuthority.create();
  [first, second] = await Promise.all([authority.issueForNode(), authority.issueForNode()]);
});

/** Files in memory, and the log about them. */
function world(files: Record<string, string>, port: 'peer' | 'client' = 'peer', host?: string) {
  const lines: string[] = [];
  const logLine = (message: string, fields?: object) => void lines.push(`${message} ${JSON.stringify(fields)}`);
  const clock = { now: Date.now(), wallMs: () => clock.now };
  const readFile = (path: string) => {
    const text = files[path];
    return text === undefined
      ? Promise.reject(new DiskError('read', path, 'ENOENT'))
      : Promise.resolve(Buffer.from(text));
  };
  const deps = {
    disk: { readFile },
    clock,
    log: { info: logLine, warn: logLine },
    tls: { inspect: inspectCertificates },
  };
  const options: CertificateFilesOptions = {
    port,
    host,
    files: {
      cert: { option: 'peerTlsCert', path: 'n.crt' },
      key: { option: 'peerTlsKey', path: 'n.key' },
      ca: { option: 'peerTlsCa', path: 'ca.crt' },
    },
    rules: port === 'peer' ? { names: ['node.kvorum.kvorum'] } : undefined,
  };
  return { files, lines, clock, open: () => CertificateFiles.open(deps, options) };
}

const filesOf = ({ cert, key }: KeyPair) => ({ 'n.crt': cert, 'n.key': key, 'ca.crt': authority.cert });

test('invalid files are refused by name, without their content', async () => {
  const good = filesOf(first);
  const client = await authority.issueForClient();
  const rows: [Record<string, string>, string][] = [
    [{ 'n.key': first.key, 'ca.crt': authority.cert }, 'peerTlsCert n.crt: no such file or directory'],
    [{ ...good, 'n.crt': first.cert.slice(0, 300) }, 'peerTlsCert n.crt: the file is incomplete'],
    [{ ...good, 'n.crt': first.key }, 'peerTlsCert n.crt: the file has a private key, not a certificate'],
    [{ ...good, 'n.crt': '' }, 'peerTlsCert n.crt: the file is empty'],
    [{ ...good, 'n.crt': first.cert + second.cert.slice(0, 200) }, 'peerTlsCert n.crt: the file is incomplete'],
    [{ ...good, 'ca.crt': first.key }, 'peerTlsCa ca.crt: the file has a private key, not a certificate'],
    [{ ...good, 'n.key': first.key.slice(0, 100) }, 'peerTlsKey n.key: the file is incomplete'],
    [{ ...good, 'n.key': second.key }, 'peerTlsKey n.key: the key does not match the certificate'],
    [{ ...good, 'n.crt': 'x'.repeat(1024 * 1024 + 1) }, 'peerTlsCert n.crt: larger than 1048576 bytes'],
    [
      filesOf(client),
      'peerTlsCert n.crt: the certificate does not have both of the extended key usages serverAuth and clientAuth',
    ],
    [
      filesOf(await authority.issueForNode('other')),
      'peerTlsCert n.crt: the certificate has none of the names in peerTlsNames',
    ],
  ];
  for (const [files, message] of rows) {
    await assert.rejects(world(files).open(), (error: Error) => {
      assert.ok(error.message.startsWith(message), error.message);
      assert.ok(!/[A-Za-z0-9+/]{24}/.test(error.message), 'no part of a file');
      return true;
    });
  }
  await world({ ...good, 'n.crt': `a comment\r\n${first.cert.replaceAll('\n', '\r\n')}${second.cert}` }).open();
});

test("a node's certificate must be signed by an authority of its peers, directly or not", async () => {
  const [stranger, between] = [await TestAuthority.create(), await authority.createBelow('between')];
  const [foreign, distant] = [await stranger.issueForNode(), await between.issueForNode()];
  const chain = { ...filesOf(distant), 'n.crt': distant.cert + between.cert };
  for (const files of [
    chain,
    { ...filesOf(distant), 'ca.crt': between.cert + authority.cert },
    { ...filesOf(distant), 'ca.crt': between.cert },
    { ...filesOf(foreign), 'ca.crt': authority.cert + stranger.cert },
  ]) {
    await world(files).open();
  }
  for (const [files, reason] of [
    [filesOf(foreign), /^peerTlsCert n\.crt: the certificate is not signed by a CA in peerTlsCa, so other nodes would/],
    [filesOf(distant), /the certificate is not signed by a CA in peerTlsCa/],
  ] as const) {
    await assert.rejects(world(files).open(), { message: reason });
    // Clients decide which authorities they trust.
    await world(files, 'client').open();
  }
});

test('a client certificate is refused for the client port', async () => {
  const client = filesOf(await authority.issueForClient());
  await assert.rejects(world(client, 'client').open(), {
    message: /: the certificate lacks .*serverAuth/,
  });
  await world(filesOf(await authority.issue({ usages: ['server'] })), 'client').open();
});

test('new files are used once they match; until then the old ones stay, and one line says why', async () => {
  const { files, lines, open } = world(filesOf(first));
  const certificates = await open();
  const taken: string[] = [];
  certificates.onChange(({ cert }) => taken.push(cert));
  await certificates.reload();
  assert.deepEqual([taken, lines, certificates.warnings()], [[], [], []]);

  files['n.crt'] = second.cert;
  for (const _ of [1, 2]) await certificates.reload();
  assert.deepEqual([taken, certificates.material.cert, lines.length], [[], first.cert, 1]);
  assert.match(lines[0] ?? '', /the old ones stay.*the key does not match/);
  assert.match(
    certificates
      .warnings()
      .map(({ code, message }) => `${code}: ${message}`)
      .join(),
    /^CERTIFICATE_INVALID: the peer port still uses its old certificates/,
  );

  files['n.key'] = second.key;
  await certificates.reload();
  assert.deepEqual([taken, certificates.material.key], [[second.cert], second.key]);
  assert.match(lines[1] ?? '', /^new certificates loaded/);
  assert.deepEqual(certificates.warnings(), []);

  delete files['n.crt'];
  await certificates.reload();
  assert.equal(certificates.material.cert, second.cert);
  assert.match(lines[2] ?? '', /the old ones stay.*no such file or directory/);
});

test('a valid certificate is not replaced by an invalid one, until that becomes valid', async () => {
  const hourMs = 3_600_000;
  const { clock, files, lines, open } = world(filesOf(first));
  const certificates = await open();
  const taken: string[] = [];
  certificates.onChange(({ cert }) => taken.push(cert));
  const past = await authority.issueForNode('kvorum', { notAfter: new Date(clock.now - hourMs) });
  const coming = await authority.issueForNode('kvorum', { notBefore: new Date(clock.now + hourMs) });
  for (const pair of [past, coming]) {
    Object.assign(files, filesOf(pair));
    await certificates.reload();
  }
  assert.deepEqual([taken, certificates.material.cert], [[], first.cert]);
  assert.match(lines.join('\n'), /it has expired.*\n.*it is not valid yet: check the clocks/);
  clock.now += 2 * hourMs;
  await certificates.reload();
  assert.deepEqual(taken, [coming.cert]);
});

test('new certificates that a port rejects are reported and change nothing', async () => {
  const { files, lines, open } = world(filesOf(first));
  const certificates = await open();
  certificates.onChange(() => {
    throw new Error('ee key too small');
  });
  Object.assign(files, filesOf(second));
  await certificates.reload();
  assert.equal(certificates.material.cert, first.cert);
  assert.match(
    lines.join(),
    /the old ones stay.*TLS could not be set up with this certificate; to inspect it: kvorum certs show FILE/,
  );
  assert.match(
    certificates
      .warnings()
      .map(({ code, message }) => `${code}: ${message}`)
      .join(),
    /^CERTIFICATE_INVALID: the peer port still uses its old certificates/,
  );
});

test('a warning appears if no client can connect', async () => {
  const ended = await authority.createBelow('ended', { notAfter: new Date(Date.now() - 1000) });
  const files = { ...filesOf(first), 'ca.crt': ended.cert };
  const warning =
    /^CERTIFICATE_INVALID: the client port refuses all clients, because every CA certificate in ca.crt \(peerTlsCa\) has expired/;
  assert.match(
    (await world(files, 'client').open())
      .warnings()
      .map(({ code, message }) => `${code}: ${message}`)
      .join(),
    warning,
  );
  files['ca.crt'] += authority.cert;
  assert.deepEqual((await world(files, 'client').open()).warnings(), []);
});

test('a warning appears if a certificate has expired, or expires within 14 days', async () => {
  const { clock, open } = world(filesOf(first));
  const certificates = await open();
  const dayMs = 24 * 3600 * 1000;
  const rows: [number, RegExp][] = [
    [14.01, /^$/],
    [
      13.99,
      /^CERTIFICATE_EXPIRES: the certificate of the peer port expires on \d{4}-\d\d-\d\d: put a new certificate into n.crt \(peerTlsCert\)$/,
    ],
    [
      -1,
      /^CERTIFICATE_EXPIRES: the certificate of the peer port expired on \d{4}-\d\d-\d\d, so other nodes refuse it: put a new certificate into /,
    ],
    [
      92,
      /^CERTIFICATE_INVALID: the certificate of the peer port is not valid before .*, so other nodes refuse it: check the clocks$/,
    ],
  ];
  for (const [daysLeft, warning] of rows) {
    clock.now = certificates.expiresMs - daysLeft * dayMs;
    assert.match(
      certificates
        .warnings()
        .map(({ code, message }) => `${code}: ${message}`)
        .join(),
      warning,
    );
  }
});

const said = (files: CertificateFiles): string =>
  files
    .warnings()
    .map(({ code, message }) => `${code}: ${message}`)
    .join('\n');

test('the client port warns of its issuer and its last authority, as does its metric, and refuses neither', async () => {
  const inDays = (days: number) => ({ notAfter: new Date(Date.now() + days * 86_400_000) });
  const ended = await authority.createBelow('ended', inDays(-0.5));
  const soon = await authority.createBelow('soon', inDays(13.99));
  const later = await authority.createBelow('later', inDays(14.01));
  const chainOf = async (issuer: TestAuthority, rest = issuer.cert) => {
    const { cert, key } = await issuer.issue();
    return filesOf({ cert: cert + rest, key });
  };
  const rows: [Record<string, string>, RegExp][] = [
    [await chainOf(later), /^$/],
    [await chainOf(later, later.cert + ended.cert), /^$/],
    [await chainOf(soon), /^CERTIFICATE_EXPIRES: the intermediate CA .* expires on .* n\.crt .*$/],
    [
      { ...(await chainOf(soon, '')), 'ca.crt': soon.cert + authority.cert },
      /^CERTIFICATE_EXPIRES: the intermediate .*$/,
    ],
    [await chainOf(ended), /^CERTIFICATE_EXPIRES: the intermediate CA .* expired on .*$/],
    [{ 'ca.crt': soon.cert + later.cert }, /^$/],
    [{ 'ca.crt': soon.cert + ended.cert }, /^CERTIFICATE_EXPIRES: the last CA certificate in ca\.crt .*$/],
  ];
  for (const [changed, expected] of rows) {
    const { files, open } = world(filesOf(first), 'client');
    const certificates = await open();
    Object.assign(files, changed);
    await certificates.reload();
    assert.match(said(certificates), expected);
    assert.equal(certificates.material.cert, files['n.crt']);
    assert.equal(certificates.expiresMs < inDays(14).notAfter.getTime(), said(certificates) !== '');
  }
});

test('losing the advertised host is a warning until it is back, and never having it is a suggestion', async () => {
  const whole = await authority.issue({ names: ['*.kv.example.org'], addresses: ['10.0.0.1', 'fe80::1'] });
  for (const host of ['a.kv.example.org', 'A.kv.example.org.', '10.0.0.1', 'fe80::1%eth0']) {
    const { files, lines, open } = world(filesOf(first), 'client', host);
    const certificates = await open();
    const states: string[] = [];
    for (const pair of [first, second, whole, first, second, whole]) {
      Object.assign(files, filesOf(pair));
      await certificates.reload();
      states.push([said(certificates), ...certificates.suggestions()].join('').replace(/, which.*/, ''));
    }
    const lacks = `the certificate of the client port lacks ${host}`;
    const warning = `CERTIFICATE_INVALID: ${lacks}`;
    assert.deepEqual(states, [lacks, lacks, '', warning, warning, '']);
    assert.equal(lines.filter((line) => line.startsWith(lacks)).length, 2);
  }
});
