/**
 * A run in which one keyspace splits under load, by command or by size, while faults wait for the steps of each split.
 * Then the faults end, and the cluster must settle. `last-split.ts` has the rest.
 */
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { KeyspaceChange } from '@kvorum/server/internal/placement/keyspace-changes.js';
import { isPlaced, type Placement } from '@kvorum/server/internal/registry/placement.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import { AllRecipes } from '../all-recipes.js';
import { MirrorProgram } from '../api-clients/mirror-program.js';
import { SplitShards } from '../checkers/split-shards.js';
import type { FaultyCluster } from '../faults/cluster-faults.js';
import { faultyClusterOf } from '../faults/faulty-cluster.js';
import { Moments } from '../faults/moments.js';
import { FaultSchedule } from '../faults/schedule.js';
import { InsideChecks } from '../inside-checks.js';
import { LateMessages } from '../keyspaces/late-messages.js';
import { ShardObserver } from '../keyspaces/shard-observer.js';
import { shardsOn, unequal, unplaced } from '../keyspaces/unplaced.js';
import type { Knobs } from '../knobs.js';
import type { LoggedEvent, Machine } from '../machine/machine.js';
import { MemberBook } from '../membership/member-book.js';
import { NodeEnds } from '../node-ends.js';
import { RESERVE_BYTES, WAIT_MS_MAX } from '../operator/operator-knobs.js';
import { Signals } from '../operator/signals.js';
import { NodeCalls } from '../rights/node-calls.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { type ClusterEvents, SimCluster } from '../sim-cluster.js';
import { chance, integerIn, pick, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { incidentOf, LastSplit, replicasFor } from './last-split.js';
import { aimFaults } from './split-faults.js';
import { drawSplitKnobs, KEYSPACE } from './split-knobs.js';
import { SplitLoad, VALUE_BYTES } from './split-load.js';
import { SplitSteps } from './split-steps.js';

const LOOK_EVERY_MS = 400;
const BY_SIZE_SHARE = 0.3;
/** The least that a node accepts. */
const SPLIT_AT_MIN = 1024;
/** The probability that a step of a split begins a call. Their writes make commits, which would begin ever more. */
const CALL_SHARE = { usual: 0.6, commit: 0.05 };
const ignore = (): void => undefined;

export class SplitRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #random: Random;
  readonly #cluster: SimCluster;
  readonly #faulty: FaultyCluster;
  readonly #script: Script;
  readonly #calls: NodeCalls;
  readonly #signals: Signals;
  readonly #ends: NodeEnds;
  readonly #late: LateMessages;
  readonly #steps: SplitSteps;
  readonly #load: SplitLoad;
  readonly #recipes: AllRecipes;
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #moments = new Moments();
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);
  readonly #checks = new InsideChecks(this.#violate);
  readonly #shards = new SplitShards(this.#violate, (change) => {
    if (this.#keyspace === undefined) this.#violate('dropped keyspaces', `${change.key} was written after the drop`);
    this.#load.changed(change);
  });
  readonly #observer: ShardObserver = new ShardObserver({
    ...{ counts: this.#counts, violate: this.#violate },
    onRegistry: (before, after) => this.#placementChanged(before, after),
    onApplied: (shard, state) => this.#shards.applied(shard, state),
    onSealed: (shard, state) => this.#shards.sealed(shard, state),
  });

  constructor(seed: number, options: RunOptions) {
    const knobs = drawSplitKnobs(seed, options.fixed ?? {});
    const cluster = new SimCluster({ seed, knobs, print: options.print }, this.#clusterEvents());
    const { queue, machines } = cluster;
    const common = { cluster, knobs, queue, counts: this.#counts, faults: this.#faults, violate: this.#violate };
    const depsOf = (name: string) => ({ ...common, random: stream(seed, name) });
    for (const machine of machines) machine.moreOptions = { diskReserveBytes: RESERVE_BYTES };
    this.#seed = seed;
    this.#knobs = knobs;
    this.#random = stream(seed, 'splits');
    this.#cluster = cluster;
    this.#script = new Script(cluster, { ...options, goesOnAfterBugs: false });
    this.#calls = new NodeCalls(depsOf('calls'));
    this.#signals = new Signals(this.#calls, queue, this.#script);
    const goesOnAfterBugs = options.goesOnAfterBugs === true;
    this.#ends = new NodeEnds(depsOf('ends'), { offMs: knobs.faultLastsMs, isManaged: true, goesOnAfterBugs });
    const book = new MemberBook(machines, confStateOf([1]), { nowMs: () => queue.nowMs, settleMs: 0 });
    const ofFaults = {
      ...depsOf('faults'),
      book,
      ends: this.#ends,
      moments: this.#moments,
      areNodesNeeded: () => true,
    };
    const leader = () => cluster.leaderOf(pick(ofFaults.random, [0, ...(this.#keyspace?.shards ?? [])]));
    this.#faulty = { ...faultyClusterOf(ofFaults, knobs), leader };
    this.#late = new LateMessages(this.#faulty);
    this.#steps = new SplitSteps(queue);
    this.#load = new SplitLoad({ ...depsOf('load'), calls: this.#calls, signals: this.#signals, shards: this.#shards });
    this.#recipes = new AllRecipes(common, KEYSPACE);
  }

  async run(): Promise<RunReport> {
    const [script, counts] = [this.#script, this.#counts];
    await script.runBeside(() => this.#runPhases(), this.#knobs.faultsMs + 5 * WAIT_MS_MAX, 'the run does not end');
    // All clocks are right.
    this.#recipes.check((fromMs, toMs) => toMs - fromMs, { counts, violate: this.#violate });
    this.#calls.isStopped = true;
    this.#cluster.abandon();
    counts.add('replicas moved', this.#observer.shards.promotions);
    return {
      ...{ ...script.report(), seed: this.#seed, knobs: this.#knobs, endedByBug: this.#ends.byBug, failpoints: [] },
      ...{ operations: this.#load.operations, acknowledged: this.#load.acknowledged },
      ...{ counts: counts.entries(), faults: this.#faults.entries() },
    };
  }

  get #keyspace() {
    return this.#observer.registry.placement.keyspaces.get(KEYSPACE);
  }

  async #runPhases(): Promise<void> {
    const [cluster, signals, random] = [this.#cluster, this.#signals, this.#random];
    const { targetShards } = this.#knobs;
    const incident = incidentOf(this.#seed);
    await this.#begin();
    const ofMirror = { cluster, counts: this.#counts, violate: this.#violate, keyspace: KEYSPACE };
    const mirror = this.#knobs.mirrors > 0 ? new MirrorProgram(ofMirror) : undefined;
    await this.#splitWithFaults(incident === undefined ? targetShards : targetShards / 2);
    const drainsInTime = async (isDone: () => boolean): Promise<boolean> =>
      (await signals.waitFor(() => (isDone() ? undefined : 'jobs are left'), WAIT_MS_MAX)) === undefined;
    await this.#recipes.drain({ cluster, until: drainsInTime });
    if (mirror) await mirror.check(drainsInTime);
    await this.#load.finish();
    if (incident === undefined) return this.#settle();
    const replicas = replicasFor(incident, cluster.machines.length);
    await signals.reach('calls end', () => this.#alter({ replicas, splitAt: 'off' }));
    await this.#settle();
    this.#faults.add(`split: ${incident}`);
    await new LastSplit({
      ...{ cluster, signals, random, script: this.#script, calls: this.#calls, observer: this.#observer },
      ...{ steps: this.#steps, settle: () => this.#settle() },
    }).run(
      incident,
      this.#shards.histories.contentAt(() => Number.POSITIVE_INFINITY),
    );
  }

  async #begin(): Promise<void> {
    const [cluster, signals, random] = [this.#cluster, this.#signals, this.#random];
    const { shards, targetShards } = this.#knobs;
    const options = {
      shards: Math.max(1, Math.min(shards, targetShards / 2)),
      replicas: pick(random, [1, 2, 3, 3, 3, 3, 3]),
    };
    cluster.log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    cluster.start();
    this.#lookEvery();
    await signals.reach('liveness', () => signals.whyNotReady(cluster.machines));
    await signals.reach('liveness', async () => {
      const { problem } = await this.#calls.call('create', ({ node }) =>
        node.cluster.keyspaces.create(KEYSPACE, options),
      );
      return this.#keyspace === undefined ? problem : undefined;
    });
    await this.#load.start();
    this.#recipes.start();
    this.#steps.listen(({ step }) => {
      if (chance(random, CALL_SHARE[/commit/i.test(step) ? 'commit' : 'usual'])) this.#load.call();
    });
  }

  /** The faults end early if the splits are done. */
  async #splitWithFaults(shards: number): Promise<void> {
    const [cluster, signals, random, late] = [this.#cluster, this.#signals, this.#random, this.#late];
    const { faults, faultsMs, keys, nodes, recipePrograms } = this.#knobs;
    // Half as many shards cannot hold the keys.
    const splitAt = Math.floor((1.6 * keys * VALUE_BYTES) / shards);
    // The tag of a queue alone can be larger.
    const isBySize = chance(random, BY_SIZE_SHARE) && splitAt >= SPLIT_AT_MIN && recipePrograms === 0;
    const changeReplicas = (): void => void this.#alter({ replicas: integerIn(random, 2, nodes) });
    const schedule = new FaultSchedule(this.#faulty, { isQuiet: () => false, holdsBack: () => false });
    const stopAiming = this.#steps.listen(
      faults.length > 0 ? aimFaults({ cluster: this.#faulty, late, changeReplicas }) : ignore,
    );
    if (faults.length > 0) {
      for (const source of [schedule, late]) source.start();
      if (chance(random, 0.3)) changeReplicas();
    }
    const unsplit = (): string | undefined => {
      const rows = [...this.#observer.registry.placement.shards.values()];
      const isDone =
        rows.length > (isBySize ? shards / 2 : shards - 1) && rows.every(({ split }) => split === undefined);
      return isDone ? undefined : `the splits do not end: ${JSON.stringify(rows)}`;
    };
    await signals.reach('calls end', () => this.#alter(isBySize ? { splitAt } : { shards }));
    await signals.waitFor(unsplit, faultsMs);
    cluster.log.add('--', 'heal');
    stopAiming();
    for (const source of [schedule, this.#moments]) source.stop();
    late.heal();
    cluster.heal();
    await signals.reach('the cluster settles', unsplit);
  }

  /** Resolves with the problem, if any. */
  async #alter(change: KeyspaceChange): Promise<string | undefined> {
    const what = `alter ${JSON.stringify(change)}`;
    return (await this.#calls.call(what, ({ node }) => node.cluster.keyspaces.alter(KEYSPACE, change))).problem;
  }

  async #settle(): Promise<void> {
    const [{ machines }, observer] = [this.#cluster, this.#observer];
    await this.#signals.reach('the cluster settles', async () => {
      const why = await this.#signals.whyNotReady(unplaced(observer.registry, machines) === undefined ? machines : []);
      return unplaced(observer.registry, machines) ?? unequal(observer.registry, machines) ?? why;
    });
    for (const { name, shards } of machines)
      for (const { shard, machine } of shards?.all ?? []) if (machine) this.#shards.checkContent(name, shard, machine);
  }

  #placementChanged(before: Placement, after: Placement): void {
    const { histories } = this.#shards;
    for (const { id, slots, split, splitObstacle, recovery } of after.shards.values()) {
      const old = before.shards.get(id);
      if (histories.keyspaceId === 0) this.#shards.created(id, slots);
      if (old?.split !== undefined && split === undefined) this.#counts.add('splits cancelled');
      if (splitObstacle && !old?.splitObstacle) this.#counts.add(`splits that waited: ${splitObstacle.reason}`);
      if (recovery && !old) this.#counts.add(`shards recovered from: ${recovery.source}`);
    }
    histories.keyspaceId ||= this.#keyspace?.id ?? 0;
  }

  #logged(machine: Machine, logged: LoggedEvent): void {
    const { event, shard, text } = logged;
    this.#moments.happened(machine, logged);
    this.#ends.logged(machine, logged);
    const left =
      event === logEvents.splitCancelled && shardsOn(machine).find((id) => this.#steps.parentOf(machine, id) === shard);
    if (typeof left === 'number')
      this.#violate('the cluster settles', `${machine.name} has cancelled its copy, but keeps shard ${left}`);
    this.#steps.logged(machine, logged);
    if (event === logEvents.replicaCorrupt) this.#violate('equal replicas', `${machine.name}: ${text}`);
    if (event === logEvents.splitCancelled) this.#counts.add('split copies deleted');
    if (event === logEvents.splitStarted && machine.shards?.shard(shard)?.machine?.isSealed === true)
      this.#counts.add('split copies begun after the seal');
  }

  #added(machine: Machine, replica: Replica): void {
    const { shard, machine: state } = replica;
    this.#observer.added(machine, replica);
    if (!isPlaced(shard) || state === undefined) return;
    this.#steps.added(machine, replica);
    const { parent, founders } = this.#observer.registry.placement.shards.get(shard) ?? {};
    const isFirst =
      parent !== undefined && founders?.includes(machine.nodeId) && machine.replicaStarts.get(shard) === 1;
    if (this.#steps.parentOf(machine, shard) !== undefined) this.#shards.founded(machine.name, shard, state);
    else if (isFirst === true && state.appliedIndex > 1) this.#counts.add('split founders that took a snapshot');
    this.#shards.checkContent(machine.name, shard, state);
  }

  #lookEvery(): void {
    for (const machine of this.#cluster.machines) {
      this.#checks.look(machine);
      machine.noteFormed();
    }
    this.#observer.look();
    this.#cluster.queue.after(LOOK_EVERY_MS, () => this.#lookEvery());
  }

  #clusterEvents(): ClusterEvents {
    return {
      ...{ onReadBack: ignore, onCut: ignore },
      onLogged: (machine, logged) => this.#logged(machine, logged),
      onUp: (machine) => this.#late.attach(machine),
      onFailed: (machine, error) => this.#ends.ended(machine, error),
      onFailpoint: (machine, name) => this.#steps.hit(machine, name),
      onRole: (machine, shard, role, term) => role === 'leader' && this.#checks.leads(machine, shard, term),
      onReplica: (machine, replica, isAdded) => {
        if (isAdded) this.#added(machine, replica);
        else for (const part of [this.#observer, this.#steps]) part.removed(machine, replica);
        this.#late.replicaChanged(machine, replica.shard);
      },
    };
  }
}
