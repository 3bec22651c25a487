/**
 * The clients of one keyspace, from its creation to its drop, and the check of what they saw. Another keyspace with the
 * same name has another load. Clients without a connection name the keyspace's id in each call.
 */
import type { Client as RealClient } from '@kvorum/client';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { KeyspaceRow } from '@kvorum/server/internal/membership/placement/placement.js';
import { executeOf, type KvorumNode } from '@kvorum/server/internal/node/kvorum-node.js';
import type { Execute } from '@kvorum/server/internal/service/execute.js';
import { createKv } from '@kvorum/server/internal/service/kv-facade.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { ApiClient } from '../api-clients/api-client.js';
import { ApiWatch } from '../api-clients/api-watch.js';
import { askApi } from '../api-clients/ask-api.js';
import type { ClientHost } from '../api-clients/client-host.js';
import { LifeApi } from '../api-clients/life-api.js';
import type { FinalState } from '../checkers/acknowledged-writes.js';
import { checkDropped } from '../checkers/dropped-keyspaces.js';
import { checkLifetimes } from '../checkers/lifetimes.js';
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
import type { WatchRecord } from '../workload/watch-notes.js';
import { chance, stream } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { CORRUPTED_KEY } from './keyspace-faults.js';

export interface KeyspaceLoadDeps {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly counts: Tally;
  /** The process whose real client all keyspaces share. */
  readonly host: ClientHost;
  readonly client: RealClient;
}

/** Clients of different keyspaces have different numbers, so that no two write the same value. */
const CLIENTS_MAX = 100;
const AGAIN_MS = 200;

export class KeyspaceLoad {
  readonly row: KeyspaceRow;
  readonly shard: number;
  readonly history = new History();
  /** The registry has accepted a request to drop it. */
  isDropping = false;
  /** When its shard was sealed or its name was freed, whichever came first. */
  droppedMs = Number.POSITIVE_INFINITY;
  /** Its content at the seal, or at the end of the run. */
  content: { readonly revision: number; readonly keys: ReadonlyMap<string, SeenKey> } | undefined;
  readonly #isNameReused: boolean;
  #isReleased = false;
  #isIntroducing = false;
  readonly #lifeHistory = new LifeHistory();
  readonly #direct: readonly Client[];
  readonly #real: readonly ApiClient[];
  readonly #watches: readonly [WatchClient, ApiWatch];
  readonly #lives: Lives;
  readonly #deps: KeyspaceLoadDeps;

  constructor(row: KeyspaceRow, isNameReused: boolean, deps: KeyspaceLoadDeps) {
    const { seed, knobs, cluster, counts, host } = deps;
    const { queue, machines } = cluster;
    const [shard = 0] = row.shards;
    this.row = row;
    this.shard = shard;
    this.#isNameReused = isNameReused;
    this.#deps = deps;
    const client = deps.client.keyspace(row.name);
    const kvOf = (node: KvorumNode): KvService => this.#kvOf(node);
    const randomOf = (name: string) => stream(seed, `${name} of shard ${shard}`);
    const logOf = (name: string) => (what: string) => cluster.log.add(`${name}/${row.name}`, what);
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
    const isExpected = (code: string): boolean =>
      ['HISTORY_CHANGED', 'KEYSPACE_NOT_FOUND'].includes(code) && this.isDropping;
    this.#watches = [
      new WatchClient('w0', '', { ...all, log, random: randomOf('w0') }),
      new ApiWatch('w1', '', { ...host, queue, client, isExpected, random: randomOf('w1'), log: logOf('w1') }),
    ];
    const random = randomOf('lives');
    const ofLives = { ...host, ...all, client, random, log: logOf('lives') };
    const lifeClient = chance(random, 0.5) ? new LifeNodes(ofLives) : new LifeApi(ofLives);
    this.#lives = new Lives(shard, { queue, random, onDone, history: this.#lifeHistory, client: lifeClient });
  }

  start(): void {
    for (const one of [...this.#direct, this.#watches[0]]) one.start();
    this.#deps.host.processor.input(() => void this.#startReal());
    const { lifeEveryMs } = this.#deps.knobs;
    if (lifeEveryMs > 0) this.#lives.start(lifeEveryMs);
  }

  /** The real client follows the name, so its calls must have ended before another keyspace gets it. */
  releaseName(): void {
    this.#isReleased = true;
    for (const one of [...this.#real, this.#lives, this.#watches[1]]) one.stop();
  }

  get isCalling(): boolean {
    const isOpen = ({ answeredMs }: { readonly answeredMs: number }): boolean => !Number.isFinite(answeredMs);
    return (
      this.#isIntroducing || this.#real.some(({ isCalling }) => isCalling) || this.#lifeHistory.operations.some(isOpen)
    );
  }

  stopCalls(): void {
    for (const one of [...this.#direct, ...this.#real, this.#lives]) one.stop();
  }

  stop(): void {
    this.stopCalls();
    for (const watch of this.#watches) watch.stop();
  }

  /** The watches that have not got everything up to this revision. */
  watchesBehind(revision: number): string[] {
    return this.#watches.filter((watch) => !watch.hasReached(revision)).map(({ name }) => `${name}/${this.row.name}`);
  }

  /** Copies the content, because the replica may be deleted. */
  keepContent(state: StateMachine): void {
    const decoder = new TextDecoder();
    const keys = new Map<string, SeenKey>();
    for (let start: Uint8Array | undefined = new Uint8Array(); start !== undefined; ) {
      const { rows, nextKey } = state.range({ start, end: undefined });
      for (const { key: bytes, value, modRevision, createRevision, version } of rows) {
        const key = decoder.decode(bytes);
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
      violateAll(checker, `${this.row.name}, shard ${this.shard}: ${message}`);
    // A node may forward each call to another replica, so its answers are not compared with each other.
    const operations = this.history.operations.map((operation) => ({ ...operation, process: -1 - operation.id }));
    const watches = this.#watches.map(({ name, bugs, resumed, record }) => ({
      name,
      bugs,
      resumed,
      record: sound(record),
    }));
    const records = watches.map(({ record }) => record);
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

  /**
   * Under a reused name, the real client may still read from the earlier keyspace where reads may be old. After a write
   * it knows this one.
   */
  async #startReal(): Promise<void> {
    const { client, host } = this.#deps;
    for (let isKnown = !this.#isNameReused; !isKnown && !this.#isReleased; ) {
      this.#isIntroducing = true;
      const request = { kind: 'put', key: 'first', value: `${this.#deps.cluster.queue.nowMs}` } as const;
      isKnown = (await askApi(client.keyspace(this.row.name), request)).kind === 'written';
      this.#isIntroducing = false;
      if (!isKnown) await new Promise<void>((resolve) => host.processor.setTimer(AGAIN_MS, resolve));
    }
    if (!this.#isReleased) for (const one of [...this.#real, this.#watches[1]]) one.start();
  }

  #finalState(): FinalState | undefined {
    if (this.content === undefined) return undefined;
    const { revision, keys } = this.content;
    return { revision, compactRevision: revision, get: (key) => keys.get(key) };
  }

  #kvOf(node: KvorumNode): KvService {
    const { cluster, counts } = this.#deps;
    const { name: keyspace, id } = this.row;
    const execute: Execute = async (operation, request, call) => {
      const hasReplica = cluster.machines.some(
        (one) => one.node === node && one.shards?.shard(this.shard) !== undefined,
      );
      const result = await executeOf(node)(operation, request, { ...call, keyspace, historyId: `${id}` });
      if (!hasReplica) counts.add('calls forwarded');
      return result;
    };
    return createKv(execute);
  }
}

/** Without the one key of which a corrupt replica has another value. */
function sound(record: WatchRecord): WatchRecord {
  const steps = record.steps.map((step) =>
    step.kind === 'batch' ? { ...step, events: step.events.filter(({ key }) => key !== CORRUPTED_KEY) } : step,
  );
  return { ...record, steps };
}
