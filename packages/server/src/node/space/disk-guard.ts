/**
 * Keeps a node alive while its disk fills up. It tells the registry, so that leaderships, votes and replicas go to other
 * nodes, and pauses the replicas that are left. The system shard never pauses: it is small, and all this depends on it.
 */
import { counted } from '../../cluster/health/words.js';
import { isFull } from '../../placement/node-choice.js';
import type { NodeChange } from '../../registry/changes.js';
import { SYSTEM_SHARD } from '../../registry/placement.js';
import type { NodeRow } from '../../registry/registry.js';
import { hasMajorityWithout } from '../../shard/configuration/membership.js';
import type { Replica } from '../../shard/replica.js';
import type { NodeParts } from '../node-parts.js';
import { FreeSpace, inMiB } from './free-space.js';
import { IncomingCopies, type IncomingCopiesDeps } from './incoming-copies.js';

type DiskGuardDeps = IncomingCopiesDeps & Pick<NodeParts, 'lifecycle' | 'ports'>;

/** Disks often fill together. Within this time, in milliseconds, the registry knows of the others. */
const OTHERS_KNOWN_MS = 3_000;

/** One per node. */
export class DiskGuard {
  readonly copies: IncomingCopies;
  readonly #deps: DiskGuardDeps;
  readonly #space: FreeSpace;
  /** Replicas that were paused since the disk became full. Each has the free bytes from when it was last spare. */
  readonly #behind = new Map<Replica, number>();
  #fullSinceMs: number | undefined;
  /** What the node's row says, or is about to say. */
  #isShort = false;

  constructor(deps: DiskGuardDeps) {
    this.#deps = deps;
    this.#space = new FreeSpace(deps);
    this.copies = new IncomingCopies(deps, this.#space);
  }

  /** Once per tick. Costs nothing while the disk has room. */
  tick(): void {
    const { env, lifecycle, loop, storage } = this.#deps;
    const { isNoSpace } = storage.nodeLog;
    if (isNoSpace || this.#isShort || this.copies.isActive) this.#space.measure().catch(lifecycle.fail);
    const nowMs = env.clock.nowMs();
    this.copies.tick(nowMs);
    this.#fullSinceMs = isNoSpace ? (this.#fullSinceMs ?? nowMs) : undefined;
    if (!isNoSpace && this.#behind.size === 0) return;
    for (const replica of this.#behind.keys()) if (!isNoSpace || replica.isRemoved) this.#behind.delete(replica);
    const isLow = this.#space.isBelow(nowMs - (this.#fullSinceMs ?? nowMs) >= OTHERS_KNOWN_MS ? 'pause' : 'catchUp');
    for (const replica of loop.all) {
      const isPaused = isNoSpace && this.#decidePause(replica, isLow);
      if (isPaused === replica.isPaused) continue;
      replica.isPaused = isPaused;
      env.log.info(isPaused ? 'paused a replica, because the disk is almost full' : 'resumed a paused replica', {
        shard: replica.shard,
      });
    }
  }

  /** What this node's row should say about its disk. */
  ownChange(row: NodeRow): NodeChange {
    const { registry, storage } = this.#deps;
    const isShort = storage.nodeLog.isNoSpace || (isFull(row) && this.#space.missingBytes('recovered') !== 0);
    this.#isShort = isShort && registry.local().nodes.size > 1;
    const tooLarge = this.copies.tooLarge();
    return { isShortOfSpace: this.#isShort || undefined, noRoomFor: tooLarge.length > 0 ? tooLarge : undefined };
  }

  warnings(): readonly string[] {
    const warnings = this.copies.warnings();
    const paused = [...this.#behind.keys()].filter(({ isPaused }) => isPaused).length;
    const missing = this.#isShort ? (this.#space.missingBytes('recovered') ?? 0) : 0;
    if (paused > 0)
      warnings.push(
        `the node has paused ${counted(paused, 'replica')} for lack of disk space; free some space before you stop another node`,
      );
    if (missing > 0 && !this.#deps.storage.nodeLog.isNoSpace)
      warnings.push(
        `the disk is still close to diskReserveBytes, so other nodes take over where they can; free another ${inMiB(missing)}`,
      );
    return warnings;
  }

  #decidePause(replica: Replica, isLow: boolean): boolean {
    if (replica.shard === SYSTEM_SHARD || replica.isLeader) return false;
    const { bytes = 0 } = this.#space;
    // A paused replica waits for the whole reserve, because catching up takes space.
    if ((replica.isPaused || isLow) && this.#isSpare(replica)) {
      this.#behind.set(replica, bytes);
      return true;
    }
    // Its shard needs it, but it may have missed more than fits. It can always try with half of what was left.
    return this.#space.isBelow('catchUp') && bytes < (this.#behind.get(replica) ?? 0) / 2;
  }

  /** Whether other voters with room are a majority. If not, the leader refuses puts, and deletes need this replica. */
  #isSpare({ raw, shard, leader }: Replica): boolean {
    const { ports, registry } = this.#deps;
    const { nodes, placement } = registry.local();
    const { corrupt = [] } = placement.shards.get(shard) ?? {};
    const takesWrites = (id: number): boolean =>
      ports.transport?.isConnected(id) === true && !isFull(nodes.get(id)) && !corrupt.includes(id);
    const confState = raw.confState();
    if (leader === undefined && confState.voters.includes(raw.id)) return false;
    return hasMajorityWithout(confState, raw.id, takesWrites);
  }
}
