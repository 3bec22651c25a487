/**
 * A run with keyspaces. While clients use them and faults happen, operators create, alter and drop them, and nodes come
 * and go. Then all faults end: every replica must reach its place, and nothing may be left over.
 *
 * Longer than 400 lines because each phase uses the state of the phase before.
 */
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { AllRecipes, DRAIN_MS_MAX } from '../all-recipes.js';
import { newClient } from '../api-clients/client-host.js';
import { FailpointCuts } from '../faults/failpoint-cuts.js';
import { keyspaceFailpoints, leaveFailpoints } from '../faults/failpoint-deal.js';
import { faultyClusterOf } from '../faults/faulty-cluster.js';
import { Moments, NODE_UP } from '../faults/moments.js';
import { FaultSchedule } from '../faults/schedule.js';
import { InsideChecks } from '../inside-checks.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { MemberBook } from '../membership/member-book.js';
import { Operators } from '../membership/operators.js';
import { NodeEnds } from '../node-ends.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { type ClusterEvents, SimCluster } from '../sim-cluster.js';
import { perform } from '../workload/perform.js';
import { chance, pick, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { KeyspaceFaults } from './keyspace-faults.js';
import { drawKeyspaceKnobs, mustLeave, RECIPES_KEYSPACE } from './keyspace-knobs.js';
import { KeyspaceName } from './keyspace-name.js';
import { KeyspaceOperators } from './keyspace-operators.js';
import { LateMessages } from './late-messages.js';
import type { ShardLoad } from './shard-load.js';
import { ShardObserver } from './shard-observer.js';
import { unequal, unplaced } from './unplaced.js';

const LOOK_EVERY_MS = 200;
/** Operators repeat what they ask for at this interval. */
const ASK_EVERY_MS = 1_000;
/** Time for the cluster to reach a state, without faults. */
const WAIT_MS_MAX = 90_000;
/** Requests without faults, for whatever the run still lacks. */
const EXTRA_ROUNDS_MAX = 30;
/** Nodes leave and change their votes this much more rarely than keyspaces change. */
const MEMBERS_SLOWER = 2;
/** A run in which a node must leave has more nodes than this. */
const SPARING_VOTERS = 3;
/** Time in which each client makes a few calls. */
const CALLING_MS = 3_000;
const MINUTE_MS = 60_000;

/** A run in which one of these is lower proves too little. */
const minimums = { 'replicas deleted': 2, 'replicas that returned': 1, 'names reused': 1, 'calls forwarded': 5 };
const ACKNOWLEDGED_MIN = 40;

export class KeyspaceRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #mustLeave: boolean;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #moments = new Moments();
  readonly #checks: InsideChecks;
  readonly #observer: ShardObserver;
  readonly #book: MemberBook;
  readonly #ends: NodeEnds;
  readonly #names: readonly KeyspaceName[];
  readonly #recipes: AllRecipes;
  readonly #operators: KeyspaceOperators;
  readonly #members: Operators;
  readonly #schedule: FaultSchedule;
  readonly #failpoints: FailpointCuts;
  readonly #ownFaults: KeyspaceFaults;
  readonly #late: LateMessages;
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);

  constructor(seed: number, options: RunOptions) {
    const { fixed = {}, print, goesOnAfterBugs = false } = options;
    const knobs = drawKeyspaceKnobs(seed, fixed);
    const cluster = new SimCluster({ seed, knobs, print }, this.#clusterEvents());
    const { queue, machines } = cluster;
    const [faults, counts, moments, violate] = [this.#faults, this.#counts, this.#moments, this.#violate];
    this.#seed = seed;
    this.#knobs = knobs;
    this.#mustLeave = mustLeave(seed, fixed);
    this.#cluster = cluster;
    this.#script = new Script(cluster, options);
    this.#checks = new InsideChecks(violate);
    const host = cluster.addClientHost('app');
    const client = newClient(
      host,
      machines.map(({ name }) => name),
    );
    const revisionOf = (shard: number): number => this.#observer.shards.newest(shard)?.revision ?? 0;
    const ofLoads = { seed, knobs, cluster, counts, host, client, violate, revisionOf };
    const names = Array.from({ length: knobs.keyspaces }, (_, i) => new KeyspaceName(`ks${i + 1}`, ofLoads));
    this.#names = names;
    this.#recipes = new AllRecipes({ cluster, knobs }, RECIPES_KEYSPACE);
    const observer = new ShardObserver({
      ...{ counts, violate },
      onRegistry: (before, after) => {
        for (const one of names) one.follow(after);
        this.#late.placementChanged(before, after);
      },
      onSealed: (shard, state) => {
        const load = this.#shardLoads().find(({ id }) => id === shard);
        if (load === undefined) return;
        load.droppedMs = Math.min(load.droppedMs, queue.nowMs);
        load.keepContent(state);
      },
    });
    this.#observer = observer;
    const randomOf = (name: string) => ({ random: stream(seed, name) });
    const ofEnds = { offMs: knobs.faultLastsMs, isManaged: true, goesOnAfterBugs };
    const ends = new NodeEnds({ queue, counts, violate, ...randomOf('ends') }, ofEnds);
    const book = new MemberBook(machines, confStateOf([1]), {
      nowMs: () => queue.nowMs,
      settleMs: knobs.requestTimeoutMs,
    });
    this.#ends = ends;
    this.#book = book;
    const ofAll = { knobs, cluster, book, ends, moments, faults, counts, violate, areNodesNeeded: () => false };
    const faulty = (name: string) => {
      const all = faultyClusterOf({ ...ofAll, ...randomOf(name) }, knobs);
      return {
        ...all,
        leader: () => cluster.leaderOf(pick(all.random, [0, ...observer.registry.placement.shards.keys()])),
      };
    };
    this.#schedule = new FaultSchedule(faulty('faults'), { isQuiet: () => false, holdsBack: () => false });
    this.#failpoints = new FailpointCuts(faulty('failpoints'));
    this.#ownFaults = new KeyspaceFaults(faulty('faults of keyspaces'), observer);
    this.#late = new LateMessages(faulty('late messages'));
    this.#operators = new KeyspaceOperators({ ...ofAll, observer, names, ...randomOf('operators') });
    // A single voter of the system shard might be the node that loses its disk.
    const membershipEveryMs = knobs.sureFaults.includes('wipe') ? 0 : MEMBERS_SLOWER * knobs.membershipEveryMs;
    const ofMembers = {
      ...ofAll,
      ...randomOf('membership'),
      startLater: (machine: Machine) => ends.startLater(machine),
    };
    this.#members = new Operators(ofMembers, { ...knobs, membershipEveryMs });
  }

  async run(): Promise<RunReport> {
    await this.#script.run(async () => {
      await this.#begin();
      await this.#runFaults();
      await this.#settle();
      if (this.#mustLeave) await this.#letNodeLeave();
      await this.#addWhatIsMissing();
      if (this.#knobs.recipePrograms > 0) await this.#drainRecipes();
      if (this.#knobs.idleMinutes > 0) await this.#pauseForMinutes();
      await this.#finish();
    });
    for (const name of this.#names) name.check(this.#violate);
    // All clocks are right.
    if (this.#knobs.recipePrograms > 0)
      this.#recipes.check((fromMs, toMs) => toMs - fromMs, { counts: this.#counts, violate: this.#violate });
    this.#cluster.abandon();
    return this.#report();
  }

  /** In larger clusters, the last node may join later. */
  async #begin(): Promise<void> {
    const { machines, log, queue } = this.#cluster;
    const random = stream(this.#seed, 'first nodes');
    log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    const first = machines.slice(0, machines.length > 3 && chance(random, 0.5) ? -1 : undefined);
    for (const machine of first) machine.start();
    this.#lookEvery();
    const isReady = ({ node }: Machine): boolean => node?.status().isReady === true;
    await this.#reach('liveness', () => (first.every(isReady) ? undefined : 'the cluster does not start'));
    this.#failpoints.start();
    await this.#reach(
      'liveness',
      () => this.#missingKeyspace(),
      () => this.#operators.createMissing(),
    );
    for (const name of this.#names) name.startWriters();
    this.#recipes.start();
    for (const late of machines.slice(first.length))
      queue.after(random.float() * this.#knobs.faultsMs, () => late.start());
  }

  async #runFaults(): Promise<void> {
    const sources = [this.#schedule, this.#operators, this.#members];
    for (const source of [...sources, this.#ownFaults, this.#late]) source.start();
    await this.#script.sleep(this.#knobs.faultsMs);
    this.#cluster.log.add('--', 'heal');
    for (const source of sources) source.stop();
    this.#moments.forget();
    this.#cluster.heal();
  }

  /** Until every keyspace exists and is in its place. */
  async #settle(): Promise<void> {
    const operators = this.#operators;
    const observer = this.#observer;
    const isLost = (): boolean => observer.registry.nodes.has(this.#ownFaults.lostNode ?? 0);
    const missing = (): string | undefined =>
      this.#missingKeyspace() ??
      unplaced(observer.registry, this.#cluster.machines) ??
      (operators.isBusy ? 'an operator has no answer' : undefined);
    await this.#reach('placement settles', missing, () => {
      if (operators.isBusy) return;
      operators.allowAll();
      operators.createMissing();
      const spoiled = observer.registry.placement.shards.get(this.#ownFaults.spoiledShard ?? 0);
      if (spoiled !== undefined) operators.drop(spoiled.keyspace);
      if (isLost()) operators.remove(this.#ownFaults.lostNode ?? 0);
    });
  }

  /** A node can leave only if no keyspace needs all nodes, nor do the voters of the cluster. */
  async #letNodeLeave(): Promise<void> {
    const random = stream(this.#seed, 'leaving node');
    const operators = this.#operators;
    const { machines } = this.#cluster;
    const missing = (): string | undefined => {
      if (this.#faults.count('operator: leave') === 0) return 'no node has left';
      const [point] = this.#uncut(leaveFailpoints);
      return point && `no power cut at ${point}`;
    };
    for (let round = 0, why = missing(); why !== undefined; round += 1, why = missing()) {
      if (round === EXTRA_ROUNDS_MAX) this.#script.end('enough happens', why);
      const { placement, cluster } = this.#observer.registry;
      const tooWide = [...placement.keyspaces.values()].filter(({ replicas }) => replicas >= machines.length);
      for (const { name } of tooWide) operators.alter(name, machines.length - 1);
      if (cluster !== undefined && cluster.wantedVoters >= machines.length) operators.wantVoters(SPARING_VOTERS);
      else if (tooWide.length === 0) operators.leave(pick(random, machines).nodeId);
      await this.#script.sleep(ASK_EVERY_MS);
      await this.#settle();
    }
  }

  /** A keyspace shrinks and grows, or is dropped, until enough has happened and each failpoint was reached. */
  async #addWhatIsMissing(): Promise<void> {
    const operators = this.#operators;
    const [{ name } = { name: '' }] = this.#names;
    // The others need a replica that has fallen behind, and the usual runs are sure to reach them.
    const due = keyspaceFailpoints.filter((point) => point.startsWith('replica'));
    for (let round = 0; round < EXTRA_ROUNDS_MAX; round += 1) {
      if (this.#missedMinimums().length === 0 && this.#uncut(due).length === 0) break;
      const { replicas = 0 } = this.#observer.registry.placement.keyspaces.get(name) ?? {};
      if (this.#counts.count('names reused') === 0) operators.drop(name);
      else operators.alter(name, replicas > operators.replicasMin ? operators.replicasMin : this.#knobs.nodes);
      await this.#settle();
      // Calls are forwarded only while some nodes have no replica, and a client may stay at one that has.
      if (this.#counts.count('calls forwarded') < minimums['calls forwarded']) {
        for (const load of this.#shardLoads()) load.changeNodes();
        await this.#script.sleep(CALLING_MS);
      } else if (this.#sum('acknowledged') < ACKNOWLEDGED_MIN) await this.#script.sleep(CALLING_MS);
    }
    this.#failpoints.stop();
  }

  #drainRecipes(): Promise<void> {
    return this.#recipes.drain({
      cluster: this.#cluster,
      until: (isDone) => this.#script.until(isDone, 2 * DRAIN_MS_MAX),
    });
  }

  /** A node stands still with everything that is on its way to it, while its replicas move and a keyspace is dropped. */
  async #pauseForMinutes(): Promise<void> {
    const random = stream(this.#seed, 'long pause');
    const { processor, name } = pick(random, this.#cluster.machines);
    const forMs = this.#knobs.idleMinutes * MINUTE_MS;
    this.#cluster.log.add('--', `${name} pauses for ${forMs}`);
    this.#faults.add('pause of minutes');
    processor?.pause(forMs);
    await this.#script.sleep(ASK_EVERY_MS);
    for (const one of this.#names) one.stopCalls();
    this.#operators.drop(pick(random, this.#names).name);
    await this.#script.sleep(forMs);
    await this.#settle();
  }

  /** Replicas must become equal, and watches must get everything. */
  async #finish(): Promise<void> {
    const cluster = this.#cluster;
    const observer = this.#observer;
    this.#moments.stop();
    this.#late.stop();
    cluster.heal();
    for (const name of this.#names) name.stopCalls();
    await this.#settle();
    const loads = this.#names.flatMap(({ current }) => current ?? []);
    const goals = loads.flatMap((load) => load.shards.map((shard) => ({ load, shard, revision: shard.revision })));
    const behind = (): string | undefined => {
      const [name] = goals.flatMap(({ load, shard, revision }) => load.watchesBehind(shard, revision));
      return name && `${name} is not told of the last revision`;
    };
    // Without a write, real clients hear only rarely that there is nothing new.
    await this.#reach('watches', behind, () => {
      const { node, processor } = cluster.leader() ?? {};
      for (const { load, shard } of goals) {
        const request = { kind: 'put', key: `${shard.tag}last`, value: `${cluster.queue.nowMs}` } as const;
        processor?.input(() => void (node && perform(node.keyspace(load.row.name), request)));
      }
    });
    const calling = (): string | undefined => loads.find(({ isCalling }) => isCalling) && 'a call does not end';
    await this.#reach(
      'convergence',
      () => calling() ?? unplaced(observer.registry, cluster.machines) ?? unequal(observer.registry, cluster.machines),
    );
    for (const { shard } of goals) {
      const state = cluster.leaderOf(shard.id)?.shards?.shard(shard.id)?.machine;
      if (state !== undefined) shard.keepContent(state);
    }
    for (const missed of this.#missedMinimums()) this.#violate('enough happens', missed);
  }

  #missingKeyspace(): string | undefined {
    if (this.#operators.lacksRecipes) return `${RECIPES_KEYSPACE} is not created`;
    const missing = this.#names.find(({ current }) => current === undefined);
    return missing && `${missing.name} is not created`;
  }

  /** Those of the points that this run has, and at which the power has not failed yet. */
  #uncut(points: readonly Failpoint[]): Failpoint[] {
    const own = points.filter((point) => this.#knobs.failpoints.includes(point));
    return this.#failpoints.counts(own).flatMap(({ name, cuts }) => (cuts === 0 ? [name] : []));
  }

  #missedMinimums(): string[] {
    const counts = [
      ...Object.entries(minimums).map(([what, least]) => ({ what, least, count: this.#counts.count(what) })),
      { what: 'moves', least: 1, count: this.#observer.shards.promotions },
      { what: 'acknowledged operations', least: ACKNOWLEDGED_MIN, count: this.#sum('acknowledged') },
    ];
    return counts.flatMap(({ what, least, count }) =>
      count < least ? [`${count} ${what}, of at least ${least}`] : [],
    );
  }

  /** Runs until nothing is `missing`, and calls `help` now and then. Ends the run if it takes too long. */
  async #reach(checker: string, missing: () => string | undefined, help?: () => void): Promise<void> {
    const { queue } = this.#cluster;
    const limitMs = queue.nowMs + WAIT_MS_MAX;
    let helpMs = queue.nowMs;
    for (let why = missing(); why !== undefined; why = missing()) {
      if (queue.nowMs > limitMs) this.#script.end(checker, why);
      if (queue.nowMs >= helpMs) {
        helpMs = queue.nowMs + ASK_EVERY_MS;
        help?.();
      }
      await this.#script.sleep(LOOK_EVERY_MS);
    }
  }

  #lookEvery(): void {
    this.#cluster.queue.after(LOOK_EVERY_MS, () => {
      for (const machine of this.#cluster.machines) {
        this.#checks.look(machine);
        this.#book.look(machine);
        machine.noteFormed();
      }
      this.#observer.look();
      this.#lookEvery();
    });
  }

  #clusterEvents(): ClusterEvents {
    return {
      onLogged: (machine, logged) => {
        this.#moments.happened(machine, logged);
        this.#ends.logged(machine, logged);
        this.#ownFaults.logged(machine, logged, this.#violate);
      },
      onUp: (machine) => {
        this.#moments.happened(machine, NODE_UP);
        this.#late.attach(machine);
      },
      onFailed: (machine, error) => this.#ends.ended(machine, error),
      onFailpoint: (machine, name) => this.#failpoints.hit(machine, name),
      onRole: (machine, shard, role, term) => {
        if (role === 'leader') this.#checks.leads(machine, shard, term);
      },
      onReplica: (machine, replica, isAdded) => {
        if (isAdded) this.#observer.added(machine, replica);
        else this.#observer.removed(machine, replica);
        if (!isAdded) this.#ownFaults.replicaRemoved(machine);
        this.#late.replicaChanged(machine, replica.shard);
      },
      onReadBack: () => undefined,
      onCut: () => undefined,
    };
  }

  #shardLoads(): readonly ShardLoad[] {
    return this.#names.flatMap(({ loads }) => loads.flatMap(({ shards }) => shards));
  }

  #sum(what: 'acknowledged' | 'operations'): number {
    const histories = this.#shardLoads().map(({ history }) => history);
    return histories.reduce((sum, one) => sum + (what === 'operations' ? one.operations.length : one.acknowledged), 0);
  }

  #report(): RunReport {
    this.#counts.add('replicas moved', this.#observer.shards.promotions);
    return {
      ...this.#script.report(),
      ...{ seed: this.#seed, knobs: this.#knobs, endedByBug: this.#ends.byBug },
      ...{ operations: this.#sum('operations'), acknowledged: this.#sum('acknowledged') },
      ...{ counts: this.#counts.entries(), faults: this.#faults.entries() },
      failpoints: this.#failpoints.counts([...new Set([...keyspaceFailpoints, ...this.#knobs.failpoints])]),
    };
  }
}
