/**
 * A run in which workers share one queue with a repeating job. The first worker chooses its own jobs, the second does
 * so until its cluster seems upgraded, and the others claim. After the faults only claiming workers are left. They must
 * empty the queue, and then wake up for each new job. The same programs use two more queues (`result-queue.ts`,
 * `group-queue.ts`).
 */
import type { TxnBuilder } from '@kvorum/client/internal/kv/txn.js';
import { encodeUtf8 } from '@kvorum/core/base/utf8.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { prefixEnd } from '@kvorum/protocol';
import { unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { hashOfToken } from '@kvorum/server/internal/rights/tokens.js';
import { APP_TOKEN } from '../api-clients/client-host.js';
import { CancelledJobs } from '../checkers/cancelled-jobs.js';
import { JobOrder } from '../checkers/job-order.js';
import { QueueWrites } from '../checkers/queue-writes.js';
import { checkRecipes } from '../checkers/recipes.js';
import { faultyClusterOf } from '../faults/faulty-cluster.js';
import { Moments } from '../faults/moments.js';
import { FaultSchedule } from '../faults/schedule.js';
import type { Knobs } from '../knobs.js';
import { ClockSpread } from '../machine/clock-spread.js';
import { MemberBook } from '../membership/member-book.js';
import { NodeEnds } from '../node-ends.js';
import { newRecipeNotes } from '../recipes/recipe-notes.js';
import { type AtNode, NodeCalls } from '../rights/node-calls.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { SimCluster } from '../sim-cluster.js';
import { codeOf } from '../words.js';
import { pick, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { checkCalmCancel } from './calm-cancel.js';
import { GroupQueue, groupQueueOf } from './group-queue.js';
import { drawQueueKnobs } from './queue-knobs.js';
import { producerRules, QUEUE_PREFIX, QueueProgram } from './queue-program.js';
import { ResultQueue, resultQueueOf } from './result-queue.js';

const LOOK_EVERY_MS = 50;
const WAIT_MS_MAX = 60_000;
const TICK_MS = 500;
/** After the faults, clients need this long to notice dead connections: twice their longest keep-alive, and a retry. */
const RECONNECT_MS = 12_000;
/** Far below the 30 s after which a worker asks again by itself. */
const WAKE_MS_MAX = 3_000;
const RESULT_MS_MAX = 10_000;
const ignore = (): void => undefined;

export class QueueRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #keyspace: string;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #ends: NodeEnds;
  readonly #producer: QueueProgram;
  /** Further producers, with wrong clocks. */
  readonly #skewed: readonly QueueProgram[];
  readonly #workers: readonly QueueProgram[];
  readonly #notes = newRecipeNotes();
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #clocks = new ClockSpread();
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);
  readonly #writes = new QueueWrites(QUEUE_PREFIX, this.#violate);
  readonly #cancels = new CancelledJobs(QUEUE_PREFIX, this.#violate);
  readonly #order = new JobOrder((id) => this.#notes.done.has(id) || this.#cancels.asked.has(id), this.#violate);
  readonly #second = new ResultQueue(this.#counts, this.#violate);
  readonly #grouped = new GroupQueue(this.#counts, this.#violate);
  /** The revision after each entry, by shard and index. */
  readonly #revisions = new Map<string, number>();

  constructor(seed: number, options: RunOptions) {
    const knobs = drawQueueKnobs(seed, options.fixed ?? {});
    const cluster = new SimCluster(
      { seed, knobs, print: options.print },
      {
        ...{ onLogged: ignore, onUp: ignore, onRole: ignore, onCut: ignore, onReadBack: ignore, onFailpoint: ignore },
        onFailed: (machine, error) => this.#ends.ended(machine, error),
      },
    );
    this.#seed = seed;
    this.#knobs = knobs;
    this.#keyspace = knobs.shards === 0 ? 'default' : 'jobs';
    this.#cluster = cluster;
    this.#script = new Script(cluster, { ...options, goesOnAfterBugs: false });
    this.#ends = new NodeEnds(
      { queue: cluster.queue, counts: this.#counts, violate: this.#violate, random: stream(seed, 'ends') },
      { offMs: knobs.faultLastsMs, isManaged: true, goesOnAfterBugs: options.goesOnAfterBugs === true },
    );
    const deps = {
      cluster,
      keyspace: this.#keyspace,
      notes: this.#notes,
      cancels: this.#cancels,
      counts: this.#counts,
    };
    this.#producer = new QueueProgram(deps, 'producer');
    this.#skewed = ['p1', 'p2'].map((name) => new QueueProgram(deps, name));
    // The jobs of the last producer have the queue's options as their own, and the others have none.
    for (const program of [this.#producer, ...this.#skewed.slice(0, -1)]) program.rules = producerRules;
    const random = stream(seed, 'clocks of producers');
    const aheadMs = pick(random, [-60_000, 0, 2_000]);
    for (const program of this.#skewed) program.clock = { aheadMs, stepMs: pick(random, [1, 2_000, 2_000]) };
    this.#workers = Array.from(
      { length: Math.max(2, knobs.queueWorkers) },
      (_, at) => new QueueProgram(deps, `w${at}`, at < 2),
    );
  }

  async run(): Promise<RunReport> {
    const { added, done, attempts } = this.#notes;
    await this.#script.run(async () => {
      await this.#begin();
      await this.#workWithFaults();
      await this.#drain();
      await this.#checkResults();
      await this.#checkWakeUps();
      await checkCalmCancel(this.#script, this.#producer, this.#workers.at(-1) ?? this.#producer);
      if (this.#knobs.rightsEveryMs > 0) await this.#checkRights();
    });
    const mostMs = (fromMs: number, toMs: number): number => this.#clocks.mostMs(fromMs, toMs);
    checkRecipes(this.#notes, { mostMs, isDrained: false }, (message) => this.#violate('recipes', message));
    this.#cluster.abandon();
    this.#counts.add('jobs done', done.size);
    this.#counts.add('attempts of the old worker', attempts.filter(({ program }) => program === 'w0').length);
    this.#counts.add('takes of jobs checked', this.#writes.takes.size);
    this.#counts.add('order of jobs checked', this.#order.checked);
    this.#counts.add('running jobs cancelled', this.#cancels.count + this.#second.cancels.count);
    this.#counts.add('ticks checked', this.#writes.ticks.size);
    return {
      ...{
        ...this.#script.report(),
        seed: this.#seed,
        knobs: this.#knobs,
        endedByBug: this.#ends.byBug,
        failpoints: [],
      },
      ...{ operations: attempts.length, acknowledged: added.size },
      ...{ counts: this.#counts.entries(), faults: this.#faults.entries() },
    };
  }

  async #begin(): Promise<void> {
    const [cluster, keyspace] = [this.#cluster, this.#keyspace];
    const { shards, rightsEveryMs } = this.#knobs;
    const calls = new NodeCalls({ cluster, violate: this.#violate, random: stream(this.#seed, 'calls') });
    const atNode = (what: string, work: (at: AtNode) => Promise<unknown>) =>
      this.#script.repeat(what, async () => (await calls.call(what, work)).value);
    cluster.log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    cluster.start();
    this.#lookEvery();
    await this.#script.repeat(
      'start',
      async () => cluster.machines.every(({ node }) => node?.status().isReady) || undefined,
    );
    if (shards > 0)
      await atNode('create', ({ node }) => node.cluster.keyspaces.create(keyspace, { shards, replicas: 3 }));
    if (rightsEveryMs === 0) return;
    const start = encodeUtf8(QUEUE_PREFIX);
    for (const change of [
      { kind: 'addRole', role: 'app' },
      { kind: 'grant', role: 'app', keyspace, permission: 'readwrite', start, end: prefixEnd(start) },
      { kind: 'addUser', user: 'app', roles: ['app'] },
      { kind: 'addToken', user: 'app', token: 'app', hash: hashOfToken(APP_TOKEN) },
    ] as const)
      await atNode(change.kind, ({ rights }) => rights.change(change));
    await atNode('enable', ({ rights }) =>
      rights.enable({ passwordHash: 'none', trustNetwork: true }).then(() => true),
    );
  }

  async #workWithFaults(): Promise<void> {
    const [cluster, knobs, producer] = [this.#cluster, this.#knobs, this.#producer];
    const moments = new Moments();
    const book = new MemberBook(cluster.machines, confStateOf([1]), { nowMs: () => cluster.queue.nowMs, settleMs: 0 });
    const parts = { cluster, book, moments, ends: this.#ends, faults: this.#faults, areNodesNeeded: () => true };
    const faulty = faultyClusterOf({ ...parts, random: stream(this.#seed, 'faults') }, knobs);
    const schedule = new FaultSchedule(faulty, { isQuiet: () => false, holdsBack: () => false });
    await this.#script.repeat('repeat', () =>
      producer.call((queue) => queue.repeat('tick', 0, { every: TICK_MS }).then(() => true)),
    );
    await this.#script.repeat('repeat', () => producer.call((_, kv) => this.#second.repeat(kv).then(() => true)));
    for (const worker of this.#workers.slice(0, 3))
      worker.otherWork = (kv) => Promise.all([this.#second.work(worker, kv), this.#grouped.work(worker, kv)]);
    for (const worker of this.#workers) worker.work();
    for (const program of [producer, ...this.#skewed]) {
      void program.keepAdding(knobs.thinkMs, this.#order);
      void this.#second.keepCalling(program, 1.5 * knobs.thinkMs);
      void this.#grouped.keepCalling(program, 1.5 * knobs.thinkMs);
      void this.#grouped.keepCommitting(program, 1.5 * knobs.thinkMs);
    }
    schedule.start();
    await this.#script.sleep(knobs.faultsMs / 2);
    for (const worker of this.#workers.slice(1)) worker.avoidsClaims = false;
    await this.#script.sleep(knobs.faultsMs / 2);
    schedule.stop();
    moments.stop();
    cluster.heal();
  }

  async #drain(): Promise<void> {
    const { added, done } = this.#notes;
    const { ticks } = this.#writes;
    for (const program of [this.#producer, ...this.#skewed, ...this.#workers]) program.isCalm = true;
    this.#workers[0]?.close();
    const before = ticks.size;
    if (!(await this.#script.until(() => ticks.size > before, WAIT_MS_MAX)))
      this.#script.end('no job lost', 'the ticks have stopped');
    await this.#script.repeat('remove', () =>
      this.#producer.call((queue, kv) =>
        Promise.all([queue, resultQueueOf(kv)].map((each) => each.removeRepeating('tick'))),
      ),
    );
    await this.#script.sleep(RECONNECT_MS);
    const all = [...added, ...[...ticks].map(unescapeName)];
    const undone = (): string | undefined => all.find((id) => !done.has(id) && !this.#cancels.gone.has(id));
    if (!(await this.#script.until(() => undone() === undefined, WAIT_MS_MAX)))
      this.#script.end('no job lost', `job ${undone()} was added and never done`);
    await this.#script.repeat('empty the queue', async () => {
      const counts = await this.#producer.call((queue, kv) =>
        Promise.all([queue.counts(), resultQueueOf(kv).counts(), groupQueueOf(kv).counts()]),
      );
      return counts?.every(({ waiting, delayed, active }) => waiting + delayed + active === 0) || undefined;
    });
  }

  async #checkResults(): Promise<void> {
    const second = this.#second;
    if (!(await this.#script.until(() => second.openWait === undefined, RESULT_MS_MAX)))
      this.#script.end('waits end', `the queue is empty, but a caller still waits for job ${second.openWait?.id}`);
    await this.#script.sleep(2 * LOOK_EVERY_MS);
    second.finish();
    this.#grouped.finish();
  }

  /** Each worker gets a new job and a delayed one, while all others are suspended. */
  async #checkWakeUps(): Promise<void> {
    const workers = this.#workers.slice(1);
    for (const [awake, delay] of workers.flatMap((worker) => [[worker, 0] as const, [worker, 100] as const])) {
      await this.#script.sleep(500);
      const others = workers.filter((worker) => worker !== awake).map(({ host }) => host.processor);
      for (const processor of others) processor.pause(WAIT_MS_MAX);
      const id = await this.#script.repeat('add', () => this.#producer.call((queue) => queue.add(0, { delay })));
      if (!(await this.#script.until(() => this.#notes.done.has(id), WAKE_MS_MAX)))
        this.#script.end('wake-ups', `${awake.host.name} was idle, and did not get job ${id} in ${WAKE_MS_MAX} ms`);
      for (const processor of others) processor.resume();
      this.#counts.add('wake-ups checked');
    }
  }

  /** The user of the programs has only the keys of the queue. */
  async #checkRights(): Promise<void> {
    const own = { prefix: `${QUEUE_PREFIX}a/`, marks: `${QUEUE_PREFIX}b/`, limit: 1, value: '', lease: { id: 0n } };
    for (const field of ['prefix', 'marks', 'tries', 'namesKey']) {
      const isDenied = await this.#script.repeat('claim', () =>
        this.#producer.call((_, kv) => {
          const claiming = (kv.txn() as TxnBuilder).claim({ ...own, [field]: 'other/{q}/' }).commit();
          return claiming.then(
            () => false,
            (error: unknown) => codeOf(error) === 'PERMISSION_DENIED' || undefined,
          );
        }),
      );
      if (!isDenied) this.#script.end('rights', `a claim was allowed with ${field} outside the grants of its user`);
    }
  }

  /** No fault damages data, so replicas differ only if their caches have changed a result. */
  #lookEvery(): void {
    const { machines, queue } = this.#cluster;
    this.#cluster.noteFormed();
    this.#clocks.look(
      queue.nowMs,
      machines.flatMap(({ processor }) => processor ?? []),
    );
    for (const { name, shards } of machines) {
      for (const { shard, machine, isServing } of shards?.all ?? []) {
        if (shard === 0 || machine === undefined || machine.isApplying) continue;
        const place = `shard ${shard} at index ${machine.appliedIndex}`;
        const revision = this.#revisions.getOrInsert(place, machine.currentRevision);
        if (isServing && revision === machine.currentRevision)
          this.#writes.look(shard, machine, (record) => {
            this.#second.history.add(record);
            this.#grouped.order.add(record);
            for (const cancels of [this.#cancels, this.#second.cancels, this.#grouped.cancels]) cancels.add(record);
          });
        else this.#violate('equal replicas', `${name} differs from the others in ${place}`);
      }
    }
    queue.after(LOOK_EVERY_MS, () => this.#lookEvery());
  }
}
