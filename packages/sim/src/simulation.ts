/**
 * The usual run: production nodes, with clients and faults from one seed. First come load and faults. Then
 * everything works again, the cluster must serve, and its replicas must become equal. Checkers look at nodes all the
 * time, and at the history at the end.
 *
 * Longer than 400 lines because each phase uses the state of the phase before.
 */
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { clientsOf, watchesOf } from './all-clients.js';
import { ExpiringKeys } from './expiring-keys.js';
import { AllRecipes } from './all-recipes.js';
import { ApiClient } from './api-clients/api-client.js';
import type { ApiWatch } from './api-clients/api-watch.js';
import { ManyKeysProgram } from './api-clients/many-keys-program.js';
import { MirrorProgram } from './api-clients/mirror-program.js';
import { DataFlow } from './checkers/data-flow.js';
import { checkStaleness } from './checkers/staleness.js';
import type { Violation } from './checkers/violation.js';
import { FailpointCuts } from './faults/failpoint-cuts.js';
import { usualFailpoints } from './faults/failpoint-deal.js';
import { faultyClusterOf } from './faults/faulty-cluster.js';
import { Moments, NODE_UP } from './faults/moments.js';
import { FaultSchedule } from './faults/schedule.js';
import { SureFaults } from './faults/sure-faults.js';
import { InsideChecks } from './inside-checks.js';
import { type Activity, isBehind, missedMinimums } from './minimum-activity.js';
import { drawKnobs, type FaultKind, faultKinds, type Knobs } from './knobs.js';
import type { Machine } from './machine/machine.js';
import { firstVotersOf } from './machine/node-options.js';
import { isSureOfChanges } from './membership/draw-founding.js';
import { MemberBook } from './membership/member-book.js';
import { MembershipChanges } from './membership/membership-changes.js';
import { Operators } from './membership/operators.js';
import { awaitFounding, settleMembers } from './membership/settle.js';
import { NodeEnds } from './node-ends.js';
import { checkHistory, checkWatchReports, checkWithFinalState, finalStateOf } from './outside-checks.js';
import { pump } from './pump.js';
import { converge, type RecoveryDeps, serveAgain, writeEverywhere } from './recovery.js';
import { AllRights } from './rights/all-rights.js';
import type { RunOptions, RunReport } from './run-report.js';
import { type ClusterEvents, SimCluster } from './sim-cluster.js';
import { cutNames, textOf } from './words.js';
import type { Client } from './workload/client.js';
import type { Workload } from './workload/requests.js';
import { History } from './workload/history.js';
import type { WatchClient } from './workload/watch-client.js';
import { stream } from './world/chance.js';
import { Tally } from './world/tally.js';

/** How often checkers look inside nodes. */
const LOOK_EVERY_MS = 50;
/** How long the load continues after the faults. */
const RECOVERY_LOAD_MS = 3000;
const RUN_MS_MIN = 30_000;
/** Maximum time of a run in which too little has happened. */
const RUN_MS_MAX = 90_000;
/** The load aims at this much more than the minimum, because little happens at the end of a run. */
const LOAD_MARGIN = 1.2;
const FAULTS_MARGIN = 2;
/** Time for failpoints that were not reached during the faults. */
const FAILPOINTS_MS_MAX = 18_000;
/** Time for the kinds of membership change that were not made during the faults. */
const CHANGES_MS_MAX = 18_000;
/** Time for watches to get all events after replicas have become equal. */
const WATCHES_MS_MAX = 30_000;
/** Maximum time for the write that ends the history. */
const LAST_WRITE_MS_MAX = 3_000;
/** Higher than the number of any write that tests whether the cluster serves. */
const FIRST_LAST_WRITE = 1_000_000;
/** Further violations from the same checker add no information. */
const VIOLATIONS_MAX = 5;

export class Simulation {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly history = new History();
  readonly faults = new Tally();
  readonly counts = new Tally();
  readonly violations: Violation[] = [];
  readonly checks: InsideChecks;
  readonly #dataFlow = new DataFlow((message) => this.violate('data flows', message));
  #manyKeys: ManyKeysProgram | undefined;
  readonly clients: readonly (Client | ApiClient)[];
  readonly watches: readonly (WatchClient | ApiWatch)[];
  readonly expiringKeys: ExpiringKeys;
  readonly recipes: AllRecipes;
  readonly rights: AllRights;
  readonly ends: NodeEnds;
  readonly moments = new Moments();
  readonly schedule: FaultSchedule;
  readonly sureFaults: SureFaults;
  readonly failpoints: FailpointCuts;
  readonly stepsMax: number;
  /** True while clients send requests. */
  isLoaded = true;
  /**
   * Whether minimum activity is enforced. False if the faults or an early end are given, because then little may
   * happen.
   */
  readonly isFloored: boolean;
  /** Whether the run must make each kind of membership change. */
  readonly isSureOfChanges: boolean;
  readonly book: MemberBook;
  readonly membership: MembershipChanges | Operators;

  constructor(seed: number, { fixed, print, steps, goesOnAfterBugs = false }: RunOptions) {
    this.seed = seed;
    this.stepsMax = steps ?? Number.POSITIVE_INFINITY;
    this.isFloored = steps === undefined && fixed?.faults === undefined && fixed?.faultsMs === undefined;
    this.isSureOfChanges = isSureOfChanges(seed) && Object.keys(fixed ?? {}).length === 0;
    this.knobs = drawKnobs(seed, fixed);
    const { knobs, counts } = this;
    const isManaged = knobs.founding !== 'static';
    const random = stream(seed, 'faults');
    const violate = this.violate.bind(this);
    this.checks = new InsideChecks(violate);
    this.cluster = new SimCluster({ seed, knobs, print }, this.#clusterEvents());
    const { queue } = this.cluster;
    this.ends = new NodeEnds(
      { queue, random, counts, violate },
      { offMs: knobs.faultLastsMs, isManaged, goesOnAfterBugs },
    );
    const { cluster, history } = this;
    const onDone = (workload: Workload): void => counts.add(`workload ${workload}`);
    const ofClients = { seed, knobs, cluster, history, isQuiet: () => this.#isQuiet(), onDone };
    this.clients = clientsOf(ofClients);
    this.watches = watchesOf(ofClients);
    this.expiringKeys = new ExpiringKeys(ofClients, this.watches);
    this.recipes = new AllRecipes(this);
    const isQuiet = (): boolean => isBehind(this.#activity(), 'faults', FAULTS_MARGIN);
    const areNodesNeeded = (): boolean => this.failpoints.areNodesNeeded;
    this.book = new MemberBook(this.cluster.machines, confStateOf(firstVotersOf(knobs)), {
      nowMs: () => queue.nowMs,
      settleMs: isManaged ? knobs.requestTimeoutMs + LOOK_EVERY_MS : 0,
    });
    const { book, ends, moments, faults } = this;
    this.rights = new AllRights({ seed, knobs, cluster, book, faults, counts, violate });
    const ofAll = { cluster, book, ends, moments, faults, areNodesNeeded };
    const ofSure = faultyClusterOf({ ...ofAll, random: stream(seed, 'sure faults') }, knobs);
    this.sureFaults = new SureFaults(ofSure, { count: (kind) => faults.count(kind) });
    const holdsBack = (kind: FaultKind): boolean => this.sureFaults.holdsBack(kind);
    this.schedule = new FaultSchedule(faultyClusterOf({ ...ofAll, random }, knobs), { isQuiet, holdsBack });
    this.failpoints = new FailpointCuts(faultyClusterOf({ ...ofAll, random: stream(seed, 'failpoints') }, knobs));
    const membershipDeps = { cluster, book, random: stream(seed, 'membership'), faults, counts };
    const startLater = (machine: Machine): void => ends.startLater(machine);
    this.membership = isManaged
      ? new Operators({ ...membershipDeps, violate, startLater }, knobs)
      : new MembershipChanges(membershipDeps, knobs);
  }

  async run(): Promise<RunReport> {
    const onRejection = (reason: unknown): void => this.violate('no unhandled rejection', textOf(reason));
    process.on('unhandledRejection', onRejection);
    try {
      await this.#runPhases();
    } catch (error) {
      this.violate('no uncaught exception', textOf(error));
    } finally {
      process.off('unhandledRejection', onRejection);
    }
    this.#checkHistory();
    this.cluster.abandon();
    return this.#report();
  }

  violate(checker: string, message: string): void {
    this.cluster.log.add('!!', `${checker}: ${message}`);
    const known = this.violations.filter((one) => one.checker === checker);
    if (known.length < VIOLATIONS_MAX) this.violations.push({ checker, message });
  }

  async #runPhases(): Promise<void> {
    const { cluster, book, knobs, clients, history, counts } = this;
    const { queue } = cluster;
    cluster.log.add('--', JSON.stringify({ seed: this.seed, ...knobs }));
    this.failpoints.start();
    cluster.start();
    for (const client of clients) client.start();
    for (const watch of this.watches) watch.start();
    this.expiringKeys.start();
    this.recipes.start();
    const violate = this.violate.bind(this);
    const wasCorrupt = (): boolean => this.faults.count('silentCorruption') > 0;
    const mirror =
      knobs.mirrors > 0 && knobs.apiClients > 0 && new MirrorProgram({ cluster, counts, violate, wasCorrupt });
    if (knobs.manyKeys > 0 && knobs.apiClients > 0)
      this.#manyKeys = new ManyKeysProgram({ cluster, counts, violate, wasCorrupt });
    this.#lookEvery();
    this.rights.start(() => {
      for (const faults of [this.schedule, this.sureFaults, this.membership]) faults.start();
    });
    if (!(await this.#until(() => queue.nowMs >= knobs.faultsMs))) return;
    await this.#reachTheRest();
    await this.#makeMissingChanges();
    this.#heal();
    const until = this.#until.bind(this);
    const recovery: RecoveryDeps = { cluster, book, history, counts, violate, until };
    if (knobs.founding !== 'static') await awaitFounding(recovery);
    await serveAgain(recovery, knobs);
    if (knobs.founding !== 'static') await settleMembers(recovery, knobs);
    this.expiringKeys.calm();
    const loadUntilMs = Math.max(queue.nowMs + RECOVERY_LOAD_MS, RUN_MS_MIN);
    // Transactions can become possible late, when a lost member has been removed.
    const isEnough = (): boolean => !this.#isQuiet() && this.#activity().neverDone.length === 0;
    await this.#until(() => queue.nowMs >= loadUntilMs && (isEnough() || queue.nowMs >= RUN_MS_MAX));
    // Counted now, because no requests are made while the run waits for jobs, replicas and watches.
    const activity = this.#activity();
    this.isLoaded = false;
    for (const client of [...clients, this.expiringKeys, this.rights, this.#manyKeys]) client?.stop();
    await this.recipes.drain(recovery);
    await converge(recovery);
    if (this.#isCutShort) return;
    if (mirror) await mirror.check(until).then(() => mirror.stop());
    await this.expiringKeys.passIdleMinutes(recovery);
    await this.#finishWatches();
    if (this.#isCutShort) return;
    // Requests that were active when the load ended may have been executed after replicas were equal.
    await converge(recovery);
    if (this.#isCutShort) return;
    // Clients whose transactions are always refused do little.
    if (this.isFloored && cluster.canTransact())
      for (const missed of missedMinimums(activity)) this.violate('enough happens', missed);
    for (const machine of cluster.machines) this.checks.look(machine);
  }

  /** Runs until `isDone`. Returns false early if there are too many violations, or the step limit is reached. */
  async #until(isDone: () => boolean): Promise<boolean> {
    await pump(this.cluster.queue, () => isDone() || this.#isOver);
    return !this.#isOver;
  }

  get #isOver(): boolean {
    return this.violations.length > 0 || this.#isCutShort;
  }

  get #isCutShort(): boolean {
    return this.cluster.queue.steps >= this.stepsMax;
  }

  #activity(): Activity {
    const { cluster, history, faults, counts } = this;
    const isDue = this.knobs.transactions > 0 && cluster.canTransact();
    return {
      simulatedMs: cluster.queue.nowMs,
      faultyMs: Math.min(cluster.queue.nowMs, this.knobs.faultsMs),
      acknowledged: history.acknowledged,
      neverDone: ['transaction', 'increment'].filter((work) => isDue && counts.count(`workload ${work}`) === 0),
      faults: faultKinds.reduce((sum, kind) => sum + faults.count(kind), 0),
      lines: cluster.log.lines,
    };
  }

  /** Whether the run has had too little activity so far. */
  #isQuiet(): boolean {
    const activity = this.#activity();
    return isBehind(activity, 'acknowledged', LOAD_MARGIN) || isBehind(activity, 'lines', LOAD_MARGIN);
  }

  /**
   * A snapshot of a wrong state would make other replicas wrong, and then nobody could tell which are right. So the
   * machine ends before it sends any.
   */
  #endBeforeSnapshot(machine: Machine): void {
    this.cluster.queue.after(0, () => {
      if (this.knobs.founding === 'static') {
        machine.kill();
        machine.isDoomed = true;
        return;
      }
      machine.wipe();
      this.ends.startLater(machine);
    });
  }

  /** With other faults stopped, triggers the failpoints and required faults that have not happened yet. */
  async #reachTheRest(): Promise<void> {
    const { cluster, failpoints, sureFaults, knobs } = this;
    const isDone = (): boolean => failpoints.isDone && sureFaults.isDone;
    if (isDone()) return;
    cluster.log.add('--', 'good weather');
    this.schedule.stop();
    cluster.heal();
    const limitMs = knobs.faultsMs + FAILPOINTS_MS_MAX;
    await this.#until(() => isDone() || cluster.queue.nowMs >= limitMs);
  }

  /** With all faults stopped: a node that is away can leave a changed membership without a quorum. */
  async #makeMissingChanges(): Promise<void> {
    const { cluster, membership } = this;
    if (!this.isSureOfChanges || !(membership instanceof MembershipChanges) || membership.isDone) return;
    cluster.log.add('--', 'missing changes');
    for (const faults of [this.schedule, this.sureFaults, this.failpoints]) faults.stop();
    this.moments.forget();
    cluster.heal();
    membership.hurry();
    const limitMs = cluster.queue.nowMs + CHANGES_MS_MAX;
    await this.#until(() => membership.isDone || cluster.queue.nowMs >= limitMs);
  }

  #heal(): void {
    this.cluster.log.add('--', 'heal');
    this.schedule.stop();
    this.membership.stop();
    this.moments.stop();
    this.sureFaults.stop();
    this.failpoints.stop();
    this.cluster.heal();
  }

  #checkHistory(): void {
    const isWhole = ({ isUp, isDoomed, nodeId, misreader }: Machine): boolean =>
      isUp && !isDoomed && !misreader.hasMisread && this.book.isMember(DEFAULT_SHARD, nodeId);
    const { machine } = this.cluster.machines.find(isWhole)?.shards?.shard(DEFAULT_SHARD) ?? {};
    const final = machine === undefined || this.#isOver ? undefined : finalStateOf(machine);
    this.checks.corrupt.check(this.history.operations);
    const violate = this.violate.bind(this);
    checkWatchReports(this.watches, this.history.operations, { counts: this.counts, violate });
    this.#checkStaleness();
    this.counts.add('keys seen to expire', this.expiringKeys.check(violate));
    this.recipes.check((from, to) => this.expiringKeys.mostMs(from, to), { counts: this.counts, violate });
    this.rights.check();
    this.#manyKeys?.check();
    const writers = [this.expiringKeys.history, this.recipes, this.rights, this.#manyKeys];
    const others = writers.reduce((sum, writer) => sum + (writer?.revisionsMax ?? 0), 0);
    const { keys, undecided } = checkHistory(this.history.operations, violate, others);
    this.counts.add('keys searched for an order', keys);
    this.counts.add('keys left undecided', undecided);
    const records = this.watches.map(({ record }) => record);
    this.counts.addAll(Object.entries(checkWithFinalState(this.history.operations, records, final, violate)));
  }

  #checkStaleness(): void {
    const report = (message: string): void => this.violate('staleness', message);
    const rateMin = this.faults.count('clockDrift') === 0 ? 1 : 1 - this.knobs.clockDriftMax;
    this.counts.add('ages of reads checked', checkStaleness(this.history.operations, rateMin, report));
  }

  #lookEvery(): void {
    this.cluster.queue.after(LOOK_EVERY_MS, () => {
      for (const machine of this.cluster.machines) {
        this.checks.look(machine);
        this.book.look(machine);
        this.rights.look(machine);
      }
      this.#dataFlow.look(this.cluster.machines, this.cluster.queue.nowMs);
      this.expiringKeys.look();
      this.cluster.noteFormed();
      this.#lookEvery();
    });
  }

  #clusterEvents(): ClusterEvents {
    return {
      onLogged: (machine, logged) => {
        const { id, starts, nodeId } = machine;
        if (logged.event === logEvents.snapshotInstalled)
          this.counts.add(this.isLoaded ? 'snapshots during load' : 'snapshots after load');
        this.moments.happened(machine, logged);
        this.ends.logged(machine, logged);
        this.checks.corrupt.logged(
          { id, starts, nodeId, isWrong: machine.misreader.hasMisread },
          logged,
          this.cluster.queue.nowMs,
        );
        if (machine.misreader.hasMisread && logged.event === logEvents.sendingSnapshot)
          this.#endBeforeSnapshot(machine);
      },
      onUp: (machine) => {
        this.moments.happened(machine, NODE_UP);
        this.counts.add('starts');
        this.rights.started(machine);
        this.checks.runs(machine, this.cluster.queue.nowMs);
      },
      onFailed: (machine, error) => this.ends.ended(machine, error),
      onFailpoint: (machine, name) => this.failpoints.hit(machine, name),
      onRole: (machine, shard, role, term) => {
        if (role === 'leader') this.checks.leads(machine, shard, term);
      },
      onReadBack: (entries) => {
        this.counts.add('reads of the log');
        this.counts.add('entries read back', entries);
      },
      onCut: (fate, count) => {
        const name = cutNames[fate] ?? fate;
        (name.startsWith('kept') ? this.counts : this.faults).add(name, count);
      },
    };
  }

  /** Watches must get everything up to the revision of the replicas. */
  async #finishWatches(): Promise<void> {
    const { cluster, watches } = this;
    await this.#writeOnceMore();
    const revision = Math.max(...cluster.machines.map(({ shards }) => revisionOf(shards)));
    const limitMs = cluster.queue.nowMs + WATCHES_MS_MAX;
    const behind = () => watches.filter((watch) => !watch.hasReached(revision));
    await this.#until(() => cluster.queue.nowMs > limitMs || behind().length === 0);
    if (this.#isCutShort) return;
    for (const { name } of behind()) this.violate('watches', `${name} is not told of revision ${revision} in the end`);
    for (const watch of watches) watch.stop();
  }

  /** A write that watches report at once: without one, real clients hear only rarely that there is nothing new. */
  async #writeOnceMore(): Promise<void> {
    if (this.knobs.apiClients === 0) return;
    const { queue } = this.cluster;
    const limitMs = queue.nowMs + LAST_WRITE_MS_MAX;
    let isWritten = false;
    writeEverywhere(this, FIRST_LAST_WRITE, () => (isWritten = true));
    await this.#until(() => isWritten || queue.nowMs > limitMs);
  }

  #report(): RunReport {
    const { seed, knobs, violations, history, checks, counts } = this;
    const { log, queue, machines, timing } = this.cluster;
    for (const client of this.clients) if (client instanceof ApiClient) client.reportStats(counts);
    counts.add('elections', checks.elections.elections);
    counts.add('states compared', checks.states.comparisons);
    counts.add('corrupt replicas found', checks.corrupt.found);
    const diskSpikes = machines.reduce((sum, { diskLatency }) => sum + diskLatency.spikes, 0);
    counts.add('disk spikes', diskSpikes);
    counts.add('network spikes', timing.spikes);
    counts.add('split chunks', timing.splits);
    for (const { request, answer } of history.operations) counts.add(`${request.kind} ${answer.kind}`);
    return {
      seed,
      knobs,
      violations,
      endedByBug: this.ends.byBug,
      digest: log.digest(),
      lines: log.lines,
      steps: queue.steps,
      simulatedMs: queue.nowMs,
      operations: history.operations.length,
      acknowledged: history.acknowledged,
      counts: counts.entries(),
      faults: this.faults.entries(),
      failpoints: this.failpoints.counts(usualFailpoints),
      tail: log.tail(),
    };
  }
}

function revisionOf(shards: Machine['shards']): number {
  return shards?.shard(DEFAULT_SHARD)?.machine?.currentRevision ?? 0;
}
