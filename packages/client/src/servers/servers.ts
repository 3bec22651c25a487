/** All servers of a client. Chooses the one for each message and tracks their health. */
import type { KvorumError } from '@kvorum/protocol';
import type { ClientDeps } from '../base/deps.js';
import { Endpoint, type LaneCounts, type LaneIndex, type ServerInfo, type ServerStats } from './endpoint.js';
import { type Failure, isTooStale } from './failure.js';
import type { History } from './history.js';
import { equalsOf, type PickRequest, pickServer, preferServer } from './picker.js';
import { emptyServerList, hasLeader, isOtherCluster, newerList, type ServerList, withLeader } from './server-list.js';

/** Errors that another server may not have. All others are caused by the request. */
const serverCodes: ReadonlySet<string> = new Set(['UNAVAILABLE', 'STOPPED', 'TIMEOUT', 'CORRUPT', 'TOO_MANY_REQUESTS']);

/** How long calls wait for a first answer from the best server, if another one already answers. */
const HEAD_START_MS = 250;

/**
 * How long the client's own servers must be silent or without a leader before it moves to another history. An address
 * may belong to another cluster by now, and an election or a restart must not send the client there.
 */
const OWN_SERVERS_AWAIT_MS = 3_000;

const everyInterface = /^(?:0\.0\.0\.0|\[?::\]?):\d+$/;

export interface ServersOptions {
  readonly seeds: readonly string[];
  readonly zone: string | undefined;
}

/** A server's answer to GetServers. */
export interface ServerAnswer {
  readonly endpoint: Endpoint;
  readonly list: ServerList;
}

export class Servers {
  readonly #deps: Pick<ClientDeps, 'clock' | 'connections'>;
  readonly #zone: string | undefined;
  #endpoints: readonly Endpoint[];
  #list: ServerList = emptyServerList;
  /** By lane. With a common counter, a caller that alternates reads and writes would read from one server only. */
  readonly #turns: LaneCounts = [0, 0, 0, 0, 0, 0];
  /** False once any probe has outlasted its head start. From then on, calls don't wait for new probes. */
  #isPatient = true;
  /** Wakes the calls that wait in {@link choose}. */
  readonly #sleepers: (() => void)[] = [];
  /** Since when only servers of another history are working. */
  #onlyOthersSinceMs: number | undefined = undefined;
  history: History = { id: 0 };
  /** The feature level that all servers are known to support. Never decreases within a history. */
  featureLevel = 0;
  /** Called when the client has moved to another history. */
  onHistoryChanged: (() => void) | undefined = undefined;
  /** Called after a failure or news of another leader: the list may be outdated. */
  onDoubt: (() => void) | undefined = undefined;
  /** Probes a server and records the result. Never rejects. */
  tryOut: (endpoint: Endpoint) => Promise<unknown> = () => Promise.resolve();
  /** Called when waiting calls should choose a server again. */
  onTried: (() => void) | undefined = undefined;

  constructor(deps: Pick<ClientDeps, 'clock' | 'connections'>, { seeds, zone }: ServersOptions) {
    this.#deps = deps;
    this.#zone = zone;
    this.#endpoints = seeds.map((address) => new Endpoint(deps.connections, address, true));
  }

  get list(): readonly ServerInfo[] {
    return this.#list.servers;
  }

  /** Whether some servers have no known address yet. */
  get isPartial(): boolean {
    return this.#list.unmet.length > 0;
  }

  /** All addresses that can be used. */
  get endpoints(): readonly Endpoint[] {
    return this.#endpoints;
  }

  get stats(): readonly ServerStats[] {
    return this.#endpoints.map(({ stats }) => stats);
  }

  /** The server for the next message. Undefined: wait for an answer, or for {@link onTried}. */
  pick(lane: LaneIndex, inFlightMax: number): Endpoint | undefined {
    this.#turns[lane] += 1;
    const request = this.#request(lane);
    const hasRoom = ({ inFlight }: Endpoint): boolean => inFlight[lane] < inFlightMax;
    const preferred = preferServer(this.#endpoints, request, hasRoom);
    if (preferred === undefined || preferred.isAnswering === true) return preferred;
    const endpoint = pickServer(this.#endpoints, request, hasRoom);
    if (endpoint === preferred || !this.#isAwaited(preferred)) return endpoint;
    this.#turns[lane] -= 1;
    return undefined;
  }

  /** For streams, which have no limit per server. */
  async choose(lane: LaneIndex): Promise<Endpoint> {
    for (;;) {
      const endpoint = this.pick(lane, Number.POSITIVE_INFINITY);
      if (endpoint !== undefined) return endpoint;
      if (this.#endpoints.length === 0) throw new Error('a client needs at least one server');
      await new Promise<void>((resolve) => this.#sleepers.push(resolve));
    }
  }

  /** How many servers share the calls of this lane. */
  equals(lane: LaneIndex): number {
    return equalsOf(this.#endpoints, this.#request(lane));
  }

  /** Records a failed call, and avoids the server if it was the reason. */
  failed(endpoint: Endpoint, failure: Failure): void {
    const { error, isAnswer } = failure;
    if (error.code === 'HISTORY_CHANGED') {
      // One server proves nothing about the cluster: the resolver asks the others. A late refusal of an earlier id is
      // corrected there, too.
      endpoint.answered();
      endpoint.isOfOurCluster = false;
      this.onDoubt?.();
      return;
    }
    if (isTooStale(failure) || (isAnswer && !isOfServer(error))) {
      endpoint.succeeded();
      return;
    }
    endpoint.failed(this.#deps.clock.nowMs(), isAnswer);
    const { leader } = error.details;
    if (leader !== undefined && leader !== endpoint.address) this.#take(withLeader(this.#list, leader));
    this.onDoubt?.();
  }

  /** Handles an answer to GetServers. Returns false if it is for another cluster or history. */
  update(answer: ServerList, endpoint: Endpoint): boolean {
    const { id } = this.history;
    endpoint.answered();
    endpoint.isOfOurCluster =
      id !== 0 && answer.historyId !== 0 ? answer.historyId === id : !isOtherCluster(this.#list, answer);
    if (!endpoint.isOfOurCluster) return false;
    this.learnHistoryId(answer.historyId, endpoint);
    if (hasLeader(answer)) this.#onlyOthersSinceMs = undefined;
    // The history id has decided: a single node gets a new cluster id when it is opened to others.
    this.#take(isOtherCluster(this.#list, answer) ? answer : newerList(this.#list, answer));
    return true;
  }

  /** Takes the first id that one of our servers sends. */
  learnHistoryId(id: number, endpoint: Endpoint): void {
    if (this.history.id === 0 && endpoint.isOfOurCluster !== false) this.history.id = id;
  }

  /**
   * Every address was asked, and no server of our history has a leader. Moves to the history of one of `others` if that
   * has replaced ours, and returns whether it did. It must be at an address that the user gave, or be our cluster.
   */
  moveToOther(others: readonly ServerAnswer[]): boolean {
    const next = others.find(
      ({ endpoint, list }) => list.historyId !== 0 && (endpoint.isSeed || !isOtherCluster(this.#list, list)),
    );
    const nowMs = this.#deps.clock.nowMs();
    this.#onlyOthersSinceMs = next && (this.#onlyOthersSinceMs ?? nowMs);
    if (next === undefined) return false;
    const isAnyLeft = this.#endpoints.some((endpoint) => others.every((other) => other.endpoint !== endpoint));
    if (isAnyLeft && nowMs - (this.#onlyOthersSinceMs ?? nowMs) < OWN_SERVERS_AWAIT_MS) return false;
    this.history = { id: next.list.historyId };
    this.featureLevel = 0;
    this.#onlyOthersSinceMs = undefined;
    for (const endpoint of this.#endpoints) endpoint.isOfOurCluster = undefined;
    next.endpoint.isOfOurCluster = true;
    this.#take(next.list);
    this.onHistoryChanged?.();
    return true;
  }

  async close(): Promise<void> {
    await Promise.all(this.#endpoints.map((endpoint) => endpoint.close()));
  }

  /** Probes a server. Returns true while calls should wait for the result. */
  #isAwaited(endpoint: Endpoint): boolean {
    if (!endpoint.isTried) {
      endpoint.isTried = true;
      endpoint.hasHeadStart ??= this.#isPatient;
      this.#tryOut(endpoint);
    }
    return endpoint.hasHeadStart === true;
  }

  /** Calls stop waiting once the server has answered or failed, or after the head start. */
  #tryOut(endpoint: Endpoint): void {
    const end = (): void => {
      if (endpoint.hasHeadStart === true) endpoint.hasHeadStart = false;
      for (const wake of this.#sleepers.splice(0)) wake();
      this.onTried?.();
    };
    const timer = this.#deps.clock.schedule(HEAD_START_MS, () => {
      this.#isPatient = false;
      end();
    });
    void this.tryOut(endpoint).then(() => {
      timer.cancel();
      endpoint.isTried = false;
      end();
    });
  }

  #request(lane: LaneIndex): PickRequest {
    return { lane, zone: this.#zone, nowMs: this.#deps.clock.nowMs(), turn: this.#turns[lane] };
  }

  /** The addresses that the user gave are kept as a last resort. Others are closed when they leave the list. */
  #take(list: ServerList): void {
    if (list === this.#list) return;
    this.#list = list;
    const gone = new Map(this.#endpoints.map((endpoint) => [endpoint.address, endpoint]));
    const listed = dialledOf(list.servers).map((info) => {
      const endpoint = gone.get(info.address) ?? new Endpoint(this.#deps.connections, info.address, false);
      endpoint.info = info;
      gone.delete(info.address);
      return endpoint;
    });
    const kept = [...gone.values()].filter(({ isSeed, isIdle }) => isSeed || !isIdle);
    for (const endpoint of kept) endpoint.info = undefined;
    for (const endpoint of gone.values()) if (!kept.includes(endpoint)) endpoint.close().catch(() => undefined);
    this.#endpoints = [...listed, ...kept];
  }
}

/**
 * One server for each usable address. Several can share an address behind a load balancer; it counts as the leader if
 * one of them leads. Wildcard addresses such as 0.0.0.0 are left out, because they would lead to this machine.
 */
function dialledOf(servers: readonly ServerInfo[]): readonly ServerInfo[] {
  const byAddress = new Map<string, ServerInfo>();
  for (const info of servers) {
    if (everyInterface.test(info.address)) continue;
    if (info.isLeader || !byAddress.has(info.address)) byAddress.set(info.address, info);
  }
  return [...byAddress.values()];
}

function isOfServer({ code }: KvorumError): boolean {
  return serverCodes.has(code);
}
