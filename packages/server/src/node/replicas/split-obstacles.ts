/** What keeps this node from splitting a shard, and for how long. */
import { isCache } from '@kvorum/core/kv/meta.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { OVERSIZED_DOWN_TO, splitsToTarget } from '../../placement/splits.js';
import { type ShardRow, SPLIT_AT_BYTES_DEFAULT, type SplitObstacle } from '../../registry/placement.js';
import type { Replica } from '../../shard/replica.js';
import type { SplitCopy } from '../../shard/state/split-copy.js';
import { usedBytes } from '../../storage/revision-store.js';
import type { ShardsDeps } from '../shards.js';

/** A copy begins only if the shard could grow by this factor meanwhile. */
const GROWTH = 1.25;
/** In election timeouts: the shortest wait after an obstacle, and the longest one for a quota. */
const WAIT_TIMEOUTS_MIN = 10;
const QUOTA_TIMEOUTS_MAX = 3_600;
/** A half with more than this share of the bytes has large tags, which may need the whole quota later. */
const UNEVEN_SHARE = 0.6;
/** A split for memory is useless if a half gets more than this share of the keys. */
const ONE_TAG_SHARE = 0.9;
/** One half of a full cache is always a little above its part. */
const CACHE_SHARE_MAX = 0.55;

interface Found {
  readonly reason: SplitObstacle;
  readonly atMs: number;
  readonly settings: string;
  readonly liveBytes: number;
}

/** One per node. */
export class SplitObstacles {
  readonly #deps: ShardsDeps;
  readonly #found = new WeakMap<Replica, Found>();

  constructor(deps: ShardsDeps) {
    this.#deps = deps;
  }

  note(row: ShardRow, parent: Replica, reason: SplitObstacle): void {
    const { liveBytes = 0 } = parent.machine?.sizes ?? {};
    this.#found.set(parent, { reason, atMs: this.#deps.env.clock.nowMs(), settings: this.#settings(row), liveBytes });
  }

  /** The noted obstacle, while it lasts. */
  of(row: ShardRow, parent: Replica): SplitObstacle | undefined {
    const found = this.#found.get(parent);
    if (found === undefined || this.#lasts(found, row, parent)) return found?.reason;
    this.#found.delete(parent);
    return undefined;
  }

  /** After the seal, the keys are unavailable without the copy, so it may use reserves, and goes before other copies. */
  beforeCopy(parent: Replica, machine: StateMachine): SplitObstacle | undefined {
    const { budget, space } = this.#deps;
    const bytes = usedBytes(parent.state.store.store);
    if (machine.isSealed) return space.isBelow('catchUp', bytes) ? 'disk' : undefined;
    if (space.isBelow('newReplica', GROWTH * bytes + space.promisedBytes)) return 'disk';
    return budget.roomBelow('recovered') < GROWTH * budget.bytesOf(machine) ? 'memory' : undefined;
  }

  /**
   * Ends a copy when the node is nearly full. This is checked only once a tick, so a copy under fast writes can fill the
   * node in between. Writes then get `NO_SPACE` until the copy is cancelled.
   */
  duringCopy(machine: StateMachine): SplitObstacle | undefined {
    if (this.#deps.space.isBelow(machine.isSealed ? 'last' : 'recovered')) return 'disk';
    return !machine.isSealed && this.#deps.budget.roomBelow('recovered') < 0 ? 'memory' : undefined;
  }

  /** Half of the quota may be too little for the larger half. And no split makes the memory of one tag smaller. */
  ofHalves(
    row: ShardRow,
    { keyCount, quota, sizes, countedBytes }: StateMachine,
    copy: SplitCopy,
  ): SplitObstacle | undefined {
    const keyspace = this.#deps.registry.local().placement.keyspaces.get(row.keyspace);
    if (keyspace === undefined) return undefined;
    const isAutomatic = splitsToTarget(row, keyspace) === 0;
    const halfBytes = copy.largerHalfBytes;
    if (quota === undefined) {
      const isForMemory =
        keyspace.splitAtBytes === SPLIT_AT_BYTES_DEFAULT &&
        sizes.liveBytes < OVERSIZED_DOWN_TO * SPLIT_AT_BYTES_DEFAULT;
      return isAutomatic && isForMemory && copy.largerHalfKeys > ONE_TAG_SHARE * keyCount ? 'uneven' : undefined;
    }
    if (isAutomatic && halfBytes > UNEVEN_SHARE * countedBytes) return 'uneven';
    return halfBytes > (isCache(quota) ? CACHE_SHARE_MAX : 0.5) * quota.maxBytes ? 'quota' : undefined;
  }

  #lasts({ reason, atMs, settings, liveBytes }: Found, row: ShardRow, parent: Replica): boolean {
    const { env, options } = this.#deps;
    const { machine } = parent;
    if (machine === undefined || !parent.isServing || (machine.isSealed && reason !== 'disk')) return false;
    if (reason === 'silent') return parent.leader === undefined;
    const timeouts = (env.clock.nowMs() - atMs) / options.electionTimeoutMs;
    if (reason !== 'quota' && reason !== 'uneven')
      return timeouts < (machine.isSealed ? 1 : WAIT_TIMEOUTS_MIN) || this.beforeCopy(parent, machine) === reason;
    // Only another copy can tell the size of the halves.
    const hasSameSize = Math.abs(machine.sizes.liveBytes - liveBytes) <= (GROWTH - 1) * liveBytes;
    const isOld = machine.quota !== undefined && timeouts >= QUOTA_TIMEOUTS_MAX;
    return hasSameSize && settings === this.#settings(row) && !isOld;
  }

  #settings({ id, keyspace }: ShardRow): string {
    const { loop, registry } = this.#deps;
    const { targetShards } = registry.local().placement.keyspaces.get(keyspace) ?? {};
    return JSON.stringify([loop.shard(id)?.machine?.quota, targetShards]);
  }
}
