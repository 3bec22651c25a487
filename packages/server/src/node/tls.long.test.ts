/**
 * Complete nodes with certificates: which connections are accepted, what is logged about refused ones, and certificate
 * changes under load.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import nodeTls, { type ConnectionOptions } from 'node:tls';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '@kvorum/grpc';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { decodeSetResponse, encodeSetRequest, type SetResponse } from '@kvorum/protocol/kvorum/v1/write.js';
import type { Env, Log } from '../env/env.js';
import { createRealEnv } from '../env/real-env.js';
import { gossipCall } from '../membership/calls/call-table.js';
import { askPeer } from '../membership/calls/peer-calls.js';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { type KeyPair, TestAuthority, writePair } from '@kvorum/grpc/internal/node/testing/certificates.js';
import { startCluster } from '../testing/cluster.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const runtime = createRuntime(createRealClock());
const set = {
  path: '/kvorum.v1.KV/Set',
  request: { encode: encodeSetRequest, decode: () => assert.fail('never read here') },
  response: { encode: () => assert.fail('never written here'), decode: decodeSetResponse },
};

/** Everything logged, as text. */
function recorder(): { readonly log: Log; readonly lines: string[] } {
  const lines: string[] = [];
  const logLine =
    (level: string) =>
    (message: string, fields: object = {}): void => {
      const text = JSON.stringify(fields, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
      lines.push(`${level} ${message} ${text}`);
    };
  const levels = { debug: logLine('debug'), info: logLine('info'), warn: logLine('warn'), error: logLine('error') };
  const log: Log = { ...levels, isDebug: true, child: () => log };
  return { log, lines };
}

/** A machine on which intervals of 10 s run at another pace, by default all the time. */
function hasty(log: Log, everyMs = 20): Env {
  const env = createRealEnv({ log });
  const { clock } = env;
  const setInterval: typeof clock.setInterval = (ms, run, slackMs) =>
    ms === 10_000 ? clock.setInterval(everyMs, run) : clock.setInterval(ms, run, slackMs);
  return { ...env, clock: { ...clock, setInterval } };
}

/** Options that use one certificate for both ports. */
async function secured(path: string, authority: TestAuthority, pair: KeyPair): Promise<StartOptions> {
  const { cert, key } = await writePair(path, 'node', pair);
  const ca = join(path, 'ca.crt');
  await writeFile(ca, authority.cert);
  return { tlsCert: cert, tlsKey: key, tlsClientCa: ca, peerTlsCert: cert, peerTlsKey: key, peerTlsCa: ca };
}

function portOf(address: string | undefined): number {
  return Number(address?.split(':').at(-1));
}

function clientOf(node: Server, tls: ConnectionOptions): GrpcClient {
  const port = portOf(node.clientAddress);
  const connector = socketConnector({ host: '127.0.0.1', port, tls });
  return new GrpcClient({ runtime, connector }, { connectTimeoutMs: 10_000 });
}

function put(client: GrpcClient, key: string): Promise<SetResponse> {
  return client.unary(set, { key: Buffer.from(key), value: Buffer.from('v') });
}

test('three nodes with TLS change authority and certificates under load without a failed call', async (t) => {
  const path = await temporaryDirectory();
  const [old, next] = [await TestAuthority.create('old'), await TestAuthority.create('next')];
  const [pair, renewed] = [await old.issueForNode(), await next.issueForNode()];
  const options = await secured(path, old, pair);
  const { log, lines } = recorder();
  // Prevents elections on a busy machine, because a call may fail during one.
  const calm = { heartbeatMs: 50, electionTimeoutMs: 2000, clientAddress: '127.0.0.1:0' };
  const cluster = await startCluster(3, { ...options, ...calm }, () => ({ env: hasty(log) }));
  let isOver = false;
  t.after(() => {
    isOver = true;
    return cluster.close();
  });
  await cluster.leader();
  const nodes = [...cluster.nodes.values()];
  const ca = `${old.cert}${next.cert}`;
  const clientPair = await old.issueForClient();

  let calls = 0;
  const kept = nodes.map((node) => clientOf(node, { ...clientPair, ca }));
  const onKept = kept.map(async (client, at) => {
    for (; !isOver; calls += 1) await put(client, `kept-${at}`);
  });
  const onNew = nodes.map(async (node, at) => {
    for (; !isOver; calls += 1) {
      const client = clientOf(node, { ...clientPair, ca });
      await put(client, `new-${at}`);
      await client.close();
    }
  });
  const inUse = (count: number) =>
    waitFor(
      () => (lines.filter((line) => line.startsWith('info new certificates')).length >= count ? true : undefined),
      'new certificates',
    );
  // First all nodes trust both authorities, then the certificates change, as in docs/security.md.
  await writeFile(join(path, 'ca.crt'), ca);
  await inUse(6);
  await writePair(path, 'node', renewed);
  const expiry = () => Promise.all(nodes.map((node) => node.metricsText()));
  await waitFor(
    () => (nodes.every((node) => node.status().warnings.length === 0) ? true : undefined),
    'files that fit',
  );
  await inUse(12);
  const before = calls;
  await waitFor(() => (calls > before + 100 ? true : undefined), 'calls with the new certificates');
  isOver = true;
  await Promise.all([...onKept, ...onNew]);
  await Promise.all(kept.map((client) => client.close()));

  await assert.rejects(put(clientOf(nodes[0] ?? assert.fail(), { ...clientPair, ca: old.cert }), 'k'));
  await cluster.stop(1);
  await cluster.start(1);
  await cluster.leader();
  await cluster.nodes.get(1)?.put('a', 'b');

  const output = [...lines, ...(await expiry()), JSON.stringify(await nodes[1]?.cluster.health())].join('\n');
  assert.match(output, /^kvorum_certificate_expiry_timestamp_seconds\{port="client"\} 1\.?\d+/m);
  assert.match(output, /^kvorum_certificate_expiry_timestamp_seconds\{port="peer"\} 1\.?\d+/m);
  assert.ok(!output.includes('PRIVATE KEY') && !output.includes('BEGIN CERT'));
  for (const line of [...pair.key.split('\n'), ...renewed.key.split('\n')].filter((part) => part.length > 20)) {
    assert.ok(!output.includes(line), 'a line of a key');
  }
});

test('health names an unknown authority from both sides, and advises no start or recovery', async (t) => {
  const [ours, other] = [await TestAuthority.create(), await TestAuthority.create()];
  const path = await temporaryDirectory();
  const options = await secured(path, ours, await ours.issueForNode());
  const cluster = await startCluster(3, { ...options, heartbeatMs: 50, electionTimeoutMs: 1000 }, () => {
    // These nodes never read their files again.
    return { env: hasty(recorder().log, 3_600_000) };
  });
  t.after(() => cluster.close());
  await Promise.all([...cluster.nodes.values()].map((node) => node.ready(30_000)));
  await cluster.stop(3);
  await secured(path, other, await other.issueForNode());
  await cluster.start(3);
  for (const asked of [1, 3]) {
    const { warnings } = (await cluster.nodes.get(asked)?.cluster.health(30_000)) ?? assert.fail();
    const text = warnings.join('\n');
    assert.match(text, new RegExp(`^TLS with node ${4 - asked} .* fails .* unknown authority.*peerTlsCa`, 'm'));
    assert.doesNotMatch(text, /network|recover|\bstart\b/i);
  }
});

test('requests, large values and watches are forwarded between nodes with TLS', async (t) => {
  const authority = await TestAuthority.create();
  const options = await secured(await temporaryDirectory(), authority, await authority.issueForNode());
  const cluster = await startCluster(2, { ...options, heartbeatMs: 50, electionTimeoutMs: 1000 });
  t.after(() => cluster.close());
  const { shards } = await (await cluster.leader()).cluster.keyspaces.create('a', { replicas: 1 });
  const kv = cluster.nodes.get(3 - (shards[0]?.leader ?? 0))?.keyspace('a') ?? assert.fail();
  const [key, value] = [Uint8Array.of(1), new Uint8Array(1024 * 1024).fill(7)];
  const watch = await kv.watch({ key });
  await Promise.all(Array.from({ length: 4 }, () => kv.put(key, value)));
  assert.deepEqual((await kv.get(key)).kv?.value, value);
  const versions: number[] = [];
  for await (const { events } of watch.batches)
    if (versions.push(...events.map((event) => event.kv.version)) >= 4) break;
  assert.deepEqual(versions, [1, 2, 3, 4]);
});

test('a node with TLS and one without report that once', async () => {
  const path = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const options = await secured(path, authority, await authority.issueForNode());
  for (const withTls of [1, 2]) {
    const logs = [recorder(), recorder()] as const;
    const env = logs.map(({ log }) => createRealEnv({ log }));
    const cluster = await startCluster(
      2,
      { storage: 'memory' },
      (id) => ({ env: env[id - 1] }),
      (id) => (id === withTls ? options : {}),
    );
    // Node 1 connects.
    const wanted =
      withTls === 2
        ? /"cause":"the other side does not use TLS"/
        : /"cause":"the other node uses TLS, and this node does not/;
    const output = () => logs[1].lines.filter((line) => wanted.test(line));
    await waitFor(() => (output().length > 3 ? true : undefined), 'further dials');
    assert.equal(output().filter((line) => line.startsWith('warn')).length, 1);
    await cluster.close();
  }
});

test('a request to a node with TLS says so if this node has none', async (t) => {
  const path = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const options = await secured(path, authority, await authority.issueForNode());
  const alone = { storage: 'memory', clientAddress: 'off', bootstrap: true, gossipAddress: '127.0.0.1:0' } as const;
  const node = await startServer({ ...alone, peerAddress: '127.0.0.1:0', ...options });
  t.after(() => node.close());
  const ask = askPeer(createRealEnv({ log: recorder().log }), 10_000);
  await assert.rejects(ask(node.peerAddress ?? '', gossipCall, {}), {
    message: /needs TLS|uses TLS/,
  });
});

test('an expired certificate is logged when a node starts', async () => {
  const path = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const past = { notBefore: new Date(0), notAfter: new Date('2020-01-01') };
  const options = await secured(path, authority, await authority.issueForNode('kvorum', past));
  const { log, lines } = recorder();
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', ...options, log });
  await node.close();
  for (const [port, others] of [
    ['client', 'clients'],
    ['peer', 'other nodes'],
  ]) {
    const output = `warn the certificate of the ${port} port expired on 2020-01-01, so ${others} refuse it: put a new certificate`;
    assert.equal(lines.filter((line) => line.startsWith(output)).length, 1, lines.join('\n'));
  }
});

test('a client without TLS, without a certificate or with an unknown authority is refused with a clear message', async (t) => {
  const path = await temporaryDirectory();
  const [authority, other] = [await TestAuthority.create(), await TestAuthority.create()];
  const options = await secured(path, authority, await authority.issueForNode());
  const { log, lines } = recorder();
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', ...options, log });
  t.after(() => node.close());
  const { cert: ca } = authority;
  const good = clientOf(node, { ca, ...(await authority.issueForClient()) });
  await put(good, 'k');
  await good.close();
  for (let round = 0; round < 3; round += 1) {
    await assert.rejects(put(clientOf(node, { ca }), 'k'));
    await assert.rejects(put(clientOf(node, { ca, ...(await other.issueForClient()) }), 'k'));
    await new Promise((resolve) => get({ port: portOf(node.clientAddress), host: '127.0.0.1' }).on('error', resolve));
  }
  const output = lines.filter((line) => line.startsWith('warn client connection failed'));
  assert.deepEqual(
    output.map((line) => /"cause":"([^"]+)"/.exec(line)?.[1] ?? '').sort((a, b) => (a < b ? -1 : 1)),
    [
      'the certificate of the other side is signed by an unknown authority',
      'the other side does not use TLS',
      'the other side sent no certificate',
    ],
  );
  for (const line of output) assert.match(line, /"host":"127.0.0.1"/);
});

test('probes and Prometheus need no certificate on the ops port, which has no keys and no logs', async (t) => {
  const path = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const options = await secured(path, authority, await authority.issueForNode());
  const { log, lines } = recorder();
  const more = { storage: 'memory', clientAddress: '127.0.0.1:0', opsAddress: '127.0.0.1:0', log } as const;
  const node = await startServer({ ...options, ...more });
  t.after(() => node.close());
  await node.ready();
  const port = /port for probes and metrics opened.*:(\d+)"/.exec(lines.join('\n'))?.[1];
  const statuses = [
    '/livez',
    '/readyz',
    '/health',
    '/version',
    '/metrics',
    '/kv/k',
    '/cluster/members',
    '/cluster/history',
    '/cluster/settings',
    '/backup',
    '/',
  ].map(async (route) => [route, (await fetch(`http://127.0.0.1:${port}${route}`)).status]);
  assert.deepEqual(Object.fromEntries(await Promise.all(statuses)), {
    ...{ '/livez': 200, '/readyz': 200, '/health': 200, '/version': 200, '/metrics': 200 },
    ...{ '/cluster/members': 200, '/cluster/history': 404, '/cluster/settings': 404 },
    ...{ '/kv/k': 404, '/backup': 404, '/': 200 },
  });
});

test('invalid certificates end the start with an error that names the option', async () => {
  const path = await temporaryDirectory();
  const authority = await TestAuthority.create();
  const options = await secured(path, authority, await authority.issueForNode());
  const start = (more: StartOptions, env?: Env) =>
    startServer({ storage: 'memory', clientAddress: 'off', ...options, ...more }, { env });
  await assert.rejects(start({ tlsKey: join(path, 'none') }), { code: 'INVALID_OPTION', option: 'tlsKey' });
  await assert.rejects(start({ clusterName: 'other' }), { code: 'INVALID_OPTION', option: 'peerTlsCert' });
  const simulated = { ...createRealEnv({ log: recorder().log }), tls: undefined };
  await assert.rejects(start({}, simulated), { code: 'INVALID_OPTION', message: /TLS is not available$/ });
});

test("the client port obeys Node.js's minimum version of TLS, but never goes below 1.2", async (t) => {
  const { DEFAULT_MIN_VERSION } = nodeTls;
  t.after(() => Object.assign(nodeTls, { DEFAULT_MIN_VERSION }));
  const authority = await TestAuthority.create('ours');
  const options = await secured(await temporaryDirectory(), authority, await authority.issueForNode());
  const own = { ...(await authority.issueForClient()), ca: authority.cert, ciphers: 'DEFAULT:@SECLEVEL=0' };
  for (const [minimum, refused, accepted] of [
    ['TLSv1.3', 'TLSv1.2', 'TLSv1.3'],
    ['TLSv1', 'TLSv1.1', 'TLSv1.2'],
  ] as const) {
    nodeTls.DEFAULT_MIN_VERSION = minimum;
    const node = await startServer({ ...options, storage: 'memory', clientAddress: '127.0.0.1:0' });
    t.after(() => node.close());
    const shake = async (version: ConnectionOptions['minVersion']): Promise<void> => {
      const to = { host: '127.0.0.1', port: portOf(node.clientAddress) };
      const socket = nodeTls.connect({ ...own, ...to, minVersion: version, maxVersion: version });
      await once(socket, 'secureConnect').finally(() => socket.destroy());
    };
    await shake(accepted);
    await assert.rejects(shake(refused), { code: 'ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION' });
  }
});
