/**
 * A run whose only faults are the actions of an operator. No acknowledged write may be lost, no shard may lose its
 * majority, and the cluster must settle.
 */
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { NodeFailedError } from '@kvorum/server/internal/node/errors.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { IncidentDeps } from '../incidents/incident.js';
import { runIncidents } from '../incidents/incidents.js';
import { tagIn } from '../keyspaces/one-slot.js';
import { unplaced } from '../keyspaces/unplaced.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { type AtNode, NodeCalls } from '../rights/node-calls.js';
import { runFillings } from '../room/fillings.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { type ClusterEvents, SimCluster } from '../sim-cluster.js';
import { finiteOptions } from '../troubles/finite-nodes.js';
import { Rest } from '../troubles/rest.js';
import { movesReplicas } from '../troubles/trouble-knobs.js';
import { runTroubles } from '../troubles/troubles.js';
import { codeOf, textOf } from '../words.js';
import { spread, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { Operator } from './operator.js';
import { OperatorChecks } from './operator-checks.js';
import { drawLayout, drawOperatorKnobs, type Layout, RESERVE_BYTES, WAIT_MS_MAX } from './operator-knobs.js';
import { Signals, warningsOf } from './signals.js';
import { Writes } from './writes.js';

const LOOK_EVERY_MS = 200;
const RESTART_MS = 1_000;
const ignore = (): void => undefined;

export class OperatorRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #layout: Layout;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #calls: NodeCalls;
  readonly #signals: Signals;
  readonly #writes: Writes;
  readonly #operator: Operator;
  readonly #checks: OperatorChecks;
  readonly #rest: Rest;
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #powerCuts = new Map<Machine, Failpoint>();
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);
  #splitFreedMs = Number.NEGATIVE_INFINITY;

  constructor(seed: number, options: RunOptions) {
    const knobs = drawOperatorKnobs(seed, options.fixed ?? {});
    const cluster = new SimCluster({ seed, knobs, print: options.print }, this.#clusterEvents());
    const violate = this.#violate;
    const layout = drawLayout(seed, knobs);
    const sizes = stream(seed, 'sizes of nodes');
    for (const machine of cluster.machines) {
      const limits = knobs.troubles ? finiteOptions(sizes, knobs, machine) : { diskReserveBytes: RESERVE_BYTES };
      machine.moreOptions = { voters: layout.voters, ...limits };
    }
    this.#seed = seed;
    this.#knobs = knobs;
    this.#layout = layout;
    this.#cluster = cluster;
    this.#script = new Script(cluster, options);
    this.#calls = new NodeCalls({ cluster, violate, random: stream(seed, 'calls') });
    this.#signals = new Signals(this.#calls, cluster.queue, this.#script);
    this.#writes = new Writes(this.#calls);
    this.#checks = new OperatorChecks(cluster, this.#counts, violate);
    this.#rest = new Rest(cluster);
    this.#operator = new Operator({
      ...{ cluster, knobs, layout, calls: this.#calls, signals: this.#signals, faults: this.#faults },
      ...{ random: stream(seed, 'operator'), checkServing: () => this.#checkServing() },
    });
  }

  async run(): Promise<RunReport> {
    const script = this.#script;
    const { operatorActions, fillings = 0, incidents = 0, troubles = 0 } = this.#knobs;
    const limitMs = (operatorActions + 4 * fillings + 6 * (incidents + troubles) + 4) * WAIT_MS_MAX;
    await script.runBeside(() => this.#steps(), limitMs, 'the signals allow too few actions');
    this.#calls.isStopped = true;
    this.#cluster.abandon();
    return {
      ...{ ...script.report(), seed: this.#seed, knobs: this.#knobs, endedByBug: 0, failpoints: [] },
      ...{ operations: this.#writes.sent, acknowledged: this.#writes.acknowledged.length },
      ...{ counts: this.#counts.entries(), faults: this.#faults.entries() },
    };
  }

  async #steps(): Promise<void> {
    const writes = this.#writes;
    await this.#begin();
    void writes.keepWriting(stream(this.#seed, 'writes'), this.#knobs.thinkMs);
    await this.#fill();
    await runIncidents(this.#incidentDeps('incidents'));
    await runTroubles(this.#incidentDeps('troubles'), this.#rest);
    await Promise.all([this.#operator.actUntil(this.#knobs.operatorActions), this.#split()]);
    await this.#settle();
    const onLost = (message: string): void => this.#violate('acknowledged writes', message);
    for (const place of writes.places) await this.#signals.reach('shards serve', () => writes.check(place, onLost));
  }

  async #begin(): Promise<void> {
    const { members } = this.#operator;
    const { places } = this.#writes;
    this.#cluster.log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs, layout: this.#layout }));
    for (const machine of members) machine.start();
    this.#lookEvery();
    await this.#signals.reach('nodes become ready', () => this.#signals.whyNotReady(members));
    places.push({ keyspace: 'default', prefix: 'k' });
    for (const { name, ...options } of this.#layout.keyspaces) {
      await this.#repeat('liveness', `create ${name}`, async ({ node: { cluster } }) => {
        const known = (await cluster.keyspaces.list()).find((keyspace) => keyspace.name === name);
        const { shards } = known ?? (await cluster.keyspaces.create(name, options));
        places.push(
          ...shards.map(({ firstSlot, endSlot }) => ({ keyspace: name, prefix: tagIn([firstSlot, endSlot]) })),
        );
      });
    }
    const enabling = { passwordHash: 'none', trustNetwork: true };
    if (this.#layout.hasRights) await this.#repeat('liveness', 'enable', ({ rights }) => rights.enable(enabling));
  }

  #fill(): Promise<void> {
    const [cluster, script, calls, signals] = [this.#cluster, this.#script, this.#calls, this.#signals];
    const deps = { cluster, script, calls, signals, counts: this.#counts, faults: this.#faults };
    const chances = { random: stream(this.#seed, 'fillings'), policyRandom: stream(this.#seed, 'policies of caches') };
    const splitFreedMs = (): number => this.#splitFreedMs;
    return runFillings({ ...deps, ...chances, splitFreedMs }, this.#knobs, () => this.#settle());
  }

  #incidentDeps(name: string): IncidentDeps {
    const deps = {
      ...{ cluster: this.#cluster, knobs: this.#knobs, script: this.#script, calls: this.#calls },
      ...{ signals: this.#signals, writes: this.#writes, operator: this.#operator, checks: this.#checks },
      ...{ random: stream(this.#seed, name), counts: this.#counts, faults: this.#faults },
    };
    return { ...deps, powerCuts: this.#powerCuts, settle: (missing) => this.#settle(missing) };
  }

  async #settle(missing?: () => Promise<string | undefined>): Promise<void> {
    await this.#signals.reach('the cluster settles', async () => {
      const why = await this.#unsettled();
      return (await missing?.()) ?? why;
    });
    this.#checks.resume();
  }

  /** Doubles the shards now and then, whatever the operator does. */
  async #split(): Promise<void> {
    const random = stream(this.#seed, 'splits');
    for (let shards = 2 * this.#knobs.shards; shards > 0 && shards <= this.#knobs.targetShards; shards *= 2) {
      await new Promise<void>((resolve) => this.#cluster.queue.after(spread(random, 100, 10_000), resolve));
      await this.#repeat('liveness', 'split', ({ node }) => node.cluster.keyspaces.alter('orders', { shards }));
    }
  }

  async #checkServing(): Promise<void> {
    const writes = this.#writes;
    await Promise.all([
      ...writes.places.map((place) => this.#signals.reach('shards serve', () => writes.write(place))),
      this.#repeat('shards serve', 'read the system shard', ({ rights }) => rights.read()),
    ]);
  }

  /** In the end, the cluster survives as many failures as its voters and replicas allow. */
  async #unsettled(): Promise<string | undefined> {
    const { members } = this.#operator;
    // After a rollback, a node that is starting may have joined under an id that its machine does not show yet.
    if (!this.#checks.isPaused || members.every(({ isUp }) => isUp)) await this.#operator.removeLostNodes();
    const why = unplaced(this.#checks.registry, members) ?? (await this.#signals.whyNotReady(members));
    if (why !== undefined) return why;
    const health = await this.#signals.health();
    const { keyspaces, voters } = this.#layout;
    const { placement } = this.#checks.registry;
    const replicas = keyspaces.map(({ name, replicas: first }) => placement.keyspaces.get(name)?.replicas ?? first);
    const fewest = Math.min(...replicas, voters === 'auto' ? members.length : voters);
    const due = Math.floor((fewest - 1) / 2);
    if (health === undefined) return 'health gives no answer';
    // A node that has taken replicas beyond 80 % keeps them, and has no room to split one.
    const accepted = movesReplicas(this.#knobs.trouble) ? ['MEMORY_ALMOST_FULL', 'SPLIT_BLOCKED'] : [];
    const warnings = warningsOf({ problems: health.problems.filter(({ code }) => !accepted.includes(code)) }, members);
    if (warnings.length === 0 && health.toleratedFailures === due) return undefined;
    return `health should be ok and tolerate ${due} failures: ${health.summary} ${warnings.join('; ')}`;
  }

  #repeat(checker: string, name: string, work: (at: AtNode) => Promise<unknown>): Promise<void> {
    return this.#signals.reach(checker, async () => (await this.#calls.call(name, work)).problem);
  }

  #lookEvery(): void {
    const { machines, queue } = this.#cluster;
    for (const machine of machines) machine.noteFormed();
    this.#checks.look();
    queue.after(LOOK_EVERY_MS, () => this.#lookEvery());
  }

  #startLater(machine: Machine): void {
    this.#cluster.queue.after(RESTART_MS, () => this.#operator.members.includes(machine) && machine.start());
  }

  #clusterEvents(): ClusterEvents {
    return {
      ...{ onUp: ignore, onReadBack: ignore, onCut: ignore },
      onLogged: (_machine, logged) => {
        if (logged.event === logEvents.splitCancelled) this.#splitFreedMs = this.#cluster.queue.nowMs;
        this.#rest.logged(logged);
      },
      onFailpoint: (machine, name) => {
        if (this.#powerCuts.get(machine) !== name) return;
        this.#powerCuts.delete(machine);
        this.#faults.add('power cut in a repair');
        machine.cutPower();
        this.#startLater(machine);
      },
      // A node that was replaced while it was away ends, and joins as a new one when it is started again.
      onFailed: (machine, error) => {
        const kind = error instanceof NodeFailedError ? error.kind : codeOf(error);
        const isExpected = kind === 'removed' || (kind === 'corrupt' && this.#checks.isPaused);
        if (!isExpected) this.#violate('nodes run', `${machine.name} ended: ${kind}: ${textOf(error)}`);
        this.#startLater(machine);
      },
      onRole: (machine, shard, role, term) => {
        if (role === 'leader') this.#checks.leads(machine, shard, term);
      },
      onReplica: (machine, replica, isAdded) => {
        if (!isAdded && replica.machine?.children !== undefined) this.#splitFreedMs = this.#cluster.queue.nowMs;
        this.#checks.onReplica(machine, replica, isAdded);
      },
    };
  }
}
