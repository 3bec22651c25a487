/**
 * A run in which bursts of writes overload the gates of the nodes, beside programs that hold locks. A gate refuses
 * nothing soon after an election, so the faults begin only when calls have waited, and were refused and dropped.
 */
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import { AllRecipes, DRAIN_MS_MAX } from '../all-recipes.js';
import { newClient } from '../api-clients/client-host.js';
import { type BurstNotes, checkBursts, type StoredKeys } from '../checkers/bursts.js';
import { faultyClusterOf } from '../faults/faulty-cluster.js';
import { Moments } from '../faults/moments.js';
import { FaultSchedule } from '../faults/schedule.js';
import type { Knobs } from '../knobs.js';
import { MemberBook } from '../membership/member-book.js';
import { NodeEnds } from '../node-ends.js';
import { NodeCalls } from '../rights/node-calls.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { SimCluster } from '../sim-cluster.js';
import { stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { BURST_PREFIX, BurstCaller } from './burst-caller.js';
import { drawBurstKnobs } from './burst-knobs.js';

const LOOK_EVERY_MS = 500;
const WAIT_MS_MAX = 60_000;
/** After each such time without an overload, further callers begin. */
const ROUND_MS = 30_000;
const ROUNDS_MAX = 4;
/** The gate's time of grace after the first elections. Bursts in it would only make the run longer. */
const CALM_MS = 5_000;
const ignore = (): void => undefined;

/** Counts of the run, and the metrics that they come from. Each must rise above 0. */
const gateMetrics = {
  'calls seen waiting': 'kvorum_waiting_calls',
  'calls refused': 'kvorum_refused_calls_total',
  'calls dropped': 'kvorum_dropped_calls_total',
};

export class BurstRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #keyspace: string;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #ends: NodeEnds;
  readonly #recipes: AllRecipes;
  readonly #notes: BurstNotes = { outcomes: new Map(), messages: [] };
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  /** What the counters of each process have added to the counts. */
  readonly #counted = new WeakMap<Server, Tally>();
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);

  constructor(seed: number, options: RunOptions) {
    const knobs = drawBurstKnobs(seed, options.fixed ?? {});
    const cluster = new SimCluster(
      { seed, knobs, print: options.print },
      {
        ...{ onLogged: ignore, onUp: ignore, onRole: ignore, onCut: ignore, onReadBack: ignore, onFailpoint: ignore },
        onFailed: (machine, error) => this.#ends.ended(machine, error),
      },
    );
    this.#seed = seed;
    this.#knobs = knobs;
    this.#keyspace = knobs.shards === 0 ? 'default' : 'busy';
    this.#cluster = cluster;
    this.#script = new Script(cluster, options);
    this.#ends = new NodeEnds(
      { queue: cluster.queue, counts: this.#counts, violate: this.#violate, random: stream(seed, 'ends') },
      { offMs: knobs.faultLastsMs, isManaged: true, goesOnAfterBugs: options.goesOnAfterBugs === true },
    );
    this.#recipes = new AllRecipes({ cluster, knobs }, knobs.shards === 0 ? undefined : this.#keyspace);
  }

  async run(): Promise<RunReport> {
    const [cluster, counts, violate] = [this.#cluster, this.#counts, this.#violate];
    await this.#script.run(async () => {
      await this.#begin();
      await this.#overload();
      if (!(await this.#script.until(() => ![...this.#notes.outcomes.values()].includes('open'), WAIT_MS_MAX)))
        this.#script.end('calls end', 'a write has neither succeeded nor failed');
      await this.#recipes.drain({ cluster, until: (isDone) => this.#script.until(isDone, 2 * DRAIN_MS_MAX) });
      counts.add('order of batches checked', checkBursts(this.#notes, await this.#listKeys(), violate));
    });
    // All clocks are right.
    this.#recipes.check((fromMs, toMs) => toMs - fromMs, { counts, violate });
    cluster.abandon();
    const outcomes = [...this.#notes.outcomes.values()];
    counts.add('writes of bursts refused', outcomes.filter((outcome) => outcome === 'refused').length);
    return {
      ...this.#script.report(),
      ...{ seed: this.#seed, knobs: this.#knobs, endedByBug: this.#ends.byBug, failpoints: [] },
      ...{ operations: outcomes.length, acknowledged: outcomes.filter((one) => typeof one === 'number').length },
      ...{ counts: counts.entries(), faults: this.#faults.entries() },
    };
  }

  async #begin(): Promise<void> {
    const cluster = this.#cluster;
    const { shards } = this.#knobs;
    const calls = new NodeCalls({ cluster, violate: this.#violate, random: stream(this.#seed, 'calls') });
    cluster.log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    cluster.start();
    await this.#script.repeat(
      'start',
      async () => cluster.machines.every(({ node }) => node?.status().isReady) || undefined,
    );
    const create = () =>
      calls.call('create', ({ node }) => node.cluster.keyspaces.create(this.#keyspace, { shards, replicas: 3 }));
    if (shards > 0) await this.#script.repeat('create', async () => (await create()).value);
    await this.#script.sleep(CALM_MS);
    cluster.noteFormed();
  }

  async #overload(): Promise<void> {
    const [cluster, knobs] = [this.#cluster, this.#knobs];
    const ofCallers = { cluster, keyspace: this.#keyspace, notes: this.#notes, violate: this.#violate };
    const callers: BurstCaller[] = [];
    const addCallers = (): void => {
      for (let left = knobs.burstCallers ?? 0; left > 0; left -= 1) {
        const caller = new BurstCaller({ ...ofCallers, thinkMs: knobs.thinkMs }, callers.length);
        callers.push(caller);
        caller.start();
      }
    };
    addCallers();
    this.#recipes.start();
    this.#lookEvery();
    const missing = () => Object.keys(gateMetrics).filter((name) => this.#counts.count(name) === 0);
    // With the fastest gates and the slowest callers, the first callers are not enough for an overload.
    for (let round = 1; !(await this.#script.until(() => missing().length === 0, ROUND_MS)); round += 1) {
      if (round === ROUNDS_MAX) this.#script.end('enough happens', `no ${missing().join(', no ')}`);
      addCallers();
    }
    const moments = new Moments();
    const book = new MemberBook(cluster.machines, confStateOf([1]), { nowMs: () => cluster.queue.nowMs, settleMs: 0 });
    const parts = { cluster, book, moments, ends: this.#ends, faults: this.#faults, areNodesNeeded: () => true };
    const faulty = faultyClusterOf({ ...parts, random: stream(this.#seed, 'faults') }, knobs);
    const schedule = new FaultSchedule(faulty, { isQuiet: () => false, holdsBack: () => false });
    schedule.start();
    await this.#script.sleep(knobs.faultsMs);
    for (const caller of callers) caller.isStopped = true;
    schedule.stop();
    moments.stop();
    cluster.heal();
  }

  #listKeys(): Promise<StoredKeys> {
    const nodes = this.#cluster.machines.map(({ name }) => name);
    const client = newClient(this.#cluster.addClientHost('reader'), nodes);
    const list = async (): Promise<StoredKeys> => {
      const stored = new Map<string, { modRevision: number; version: number }>();
      for await (const row of client.keyspace(this.#keyspace).list({ prefix: BURST_PREFIX }))
        stored.set(row.keyText(), row);
      return stored;
    };
    return this.#script.repeat('list', () => list().catch(() => undefined));
  }

  #lookEvery(): void {
    for (const { node, processor } of this.#cluster.machines)
      if (node !== undefined) processor?.input(() => void this.#countCalls(node));
    this.#cluster.queue.after(LOOK_EVERY_MS, () => this.#lookEvery());
  }

  async #countCalls(node: Server): Promise<void> {
    const text = await node.metricsText();
    const counted = this.#counted.getOrInsertComputed(node, () => new Tally());
    for (const [name, metric] of Object.entries(gateMetrics)) {
      const more = Number(new RegExp(`^${metric} (\\d+)`, 'm').exec(text)?.[1] ?? 0) - counted.count(name);
      this.#counts.add(name, more);
      if (metric.endsWith('_total')) counted.add(name, more);
    }
  }
}
