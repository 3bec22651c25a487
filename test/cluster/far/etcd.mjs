/** The same calls for three members of the `etcd` on the PATH, with default options, after a rolling restart. */
import assert from 'node:assert/strict';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '../../../packages/grpc/dist/index.js';
import { kvMethods } from '../../../packages/protocol/dist/etcd/kv.js';
import { leaseMethods } from '../../../packages/protocol/dist/etcd/lease.js';
import { lockMethods } from '../../../packages/protocol/dist/etcd/lock.js';
import { maintenanceMethods } from '../../../packages/protocol/dist/etcd/maintenance.js';
import { run } from '../../../scripts/lib/run.mjs';
import { ServerProcess } from '../../lib/server-process.mjs';
import { etcdFlags } from '../../oracles/etcd/server.mjs';
import { describe, LIST_KEYS, measure, warmUp } from './latencies.mjs';
import { Lines } from './lines.mjs';

const SHORT = { timeoutMs: 1_000 };
const bytes = (text) => Buffer.from(text);

/** Resolves with the lines to print. The third member is the far one. */
export async function measureEtcd(lab, lineOf, eachMs) {
  const { code, output } = await run('etcd', ['--version']);
  if (code !== 0) return ['etcd: skipped, needs etcd (Debian: etcd-server)'];
  const name = `etcd ${/Version: (\S+)/.exec(output)[1]}`;
  const places = await lab.places(3, { inNetwork: true });
  await using lines = new Lines(lab.root);
  await lines.connect(places, lineOf);
  const start = (at) => {
    const flags = etcdFlags({ id: at + 1, dataDir: lab.dataDir(`etcd-${at + 1}`), places });
    return new ServerProcess([...places[at].prefix, 'etcd', ...flags]);
  };
  const runtime = createRuntime(createRealClock());
  const clients = places.map(
    ({ host, ports }) => new GrpcClient({ runtime, connector: socketConnector({ host, port: ports.client }) }),
  );
  const servers = places.map((_, at) => start(at));
  const untilServing = (at) => servers[at].until(() => clients[at].unary(kvMethods.range, { key: bytes('k') }, SHORT));
  try {
    await Promise.all(places.map((_, at) => untilServing(at)));
    for (const at of places.keys()) {
      await servers[at].kill('SIGTERM');
      servers[at] = start(at);
      await untilServing(at);
    }
    const { header, leader } = await clients[2].unary(maintenanceMethods.status, {});
    const leads = `${leader === header.memberId ? 'the far' : 'a near'} member leads`;
    const of = async (used) => describe(await measure(await callsOf(used), eachMs));
    return [
      `${name}, all members in turn, as its Go client does; ${leads}: ${await of(clients)}`,
      `${name}, only the near members: ${await of(clients.slice(0, 2))}`,
    ];
  } finally {
    await Promise.all([...clients.map((client) => client.destroy()), ...servers.map((server) => server.kill())]);
  }
}

async function callsOf(clients) {
  let turn = 0;
  const ask = (method, request) => clients[(turn += 1) % clients.length].unary(method, request);
  const put = (at) => ask(kvMethods.put, { key: bytes(`k/${at}`), value: bytes('v') });
  await Promise.all(Array.from({ length: LIST_KEYS }, (_, at) => put(at)));
  const { ID: lease } = await ask(leaseMethods.leaseGrant, { TTL: 600 });
  const count = async (request) => (await ask(kvMethods.range, request)).kvs.length;
  const calls = {
    get: async () => assert.equal(await count({ key: bytes('k/0') }), 1),
    list: async () => assert.equal(await count({ key: bytes('k/'), rangeEnd: bytes('k0') }), LIST_KEYS),
    set: () => put(0),
    lock: async () => ask(lockMethods.unlock, await ask(lockMethods.lock, { name: bytes('lock'), lease })),
  };
  await warmUp(calls, 0);
  return calls;
}
