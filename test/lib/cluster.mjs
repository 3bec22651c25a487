/** Real nodes with their data in one temporary directory; `startCluster` starts three on loopback. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { logEvents } from '../../packages/server/dist/shard/log-events.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { NodeProcess } from './node-process.mjs';
import { until } from './until.mjs';

const IDS = [1, 2, 3];

// Small segments and a short retention, so that a run has many segment changes, and sends snapshots to nodes that were
// away.
const SMALL_LOG = [
  '--wal-segment-bytes',
  '256KiB',
  '--log-retain-bytes',
  '128KiB',
  '--log-retain-bytes-node',
  '256KiB',
];
const SERVE_FLAGS = [
  ...['--request-timeout-ms', '3000', '--disk-reserve-bytes', '0'],
  ...['--log-format', 'json', '--log-level', 'info'],
];

/**
 * Starts a cluster. `onEnded(text)` is called for nodes that end by themselves. `variablesOf(id)` adds to a node's
 * environment, and `logFlags` replace the small sizes of the log. `command` replaces the usual one.
 */
export async function startCluster({ http, onEnded, variablesOf, logFlags = SMALL_LOG, command }) {
  const root = mkdtempSync(join(tmpdir(), 'kvorum-crash-'));
  const ports = await freePorts(IDS.length);
  const peers = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join(',');
  const nodes = IDS.map((id) => {
    const dataDir = join(root, `node-${id}`);
    mkdirSync(dataDir, { mode: 0o700 });
    const identity = ['--node-id', String(id), '--data-dir', dataDir, '--peers', peers];
    const args = [...identity, '--client-address', '127.0.0.1:0', ...logFlags, ...SERVE_FLAGS];
    const env = { ...nodeEnvironment(), ...variablesOf?.(id) };
    return new NodeProcess({ id, args, env, command, logPath: join(root, `node-${id}.log`), onEnded });
  });
  const cluster = new Cluster({ http, root, nodes });
  await cluster.startMissing();
  return cluster;
}

/** This process's environment without variables that would configure a node. */
export function nodeEnvironment() {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('KVORUM_')));
}

export class Cluster {
  #http;
  #nodes;

  /** `root`: the folder with the data and logs of all nodes. */
  constructor({ http, root, nodes }) {
    this.#http = http;
    this.#nodes = nodes;
    this.root = root;
  }

  get ids() {
    return this.#nodes.map(({ id }) => id);
  }

  get nodes() {
    return this.#nodes;
  }

  /** Client ports of the listening nodes, by node id. */
  get ports() {
    return new Map(this.#listening.map(({ id, port }) => [id, port]));
  }

  get #listening() {
    return this.#nodes.filter(({ address }) => address !== undefined);
  }

  /** Ends these processes with SIGKILL, all at the same moment. */
  kill(ids) {
    return Promise.all(this.#nodes.filter(({ id }) => ids.includes(id)).map((node) => node.kill()));
  }

  /**
   * Starts nodes that are not running, all or only these; resolves when they listen. False if one of them ended
   * instead.
   */
  async startMissing(ids = this.ids) {
    const missing = this.#nodes.filter(({ id, isRunning }) => ids.includes(id) && !isRunning);
    return (await Promise.all(missing.map((node) => node.start()))).every((isUp) => isUp);
  }

  /** The status of each listening node, by node id. */
  async statuses() {
    const found = await Promise.all(
      this.#listening.map(async ({ id, address }) => {
        const answer = await this.#http.send(address, { method: 'GET', path: '/health' });
        return answer.kind === 'answer' ? [id, JSON.parse(answer.body.toString())] : undefined;
      }),
    );
    return new Map(found.filter((one) => one !== undefined));
  }

  /** The node that leads the keys; undefined if there is none in time. */
  leader(timeoutMs) {
    return until(timeoutMs, async () => {
      for (const [id, status] of await this.statuses()) if (defaultShard(status)?.role === 'leader') return id;
      return undefined;
    });
  }

  /** Log segments that were deleted and snapshots that were installed, over all nodes. */
  wear() {
    const snapshots = this.#nodes.map(
      ({ id }) =>
        readFileSync(join(this.root, `node-${id}.log`), 'utf8').split(`"event":"${logEvents.snapshotInstalled}"`)
          .length - 1,
    );
    const freed = this.#nodes.map(
      ({ id }) => Number.parseInt(readdirSync(join(this.root, `node-${id}`, 'wal')).sort()[0], 10) - 1,
    );
    const sum = (counts) => counts.reduce((total, count) => total + count, 0);
    return { segmentsFreed: sum(freed), snapshotsInstalled: sum(snapshots) };
  }

  /** Ends all processes, and deletes the data unless it may be needed. */
  async close({ keepData }) {
    await this.kill(this.ids);
    if (!keepData) rmSync(this.root, { recursive: true, force: true });
  }
}

function defaultShard(status) {
  return status.shards.find(({ keyspace }) => keyspace === 'default');
}
