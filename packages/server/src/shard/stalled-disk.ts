/**
 * Gives up leadership of shards that wait only for this node's disk: entries that the other nodes have saved are
 * committed, but cannot be applied here. If the other disks are about as slow, this node stays leader: another leader
 * would be no faster, and an election delays writes, too.
 */
import type { NodeLog } from './log/node-log.js';
import type { Replica } from './replica.js';

/** The other disks must be faster at least by this factor. */
const FASTER_MIN = 3;

export interface StalledDiskOptions {
  readonly tickMs: number;
  readonly electionTimeoutMs: number;
}

/** One per node. */
export class StalledDisk {
  readonly #nodeLog: Pick<NodeLog, 'syncStartedMs'>;
  readonly #options: StalledDiskOptions;
  /** Shards that this node leads and that wait for the running sync, with the start of the wait. */
  readonly #waiting = new Map<Replica, number>();

  constructor(nodeLog: Pick<NodeLog, 'syncStartedMs'>, options: StalledDiskOptions) {
    this.#nodeLog = nodeLog;
    this.#options = options;
  }

  /** Once a tick. */
  tick(nowMs: number, replicas: Iterable<Replica>): void {
    const { syncStartedMs } = this.#nodeLog;
    // The usual case: no shard has to be checked.
    if (syncStartedMs === undefined || nowMs - syncStartedMs < this.#options.tickMs) {
      this.#waiting.clear();
      return;
    }
    for (const replica of replicas) this.#look(replica, syncStartedMs, nowMs);
  }

  #look(replica: Replica, syncStartedMs: number, nowMs: number): void {
    if (!replica.isLeader || !isWaitedFor(replica)) {
      this.#waiting.delete(replica);
      return;
    }
    const knownMs = this.#waiting.get(replica) ?? Number.NEGATIVE_INFINITY;
    // The previous wait ended with an earlier sync.
    const sinceMs = knownMs < syncStartedMs ? nowMs : knownMs;
    this.#waiting.set(replica, sinceMs);
    if (nowMs - sinceMs < this.#options.electionTimeoutMs) return;
    if (nowMs - syncStartedMs < FASTER_MIN * (sinceMs - syncStartedMs)) return;
    replica.handOver();
    replica.schedule();
  }
}

/** Other nodes have saved entries that this one has not. */
function isWaitedFor({ raw }: Replica): boolean {
  const { commit, stableIndex } = raw.basicStatus();
  return commit > stableIndex;
}
