/** The client's TLS against real listeners. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TlsErrorCode } from '@kvorum/grpc';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { ClientError } from './base/errors.js';
import { tlsOf, type TlsOption } from './base/tls.js';
import { resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { connect } from './connect.js';
import { createNodeDeps } from './node/node-deps.js';
import { startTlsServer } from './testing/tls-server.js';

const authority = await TestAuthority.create('ours');
const stranger = await TestAuthority.create('ours');
const node = await authority.issueForNode();
const client = await authority.issueForClient();
const { cert: ca } = authority;
const mutual = { ...node, ca, requestCert: true, rejectUnauthorized: true };
const past = new Date(Date.now() - 60_000);

/** The error of a single attempt. */
async function failureOf(address: string, tls?: TlsOption): Promise<ClientError> {
  const options = resolveClientOptions({ dialTimeoutMs: 5_000 });
  const used = tlsOf(parseTarget(address), tls);
  const channel = createNodeDeps({ ...options, seeds: [address], tls: used }).connections.open(address);
  const { path } = kvMethods.getServers;
  const cause = await channel.unary(path, new Uint8Array(), {}).catch((error: unknown) => error);
  await channel.close();
  if (!(cause instanceof Error)) return assert.fail('it connected');
  return new ClientError('UNAVAILABLE', cause.message, {}, cause);
}

test('clients use TLS if the options or the target say so', async (context) => {
  const { port } = await startTlsServer(context, { tls: node });
  const { port: strict } = await startTlsServer(context, { tls: mutual });
  for (const [target, tls] of [
    [`127.0.0.1:${port}`, { ca }],
    [`kvorum://localhost:${port}`, { ca: [stranger.cert, Buffer.from(ca)] }],
    [`kvorums://127.0.0.1:${port}`, { ca }],
    [`https://127.0.0.1:${port}/`, async () => ({ ca })],
    [`https://127.0.0.1:${strict}`, { ca, ...client }],
  ] as const) {
    const opened = await connect(target, { tls });
    assert.equal((await opened.servers()).length, 1, target);
    await opened.close();
  }
});

test('an intermediate CA is enough, for clients and servers', async (context) => {
  const issuing = await authority.createBelow('issuing');
  const [server, user] = [await issuing.issueForNode(), await issuing.issueForClient()];
  const asked = { ca: issuing.cert, requestCert: true, rejectUnauthorized: true };
  const { port } = await startTlsServer(context, { tls: { ...server, ...asked } });
  const opened = await connect(`https://127.0.0.1:${port}`, { tls: { ca: issuing.cert, ...user } });
  await opened.close();
  for (const [tls, code] of [
    [{ ca: issuing.cert, ...client }, 'CERTIFICATE_REFUSED'],
    [{ ca: issuing.cert }, 'CERTIFICATE_REQUIRED'],
    [{ ca: stranger.cert, ...user }, 'UNKNOWN_AUTHORITY'],
  ] as const) {
    const error = await failureOf(`127.0.0.1:${port}`, tls);
    assert.equal(error.tls, code, error.message);
  }
});

test('a client refuses an untrusted server, and the error says why', async (context) => {
  const rows: [TlsErrorCode, RegExp, Parameters<typeof startTlsServer>[1], TlsOption][] = [
    ['UNKNOWN_AUTHORITY', /signed by an unknown authority/, { tls: node }, true],
    ['UNKNOWN_AUTHORITY', /signed by an unknown authority/, { tls: node }, { ca: stranger.cert }],
    [
      'WRONG_NAME',
      /is valid for a\.example, 10\.0\.0\.9, not for 127\.0\.0\.1/,
      { tls: await authority.issue({ names: ['a.example'], addresses: ['10.0.0.9'] }) },
      { ca },
    ],
    ['WRONG_NAME', /is valid for .+, not for b\.example/, { tls: node }, { ca, serverName: 'b.example' }],
    ['EXPIRED', /has expired/, { tls: await authority.issue({ notAfter: past }) }, { ca }],
    [
      'NOT_YET_VALID',
      /check the clocks/,
      { tls: await authority.issue({ notBefore: new Date(Date.now() + 3_600_000) }) },
      { ca },
    ],
    ['WRONG_PURPOSE', /not valid for servers/, { tls: await authority.issue({ usages: ['client'] }) }, { ca }],
    ['CERTIFICATE_REQUIRED', /requires a client certificate/, { tls: mutual }, { ca }],
    ['CERTIFICATE_REQUIRED', /requires a client certificate/, { tls: { ...mutual, maxVersion: 'TLSv1.2' } }, { ca }],
    [
      'CERTIFICATE_REFUSED',
      /perhaps it does not trust the client's certificate/,
      { tls: mutual },
      { ca, ...(await stranger.issueForClient()) },
    ],
    [
      'HANDSHAKE_FAILED',
      /closed the connection during the TLS handshake; .* not trust the client's certificate/,
      { tls: { ...mutual, maxVersion: 'TLSv1.2' } },
      { ca, ...(await stranger.issueForClient()) },
    ],
    ['NO_TLS', /does not use TLS on this port/, {}, { ca }],
    [
      'WRONG_FILES',
      /the client's key does not belong to its certificate/,
      { tls: node },
      { ca, cert: client.cert, key: node.key },
    ],
    [
      'WRONG_FILES',
      /tls\.cert: the value is not PEM; pass the content of the file/,
      { tls: node },
      { ca, cert: 'nonsense', key: 'nonsense' },
    ],
  ];
  for (const [code, words, server, tls] of rows) {
    const { port } = await startTlsServer(context, server);
    const error = await failureOf(`127.0.0.1:${port}`, tls);
    assert.match(error.message, words);
    assert.equal(error.tls, code, error.message);
  }
});

test('anything but PEM, such as the path of a file, is refused before anything is sent', async (context) => {
  const wrong = { code: 'INVALID_ARGUMENT', field: 'tls', tls: 'WRONG_FILES' };
  const { cert, key } = client;
  for (const [tls, message] of [
    [{ ca: 'certs/ca.crt' }, /^tls\.ca: the value is not PEM; pass the content of the file, not its path$/],
    [{ ca: [ca, 'certs/ca.crt'] }, /^tls\.ca: the value is not PEM/],
    [{ ca: Buffer.from(node.key) }, /^tls\.ca: the file has a private key, not a certificate; the certificate is/],
    [{ cert: key, key: cert }, /^tls\.cert: the file has a private key/],
    [{ cert, key: cert }, /^tls\.key: the file has a certificate, not a private key; the private key is/],
  ] as const) {
    await assert.rejects(connect('https://127.0.0.1:1', { tls }), { ...wrong, message });
  }
  const { port } = await startTlsServer(context, { tls: node });
  const error = await failureOf(`127.0.0.1:${port}`, () => ({ ca: 'certs/ca.crt' }));
  assert.equal(error.tls, 'WRONG_FILES', error.message);
});

test('PEM from an environment variable or a Windows file works', async (context) => {
  const { port } = await startTlsServer(context, { tls: mutual });
  const inVariable = (pem: string): string => pem.replaceAll('\n', '\\n');
  const ofWindows = (pem: string): Buffer => Buffer.from(`\ufeff${pem.replaceAll('\n', '\r\n')}`, 'utf16le');
  for (const save of [inVariable, ofWindows]) {
    const tls = { ca: save(ca), cert: save(client.cert), key: save(client.key) };
    const opened = await connect(`https://127.0.0.1:${port}`, { tls });
    assert.equal((await opened.servers()).length, 1);
    await opened.close();
  }
});

test('connect() reports a TLS error even if its last attempt only timed out', async (context) => {
  const { port } = await startTlsServer(context, { tls: node });
  const refused = connect(`https://127.0.0.1:${port}`, { connectTimeoutMs: 2_000, tls: { ca: stranger.cert } });
  await assert.rejects(refused, { code: 'UNAVAILABLE', tls: 'UNKNOWN_AUTHORITY', message: /unknown authority\)$/ });
});

test('a client without TLS at a TLS port gets an error that says so', async (context) => {
  const { port } = await startTlsServer(context, { tls: node });
  const error = await failureOf(`127.0.0.1:${port}`);
  assert.match(error.message, /closed the connection without an answer; perhaps it requires TLS/);
  assert.equal(error.tls, undefined);
});

test("if the list has addresses that no certificate covers, the target's name or serverName counts", async (context) => {
  const named = await authority.issue({ names: ['localhost', 'node.x.kvorum'], addresses: [] });
  const { port } = await startTlsServer(context, { tls: named });
  const reached = async (target: string, tls: TlsOption): Promise<readonly string[]> => {
    const opened = await connect(target, { tls });
    // The second request uses the address from the server's list.
    await opened.servers();
    await opened.servers();
    const { servers } = opened.stats();
    await opened.close();
    return servers.filter(({ failures }) => failures === 0).map(({ address }) => address);
  };
  assert.deepEqual(await reached(`https://localhost:${port}`, { ca }), [`127.0.0.1:${port}`, `localhost:${port}`]);
  assert.deepEqual(await reached(`https://127.0.0.1:${port}`, { ca, serverName: 'node.x.kvorum' }), [
    `127.0.0.1:${port}`,
  ]);
  assert.equal((await failureOf(`127.0.0.1:${port}`, { ca })).tls, 'WRONG_NAME');
});

test('certificates are read again for each connection', async (context) => {
  const first = await startTlsServer(context, { tls: mutual });
  const current = { ca, ...client };
  const opened = await connect(`127.0.0.1:${first.port}`, { tls: () => current });
  context.after(() => opened.close());
  // The cluster's certificates are replaced by those of another CA.
  await first.close();
  const renewed = { ...(await stranger.issueForNode()), ca: stranger.cert, requestCert: true };
  await startTlsServer(context, { tls: renewed, port: first.port });
  const refused = await opened.servers({ timeoutMs: 2_000 }).catch((error: unknown) => error);
  assert.ok(refused instanceof ClientError && refused.tls === 'UNKNOWN_AUTHORITY', String(refused));
  Object.assign(current, { ca: stranger.cert, ...(await stranger.issueForClient()) });
  assert.equal((await opened.servers()).length, 1);
});
