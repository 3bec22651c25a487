/**
 * A run in which programs do not await their calls, while nodes and links fail, shards split, and quotas and rights
 * refuse writes. In the end, a watch reads the history of each key, and the calls are compared with it.
 */
import { ORDER_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { encodeUtf8 } from '@kvorum/core/base/utf8.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { prefixEnd } from '@kvorum/protocol';
import type { KeyspaceChange } from '@kvorum/server/internal/placement/keyspace-changes.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { hashOfToken } from '@kvorum/server/internal/rights/tokens.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import { APP_TOKEN, newClient } from '../api-clients/client-host.js';
import { ManyKeysProgram } from '../api-clients/many-keys-program.js';
import { checkKeyOrder, type KeyChange } from '../checkers/key-order.js';
import { faultyClusterOf } from '../faults/faulty-cluster.js';
import { Moments } from '../faults/moments.js';
import { FaultSchedule } from '../faults/schedule.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { MemberBook } from '../membership/member-book.js';
import { NodeEnds } from '../node-ends.js';
import { type AtNode, NodeCalls } from '../rights/node-calls.js';
import type { RunOptions, RunReport, Violate } from '../run-report.js';
import { Script } from '../script.js';
import { SimCluster } from '../sim-cluster.js';
import { pick, stream } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import { LATE_MS_MAX } from './late-requests.js';
import { drawOrderKnobs } from './order-knobs.js';
import { ORDER_PREFIX, OrderProgram, tags } from './order-program.js';

const WAIT_MS_MAX = 60_000;
/** How long the programs go on after the faults. */
const CALM_MS = 2_000;
/** Mean time between the operator's actions, and for which it refuses writes. */
const OPERATE_EVERY_MS = 1_500;
const REFUSE_MS = 500;
const SHARDS_MAX = 8;
/** The least that a node accepts. The keys of the programs exceed it. */
const QUOTA_BYTES = 1024;
const SUCCEEDED_MIN = 100;
const SPLITS = 'splits beside ordered calls';
const ignore = (): void => undefined;

export class OrderRun {
  readonly #seed: number;
  readonly #knobs: Knobs;
  readonly #keyspace: string;
  readonly #cluster: SimCluster;
  readonly #script: Script;
  readonly #ends: NodeEnds;
  readonly #calls: NodeCalls;
  readonly #programs: readonly OrderProgram[];
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #violate: Violate = (checker, message) => this.#script.violate(checker, message);
  #isHealed = false;

  constructor(seed: number, options: RunOptions) {
    const knobs = drawOrderKnobs(seed, options.fixed ?? {});
    const [counts, violate, keyspace] = [this.#counts, this.#violate, knobs.shards === 0 ? 'default' : 'carts'];
    const cluster = new SimCluster(
      { seed, knobs, print: options.print },
      {
        ...{ onUp: ignore, onRole: ignore, onCut: ignore, onReadBack: ignore, onFailpoint: ignore },
        onLogged: (_, { event }) => event === logEvents.splitDone && counts.add(SPLITS),
        onFailed: (machine, error) => this.#ends.ended(machine, error),
      },
    );
    this.#seed = seed;
    this.#knobs = knobs;
    this.#keyspace = keyspace;
    this.#cluster = cluster;
    this.#script = new Script(cluster, options);
    this.#ends = new NodeEnds(
      { queue: cluster.queue, counts, violate, random: stream(seed, 'ends') },
      { offMs: knobs.faultLastsMs, isManaged: true, goesOnAfterBugs: options.goesOnAfterBugs === true },
    );
    this.#calls = new NodeCalls({ cluster, violate, random: stream(seed, 'calls') });
    const ofPrograms = { cluster, keyspace, counts, violate, thinkMs: knobs.thinkMs };
    this.#programs = Array.from(
      { length: knobs.orderPrograms ?? 0 },
      (_, at) => new OrderProgram(ofPrograms, `o${at}`),
    );
  }

  async run(): Promise<RunReport> {
    await this.#script.run(async () => {
      await this.#begin();
      const manyKeys = this.#startManyKeys();
      await this.#callWithFaults();
      manyKeys?.stop();
      await this.#finish();
      manyKeys?.check();
      const histories = await this.#readHistories();
      for (const [key, calls] of this.#programs.flatMap((program) => [...program.calls]))
        checkKeyOrder(key, calls, histories.get(key) ?? [], this.#violate);
    });
    this.#calls.isStopped = true;
    this.#cluster.abandon();
    return {
      ...this.#script.report(),
      ...{ seed: this.#seed, knobs: this.#knobs, endedByBug: this.#ends.byBug, failpoints: [] },
      ...{ operations: this.#sumOf('made'), acknowledged: this.#sumOf('succeeded') },
      ...{ counts: this.#counts.entries(), faults: this.#faults.entries() },
    };
  }

  get #grant() {
    const start = encodeUtf8(ORDER_PREFIX);
    return { role: 'app', keyspace: this.#keyspace, permission: 'readwrite', start, end: prefixEnd(start) } as const;
  }

  #sumOf(name: 'made' | 'succeeded' | 'open'): number {
    return this.#programs.reduce((sum, program) => sum + program[name], 0);
  }

  async #begin(): Promise<void> {
    const cluster = this.#cluster;
    const { shards, rightsEveryMs } = this.#knobs;
    const atNode = (what: string, work: (at: AtNode) => Promise<unknown>) =>
      this.#script.repeat(what, async () => (await this.#calls.call(what, work)).code === 'ok' || undefined);
    const isReady = ({ node, shards: replicas }: Machine): boolean =>
      node?.status().isReady === true &&
      (replicas?.shard(DEFAULT_SHARD)?.machine?.featureLevel ?? ORDER_LEVEL) >= ORDER_LEVEL;
    cluster.log.add('--', JSON.stringify({ seed: this.#seed, ...this.#knobs }));
    cluster.start();
    await this.#script.repeat('start', async () => cluster.machines.every(isReady) || undefined);
    cluster.noteFormed();
    if (shards > 0)
      await atNode('create', ({ node }) => node.cluster.keyspaces.create(this.#keyspace, { shards, replicas: 3 }));
    if (rightsEveryMs === 0) return;
    for (const change of [
      { kind: 'addRole', role: 'app' },
      { kind: 'grant', ...this.#grant },
      { kind: 'addUser', user: 'app', roles: ['app'] },
      { kind: 'addToken', user: 'app', token: 'app', hash: hashOfToken(APP_TOKEN) },
    ] as const)
      await atNode(change.kind, ({ rights }) => rights.change(change));
    await atNode('enable', ({ rights }) => rights.enable({ passwordHash: 'none', trustNetwork: true }));
  }

  #startManyKeys(): ManyKeysProgram | undefined {
    if (this.#knobs.manyKeys === 0) return undefined;
    const [cluster, counts, violate, keyspace] = [this.#cluster, this.#counts, this.#violate, this.#keyspace];
    return new ManyKeysProgram({ cluster, counts, violate, keyspace, prefix: ORDER_PREFIX });
  }

  async #callWithFaults(): Promise<void> {
    const [cluster, knobs] = [this.#cluster, this.#knobs];
    const moments = new Moments();
    const book = new MemberBook(cluster.machines, confStateOf([1]), { nowMs: () => cluster.queue.nowMs, settleMs: 0 });
    const parts = { cluster, book, moments, ends: this.#ends, faults: this.#faults, areNodesNeeded: () => true };
    const faulty = faultyClusterOf({ ...parts, random: stream(this.#seed, 'faults') }, knobs);
    const schedule = new FaultSchedule(faulty, { isQuiet: () => false, holdsBack: () => false });
    for (const program of this.#programs) void program.run();
    if (knobs.faults.length > 0) schedule.start();
    let isDone = false;
    void Promise.all([this.#split(), this.#refuseWrites()]).then(() => (isDone = true));
    await this.#script.sleep(knobs.faultsMs);
    cluster.log.add('--', 'heal');
    schedule.stop();
    moments.stop();
    cluster.heal();
    this.#isHealed = true;
    if (!(await this.#script.until(() => isDone, WAIT_MS_MAX))) this.#script.end('liveness', 'the operator is stuck');
  }

  /** Doubles the shards, at least once. */
  async #split(): Promise<void> {
    for (let shards = 2 * this.#knobs.shards; shards > 0 && shards <= SHARDS_MAX && !this.#isHealed; shards *= 2) {
      await this.#calls.sleep(OPERATE_EVERY_MS);
      const before = this.#counts.count(SPLITS);
      await this.#alter({ shards });
      while (this.#counts.count(SPLITS) === before) await this.#calls.sleep(OPERATE_EVERY_MS);
    }
  }

  /** Now and then, sets a quota or revokes the right of the programs for a moment. */
  async #refuseWrites(): Promise<void> {
    const random = stream(this.#seed, 'refusals');
    const byQuota = (isOn: boolean) => this.#alter({ maxBytes: isOn ? QUOTA_BYTES : 'none' });
    const byRights = (isOn: boolean) =>
      this.#insist('change rights', ({ rights }) => rights.change({ kind: isOn ? 'revoke' : 'grant', ...this.#grant }));
    while (!this.#isHealed) {
      await this.#calls.sleep(2 * OPERATE_EVERY_MS);
      const refuse = pick(random, this.#knobs.rightsEveryMs > 0 ? [byQuota, byRights] : [byQuota]);
      await refuse(true);
      await this.#calls.sleep(REFUSE_MS);
      await refuse(false);
    }
  }

  #alter(change: KeyspaceChange): Promise<void> {
    const what = `alter ${JSON.stringify(change)}`;
    return this.#insist(what, ({ node }) => node.cluster.keyspaces.alter(this.#keyspace, change));
  }

  /** Until it succeeds. A second revocation is refused. */
  async #insist(what: string, work: (at: AtNode) => Promise<unknown>): Promise<void> {
    while (!['ok', 'RIGHTS_REFUSED'].includes((await this.#calls.call(what, work)).code))
      await this.#calls.sleep(REFUSE_MS);
  }

  async #finish(): Promise<void> {
    const script = this.#script;
    await script.sleep(CALM_MS);
    if (!(await script.until(() => this.#sumOf('succeeded') >= SUCCEEDED_MIN, WAIT_MS_MAX)))
      script.end('enough happens', `only ${this.#sumOf('succeeded')} calls have succeeded`);
    for (const program of this.#programs) program.isStopped = true;
    // A burst that has begun goes on.
    await script.sleep(CALM_MS);
    if (!(await script.until(() => this.#sumOf('open') === 0, WAIT_MS_MAX)))
      script.end('calls end', 'a call has neither succeeded nor failed');
    // Writes with an unknown outcome can still arrive.
    await script.sleep(LATE_MS_MAX + CALM_MS);
  }

  /** Writes one more key with each tag, and watches the tag from its first revision up to that write. */
  async #readHistories(): Promise<ReadonlyMap<string, readonly KeyChange[]>> {
    const nodes = this.#cluster.machines.map(({ name }) => name);
    const kv = newClient(this.#cluster.addClientHost('reader'), nodes).keyspace(this.#keyspace);
    const read = async () => {
      const histories = new Map<string, KeyChange[]>();
      for (const prefix of tags.map((tag) => `${ORDER_PREFIX}${tag}/`)) {
        const end = await kv.set(`${prefix}end`, '');
        for await (const { events } of kv.watch({ prefix, fromRevision: 1 })) {
          for (const event of events) {
            const [key, revision] = [event.keyText(), event.revision];
            const value = event.type === 'delete' ? undefined : Number(event.kv.text());
            histories.getOrInsert(key, []).push({ revision, value });
          }
          if (events.some(({ revision }) => revision >= end.revision)) break;
        }
      }
      return histories;
    };
    return this.#script.repeat('read the histories', () => read().catch(() => undefined));
  }
}
