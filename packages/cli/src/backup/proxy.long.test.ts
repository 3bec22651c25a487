/** Which requests go through a proxy. The proxy, the storage and the node are all on loopback. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, request, setGlobalProxyFromEnv } from 'node:http';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { type Duplex, pipeline, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { TestAuthority } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { askKubernetes } from '@kvorum/server/internal/env/kubernetes-api.js';
import { RealBucket } from '@kvorum/server/internal/env/real-bucket.js';
import { PATIENCE } from '@kvorum/server/internal/env/s3-requests.js';
import { MockS3 } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { startNode } from '@kvorum/server/internal/embedded/node.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { script } from '../testing/demo-process.js';

const SIGNED_IN = `Basic ${btoa('ann:secret')}`;
const ignore = (): void => undefined;

async function setUp(t: TestContext) {
  const folder = await temporaryDirectory();
  const s3 = await MockS3.start(t, folder);
  const listen = async (server: Server): Promise<number> => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => void server.close());
    return (server.address() as AddressInfo).port;
  };
  const splice = (socket: Duplex, port: string) => pipeline(socket, connect(Number(port), '127.0.0.1'), socket, ignore);
  const authority = await TestAuthority.create();
  const caFile = join(folder, 'ca.pem');
  await writeFile(caFile, authority.cert);
  const tlsPort = await listen(
    createTlsServer(await authority.issue(), (one) => splice(one, new URL(s3.endpoint).port)),
  );
  /** `tunnel` replaces the answer to CONNECT. `ends` has a promise for the end of each such connection. */
  const proxy = { seen: [] as string[], tunnel: undefined as string | undefined, ends: [] as Promise<unknown>[] };
  const server = createServer((from, to) => {
    proxy.seen.push('HTTP');
    if (from.headers['proxy-authorization'] !== SIGNED_IN) return void to.writeHead(407).end();
    const onward = request(from.url ?? '', { method: from.method, headers: from.headers, agent: false }, (answer) =>
      answer.pipe(to.writeHead(answer.statusCode ?? 0, answer.headers)),
    );
    from.pipe(onward);
  }).on('connect', ({ url = '', headers }, socket) => {
    proxy.seen.push('CONNECT');
    const answer = headers['proxy-authorization'] === SIGNED_IN ? proxy.tunnel : 'HTTP/1.1 407 Who\r\n\r\n';
    t.after(() => socket.destroy());
    socket.write(answer ?? 'HTTP/1.1 200 OK\r\n\r\n');
    if (answer === undefined) splice(socket, url.split(':')[1] ?? '');
    else proxy.ends.push(new Promise((resolve) => socket.resume().on('end', resolve).on('error', resolve)));
  });
  const host = `127.0.0.1:${await listen(server)}`;
  const variables = (at = `ann:secret@${host}`) => ({ HTTP_PROXY: `http://${at}`, HTTPS_PROXY: `http://${at}` });
  const secure = { ...s3.place, url: `https://127.0.0.1:${tlsPort}/saved`, caFile };
  return { s3, proxy, server, host, variables, secure, tlsPort, authority };
}

function run(args: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env }, (error, out, err) => resolve(`${error?.code ?? 0} ${out}${err}`));
  });
}

test('a command uses the proxy for a bucket only if Node.js is told to, and never for a node', async (t) => {
  const { s3, proxy, variables, secure, tlsPort } = await setUp(t);
  await using node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const files = ['--backup-credentials-file', s3.credentialsFile, '--backup-ca', secure.caFile];
  const list = (url: string) => [script, 'backup', 'list', 's3://saved', '--backup-endpoint', url, ...files];
  const [plain, tls] = [list(s3.endpoint), list(`https://127.0.0.1:${tlsPort}`)];
  const on = { NODE_USE_ENV_PROXY: '1' };
  const ofNode = { ...on, KVORUM_ENDPOINT: node.clientAddress, KVORUM_CLIENT_ADDRESS: node.clientAddress };
  for (const [args, env, way] of [
    [plain, {}, ''],
    [tls, {}, ''],
    [plain, on, 'HTTP'],
    [tls, on, 'CONNECT'],
    [['--use-env-proxy', ...tls], {}, 'CONNECT'],
    [plain, { ...on, NO_PROXY: '127.0.0.1' }, ''],
    [tls, { ...on, NO_PROXY: '127.0.0.1' }, ''],
    [[script, 'status', '-e', node.clientAddress ?? ''], on, ''],
    [[script, 'put', 'a', '1', '-e', node.clientAddress ?? ''], on, ''],
    [[join(script, '../../deploy/docker/healthcheck.mjs')], ofNode, ''],
  ] as const) {
    assert.match(await run(args, { ...variables(), ...env }), /^0 /);
    assert.equal(proxy.seen.splice(0).join(), way, `${args.join(' ')} with ${JSON.stringify(env)}`);
  }
  s3.bucket = 'other';
  assert.match(
    await run(plain, { AWS_ENDPOINT_URL: s3.endpoint }),
    /does not exist.*\n.*\. AWS_ENDPOINT_URL is set, but only --backup-endpoint chooses the storage\.\n$/,
  );
});

test('files pass through the proxy, and requests to Kubernetes do not', async (t) => {
  const { s3, proxy, variables, secure, tlsPort, authority } = await setUp(t);
  t.after(setGlobalProxyFromEnv(variables()));
  const [key, bytes] = ["a b+/<&'>%20?#é", randomBytes(9 * 2 ** 20)];
  for (const [place, way] of [[s3.place, 'HTTP'] as const, [secure, 'CONNECT'] as const]) {
    const bucket = new RealBucket(place);
    await bucket.upload(key, Readable.from([bytes]), { bytesExpected: () => 0 });
    assert.ok(bytes.equals(await buffer((await bucket.download(key)).chunks)));
    assert.deepEqual(
      proxy.seen.splice(0),
      s3.steps.splice(0).map(() => way),
    );
  }
  const api = { host: '127.0.0.1', port: tlsPort, account: '', timeoutMs: 60_000 };
  const { status } = await askKubernetes(
    api,
    { token: 't', ca: authority.cert, namespace: '' },
    { method: 'GET', path: '/' },
  );
  assert.deepEqual([status, proxy.seen], [404, []]);
});

test('a failure names the proxy without its password, and leaves no connection', async (t) => {
  const { s3, proxy, server, host, variables, secure } = await setUp(t);
  const fails = async (
    place: typeof s3.place,
    at: string,
    message: RegExp,
    silenceMs = 60_000,
    signal?: AbortSignal,
  ) => {
    const restore = setGlobalProxyFromEnv(variables(at));
    const listed = new RealBucket(place, { ...PATIENCE, silenceMs, pausesMs: [] }).list('', signal).finally(restore);
    const detail = new RegExp(`^the proxy is http://${host}(?!.*(secret|wrong))`);
    await assert.rejects(listed, { message, detail, advice: /add the host of the storage to NO_PROXY$/ });
    await Promise.all(proxy.ends);
  };
  const right = `ann:secret@${host}`;
  await fails(s3.place, `ann:wrong@${host}`, /HTTP 407/);
  await fails(secure, `ann:wrong@${host}`, /^the proxy has opened no connection to the storage$/);
  await fails({ ...secure, caFile: undefined }, right, /certificate is not trusted/);
  // The proxy is silent before its answer, or after it.
  for (const tunnel of ['', 'HTTP/1.1 200 OK\r\n\r\n']) {
    proxy.tunnel = tunnel;
    await fails(secure, right, /did not answer within 1 s/, 300);
    const stop = new AbortController();
    server.once('connect', () => stop.abort());
    await fails(secure, right, /connection to the storage failed/, 3_600_000, stop.signal);
  }
  server.close();
  for (const place of [s3.place, secure]) await fails(place, right, /connection refused/);
});
