/**
 * Nodes as real processes, with their logs in one folder. Rigs plan, start, await and kill their nodes through this.
 * `node-process.mjs` runs each process.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { addressFlags, loopbackPlaces, peersOf } from './places.mjs';
import { HttpClient } from './http-client.mjs';
import { NodeProcess } from './node-process.mjs';
import { until } from './until.mjs';

/** With small segments and a short retention, segments change often, and a node that was away may need a snapshot. */
export const SHORT_LOG = '--wal-segment-bytes 256KiB --log-retain-bytes 128KiB --log-retain-bytes-node 256KiB'.split(
  ' ',
);

export class Cluster {
  http = new HttpClient();
  nodes = [];
  #dataRoot;
  #onEnded;
  /** The `place` and `flags` of each node. */
  #plans = new Map();

  /**
   * `root` is a folder for the logs, and for the data unless there is a `dataRoot`. `close` deletes both.
   * `onEnded(text)` is called for nodes that end by themselves.
   */
  constructor({ root, dataRoot = root, onEnded }) {
    this.root = root;
    this.#dataRoot = dataRoot;
    this.#onEnded = onEnded;
  }

  /**
   * Adds a node that is not started yet. `flags` are those of `serve`, except data directory and addresses. The other
   * options are those of `NodeProcess`.
   */
  add({ id, place, flags, ...options }) {
    this.#plans.set(id, { place, flags });
    const logPath = this.#logPath(id);
    this.nodes.push(new NodeProcess({ id, ...this.#wordsOf(id), logPath, onEnded: this.#onEnded, ...options }));
    return this.nodes.at(-1);
  }

  /** Adds nodes on loopback that know each other from the start. `optionsOf(id)` gives more options of `add`. */
  async addStatic({ size = 3, flags = [], optionsOf } = {}) {
    const places = await loopbackPlaces(size);
    return places.map((place, at) => {
      const id = at + 1;
      const identity = ['--node-id', String(id), '--peers', peersOf(places)];
      return this.add({ id, place, flags: [...identity, ...flags], ...optionsOf?.(id) });
    });
  }

  /** The `place` and `flags` of a node's next start. */
  plan(id) {
    return this.#plans.get(id);
  }

  replan(id, changes) {
    this.#plans.set(id, { ...this.plan(id), ...changes });
    this.node(id).change(this.#wordsOf(id));
  }

  #wordsOf(id) {
    const { place, flags } = this.plan(id);
    const addresses = addressFlags(place, { gossips: flags.includes('--join') || flags.includes('--bootstrap') });
    return {
      prefix: place.prefix,
      args: [...flags, ...addresses, '--data-dir', this.dataDir(id), '--log-format', 'json'],
    };
  }

  node(id) {
    return this.nodes.find((node) => node.id === id);
  }

  dataDir(id) {
    return join(this.#dataRoot, `node-${id}`);
  }

  /** The complete lines that this node has logged in all its runs. */
  logLines(id) {
    return readFileSync(this.#logPath(id), 'utf8').split('\n').slice(0, -1);
  }

  #logPath(id) {
    return join(this.root, `node-${id}.log`);
  }

  get ids() {
    return this.nodes.map(({ id }) => id);
  }

  /** The client addresses of the listening nodes. */
  get addresses() {
    return this.#listening.map(({ address }) => address);
  }

  /** Client ports of the listening nodes, by node id. */
  get ports() {
    return new Map(this.#listening.map(({ id, port }) => [id, port]));
  }

  get #listening() {
    return this.nodes.filter(({ address }) => address !== undefined);
  }

  /** Ends all processes or only these with SIGKILL, at the same moment. */
  kill(ids = this.ids) {
    return Promise.all(this.nodes.filter(({ id }) => ids.includes(id)).map((node) => node.kill()));
  }

  /**
   * Starts nodes that are not running, all or only these; resolves when they listen. False if one of them ended
   * instead.
   */
  async startMissing(ids = this.ids) {
    const missing = this.nodes.filter(({ id, isRunning }) => ids.includes(id) && !isRunning);
    return (await Promise.all(missing.map((node) => node.start()))).every((isUp) => isUp);
  }

  /** The status of each listening node, by node id. */
  async statuses() {
    const found = await Promise.all(
      this.#listening.map(async ({ id, address }) => {
        const answer = await this.http.send(address, { method: 'GET', path: '/health' });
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

  /** Ends all processes and deletes their data. `keepsData` leaves `root`, for a look at what went wrong. */
  async close({ keepsData = false } = {}) {
    await this.kill();
    this.http.close();
    if (this.#dataRoot !== this.root) rmSync(this.#dataRoot, { recursive: true, force: true });
    if (!keepsData) rmSync(this.root, { recursive: true, force: true });
  }
}

function defaultShard(status) {
  return status.shards.find(({ keyspace }) => keyspace === 'default');
}
