/**
 * A run in which a minority of the nodes is far away. One event at a time may move leaders, and after each they must
 * come to rest on near nodes. The run judges by the network's true distances, and not by those that the nodes measure.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { DEFAULT_SHARD, isPlaced, SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { type AtNode, NodeCalls } from '../rights/node-calls.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { perform } from '../workload/perform.js';
import { chance, integerIn, pick, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { drawDistanceKnobs } from './distance-knobs.js';

const KEYSPACE = 'shop';
const SHARDS_MAX = 8;
/** After an event, the last leader must have moved within this time. */
const SETTLE_MS_MAX = 60_000;
/** Leaders are at rest if none has moved for this long. A leader needs about half of it to decide. */
const REST_MS = 8_000;
/** Longer than the window of samples from which a node takes a round trip. */
const NOISE_MS = 25_000;
const LOOK_EVERY_MS = 250;
const JITTER_MS = 8;
const BUSY_MS_MAX = 60;
const COLLECTION_MS = 200;

const events = ['restart', 'crash', 'noise', 'transfer', 'split', 'move'] as const;
const ignore = (): void => undefined;

export class DistanceRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #random: Random;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #calls: NodeCalls;
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #elections: { readonly atMs: number; readonly machine: Machine; readonly shard: number }[] = [];
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);
  #shards: number;

  constructor(seed: number, options: RunOptions) {
    this.#seed = seed;
    this.#knobs = drawDistanceKnobs(seed, options.fixed ?? {});
    this.#shards = Math.max(1, this.#knobs.shards);
    this.#random = stream(seed, 'distances');
    this.#cluster = new SimCluster(
      { seed, knobs: this.#knobs, print: options.print },
      {
        ...{ onUp: ignore, onLogged: ignore, onCut: ignore, onReadBack: ignore, onFailpoint: ignore },
        onRole: (machine, shard, role) =>
          role === 'leader' && this.#elections.push({ atMs: this.#nowMs, machine, shard }),
        onFailed: ({ name }, error) => this.#violate('nodes run', `${name}: ${textOf(error)}`),
      },
    );
    this.#script = new Script(this.#cluster, options);
    this.#calls = new NodeCalls({ cluster: this.#cluster, violate: this.#violate, random: stream(seed, 'calls') });
  }

  async run(): Promise<RunReport> {
    await this.#script.run(async () => {
      await this.#begin();
      await this.#settle('the start');
      const first = integerIn(this.#random, 0, events.length - 1);
      for (let at = 0; at < (this.#knobs.distanceEvents ?? 0); at += 1) {
        const event = events[(first + at) % events.length] ?? 'noise';
        this.#cluster.log.add('--', event);
        this.#faults.add(`distances: ${event}`);
        await this.#happen(event);
        await this.#settle(`the ${event}`);
      }
    });
    this.#calls.isStopped = true;
    this.#cluster.abandon();
    this.#counts.add('elections', this.#elections.length);
    return {
      ...this.#script.report(),
      ...{ seed: this.#seed, knobs: this.#knobs, endedByBug: 0, failpoints: [] },
      ...{ operations: this.#counts.count('writes'), acknowledged: this.#counts.count('acknowledged writes') },
      ...{ counts: this.#counts.entries(), faults: this.#faults.entries() },
    };
  }

  get #nowMs(): number {
    return this.#cluster.queue.nowMs;
  }

  async #begin(): Promise<void> {
    const { log, machines } = this.#cluster;
    log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    this.#cluster.start();
    await this.#script.repeat('start', async () => machines.every(({ node }) => node?.status().isReady) || undefined);
    const replicas = pick(this.#random, [3, machines.length]);
    await this.#ask('create', ({ node }) =>
      node.cluster.keyspaces.create(KEYSPACE, { shards: this.#shards, replicas }),
    );
    void this.#write();
  }

  async #write(): Promise<void> {
    for (let at = 0; ; at += 1) {
      await this.#calls.sleep(this.#knobs.thinkMs);
      const request = { kind: 'put', key: `k${at % 16}`, value: String(at) } as const;
      const name = at % 3 === 0 ? 'default' : KEYSPACE;
      const { value } = await this.#calls.call('put', ({ node }) => perform(node.keyspace(name), request));
      this.#counts.add('writes');
      if (value?.kind === 'written') this.#counts.add('acknowledged writes');
    }
  }

  async #happen(event: (typeof events)[number]): Promise<void> {
    const { machines, timing } = this.#cluster;
    const far = machines.filter((machine) => this.#isFar(machine));
    const near = machines.filter((machine) => !far.includes(machine));
    if (event === 'restart') for (const machine of machines) await this.#restart(machine);
    else if (event === 'crash') await this.#crash(pick(this.#random, near));
    else if (event === 'noise') await this.#makeNoise(pick(this.#random, near));
    else if (event === 'transfer') await this.#transfer(pick(this.#random, far.length > 0 ? far : near));
    else if (event === 'split') {
      this.#shards = Math.min(2 * this.#shards, SHARDS_MAX);
      await this.#ask('split', ({ node }) => node.cluster.keyspaces.alter(KEYSPACE, { shards: this.#shards }));
    } else if (far.length > 0) {
      timing.farHosts.delete(pick(this.#random, far).name);
      timing.farHosts.add(pick(this.#random, near).name);
    }
  }

  /** Where a majority is near, a node that stops has a near successor. */
  async #restart(machine: Machine): Promise<void> {
    const sinceMs = this.#nowMs;
    await this.#ask('stop', ({ node }) => node.close(), machine);
    const wrong = this.#elections.find((one) => one.atMs > sinceMs && this.#leadsFromAfar(one.machine, one.shard));
    if (wrong !== undefined && !this.#isFar(machine))
      this.#violate('near successors', `${machine.name} stopped, and ${wrong.machine.name} got shard ${wrong.shard}`);
    machine.kill();
    machine.start();
    await this.#script.repeat('restart', async () => machine.node?.status().isReady || undefined);
    await this.#script.sleep(integerIn(this.#random, 1_000, 5_000));
  }

  async #crash(machine: Machine): Promise<void> {
    machine.kill();
    await this.#script.sleep(integerIn(this.#random, 2_000, 20_000));
    machine.start();
  }

  /** All lines have jitter, while one node has long turns and collects garbage. */
  async #makeNoise({ pace, processor }: Machine): Promise<void> {
    const { machines, timing } = this.#cluster;
    const [sinceMs, { turnMsMax }] = [this.#nowMs, pace];
    const lines = machines.flatMap((from) => machines.map((to) => `${from.name} ${to.name}`));
    pace.turnMsMax = BUSY_MS_MAX;
    while (this.#nowMs < sinceMs + NOISE_MS) {
      for (const line of lines) timing.slow.set(line, this.#random.float() * JITTER_MS);
      const busyMs = chance(this.#random, 0.02) ? COLLECTION_MS : this.#random.float() * BUSY_MS_MAX;
      processor?.pause(busyMs);
      await this.#script.sleep(busyMs + 10);
    }
    timing.slow.clear();
    pace.turnMsMax = turnMsMax;
    await this.#script.sleep(REST_MS);
    const moved = this.#elections.find(({ atMs }) => atMs > sinceMs);
    if (moved)
      this.#violate('noise moves no leader', `${moved.machine.name} became the leader of shard ${moved.shard}`);
  }

  /** The operator's choice holds until the term ends. */
  async #transfer(machine: Machine): Promise<void> {
    await this.#ask('transfer', ({ node }) => node.cluster.transferLeader(machine.nodeId));
    await this.#script.sleep(2 * REST_MS);
    const lost = [SYSTEM_SHARD, DEFAULT_SHARD].find((shard) => this.#cluster.leaderOf(shard) !== machine);
    if (lost !== undefined) this.#violate('chosen leaders stay', `${machine.name} no longer leads shard ${lost}`);
    await this.#crash(machine);
  }

  async #settle(after: string): Promise<void> {
    const limitMs = this.#nowMs + SETTLE_MS_MAX;
    for (let restMs = this.#nowMs; this.#nowMs < restMs + REST_MS; await this.#script.sleep(LOOK_EVERY_MS)) {
      const problem = this.#problem();
      restMs = problem === undefined ? Math.max(restMs, this.#elections.at(-1)?.atMs ?? 0) : this.#nowMs;
      if (restMs > limitMs)
        this.#script.end('leaders settle', `a minute after ${after}, ${problem ?? 'leaders still move'}`);
    }
  }

  #problem(): string | undefined {
    const { machines } = this.#cluster;
    const replicas = machines.flatMap(({ shards }) => [...(shards?.all ?? [])]);
    const shards = [...new Set(replicas.flatMap(({ shard, machine }) => (machine?.isSealed ? [] : shard)))];
    if (!machines.every(({ node }) => node?.status().isReady)) return 'a node is not ready';
    if (shards.filter(isPlaced).length !== this.#shards) return 'a split is not done';
    for (const shard of shards) {
      const leader = this.#cluster.leaderOf(shard);
      if (leader === undefined) return `shard ${shard} has no leader`;
      if (this.#leadsFromAfar(leader, shard)) return `the far node ${leader.name} leads shard ${shard}`;
    }
    if (machines.length > 3) return undefined;
    const near = machines.filter((machine) => !this.#isFar(machine));
    const led = near.map((one) => shards.filter((id) => isPlaced(id) && this.#cluster.leaderOf(id) === one).length);
    return Math.max(...led) - Math.min(...led) > 1 ? `the near nodes lead ${led.join(', ')} shards` : undefined;
  }

  /** Whether most voters of the shard are on the other side of the long line. */
  #leadsFromAfar(leader: Machine, shard: number): boolean {
    const voters = leader.shards?.shard(shard)?.raw.confState().voters ?? [];
    const beyond = this.#cluster.machines.filter(
      (machine) => voters.includes(machine.nodeId) && this.#isFar(machine) !== this.#isFar(leader),
    );
    return 2 * beyond.length > voters.length;
  }

  #isFar({ name }: Machine): boolean {
    return this.#cluster.timing.farHosts.has(name);
  }

  async #ask(what: string, work: (at: AtNode) => Promise<unknown>, at?: Machine): Promise<void> {
    await this.#script.repeat(what, async () => (await this.#calls.call(what, work, at)).code === 'ok' || undefined);
  }
}
