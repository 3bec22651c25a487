/**
 * The counters of a node: plain number fields, so that counting costs one addition. Every layer gets its group and adds
 * to it; `ops/metrics.ts` reads all groups for a scrape. This file knows nothing about Prometheus.
 */
import { Status } from '@kvorum/grpc/internal/grpc/status.js';

/** A histogram with fixed upper bounds (ascending). The last count is for values above all bounds. */
export class HistogramCounts {
  readonly bounds: readonly number[];
  readonly counts: number[];
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Array<number>(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    let bucket = 0;
    while (bucket < this.bounds.length && value > (this.bounds[bucket] ?? Number.POSITIVE_INFINITY)) bucket += 1;
    this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
    this.sum += value;
  }
}

/** Bounds in milliseconds for anything that waits for a disk or a quorum. */
export const latencyBoundsMs: readonly number[] = [0.25, 0.5, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 5000];
/** Bounds for batch sizes. */
export const batchBounds: readonly number[] = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024];

/**
 * One HTTP route: responses by status class (index 2 is 2xx, …; 0 is "client left") and time until the response was
 * passed to the socket.
 */
export interface HttpRouteMetrics {
  readonly answers: number[];
  readonly latencyMs: HistogramCounts;
}

export interface HttpMetrics {
  /** By name; see {@link httpRouteMetrics}. */
  readonly routes: Map<string, HttpRouteMetrics>;
  openRequests: number;
  /** Of the open requests: watches, and streams for dashboards. */
  openWatches: number;
  openDashboards: number;
  openConnections: number;
  /** Connections that were closed at once because `connectionsMax` were open. */
  refusedConnections: number;
  /** Requests that could not be parsed, or took too long to arrive. */
  badRequests: number;
}

/** The names of gRPC's status codes, by number. */
export const grpcStatusNames: readonly string[] = Object.keys(Status);

/** One gRPC method: calls by status code, and time from the request until the last message was sent. */
export interface GrpcMethodMetrics {
  readonly answers: number[];
  readonly latencyMs: HistogramCounts;
}

export interface GrpcMetrics {
  /** By name; see {@link grpcMethodMetrics}. */
  readonly methods: Map<string, GrpcMethodMetrics>;
  /** The operations of batches, without the first of each, which counts as the call. */
  furtherItems: number;
  openCalls: number;
  openConnections: number;
}

/** Calls on keys that could not start at once. A batch is one call. */
export interface GateMetrics {
  waitingCalls: number;
  refusedCalls: number;
  /** Cancelled, or past their deadline, before they started. */
  droppedCalls: number;
}

export interface WalMetrics {
  appendedEntries: number;
  appendedBytes: number;
  lastSyncMs?: number;
  readonly syncMs: HistogramCounts;
  readonly entriesPerSync: HistogramCounts;
}

export interface StoreMetrics {
  flushedRecords: number;
  readonly flushMs: HistogramCounts;
  /** Bytes in the memory ring that are not flushed yet. */
  ringBytes: number;
  /** The last finished pass of the background check; missing before the first. */
  lastCheck?: { readonly endedWallMs: number; readonly ms: number; readonly bytes: number };
}

export interface ShardMetrics {
  proposals: number;
  failedProposals: number;
  appliedCommands: number;
  /** By shard, for the replicas that the node still has. */
  readonly leaderChanges: Map<number, number>;
  leaderChangesOfRemoved: number;
  readIndexRounds: number;
  /** Reads of entries from the log on disk. */
  logReads: number;
  logReadBytes: number;
  /** Indexes at which this node, as leader, found a quorum of replicas equal. */
  stateComparisons: number;
  /** Splits whose children this node has founded, and copies for a split that it has given up. */
  splits: number;
  cancelledSplits: number;
  leaseReads: number;
}

/** Requests to keyspaces other than `default`; each attempt counts. */
export interface ForwardingMetrics {
  forwardedRequests: number;
  receivedRequests: number;
  /** Attempts after the first, here or on another node. */
  repeatedRequests: number;
}

export interface TransportMetrics {
  sentBytes: number;
  receivedBytes: number;
  sentFrames: number;
  receivedFrames: number;
  /** Frames dropped because a peer's queue was full. */
  droppedFrames: number;
  connects: number;
}

/** Traffic of the gossip port, and this node's view of the members; all zero without gossip. */
export interface GossipMetrics {
  sentPackets: number;
  sentPacketBytes: number;
  /** Refused by the operating system. */
  unsentPackets: number;
  receivedPackets: number;
  receivedPacketBytes: number;
  sentStreamBytes: number;
  receivedStreamBytes: number;
  /** By reason. */
  refused: ReadonlyMap<string, number>;
  /** By state, including this node. */
  members: ReadonlyMap<string, number>;
  healthScore: number;
}

export interface NodeMetrics {
  readonly http: HttpMetrics;
  readonly grpc: GrpcMetrics;
  readonly gate: GateMetrics;
  readonly wal: WalMetrics;
  readonly store: StoreMetrics;
  readonly shard: ShardMetrics;
  readonly transport: TransportMetrics;
  /** By the id of the other node. */
  roundTripsMs?: ReadonlyMap<number, number | undefined>;
  readonly forwarding: ForwardingMetrics;
  readonly gossip: GossipMetrics;
  readonly certificates: CertificateMetrics;
  /** Only with scheduled backups. */
  backups?: BackupMetrics | undefined;
  readonly log: LogMetrics;
  memory: readonly MemoryPart[];
  queues: QueueMetrics;
  /** The items of the option `queueMetrics`, whether or not this node reports. */
  queueSources: number;
}

/** An item of the option `queueMetrics`. */
export interface QueueSource {
  readonly keyspace: string;
  readonly prefix: string;
}

export type QueueMetrics = readonly SourceMetrics[];

export interface SourceMetrics extends QueueSource {
  readonly queues: readonly QueueFigures[];
  readonly overLimit: number;
  readonly unreadable: number;
}

export interface QueueFigures {
  readonly name: string;
  readonly jobs: Readonly<Record<'waiting' | 'delayed' | 'active' | 'dead', number>>;
  /** Undefined until all groups of the queue have been read once. */
  readonly oldestWaitingMs: number | undefined;
  readonly isPaused: boolean;
}

export interface MemoryPart {
  readonly part: 'data' | 'uploads' | 'answers' | 'cache';
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export interface LogMetrics {
  /** Lines of this node's log that could not be written. */
  lostLines: number;
  lostAuditLines: number;
}

export interface BackupMetrics {
  /** When the node's newest backup began; 0 if it has none. */
  readonly newestWallMs: number;
  readonly isOverdue: boolean;
}

export interface CertificateMetrics {
  /** By port, in wall-clock milliseconds since 1970. */
  expiriesMs: ReadonlyMap<string, number>;
}

/** All zero. */
export function createNodeMetrics(): NodeMetrics {
  return {
    http: createHttpMetrics(),
    memory: [],
    queues: [],
    queueSources: 0,
    grpc: { methods: new Map(), furtherItems: 0, openCalls: 0, openConnections: 0 },
    gate: { waitingCalls: 0, refusedCalls: 0, droppedCalls: 0 },
    wal: {
      appendedEntries: 0,
      appendedBytes: 0,
      lastSyncMs: 0,
      syncMs: new HistogramCounts(latencyBoundsMs),
      entriesPerSync: new HistogramCounts(batchBounds),
    },
    store: { flushedRecords: 0, flushMs: new HistogramCounts(latencyBoundsMs), ringBytes: 0 },
    shard: {
      proposals: 0,
      failedProposals: 0,
      appliedCommands: 0,
      leaderChanges: new Map(),
      leaderChangesOfRemoved: 0,
      readIndexRounds: 0,
      logReads: 0,
      logReadBytes: 0,
      stateComparisons: 0,
      splits: 0,
      cancelledSplits: 0,
      leaseReads: 0,
    },
    forwarding: { forwardedRequests: 0, receivedRequests: 0, repeatedRequests: 0 },
    transport: {
      sentBytes: 0,
      receivedBytes: 0,
      sentFrames: 0,
      receivedFrames: 0,
      droppedFrames: 0,
      connects: 0,
    },
    gossip: {
      sentPackets: 0,
      sentPacketBytes: 0,
      unsentPackets: 0,
      receivedPackets: 0,
      receivedPacketBytes: 0,
      sentStreamBytes: 0,
      receivedStreamBytes: 0,
      refused: new Map(),
      members: new Map(),
      healthScore: 0,
    },
    certificates: { expiriesMs: new Map() },
    log: { lostLines: 0, lostAuditLines: 0 },
  };
}

/** The counts of a method, which start at zero. */
export function grpcMethodMetrics({ methods }: GrpcMetrics, name: string): GrpcMethodMetrics {
  const counts = methods.get(name) ?? {
    answers: new Array<number>(grpcStatusNames.length).fill(0),
    latencyMs: new HistogramCounts(latencyBoundsMs),
  };
  methods.set(name, counts);
  return counts;
}

/** The counts of a route, which start at zero. */
export function httpRouteMetrics({ routes }: HttpMetrics, name: string): HttpRouteMetrics {
  const counts = routes.get(name) ?? { answers: [0, 0, 0, 0, 0, 0], latencyMs: new HistogramCounts(latencyBoundsMs) };
  routes.set(name, counts);
  return counts;
}

function createHttpMetrics(): HttpMetrics {
  return {
    routes: new Map(),
    openRequests: 0,
    openWatches: 0,
    openDashboards: 0,
    openConnections: 0,
    refusedConnections: 0,
    badRequests: 0,
  };
}
