/** One server address, as one keyspace sees it: its health and its statistics. */
import type { Channel } from '../base/deps.js';
import type { Channels } from './channels.js';
import type { Distance } from './distance.js';

/** Kinds of calls. Each kind has a different source of latency, so kinds are never batched together. */
export const Lane = {
  /** Writes, which wait for a majority's disks. */
  write: 0,
  /** Linearizable reads, which wait for a round of heartbeats. */
  read: 1,
  /** Reads of local data, which wait for nothing. */
  localRead: 2,
  /** Reads for which followers were too far behind. */
  leaderRead: 3,
  /** Writes that can't be batched. */
  singleWrite: 4,
  /** Calls for leases, and the reads of queues' groups. They don't queue behind writes, and are safe to repeat. */
  lease: 5,
  /** Counts and the first pages of lists, of the three kinds of reads. They would delay the gets of a batch. */
  list: 6,
  localList: 7,
  leaderList: 8,
  /** Later pages. Each has its own message, for the server that has the list open. */
  nextPage: 9,
} as const;

export type LaneIndex = (typeof Lane)[keyof typeof Lane];

export const readLanes = [
  Lane.read,
  Lane.localRead,
  Lane.leaderRead,
  Lane.list,
  Lane.localList,
  Lane.leaderList,
  Lane.nextPage,
];

/** A number for each lane. */
export type LaneCounts = [number, number, number, number, number, number, number, number, number, number];

export function noCounts(): LaneCounts {
  return [0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
}

/** Whether followers should get the calls of this lane. */
export function prefersFollowers(lane: LaneIndex): boolean {
  return lane === Lane.read || lane === Lane.localRead || (lane >= Lane.list && lane !== Lane.leaderList);
}

/** Whether calls of this lane are writes with a sequence number. */
export function isNumbered(lane: LaneIndex): boolean {
  return lane === Lane.write || lane === Lane.singleWrite;
}

/** A server, as GetServers describes it. */
export interface ServerInfo {
  /** The node's id. */
  readonly id: string;
  /** `host:port` for clients. */
  readonly address: string;
  /** Whether it leads the client's keyspace. */
  readonly isLeader: boolean;
  /** In the client's keyspace. `none`: the server has no replica of it, and forwards calls. */
  readonly role: 'leader' | 'follower' | 'learner' | 'none' | 'unknown';
  /** Empty if none is configured. */
  readonly zone: string;
  /** Empty if unknown. */
  readonly version: string;
  /** Whether the server that answered is connected to this one, or is this one. */
  readonly isConnected: boolean;
}

/** Statistics of one server. */
export interface ServerStats {
  /** `host:port` of the server. */
  readonly address: string;
  /** Attempts to read from it. */
  readonly reads: number;
  /** Attempts to write to it. */
  readonly writes: number;
  /** Attempts that failed because of the server or its connection. */
  readonly failures: number;
  /** Messages with several calls. */
  readonly batches: number;
}

/** How long to avoid a server after its first failure. Doubles with each further one. */
const AVOID_MS = 100;
const AVOID_MS_MAX = 5_000;

export class Endpoint {
  readonly address: string;
  readonly isSeed: boolean;
  readonly distance: Distance;
  /** Undefined if this address is not on the list of servers. */
  info: ServerInfo | undefined = undefined;
  /** Whether the last server list from this address was for our cluster. Undefined until it has sent one. */
  isOfOurCluster: boolean | undefined = undefined;
  /** Whether the server passes the keyspace's calls on to another one. */
  isForwarding = false;
  /** Failures since its last success. */
  failuresInRow = 0;
  /** Other servers are preferred until then. */
  avoidUntilMs = 0;
  /** Whether the server answered when it was last used. Undefined if it has never answered. */
  isAnswering: boolean | undefined = undefined;
  /** Whether the server is being probed. */
  isTried = false;
  /** Whether calls wait for the probe. They wait only once; undefined until the first probe after an answer. */
  hasHeadStart: boolean | undefined = undefined;
  /** Open messages by lane. */
  readonly inFlight: LaneCounts = noCounts();
  reads = 0;
  writes = 0;
  failures = 0;
  batches = 0;
  readonly #channels: Channels;

  constructor(channels: Channels, address: string, isSeed: boolean) {
    this.#channels = channels;
    this.address = address;
    this.isSeed = isSeed;
    this.distance = channels.distanceTo(address);
  }

  get channel(): Channel {
    return this.#channels.to(this.address);
  }

  get isIdle(): boolean {
    return this.inFlight.every((count) => count === 0);
  }

  get stats(): ServerStats {
    const { address, reads, writes, failures, batches } = this;
    return { address, reads, writes, failures, batches };
  }

  /** Records a message with `operations` calls. */
  sent(lane: LaneIndex, operations: number): void {
    this.inFlight[lane] += 1;
    if (isNumbered(lane) || lane === Lane.lease) this.writes += operations;
    else this.reads += operations;
    if (operations > 1) this.batches += 1;
  }

  /** Records any answer. */
  answered(): void {
    this.isAnswering = true;
    this.hasHeadStart = undefined;
  }

  /** Records a successful answer. */
  succeeded(): void {
    this.answered();
    if (this.failuresInRow === 0) return;
    this.failuresInRow = 0;
    this.avoidUntilMs = 0;
  }

  /**
   * Records a failure of the server or its connection. Messages that fail together count as one failure.
   * @param isAnswer whether the server itself reported the failure
   */
  failed(nowMs: number, isAnswer: boolean): void {
    this.failures += 1;
    if (isAnswer) this.answered();
    else if (this.isAnswering !== undefined) this.isAnswering = false;
    if (nowMs < this.avoidUntilMs) return;
    this.avoidUntilMs = nowMs + Math.min(AVOID_MS * 2 ** this.failuresInRow, AVOID_MS_MAX);
    this.failuresInRow += 1;
  }
}
