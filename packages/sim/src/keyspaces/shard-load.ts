/**
 * The clients of one shard, and the check of what they saw. In a sharded keyspace they use the keys below one tag.
 * Clients without a connection name the keyspace's id in each call.
 */
import type { Client as RealClient } from '@kvorum/client';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { KeyspaceRow, ShardRow } from '@kvorum/server/internal/registry/placement.js';
import { executeOf, type Server } from '@kvorum/server/internal/node/server.js';
import type { Execute } from '@kvorum/server/internal/service/execute.js';
import { createKv } from '@kvorum/server/internal/service/kv-facade.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { ApiClient } from '../api-clients/api-client.js';
import { ApiWatch } from '../api-clients/api-watch.js';
import type { ClientHost } from '../api-clients/client-host.js';
import { LifeApi } from '../api-clients/life-api.js';
import type { FinalState } from '../checkers/acknowledged-writes.js';
import { checkDropped } from '../checkers/dropped-keyspaces.js';
import { checkLifetimes } from '../checkers/lifetimes.js';
import { checkListedParts, checkWatchedParts, type ListedPart } from '../checkers/sharded-keyspaces.js';
import type { Knobs } from '../knobs.js';
import { checkHistory, checkWatchReports, checkWithFinalState } from '../outside-checks.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { Client } from '../workload/client.js';
import { History, type SeenKey } from '../workload/history.js';
import { LifeHistory } from '../workload/life-history.js';
import { LifeNodes } from '../workload/life-nodes.js';
import { Lives } from '../workload/lives.js';
import type { Workload } from '../workload/requests.js';
import { WatchClient } from '../workload/watch-client.js';
import type { WatchNotes, WatchRecord } from '../workload/watch-notes.js';
import { chance, stream } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { CORRUPTED_KEY } from './keyspace-faults.js';
import { belowTag, isInSlots, slotOfText, tagIn } from './one-slot.js';

export interface LoadDeps {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly counts: Tally;
  /** The process whose real client all keyspaces share. */
  readonly host: ClientHost;
  readonly client: RealClient;
  readonly violate: Violate;
  /** The newest revision that any replica of the shard has applied. */
  readonly revisionOf: (shard: number) => number;
}

interface ShardLoadDeps extends LoadDeps {
  /** Whether a drop explains an error with this code. */
  readonly isExpected: (code: string) => boolean;
}

/** Clients of different shards have different numbers, so that no two write the same value. */
const CLIENTS_MAX = 100;

export class ShardLoad {
  readonly id: number;
  readonly slots: readonly [number, number];
  /** Empty in a plain keyspace. Histories, watches and content have their keys without it. */
  readonly tag: string;
  readonly history = new History();
  /** When it was sealed or its name was freed, whichever came first. */
  droppedMs = Number.POSITIVE_INFINITY;
  /** Its content at the seal, or at the end of the run. */
  content: { readonly revision: number; readonly keys: ReadonlyMap<string, SeenKey> } | undefined;
  readonly #row: KeyspaceRow;
  readonly #foreignKeys: string[] = [];
  readonly #mergedLists: ListedPart[] = [];
  readonly #mergedWatches: { readonly name: string; readonly notes: WatchNotes }[] = [];
  readonly #lifeHistory = new LifeHistory();
  readonly #direct: readonly Client[];
  readonly #real: readonly ApiClient[];
  /** A sharded keyspace has merged watches, and only in its first shard one of a single slot. */
  readonly #directWatches: readonly WatchClient[];
  readonly #realWatches: readonly ApiWatch[];
  readonly #lives: Lives;
  readonly #deps: ShardLoadDeps;

  constructor(row: KeyspaceRow, { id: shard, slots }: ShardRow, deps: ShardLoadDeps) {
    const { seed, cluster, counts, host, isExpected } = deps;
    const { queue, machines } = cluster;
    const isSharded = row.isSharded === true;
    // The shards of a keyspace share its load. Beside them, a plain keyspace gets that of one of two shards.
    const slower = Math.max(row.shards.length, deps.knobs.shards === 0 ? 1 : 2);
    const knobs = { ...deps.knobs, thinkMs: slower * deps.knobs.thinkMs, lifeEveryMs: slower * deps.knobs.lifeEveryMs };
    this.id = shard;
    this.slots = slots;
    this.tag = isSharded ? tagIn(slots) : '';
    this.#row = row;
    this.#deps = { ...deps, knobs };
    const whole = deps.client.keyspace(row.name);
    const client = isSharded ? whole.prefix(this.tag) : whole;
    const kvOf = (node: Server): KvService => this.#kvOf(node);
    const randomOf = (name: string) => stream(seed, `${name} of shard ${shard}`);
    const logOf = (name: string) => (what: string) => cluster.log.add(`${name}/${row.name}${this.tag}`, what);
    const log = (who: string, what: string): void => logOf(who)(what);
    const onDone = (workload: Workload): void => counts.add(`keyspace workload ${workload}`);
    const all = { queue, machines, history: this.history, isQuiet: () => false, onDone, kvOf };
    const ids = Array.from({ length: knobs.clients }, (_, i) => shard * CLIENTS_MAX + i);
    this.#direct = ids
      .slice(knobs.apiClients)
      .map((id) => new Client(id, { ...all, log, random: randomOf(`${id}`) }, knobs));
    this.#real = ids.slice(0, knobs.apiClients).map((id) => {
      const ofClient = { ...host, nodes: [], client, random: randomOf(`${id}`), log: logOf(`c${id}`) };
      return new ApiClient(id, { ...all, ...ofClient }, knobs);
    });
    this.#directWatches = isSharded ? [] : [new WatchClient('w0', '', { ...all, log, random: randomOf('w0') })];
    const ofWatch = { ...host, queue, client, isExpected, random: randomOf('w1'), log: logOf('w1') };
    this.#realWatches = slots[0] === 0 ? [new ApiWatch('w1', '', ofWatch)] : [];
    const random = randomOf('lives');
    const ofLives = { ...host, ...all, client, isExpected, random, log: logOf('lives') };
    const lifeClient = chance(random, 0.5) ? new LifeNodes(ofLives) : new LifeApi(ofLives);
    this.#lives = new Lives(shard, { queue, random, onDone, history: this.#lifeHistory, client: lifeClient });
  }

  startDirect(): void {
    for (const one of [...this.#direct, ...this.#directWatches]) one.start();
  }

  startLives(): void {
    const { lifeEveryMs } = this.#deps.knobs;
    if (lifeEveryMs > 0) this.#lives.start(lifeEveryMs);
  }

  startReal(): void {
    for (const one of [...this.#real, ...this.#realWatches]) one.start();
  }

  changeNodes(): void {
    for (const client of this.#direct) client.changeNode();
  }

  stopReal(): void {
    for (const one of [...this.#real, this.#lives, ...this.#realWatches]) one.stop();
  }

  get isCalling(): boolean {
    const isOpen = ({ answeredMs }: { readonly answeredMs: number }): boolean => !Number.isFinite(answeredMs);
    return this.#real.some(({ isCalling }) => isCalling) || this.#lifeHistory.operations.some(isOpen);
  }

  get revision(): number {
    return this.#deps.revisionOf(this.id);
  }

  stopCalls(): void {
    for (const one of [...this.#direct, ...this.#real, this.#lives]) one.stop();
  }

  stop(): void {
    this.stopCalls();
    for (const watch of this.#watches) watch.stop();
  }

  /** The watches that have not got everything up to this revision. */
  watchesBehind(revision: number): readonly { readonly name: string }[] {
    return this.#watches.filter((watch) => !watch.hasReached(revision));
  }

  /** Those rows or events of the whole keyspace that are in this shard. */
  partOf<Keyed extends { readonly key: string }>(all: readonly Keyed[]): Keyed[] {
    return all.filter(({ key }) => isInSlots(key, this.slots)).map((one) => ({ ...one, key: this.#untagged(one.key) }));
  }

  /** A merged list begins. For the history it is a list of this shard's registers. Returns what takes its answer. */
  beginList(): (revision: number, all: readonly SeenKey[]) => void {
    const { queue } = this.#deps.cluster;
    const request = { kind: 'list', prefix: 'k', isSerializable: false } as const;
    const operation = this.history.invoke({ client: 0, node: 0, process: 0, request, invokedMs: queue.nowMs });
    return (revision, all) => {
      const rows = this.partOf(all);
      const keys = rows.filter(({ key }) => key.startsWith(request.prefix));
      this.history.answer(operation, { kind: 'seen', revision, keys }, queue.nowMs);
      this.#mergedLists.push({ revision, rows });
    };
  }

  addMergedWatch(name: string, notes: WatchNotes): void {
    this.#mergedWatches.push({ name: `${name}.${this.#mergedWatches.length}`, notes });
  }

  /** Copies the content, because the replica may be deleted. */
  keepContent(state: StateMachine): void {
    const decoder = new TextDecoder();
    const keys = new Map<string, SeenKey>();
    for (let start: Uint8Array | undefined = new Uint8Array(); start !== undefined;) {
      const { rows, nextKey } = state.range({ start, end: undefined });
      for (const { key: bytes, value, modRevision, createRevision, version } of rows) {
        const stored = decoder.decode(bytes);
        if (!isInSlots(stored, this.slots)) this.#foreignKeys.push(stored);
        const key = this.#untagged(stored);
        keys.set(key, { key, value: decoder.decode(value), modRevision, createRevision, version });
      }
      start = nextKey;
    }
    this.content = { revision: state.currentRevision, keys };
  }

  /** @param others the most revisions that writers outside this load can have made */
  check(others: number, violateAll: Violate): void {
    const { counts } = this.#deps;
    const violate: Violate = (checker, message) =>
      violateAll(checker, `${this.#row.name}, shard ${this.id}: ${message}`);
    // A node may forward each call to another replica, so its answers are not compared with each other.
    const operations = this.history.operations.map((operation) => ({ ...operation, process: -1 - operation.id }));
    const merged = this.#mergedWatches.map(({ name, notes: { record } }) => ({ name, record, bugs: [], resumed: 0 }));
    const watches = [...this.#watches, ...merged].map(({ name, bugs, resumed, record }) => ({
      name,
      bugs,
      resumed,
      record: sound(record),
    }));
    const records = watches.map(({ record }) => record);
    for (const key of this.#foreignKeys) violate('slots', `it has ${key}, of slot ${slotOfText(key)}`);
    const content = [...(this.content?.keys.values() ?? [])].filter(({ key }) => key !== CORRUPTED_KEY);
    checkListedParts(this.#mergedLists, content, (message) => violate('merged lists', message));
    const mergedRecords = merged.map(({ record }) => record);
    checkWatchedParts(mergedRecords, content, (message) => violate('merged watches', message));
    checkDropped(operations, this.droppedMs, (message) => violate('dropped keyspaces', message));
    checkWatchReports(watches, operations, { counts, violate });
    const lives = this.#lifeHistory;
    for (const { id, answer } of lives.operations)
      if (answer.kind === 'refused' && answer.code.startsWith('BUG'))
        violate('typed errors', `life ${id}: ${answer.code}`);
    // All clocks are right. Only early ends are looked for.
    const never = Number.POSITIVE_INFINITY;
    const times = { mostMs: (fromMs: number, toMs: number) => toMs - fromMs, calmMs: never, calendarMs: never };
    const lifetimes = { ...times, outages: [], leaderless: [], misledStarts: [], unnoticedMs: 0 };
    const report = (message: string): void => violate('lifetimes', message);
    counts.add(
      'keys seen to expire',
      checkLifetimes({ ...lifetimes, operations: lives.operations, watches: records }, report),
    );
    checkHistory(operations, violate, others + lives.revisionsMax);
    counts.addAll(Object.entries(checkWithFinalState(operations, records, this.#finalState(), violate)));
  }

  get #watches(): readonly (WatchClient | ApiWatch)[] {
    return [...this.#directWatches, ...this.#realWatches];
  }

  #untagged(key: string): string {
    return key.startsWith(this.tag) ? key.slice(this.tag.length) : key;
  }

  #finalState(): FinalState | undefined {
    if (this.content === undefined) return undefined;
    const { revision, keys } = this.content;
    return { revision, compactRevision: revision, get: (key) => keys.get(key) };
  }

  #kvOf(node: Server): KvService {
    const { cluster, counts } = this.#deps;
    const kv = serviceOf(node, this.#row, (execute) => async (operation, request, call) => {
      const hasReplica = cluster.machines.some((one) => one.node === node && one.shards?.shard(this.id) !== undefined);
      // A compaction has no key that could choose its shard.
      const slot = this.tag !== '' && operation.name === 'compact' ? this.slots[0] : undefined;
      const result = await execute(operation, request, { ...call, slot });
      if (!hasReplica) counts.add('calls forwarded');
      return result;
    });
    return this.tag === '' ? kv : belowTag(kv, this.tag);
  }
}

/** The node's service for this keyspace, and for no other of the same name. */
export function serviceOf(node: Server, { name, id }: KeyspaceRow, wrap = (execute: Execute) => execute): KvService {
  return createKv(
    wrap((operation, request, call) =>
      executeOf(node)(operation, request, { ...call, keyspace: name, historyId: `${id}` }),
    ),
  );
}

/** Without the one key of which a corrupt replica has another value. */
function sound(record: WatchRecord): WatchRecord {
  const steps = record.steps.map((step) =>
    step.kind === 'batch' ? { ...step, events: step.events.filter(({ key }) => key !== CORRUPTED_KEY) } : step,
  );
  return { ...record, steps };
}
