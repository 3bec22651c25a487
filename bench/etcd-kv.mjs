// Keys through etcd's API, on one node: puts and gets beside kvorum's own API, and what Kubernetes sends beside one
// node of etcd, if Go can build that. The servers take turns, and each figure is the best of the rounds.
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  socketConnector,
} from '../packages/grpc/dist/index.js';
import { SortTarget } from '../packages/protocol/dist/etcd/keys.js';
import { CompareTarget, kvMethods } from '../packages/protocol/dist/etcd/kv.js';
import { kvMethods as ownMethods } from '../packages/protocol/dist/kvorum/v1/kv.js';
import { prepareEtcd, startEtcd } from '../test/oracles/etcd/server.mjs';
import { measureCalls } from './lib/calls.mjs';
import { startCluster } from './lib/node-processes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const ROUNDS = 3;
const OBJECTS = 20_000;
const MANY = 1_000_000;
const LISTS = {
  'a page with count': { limit: 500 },
  'the oldest': { sortTarget: SortTarget.CREATE, limit: 1 },
  listed: {},
  sorted: { sortTarget: SortTarget.MOD },
};
const [small, object] = [Buffer.alloc(256, 1), Buffer.alloc(1024, 1)];
const keyOf = (n) => Buffer.from(`load/${n % 10_000}`);
const podOf = (n) => Buffer.from(`/registry/pods/default/pod-${String(n % OBJECTS).padStart(6, '0')}`);
const PODS_END = Buffer.from('/registry/pods0');

/** Rows are not decoded, so that the load costs less than the servers. */
const undecoded = (method) => ({ ...method, response: bytesCodec });
const [ownGet, range] = [undecoded(ownMethods.get), undecoded(kvMethods.range)];

function connect(port, pid) {
  const connector = socketConnector({ host: '127.0.0.1', port });
  const client = new GrpcClient({ runtime: createRuntime(createRealClock()), connector });
  const revisions = new Array(OBJECTS).fill(0);
  return {
    pid,
    close: () => client.destroy(),
    ownPut: (n) => client.unary(ownMethods.set, { key: keyOf(n), value: small }),
    ownGet: (n) => client.unary(ownGet, { key: keyOf(n) }),
    put: (n) => client.unary(kvMethods.put, { key: keyOf(n), value: small }),
    get: (n) => client.unary(range, { key: keyOf(n) }),
    page: (n) => client.unary(range, { key: podOf((n * 500) % (OBJECTS - 500)), rangeEnd: PODS_END, limit: 500 }),
    async update(n) {
      const key = podOf(n);
      const { header, succeeded } = await client.unary(kvMethods.txn, {
        compare: [{ key, target: CompareTarget.MOD, modRevision: revisions[n] }],
        success: [{ requestPut: { key, value: object } }],
        failure: [{ requestRange: { key } }],
      });
      if (!succeeded) throw new Error('an update has failed');
      revisions[n] = header.revision;
    },
  };
}

/** @param rivals `[server, work]` each */
async function compare(rivals, calls, inFlight) {
  const best = rivals.map(() => ({ rate: 0, cpu: Number.POSITIVE_INFINITY }));
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [at, [server, work]] of rivals.entries()) {
      const { rate, cpu } = await measureCalls({ call: server[work], count: calls, inFlight, pids: [server.pid] });
      best[at] = { rate: Math.max(rate, best[at].rate), cpu: Math.min(cpu, best[at].cpu) };
    }
  }
  return best;
}

/** How long a read of one key waits while the node lists a million. */
async function measureWaits(port) {
  const options = {
    runtime: createRuntime(createRealClock()),
    connector: socketConnector({ host: '127.0.0.1', port }),
  };
  const [client, other] = [new GrpcClient(options, { messageBytesMax: 2 ** 28 }), new GrpcClient(options)];
  const putOf = (n) => ({
    requestPut: { key: Buffer.from(`many/${(n * 7919) % MANY}`), value: small.subarray(0, 64) },
  });
  const fill = (n) =>
    client.unary(kvMethods.txn, { success: Array.from({ length: 100 }, (_, at) => putOf(n * 100 + at)) });
  await measureCalls({ call: fill, count: MANY / 100, inFlight: 8, pids: [] });
  for (const [name, request] of Object.entries(LISTS)) {
    const startMs = performance.now();
    let [isDone, longestMs] = [false, 0];
    const list = client.unary(range, { key: Buffer.from('many/'), rangeEnd: Buffer.from('many0'), ...request });
    const done = list.finally(() => (isDone = true));
    do {
      const askedMs = performance.now();
      await other.unary(range, { key: keyOf(0) });
      longestMs = Math.max(longestMs, performance.now() - askedMs);
    } while (!isDone);
    await done;
    figure(`a million keys, ${name}`, performance.now() - startMs, 'ms');
    figure(`a million keys, ${name}: longest other read`, longestMs, 'ms');
  }
  await Promise.all([client.destroy(), other.destroy()]);
}

await inScratch(async (folder) => {
  const { program, problem } = await prepareEtcd();
  if (problem !== undefined) console.log(`without etcd: ${problem}`);
  const cluster = await startCluster(folder, 1);
  const real = program && (await startEtcd(program, `${folder}/etcd`));
  const { port, child } = await cluster.leader();
  const servers = [connect(port, child.pid), ...(real ? [connect(real.port, real.pid)] : [])];
  try {
    for (const [own, work] of [
      ['ownPut', 'put'],
      ['ownGet', 'get'],
    ]) {
      const [ours, theirs] = await compare(
        [own, work].map((each) => [servers[0], each]),
        100_000,
        200,
      );
      figure(`${work}: CPU through kvorum's API`, ours.cpu, 'µs');
      figure(`${work}: CPU through etcd's API, compared with that`, theirs.cpu / ours.cpu, 'times', { most: 1.1 });
    }
    for (const [name, work, calls, inFlight] of [
      ['transactions', 'update', OBJECTS, 200],
      ['pages of 500 keys', 'page', 400, 4],
    ]) {
      const [ours, theirs] = await compare(
        servers.map((server) => [server, work]),
        calls,
        inFlight,
      );
      figure(name, ours.rate, '/s');
      figure(`${name}: CPU of the node`, ours.cpu, 'µs');
      if (theirs === undefined) continue;
      figure(`${name}, compared with etcd`, ours.rate / theirs.rate, 'times', { least: 1.5 });
      figure(`${name}: etcd's CPU`, theirs.cpu, 'µs');
    }
    await measureWaits(port);
  } finally {
    await Promise.all(servers.map((server) => server.close()));
    await Promise.all([cluster.close(), real?.close()]);
  }
});
