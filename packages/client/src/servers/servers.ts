/** All servers of a client, for one keyspace. Chooses the one for each message and tracks their health. */
import type { KvorumError } from '@kvorum/protocol';
import type { ClientDeps } from '../base/deps.js';
import { ClientError, type ClientErrorDetails } from '../base/errors.js';
import { Channels } from './channels.js';
import { Endpoint, Lane, type LaneIndex, noCounts, type ServerInfo, type ServerStats } from './endpoint.js';
import { endsHistory, type Failure, isOfServer, isTooStale } from './failure.js';
import { type History, historyChanged, keyspaceReplaced } from './history.js';
import { nearServers } from './near-servers.js';
import { equalsOf, isGoodEnough, mayServe, type PickRequest, pickServer, preferServer } from './picker.js';
import { ReadLoad } from './read-load.js';
import { emptyServerList, hasLeader, isOtherCluster, newerList, type ServerList, withLeader } from './server-list.js';
import { type Shard, ShardMap } from './shard-map.js';

/** How long calls wait for a first answer from the best server, if another one already answers. */
const HEAD_START_MS = 250;

/**
 * How long the client's own servers must be silent or without a leader before it moves to another history. An address
 * may belong to another cluster by now, and an election or a restart must not send the client there.
 */
const OWN_SERVERS_AWAIT_MS = 3_000;

const everyInterface = /^(?:0\.0\.0\.0|\[?::\]?):\d+$/;
const loopback = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\]):(\d+)$/i;

export interface ServersOptions {
  readonly seeds: readonly string[];
  readonly zone: string | undefined;
  readonly keyspace: string;
  /** Whether the client has credentials, and no TLS to show who gets them. */
  readonly hasPlainCredentials?: boolean;
}

/** A server's answer to GetServers. */
export interface ServerAnswer {
  readonly endpoint: Endpoint;
  readonly list: ServerList;
}

type HasRoom = (endpoint: Endpoint) => boolean;

export class Servers {
  readonly keyspace: string;
  /** Whether the keyspace is not `default`: it can be dropped, and some servers may have no replica of it. */
  readonly isNamed: boolean;
  readonly readLoad = new ReadLoad();
  /** Those of the client's main keyspace, which own the connections. */
  readonly #main: Servers;
  readonly #channels: Channels;
  readonly #deps: Pick<ClientDeps, 'clock' | 'connections'>;
  readonly #zone: string | undefined;
  #endpoints: readonly Endpoint[];
  /**
   * The ports of the given addresses, as long as those may be tunnels. Behind a tunnel, an advertised address can
   * belong to another program, which must not get the credentials. Only the main keyspace has them.
   */
  #tunnelPorts: readonly (string | undefined)[] = [];
  #list: ServerList = emptyServerList;
  /** By lane. With a common counter, a caller that alternates reads and writes would read from one server only. */
  readonly #turns = noCounts();
  /** False once any probe has outlasted its head start. From then on, calls don't wait for new probes. */
  #isPatient = true;
  /** Wakes the calls that wait in {@link choose}. */
  readonly #sleepers: (() => void)[] = [];
  /** Since when only servers of another history are working. */
  #onlyOthersSinceMs: number | undefined = undefined;
  /** The server's refusal, if the last history ended because the keyspace was dropped. */
  #notFound: KvorumError | undefined = undefined;
  history: History = { id: 0 };
  /** The feature level that all servers are known to support. Never decreases within a history. */
  featureLevel = 0;
  /** A session has been opened, so a level below the newest is no longer that of a cluster that has just begun. */
  isLevelSettled = false;
  /** Undefined unless the keyspace is known to be sharded. That is known together with the feature level. */
  shards: ShardMap | undefined = undefined;
  /** Whether the keyspace evicts keys, by the last answer. Known together with the feature level, too. */
  isCache = false;
  /** Whether any request for the list of servers has ended, with or without success. */
  hasAsked = false;
  /** Called when the client has moved to another history. */
  onHistoryChanged: (() => void) | undefined = undefined;
  /** Called after a failure or news of another leader: the list may be outdated. */
  onDoubt: (() => void) | undefined = undefined;
  /** Called when a server says that the history of a named keyspace has ended. */
  onHistoryInDoubt: (() => void) | undefined = undefined;
  /** Probes a server and records the result. Never rejects. */
  tryOut: (endpoint: Endpoint) => Promise<unknown> = () => Promise.resolve();
  /** Called when waiting calls should choose a server again. */
  onTried: (() => void) | undefined = undefined;

  constructor(
    deps: Pick<ClientDeps, 'clock' | 'connections'>,
    { seeds, zone, keyspace, hasPlainCredentials = false }: ServersOptions,
    main?: Servers,
  ) {
    this.#deps = deps;
    this.#zone = zone;
    this.keyspace = keyspace;
    this.isNamed = keyspace !== 'default';
    this.#main = main ?? this;
    this.#channels = main === undefined ? new Channels(deps.connections) : main.#channels;
    this.#endpoints = seeds.map((address) => new Endpoint(this.#channels, address, true));
    if (hasPlainCredentials && seeds.every(loopbackPortOf)) this.#tunnelPorts = seeds.map(loopbackPortOf);
  }

  /** The same servers and connections, for another keyspace. */
  forKeyspace(keyspace: string): Servers {
    this.#channels.share();
    const servers = new Servers(this.#deps, { seeds: [], zone: this.#zone, keyspace }, this);
    servers.learnFromMain();
    return servers;
  }

  /** Adds the addresses that the main keyspace knows. All servers may have been replaced since this one was last used. */
  learnFromMain(): void {
    const main = this.#main;
    if (main === this) return;
    if (this.history.id === 0) this.#list = { ...this.#list, clusterId: main.#list.clusterId };
    const known = new Set(this.#endpoints.map(({ address }) => address));
    const added = main.#endpoints
      .filter(({ address }) => !known.has(address))
      .map(({ address, isSeed, isAnswering, isOfOurCluster, info, avoidUntilMs }) =>
        Object.assign(new Endpoint(this.#channels, address, isSeed), {
          isAnswering,
          avoidUntilMs,
          isOfOurCluster: isOfOurCluster ?? (info && true),
        }),
      );
    this.#endpoints = [...this.#endpoints, ...added];
  }

  get isMain(): boolean {
    return this.#main === this;
  }

  get isClosed(): boolean {
    return this.#channels.isClosed;
  }

  /** See {@link Channels.dnsProblem}. */
  get dnsProblem(): string | undefined {
    return this.#channels.dnsProblem;
  }

  get list(): readonly ServerInfo[] {
    return this.#list.servers;
  }

  /** Whether some servers have no known address yet, or a shard of a named keyspace has no known leader. */
  get isPartial(): boolean {
    const hasLeaders = this.shards?.all.every((shard) => shard.hasLeader) ?? hasLeader(this.#list);
    return this.#list.unmet.length > 0 || (this.isNamed && !hasLeaders);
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
    return this.pickFor(undefined, lane, ({ inFlight }) => inFlight[lane] < inFlightMax);
  }

  /**
   * The same for the calls of a shard, or without one for those of the whole keyspace. A read waits for a probe only if
   * that server is in the client's zone, because it may be far away. A stream always waits, because it stays.
   */
  pickFor(shard: Shard | undefined, lane: LaneIndex, hasRoom: HasRoom, isStream = false): Endpoint | undefined {
    this.#turns[lane] += 1;
    const request = this.#request(lane, shard);
    const endpoints = this.#candidates(request);
    const leader = this.readLoad.leaderFor(endpoints, request, this.featureLevel);
    if (leader?.isAnswering === true && hasRoom(leader)) return leader;
    if (leader !== undefined && leader.isAnswering !== true) this.#isAwaited(leader);
    const preferred = preferServer(endpoints, request, hasRoom);
    if (preferred === undefined || preferred.isAnswering === true) return preferred;
    const endpoint = pickServer(endpoints, request, hasRoom);
    if (endpoint === preferred || !this.#isAwaited(preferred)) return endpoint;
    if (!isStream && endpoint !== undefined && isGoodEnough(endpoint, preferred, request)) return endpoint;
    this.#turns[lane] -= 1;
    return undefined;
  }

  /** Whether a watch should leave this server for a nearer one. */
  isFar(endpoint: Endpoint, shard: Shard | undefined): boolean {
    const request = this.#request(Lane.localRead, shard);
    const isLeftOut = !this.#candidates(request).includes(endpoint);
    return isLeftOut && mayServe(endpoint, request) && endpoint.distance.leastMs !== undefined;
  }

  /** For streams, which have no limit per server. */
  async choose(lane: LaneIndex, shard?: Shard): Promise<Endpoint> {
    for (;;) {
      const endpoint = this.pickFor(shard, lane, () => true, true);
      if (endpoint !== undefined) return endpoint;
      if (this.#endpoints.length === 0) throw new Error('a client needs at least one server');
      await new Promise<void>((resolve) => this.#sleepers.push(resolve));
    }
  }

  /** How many servers share the calls of this lane. */
  equals(lane: LaneIndex): number {
    const request = this.#request(lane);
    return equalsOf(this.#candidates(request), request);
  }

  /** Records a failed call, and avoids the server if it was the reason. */
  failed(endpoint: Endpoint, failure: Failure, shard?: Shard): void {
    const { error, isAnswer } = failure;
    shard?.failed(endpoint, failure, this.#deps.clock.nowMs());
    if (this.isNamed && this.history.id !== 0 && endsHistory(failure)) this.onHistoryInDoubt?.();
    if (error.code === 'HISTORY_CHANGED' && error.details.field === undefined) {
      // One server proves nothing about the cluster: the resolver asks the others. A late refusal of an earlier id is
      // corrected there, too.
      endpoint.answered();
      endpoint.isOfOurCluster = false;
      this.onDoubt?.();
      return;
    }
    if (isTooStale(failure) || (isAnswer && !isOfServer(failure))) {
      endpoint.succeeded();
      return;
    }
    endpoint.failed(this.#deps.clock.nowMs(), isAnswer);
    const { leader } = error.details;
    const isOtherLeader = this.shards === undefined && leader !== undefined && leader !== endpoint.address;
    if (isOtherLeader) this.#take(withLeader(this.#list, leader));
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
    this.#beginHistory(next.list.historyId, undefined);
    next.endpoint.isOfOurCluster = true;
    this.#take(next.list);
    this.onHistoryChanged?.();
    return true;
  }

  /** Whether the answer is from our cluster, and has another id for our named keyspace. It may be older or newer. */
  isOtherGeneration(answer: ServerList): boolean {
    const { id } = this.history;
    return this.isNamed && id !== 0 && answer.historyId !== id && !isOtherCluster(this.#list, answer);
  }

  /**
   * The history of a named keyspace has certainly ended. The id of the next one is not known yet.
   * @param notFound the server's refusal, if no keyspace has the name now
   */
  leaveHistory(notFound: KvorumError | undefined): void {
    this.#beginHistory(0, notFound);
    this.#list = { ...emptyServerList, clusterId: this.#list.clusterId };
    this.onHistoryChanged?.();
  }

  /** The error for what belonged to the earlier history. @param consequence what that means for the caller */
  historyEnded(consequence: string, details?: ClientErrorDetails): ClientError {
    if (this.#notFound !== undefined) return new ClientError('KEYSPACE_NOT_FOUND', this.#notFound.message, details);
    return this.isNamed ? keyspaceReplaced(this.keyspace, consequence, details) : historyChanged(consequence, details);
  }

  /** Closes the connections of all keyspaces. */
  close(): Promise<void> {
    return this.#channels.close();
  }

  #beginHistory(id: number, notFound: KvorumError | undefined): void {
    this.history = { id };
    this.featureLevel = 0;
    this.isLevelSettled = false;
    this.isCache = false;
    this.shards = undefined;
    this.#notFound = notFound;
    this.#onlyOthersSinceMs = undefined;
    for (const endpoint of this.#endpoints) endpoint.isOfOurCluster = undefined;
  }

  /** The servers to choose from. For a read, it also starts the measurements that are due. */
  #candidates(request: PickRequest): readonly Endpoint[] {
    // So the usual cost does not grow with the cluster.
    const all = request.shard?.hasGoodReplica(request.nowMs) === true ? request.shard.replicas : this.#endpoints;
    if (this.#list.servers.length < 2 || this.isClosed) return all;
    return nearServers(all, request, this.#deps.clock, (unmet) => this.#isAwaited(unmet));
  }

  /** Probes a server. Returns true while calls should wait for the result. */
  #isAwaited(endpoint: Endpoint): boolean {
    if (!endpoint.isTried) {
      endpoint.isTried = true;
      endpoint.hasHeadStart ??= this.#main.#isPatient;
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
      this.#main.#isPatient = false;
      end();
    });
    void this.tryOut(endpoint).then(() => {
      timer.cancel();
      endpoint.isTried = false;
      end();
    });
  }

  #request(lane: LaneIndex, shard?: Shard): PickRequest {
    return { lane, zone: this.#zone, nowMs: this.#deps.clock.nowMs(), turn: this.#turns[lane], shard };
  }

  /** The addresses that the user gave are kept as a last resort. Others are closed when they leave the list. */
  #take(list: ServerList): void {
    if (list === this.#list) return;
    this.#list = list;
    const main = this.#main;
    // Decided for good, because the node with the given address may leave the cluster.
    if (list.servers.some(({ address }) => main.#tunnelPorts.includes(loopbackPortOf(address)))) main.#tunnelPorts = [];
    const gone = new Map(this.#endpoints.map((endpoint) => [endpoint.address, endpoint]));
    const listed = dialledOf(main.#tunnelPorts.length > 0 ? [] : list.servers).map((info) => {
      const endpoint = gone.get(info.address) ?? new Endpoint(this.#channels, info.address, false);
      endpoint.info = info;
      endpoint.isForwarding = this.isNamed && (info.role === 'none' || info.role === 'learner');
      gone.delete(info.address);
      return endpoint;
    });
    const kept = [...gone.values()].filter(({ isSeed, isIdle }) => isSeed || !isIdle);
    for (const endpoint of kept) endpoint.info = undefined;
    this.#endpoints = [...listed, ...kept];
    // The main keyspace decides. Another one may have opened a connection again after that had dropped the address.
    for (const { address } of gone.values()) {
      const isUsed = [this, main].some((each) => each.#endpoints.some((other) => other.address === address));
      if (!isUsed) this.#channels.closeOne(address).catch(() => undefined);
    }
    if (list.shards === undefined) return;
    // The calls of a shard without a majority can fill a connection.
    this.#channels.share();
    (this.shards ??= new ShardMap(list.shards)).update(list.shards, listed);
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

/** Undefined unless the address is on this machine. */
function loopbackPortOf(address: string): string | undefined {
  return loopback.exec(address)?.[1];
}
