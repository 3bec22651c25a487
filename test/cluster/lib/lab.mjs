/**
 * The tools of a scenario: nodes as processes, on loopback or in a network that can be partitioned, and clients.
 * Everything ends with the scenario.
 */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { connect } from '@kvorum/client';
import { startNode } from '../../../packages/server/dist/embedded/index.js';
import { mustRun } from '../../../scripts/lib/run.mjs';
import { requireEqualReplicas } from '../../crash/verify.mjs';
import { hasReturned } from '../../failover/killer.mjs';
import { Problems } from '../../failover/problems.mjs';
import { checkCounters } from '../../failover/verify.mjs';
import { Cluster } from '../../lib/cluster.mjs';
import { nodeEnvironment } from '../../lib/node-process.mjs';
import { joinFlags, LOOPBACK, loopbackPlaces } from '../../lib/places.mjs';
import { until } from '../../lib/until.mjs';
import { Load } from './load.mjs';
import { makeScratch } from './scratch.mjs';

const LEADER_MS = 30_000;
const MEMBERS_MS = 60_000;
/** The default number of voters. */
const VOTERS = 3;
/** Longer than a node waits for a membership change. */
const CHANGE_MS = 40_000;
/** In their own namespaces, nodes have the usual ports. */
const USUAL_PORTS = { client: 2379, peer: 2380, gossip: 7946 };
const TRUSTED_NETWORK = { KVORUM_TRUST_NETWORK: 'true' };

export class Lab {
  problems = new Problems();
  root = makeScratch();
  http;
  cluster;
  #network;
  #loads = [];
  #clients = [];
  #mounts = [];

  /**
   * `signal` ends clients when the scenario's time is over; `network` is undefined if namespaces are unavailable.
   * `memory`: a folder in memory, if the data of the nodes should be there.
   */
  constructor({ chance, network, signal, memory }) {
    // Logs are always in `root`, which outlasts the process.
    const dataRoot = memory === undefined ? this.root : makeScratch(memory);
    this.cluster = new Cluster({ root: this.root, dataRoot, onEnded: (text) => this.problems.report('ended', text) });
    this.http = this.cluster.http;
    this.chance = chance;
    this.signal = signal;
    this.#network = network;
  }

  /** Creates addresses for nodes, each with `host`, `ports` and a way to start a program there. */
  async places(count, { inNetwork = false } = {}) {
    if (!inNetwork) return loopbackPlaces(count);
    const places = [];
    while (places.length < count) places.push(Object.assign(await this.#network.addPlace(), { ports: USUAL_PORTS }));
    return places;
  }

  /**
   * A node that is not started yet. `flags`: those of `serve`, except data directory and addresses. `command`: the words
   * that run another `kvorum` than this checkout's.
   */
  addNode({ id, place, flags, command }) {
    mkdirSync(this.dataDir(id), { mode: 0o700 });
    // In a namespace, others can reach the node's ports. Even `dull` turns rights on only after the start.
    const env = nodeEnvironment(place.host === LOOPBACK ? {} : TRUSTED_NETWORK);
    return this.cluster.add({ id, place, flags, command, env });
  }

  node(id) {
    return this.cluster.node(id);
  }

  place(id) {
    return this.cluster.plan(id).place;
  }

  flags(id) {
    return this.cluster.plan(id).flags;
  }

  dataDir(id) {
    return this.cluster.dataDir(id);
  }

  /**
   * Gives a process that has not started yet a disk of this size, in memory. Only for scenarios that need `network`:
   * their mounts end with the test.
   */
  async mountDisk(id, bytes) {
    assert.ok(this.#network !== undefined, 'the test has its own namespaces');
    await mustRun('mount', ['-t', 'tmpfs', '-o', `size=${bytes},mode=700`, 'tmpfs', this.dataDir(id)]);
    this.#mounts.push(this.dataDir(id));
  }

  /** The complete lines that this process has logged in all its runs. */
  logLines(id) {
    return this.cluster.logLines(id);
  }

  /** The parsed lines of these kinds of `logEvents`. */
  loggedEvents(id, ...kinds) {
    return this.logLines(id)
      .filter((line) => kinds.some((kind) => line.includes(`"event":"${kind}"`)))
      .map((line) => JSON.parse(line));
  }

  /** Changes the place or flags for the next start of this process. */
  replan(id, changes) {
    this.cluster.replan(id, changes);
  }

  /** Stops a node normally, calls `change` with it, and starts it again. Resolves when it has caught up. */
  async restart(node, change) {
    assert.equal(await node.stop(), 0, `exit code of node ${node.id}`);
    change(node);
    assert.ok(await node.start(), `node ${node.id} starts again`);
    assert.ok(await hasReturned(this.cluster, node.id), `node ${node.id} catches up`);
  }

  /** This process may end by itself from now on, as it does when its node has left. */
  expectEnd(id) {
    this.node(id).change({ onEnded: () => undefined });
  }

  /** Kills a process permanently: its machine and its data are gone. */
  async destroy(id) {
    const node = this.node(id);
    await node.kill();
    this.cluster.nodes.splice(this.cluster.nodes.indexOf(node), 1);
    rmSync(this.dataDir(id), { recursive: true });
  }

  /** Starts nodes that know each other from the start, and waits for their leader. See `Cluster.addStatic`. */
  async startStatic(options) {
    await this.cluster.addStatic(options);
    await this.cluster.startMissing();
    await this.leader();
  }

  /**
   * Starts a cluster that manages its own membership: one node creates it, and the others join by its address. Resolves
   * with the places when all are members and `voters` of them vote. `beforeStart(node)` can prepare each.
   */
  async startManaged({ size = 3, voters = VOTERS, inNetwork = false, flags = [], command, beforeStart } = {}) {
    const places = await this.places(size, { inNetwork });
    for (const [at, place] of places.entries()) {
      const way = at === 0 ? ['--bootstrap'] : joinFlags(places[0]);
      const node = this.addNode({ id: at + 1, place, command, flags: [...way, ...flags] });
      await beforeStart?.(node);
    }
    assert.ok(await this.cluster.startMissing(), 'the nodes start');
    await this.members(this.cluster.ids, { voters });
    return places;
  }

  /** Starts another process with an empty directory and one address of the cluster. */
  async join({ id, place, by }) {
    assert.ok(await this.addNode({ id, place, flags: joinFlags(by) }).start(), `node ${id} starts`);
  }

  /** Starts a node of this version in this process, with a client port. It joins the node at the place `by`. */
  async embed(by) {
    const [{ host, ports }] = await this.places(1);
    const node = await startNode({
      dataDir: this.dataDir('embedded'),
      join: [`${by.host}:${by.ports.gossip}`],
      clientAddress: `${host}:${ports.client}`,
      peerAddress: `${host}:${ports.peer}`,
      gossipAddress: `${host}:${ports.gossip}`,
    });
    this.#clients.push(node);
    await node.ready(MEMBERS_MS);
    return node;
  }

  /** The cluster's node ids, by number of the process. */
  async nodeIds() {
    return new Map([...(await this.cluster.statuses())].map(([id, { nodeId }]) => [id, nodeId]));
  }

  /** The members as any node reports them; undefined if none answers. */
  async view() {
    for (const { address } of this.cluster.nodes) {
      const answer = address && (await this.http.send(address, { method: 'GET', path: '/cluster/members' }));
      if (answer?.kind === 'answer' && answer.status === 200) return JSON.parse(answer.body.toString());
    }
    return undefined;
  }

  /**
   * Waits until there are this many voters, all of them connected processes of `ids`, and all of `ids` are members.
   * Resolves with the members.
   */
  async members(ids, { voters, timeoutMs = MEMBERS_MS }) {
    let view;
    const isSo = await until(timeoutMs, async () => {
      view = await this.view();
      const given = await this.nodeIds();
      const wanted = new Set(ids.map((id) => given.get(id)));
      const seated = view?.members.filter(({ membership }) => membership === 'voter') ?? [];
      const known = view?.members.filter(({ nodeId, membership }) => wanted.has(nodeId) && membership !== 'none') ?? [];
      const isWell = seated.every(({ nodeId, isConnected }) => wanted.has(nodeId) && isConnected);
      return seated.length === voters && isWell && known.length === ids.length ? true : undefined;
    });
    const listed = view?.members.map(({ nodeId, membership, state }) => `${nodeId} ${membership} ${state}`).join(', ');
    assert.ok(isSo, `not ${voters} voters among processes ${ids.join(', ')} within ${timeoutMs} ms: ${listed}`);
    return view;
  }

  /**
   * Requests a change from any node. Fails if it is still refused after `patienceMs`, because the cluster may need a
   * moment until it is possible.
   */
  async change(path, { patienceMs = 0 } = {}) {
    let answer;
    await until(patienceMs, async () => {
      answer = await this.http.send(this.anyAddress(), { method: 'PUT', path, timeoutMs: CHANGE_MS });
      return answer.status === 200 ? true : undefined;
    });
    assert.equal(answer.status, 200, `${path}: ${answer.kind} ${answer.body}`);
  }

  /** The node that leads the keys; fails if there is none in time. */
  async leader() {
    const leader = await this.cluster.leader(LEADER_MS);
    if (leader === undefined) throw new Error(`no leader in ${LEADER_MS} ms`);
    return leader;
  }

  /**
   * Starts clients with the address of any node, or `target`; they find the others. `options`: those of the client.
   */
  async load(options = {}, { target = this.anyAddress(), pausesMs } = {}) {
    const { problems, signal } = this;
    const load = await Load.start({ target, options, pausesMs, problems, signal, chance: this.chance.fork() });
    this.#loads.push(load);
    return load;
  }

  /** A client of any node or of `target`, closed at the end. `version`: the last release, see old-version.mjs. */
  async client(version, options = {}, target = this.anyAddress()) {
    const library = version === undefined ? { connect } : await import(pathToFileURL(version.client).href);
    const client = await library.connect(target, options);
    this.#clients.push(client);
    return client;
  }

  /** The counters of finished clients are unchanged, and writes work. */
  async requireCounters(load) {
    const client = await this.client();
    await client.set('and-on', 'yes');
    await checkCounters({ client, problems: this.problems, writers: load.parts.writers });
  }

  /** The client address of a running node. */
  anyAddress() {
    return this.chance.pick(this.cluster.addresses);
  }

  /** All replicas on all running nodes reach the same state. */
  requireEqualReplicas() {
    return requireEqualReplicas(this.cluster, this.problems);
  }

  /** Ends everything. If something may be wrong, the logs and the data on disk stay until the next run. */
  async close({ keepsData }) {
    await Promise.all(this.#loads.map((load) => load.abandon()));
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.cluster.kill();
    for (const path of this.#mounts.splice(0)) await mustRun('umount', [path]);
    await this.cluster.close({ keepsData });
  }
}
