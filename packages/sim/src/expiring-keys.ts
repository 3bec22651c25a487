/**
 * Expiring keys of a run: the clients that write them, the minutes in which nobody else writes, and the data for their
 * checker.
 */
import type { Machine } from './machine/machine.js';
import type { AllClientsDeps } from './all-clients.js';
import { ApiWatch } from './api-clients/api-watch.js';
import { LifeApi } from './api-clients/life-api.js';
import { checkLifetimes } from './checkers/lifetimes.js';
import { type IdleMinuteDeps, passIdleMinute } from './idle-minute.js';
import type { FaultKind } from './knobs.js';
import { ClockSpread } from './machine/clock-spread.js';
import { TimeRecord } from './machine/time-record.js';
import type { Violate } from './run-report.js';
import { LifeHistory } from './workload/life-history.js';
import { LifeNodes } from './workload/life-nodes.js';
import { type LifeClient, Lives } from './workload/lives.js';
import type { WatchClient } from './workload/watch-client.js';
import { stream } from './world/chance.js';

/** Faults that take neither a node's stored reading of its wall clock, nor delay the news of the time. */
const calendarFaults: ReadonlySet<FaultKind> = new Set(['allPowerCut', 'outage']);
/** By then every node has stored its first reading, unless a fault came first. */
const READINGS_MS = 1_000;
/** The longest that an answer is on its way when an outage begins, over a slow link. */
const IN_FLIGHT_MS_MAX = 1_500;

export class ExpiringKeys {
  readonly history = new LifeHistory();
  readonly #clocks = new ClockSpread();
  readonly #record: TimeRecord;
  readonly #deps: AllClientsDeps;
  readonly #watches: readonly (WatchClient | ApiWatch)[];
  /** One at the nodes' services, and one with a real client that also watches. */
  readonly #busy: readonly Lives[];
  /** For the time when nobody else writes. */
  readonly #idle: Lives;
  #calmMs = Number.POSITIVE_INFINITY;

  constructor(deps: AllClientsDeps, watches: readonly (WatchClient | ApiWatch)[]) {
    this.#deps = deps;
    this.#watches = watches;
    this.#record = new TimeRecord(deps.cluster);
    const { seed, cluster, onDone } = deps;
    const { queue, machines } = cluster;
    const { history } = this;
    const log = (what: string): void => cluster.log.add('lives', what);
    const nodes = new LifeNodes({ queue, machines, log, random: stream(seed, 'nodes of lives') });
    const hosts = watches.flatMap((watch) => (watch instanceof ApiWatch ? [watch.host] : []));
    const clients = [nodes, ...hosts.map((host) => new LifeApi({ ...host, queue, log }))];
    const livesWith = (client: LifeClient, i: number): Lives =>
      new Lives(i, { queue, random: stream(seed, `lives ${i}`), history, client, onDone });
    this.#busy = clients.map((client, i) => livesWith(client, i + 1));
    this.#idle = livesWith(nodes, clients.length + 1);
  }

  start(): void {
    const { lifeEveryMs } = this.#deps.knobs;
    if (lifeEveryMs > 0) for (const lives of this.#busy) lives.start(lifeEveryMs);
  }

  stop(): void {
    for (const lives of this.#busy) lives.stop();
  }

  /** Samples the clocks of the nodes. More frequent samples give better bounds. */
  look(): void {
    const { queue, machines } = this.#deps.cluster;
    const processorOf = ({ processor }: Machine) => (processor === undefined ? [] : [processor]);
    this.#clocks.look(queue.nowMs, machines.flatMap(processorOf));
    this.#record.look();
  }

  /** From now on there are only planned faults. */
  calm(): void {
    this.#calmMs = this.#deps.cluster.queue.nowMs;
  }

  async passIdleMinutes(deps: Omit<IdleMinuteDeps, 'lives' | 'random'>): Promise<void> {
    const { seed, knobs } = this.#deps;
    const random = stream(seed, 'idle minutes');
    for (let minute = 0; minute < knobs.idleMinutes; minute += 1)
      await passIdleMinute({ ...deps, random, lives: this.#idle });
  }

  /** How far the clock of any node can have moved between two moments. */
  mostMs(fromMs: number, toMs: number): number {
    return this.#clocks.mostMs(fromMs, toMs);
  }

  /** Returns how many keys were seen to expire. */
  check(violate: Violate): number {
    this.look();
    const { operations } = this.history;
    for (const { id, answer } of operations) {
      const isBug = answer.kind === 'refused' && answer.code.startsWith('BUG');
      if (isBug) violate('typed errors', `operation ${id} of lives: ${answer.code}`);
    }
    const watches = this.#watches.map(({ record }) => record);
    const mostMs = (fromMs: number, toMs: number): number => this.#clocks.mostMs(fromMs, toMs);
    const report = (message: string): void => violate('lifetimes', message);
    const { outages, leaderless, misledStarts } = this.#record;
    const { electionTimeoutMs, heartbeatMs, faults } = this.#deps.knobs;
    // Half an election timeout by a clock that may run at half speed.
    const unnoticedMs = electionTimeoutMs + 6 * heartbeatMs + (faults.includes('slowLink') ? IN_FLIGHT_MS_MAX : 0);
    const times = { mostMs, calmMs: this.#calmMs, calendarMs: this.#calendarMs(), unnoticedMs };
    return checkLifetimes({ operations, watches, ...times, outages, leaderless, misledStarts }, report);
  }

  #calendarMs(): number {
    const { faults, sureFaults, failpoints, membershipEveryMs } = this.#deps.knobs;
    const isPlain = faults.every((kind) => calendarFaults.has(kind)) && sureFaults.length + failpoints.length === 0;
    if (!isPlain || membershipEveryMs > 0) return Number.POSITIVE_INFINITY;
    return this.#record.allCaughtUpMs + READINGS_MS;
  }
}
