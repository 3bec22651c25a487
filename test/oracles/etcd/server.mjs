// A real etcd, built from its public source if Go and its modules are available: one node on loopback, and the calls
// that the comparison needs.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '../../../packages/grpc/dist/index.js';
import { buildOnce } from '../../../scripts/lib/build-once.mjs';
import { run } from '../../../scripts/lib/run.mjs';
import { loopbackPlaces } from '../../lib/places.mjs';
import { ServerProcess } from '../../lib/server-process.mjs';
import { grantLease, range, txn } from './messages.mjs';

const MODULE = 'go.etcd.io/etcd/server/v3';
const VERSION = 'v3.7.5';
/** Less than the time limit of a test file. */
const BUILD_TIMEOUT_MS = 150_000;
const STARTS_MAX = 5;

/** Resolves with the `program`, or with the `problem` that prevents the build. */
export async function prepareEtcd(timeoutMs = BUILD_TIMEOUT_MS) {
  if (spawnSync('go', ['version']).status !== 0) return { problem: 'no Go on this machine' };
  const { folder, problem } = await buildOnce(`etcd-${VERSION}`, (unfinished) => build(unfinished, timeoutMs));
  return problem === undefined ? { program: join(folder, 'etcd') } : { problem };
}

async function build(folder, timeoutMs) {
  const options = { cwd: folder, env: { ...process.env, CGO_ENABLED: '0' } };
  const until = performance.now() + timeoutMs;
  const steps = [
    ['mod', 'init', 'etcd-build'],
    ['get', `${MODULE}@${VERSION}`],
    ['build', '-o', 'etcd', MODULE],
  ];
  for (const args of steps) {
    const timeout = Math.max(1, Math.round(until - performance.now()));
    const { code, output } = await run('go', args, { ...options, timeout });
    if (performance.now() >= until) return `Go did not build etcd within ${timeoutMs / 1000} s`;
    if (code !== 0) return `Go can't build etcd here: ${output.trim().split('\n').at(-1)}`;
  }
  return undefined;
}

/** Starts an empty node with its data in `folder`. `close` ends it. */
export async function startEtcd(program, folder) {
  for (let start = 1; ; start += 1) {
    // etcd cannot report a port that it chose, so it gets a free one. Another program may take that first.
    const places = await loopbackPlaces(1);
    const words = etcdFlags({ id: 1, dataDir: join(folder, `${start}`), places });
    // Its data need not survive.
    const server = new ServerProcess([program, ...words, '--unsafe-no-fsync']);
    try {
      await server.untilPrinted(/ready to serve client requests/);
      return new Etcd(server, places[0].ports.client);
    } catch (cause) {
      await server.kill();
      if (start === STARTS_MAX) throw new Error(`etcd did not start in ${STARTS_MAX} attempts`, { cause });
    }
  }
}

/** The flags of one member of a new cluster, which has a member at each of `places`. Ids count from 1. */
export function etcdFlags({ id, dataDir, places }) {
  const url = ({ host, ports }, kind) => `http://${host}:${ports[kind]}`;
  const [client, peer] = ['client', 'peer'].map((kind) => url(places[id - 1], kind));
  return [
    ...[`--name=${id}`, `--data-dir=${dataDir}`],
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    `--initial-cluster=${places.map((place, at) => `${at + 1}=${url(place, 'peer')}`).join()}`,
  ];
}

class Etcd {
  #server;
  #client;

  constructor(server, port) {
    this.#server = server;
    this.port = port;
    const runtime = createRuntime(createRealClock());
    this.#client = new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port }) });
  }

  /** Executes a transaction of the state machine. */
  txn(transaction) {
    return this.#client.unary(txn, transaction);
  }

  /** All keys at a revision. */
  async rowsAt(revision) {
    return (await this.#client.unary(range, revision)).rows;
  }

  grantLease(id) {
    return this.#client.unary(grantLease, id);
  }

  async close() {
    await this.#client.destroy();
    await this.#server.kill();
  }
}
