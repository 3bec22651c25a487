/** Nodes of kvorum or of etcd, started by their commands with default options, and the same calls for both. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  socketConnector,
} from '../../packages/grpc/dist/index.js';
import { kvMethods as etcdMethods } from '../../packages/protocol/dist/etcd/kv.js';
import { kvMethods } from '../../packages/protocol/dist/kvorum/v1/kv.js';
import { root } from '../../scripts/lib/root.mjs';
import { Cluster } from '../../test/lib/cluster.mjs';
import { addressFlags, loopbackPlaces, peersOf } from '../../test/lib/places.mjs';
import { ServerProcess } from '../../test/lib/server-process.mjs';
import { etcdFlags } from '../../test/oracles/etcd/server.mjs';

const NODES = 3;
const LEADER_MS = 30_000;
/** A call that is sent before there is a leader may wait for its whole time limit. */
const FIRST_CALL = { timeoutMs: 250 };
const runtime = createRuntime(createRealClock());

/** Answers are not decoded, so that the load costs little, and the same for both. */
const undecoded = (method) => ({ ...method, response: bytesCodec });

/** The kvorum of this checkout, and that in the folder `other`, if any. */
export function checkouts(other) {
  return [kvorum('kvorum', root), ...(other === undefined ? [] : [kvorum(`kvorum in ${basename(other)}`, other)])];
}

/** The command and the client of the package, as users run them. */
const kvorum = (name, checkout) => ({
  name,
  script: join(checkout, 'lib', 'bin.js'),
  client: pathToFileURL(join(checkout, 'lib', 'client.js')).href,
  put: undecoded(kvMethods.set),
  get: undecoded(kvMethods.get),
  command({ id, dataDir, places }) {
    const identity = ['--node-id', `${id}`, '--data-dir', dataDir, '--peers', peersOf(places)];
    return [process.execPath, this.script, 'serve', ...identity, ...addressFlags(places[id - 1], { gossips: false })];
  },
  async isLeader(address) {
    const { shards } = await (await fetch(`http://${address}/health`)).json();
    return shards.some(({ keyspace, role }) => keyspace === 'default' && role === 'leader');
  },
});

export function etcd(program) {
  const [, version] = /Version: (\S+)/.exec(spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout);
  return {
    name: `etcd ${version}`,
    put: undecoded(etcdMethods.put),
    get: undecoded(etcdMethods.range),
    // The default quota of 2 GiB is too little for the largest runs.
    command: (node) => [program, ...etcdFlags(node), `--quota-backend-bytes=${8 * 2 ** 30}`],
    async isLeader(address) {
      const answer = await fetch(`http://${address}/v3/maintenance/status`, { method: 'POST', body: '{}' });
      const { header, leader } = await answer.json();
      return leader === header.member_id;
    },
  };
}

/** Runs `work({ kv, address, pid })` with one node and a client of one of `checkouts()`. */
export async function withNode({ script, client }, folder, work) {
  const cluster = new Cluster({ root: mkdtempSync(join(folder, 'node-')), onEnded: assert.fail });
  // `--profile` passes on its flags.
  const command = [process.execPath, ...process.execArgv, script];
  const [node] = await cluster.addStatic({ size: 1, optionsOf: () => ({ command }) });
  try {
    await node.start();
    assert.ok(await cluster.leader(LEADER_MS), 'the node leads');
    await using kv = await (await import(client)).connect(node.address);
    return await work({ kv, address: node.address, pid: node.pid });
  } finally {
    // A killed node would write no profile.
    await node.stop();
    await cluster.close();
  }
}

/** Three nodes of one of `checkouts()`, or of `etcd(program)`. Both kinds are started and awaited in the same way. */
export class Nodes {
  #kind;
  #folder;
  #places;
  servers = [];

  static async create(kind, folder) {
    return new Nodes(kind, folder, await loopbackPlaces(NODES));
  }

  constructor(kind, folder, places) {
    this.#kind = kind;
    this.#folder = folder;
    this.#places = places;
    this.addresses = places.map(({ host, ports }) => `${host}:${ports.client}`);
  }

  get pids() {
    return this.servers.map(({ pid }) => pid);
  }

  /** Starts all nodes, and resolves with the first answer of any of them to this call. */
  async start(method, request) {
    const places = this.#places;
    const commandOf = (id) => this.#kind.command({ id, dataDir: join(this.#folder, `${id}`), places });
    this.servers = places.map((_, at) => new ServerProcess(commandOf(at + 1)));
    const clients = places.map(connect);
    let isOver = false;
    const ask = (client, at) => this.servers[at].until(() => isOver || client.unary(method, request, FIRST_CALL));
    try {
      return await Promise.race(clients.map(ask));
    } finally {
      isOver = true;
      for (const client of clients) void client.destroy();
    }
  }

  /** Runs `work(clients, pid)` with this many connections to the leader. */
  async onLeader(connections, work) {
    const leader = await this.servers[0].until(async () => {
      for (const [at, address] of this.addresses.entries()) if (await this.#kind.isLeader(address)) return at;
      throw new Error('there is no leader');
    });
    const clients = Array.from({ length: connections }, () => connect(this.#places[leader]));
    try {
      return await work(clients, this.pids[leader]);
    } finally {
      await Promise.all(clients.map((client) => client.destroy()));
    }
  }

  /** With SIGKILL. */
  async kill() {
    await Promise.all(this.servers.map((server) => server.kill()));
  }
}

function connect({ host, ports }) {
  const connector = socketConnector({ host, port: ports.client });
  // Under load, a node can take seconds to accept a connection.
  return new GrpcClient({ runtime, connector }, { connectTimeoutMs: 10_000 });
}
