/**
 * A node whose disk or memory fills up must not crash. But a follower cannot refuse what its leader has committed, and
 * a shard without a majority cannot even delete. So puts must stop, or go past this node, while there is still room.
 *
 * This file acts on disk and memory watermarks. At the first, it marks the node as full in the registry, the cluster's
 * metadata. At the next, it *pauses* follower replicas: they accept no more Raft entries. With hysteresis: the mark
 * goes only when the node is well clear of the first watermark, so that replicas do not move back and forth.
 *
 * For example, one of three disks falls below `diskReserveBytes`. Its node tells the registry, so that leaderships,
 * votes and replicas go to other nodes. At half of the reserve it pauses the replicas that are left, and the other two
 * go on.
 *
 * Invariant: a replica takes nothing only while its shard can do without it. The system shard never pauses: it is
 * small, and all this depends on it.
 *
 * A paused replica resumes when its shard needs it for a working majority, and the leader then refuses puts. That is so
 * when another voter is disconnected, full or corrupt, but not when it is only slow. The replica catches up until an
 * eighth of the reserve is left, and keeps that for deletes.
 *
 * In this folder, *room* is free disk space or memory. These files work together:
 *
 * | who | does what |
 * |---|---|
 * | `storage/wal/segments.ts` | measures whether the disk is full |
 * | `storage/free-space.ts` | measures the disk for all other parts, and names the levels of the reserve |
 * | `shard/node-budget.ts` | counts the memory, against the parts of `shard/memory-plan.ts` |
 * | this file | decides which replicas pause, and whether the registry shows the node as full |
 * | `cluster/health/voter-space.ts` | decides on a leader whether a majority has room |
 * | `shard/proposals/space-check.ts` | refuses commands on a leader |
 * | `shard/intake.ts` | refuses entries on a follower |
 * | `own-room.ts` | tells the planner how full the node is |
 * | `incoming-copies.ts` | refuses snapshots |
 * | `history-room.ts` | tells leaders when a blocked compaction is about to fill the node |
 * | `room-changes.ts` | notifies leaders when that, or the free space, changes |
 * | `reader-guard.ts` | ends snapshots and backups whose readers would fill the disk |
 */
import { brokenLinksOf, faultOf, type Reports } from '../../cluster/keyspaces/keyspace-view.js';
import { survivalOf, type VoterFault } from '../../cluster/health/survival.js';
import type { RecentHealth } from '../../cluster/health/recent-health.js';
import { type Warning, warn } from '../../env/warnings.js';
import { counted, inMiB } from '../../cluster/health/words.js';
import { isFull } from '../../placement/node-choice.js';
import type { NodeChange } from '../../registry/changes.js';
import { SYSTEM_SHARD } from '../../registry/placement.js';
import type { NodeRow } from '../../registry/registry.js';
import type { IntakeLimit } from '../../shard/intake.js';
import type { Replica } from '../../shard/replica.js';
import type { FreeSpace } from '../../storage/free-space.js';
import { isNodeFull } from '../budget.js';
import type { NodeParts } from '../node-parts.js';
import { IncomingCopies, type IncomingCopiesDeps } from './incoming-copies.js';
import { askForSnapshot, fitWhenCaughtUp } from './memory-room.js';
import { OldDataRoom } from './old-data-room.js';
import { OwnRoom } from './own-room.js';
import { ReaderGuard } from './reader-guard.js';

type SpaceGuardDeps = IncomingCopiesDeps &
  Pick<NodeParts, 'lifecycle' | 'metrics' | 'ports' | 'space'> & { readonly recentHealth: Pick<RecentHealth, 'get'> };

/** Disks often fill together. Within this time, in milliseconds, the registry knows of the others. */
const OTHERS_KNOWN_MS = 3_000;
/** How often replicas that are paused for memory ask their leaders. */
const ASK_LEADERS_MS = 2_000;
/** How often a node that pauses replicas asks whether the other voters still work. */
const ASK_VOTERS_MS = 5_000;
/** A node that started far over its budget may grow by this part of the memory for data, to reach the deletes. */
const CATCH_UP_SHARE = 0.1;

const MEMORY_FULL =
  'the memory for keys is full, so writes are refused where this node leads. Give the node more memory (memoryBytes), or delete keys';

const intakeLines: Readonly<Record<IntakeLimit, string>> = {
  nothing: 'paused a replica, because the disk or memory is almost full',
  essential: 'a replica has no room to catch up with puts, because the disk or memory is almost full',
  everything: 'resumed a paused replica',
};

/** One per node. */
export class SpaceGuard {
  readonly copies: IncomingCopies;
  readonly oldData: OldDataRoom;
  readonly #deps: SpaceGuardDeps;
  readonly #space: FreeSpace;
  readonly #readers: ReaderGuard;
  readonly #room: OwnRoom;
  /** Replicas that were paused since the node became full. Each has the free disk space at its last paused tick. */
  readonly #behind = new Map<Replica, number>();
  #fullSinceMs: number | undefined;
  /** Whether the node's row in the registry marks it as full, or is about to. */
  #isShort = false;
  #knowsFullNode = false;
  #wasMemoryFull = false;
  /** The replicas that are behind would fit into memory once they have caught up. */
  #wouldFit = false;
  #askAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SpaceGuardDeps) {
    this.#deps = deps;
    this.#space = deps.space;
    this.copies = new IncomingCopies(deps, this.#space);
    this.oldData = new OldDataRoom(deps);
    this.#readers = new ReaderGuard(deps);
    this.#room = new OwnRoom(deps, this.copies);
  }

  /** Whether the disk has no room for a replica. */
  get lacksDiskSpace(): boolean {
    return this.#deps.storage.nodeLog.isNoSpace || this.copies.lacksDiskSpace || this.#room.holdsUpRepair;
  }

  /** Whether the registry marked any node as full at the last tick, including this node. */
  get knowsFullNode(): boolean {
    return this.#knowsFullNode;
  }

  /** Once per tick. Costs next to nothing while there is room. */
  tick(): void {
    const { env, lifecycle, loop, registry, storage } = this.#deps;
    const { isNoSpace } = storage.nodeLog;
    if (isNoSpace || this.#isShort || this.copies.isActive) this.#space.measure().catch(lifecycle.fail);
    const nowMs = env.clock.nowMs();
    this.copies.tick(nowMs);
    this.#readers.tick(nowMs);
    this.#room.tick(nowMs);
    this.oldData.tick(this.lacksDiskSpace);
    this.#watchMemory(nowMs);
    this.#knowsFullNode = [...registry.local().nodes.values()].some(isFull);
    const hasRoom = !isNodeFull(this.#deps);
    if (hasRoom && this.#fullSinceMs === undefined) return;
    this.#fullSinceMs = hasRoom ? undefined : (this.#fullSinceMs ?? nowMs);
    for (const replica of this.#behind.keys()) if (hasRoom || replica.isRemoved) this.#behind.delete(replica);
    const areOthersKnown = nowMs - (this.#fullSinceMs ?? nowMs) >= OTHERS_KNOWN_MS;
    for (const replica of loop.all) {
      const limit = hasRoom ? 'everything' : this.#decide(replica, areOthersKnown);
      if (limit === replica.intake.limit) continue;
      replica.intake.limit = limit;
      env.log.info(intakeLines[limit], { shard: replica.shard });
    }
  }

  /** What this node's row should say about its disk and memory. */
  ownChange(row: NodeRow): NodeChange {
    const { registry } = this.#deps;
    const isShort = isNodeFull(this.#deps) || (isFull(row) && this.#space.missingBytes('recovered') !== 0);
    this.#isShort = isShort && registry.local().nodes.size > 1;
    const tooLarge = this.copies.tooLarge();
    const noRoomFor = tooLarge.length > 0 ? tooLarge : undefined;
    return { isShortOfSpace: this.#isShort || undefined, noRoomFor, room: this.#room.of(row) };
  }

  /** @param blockerAdvice what to do about the blocker, if a blocked compaction is what takes the room */
  warnings(blockerAdvice: string | undefined): readonly Warning[] {
    const warnings = [...this.copies.warnings(), ...this.#readers.warnings()];
    const paused = [...this.#deps.loop.all].filter(({ isPaused }) => isPaused).length;
    const lacking = this.#deps.storage.nodeLog.isNoSpace ? 'disk space' : 'memory';
    const missing = this.#isShort ? (this.#space.missingBytes('recovered') ?? 0) : 0;
    if (paused > 0)
      warnings.push(
        ...warn(
          'REPLICA_PAUSED',
          `the node has paused ${counted(paused, 'replica')} for lack of ${lacking}; ${blockerAdvice === undefined ? 'free some space before you stop another node' : `stop no other node. ${blockerAdvice}`}`,
        ),
      );
    if (missing > 0 && !this.#deps.storage.nodeLog.isNoSpace)
      warnings.push(
        ...warn(
          'DISK_ALMOST_FULL',
          `the disk is still close to diskReserveBytes, so other nodes take over where they can${blockerAdvice === undefined ? `; free another ${inMiB(missing)}` : `. ${blockerAdvice}`}`,
        ),
      );
    return warnings;
  }

  #watchMemory(nowMs: number): void {
    const { budget, env, lifecycle, loop } = this.#deps;
    if (budget.isMemoryFull !== this.#wasMemoryFull) {
      this.#wasMemoryFull = budget.isMemoryFull;
      this.#wouldFit = false;
      const fields = { usedBytes: budget.dataBytes, limitBytes: budget.plan.data };
      if (budget.isMemoryFull) env.log.warn(MEMORY_FULL, fields);
      else env.log.info('enough memory again; writes accepted', fields);
    }
    if (!budget.isMemoryFull || nowMs < this.#askAtMs) return;
    const behind = [...loop.all].filter((replica) => replica.isPaused || this.#behind.has(replica));
    if (behind.length === 0) return;
    this.#askAtMs = nowMs + ASK_LEADERS_MS;
    this.#askLeaders(behind).catch(lifecycle.fail);
  }

  /** If the leaders' state fits but replaying the log does not, because puts precede the deletes, asks for snapshots. */
  async #askLeaders(behind: readonly Replica[]): Promise<void> {
    const hasTried = this.#wouldFit;
    this.#wouldFit = await fitWhenCaughtUp(this.#deps, behind);
    if (!hasTried || !this.#wouldFit) return;
    const stuck = behind.filter(({ isPaused, intake }) => isPaused && intake.limit === 'essential');
    await Promise.all(stuck.map((replica) => askForSnapshot(this.#deps, replica)));
  }

  #decide(replica: Replica, areOthersKnown: boolean): IntakeLimit {
    if (replica.shard === SYSTEM_SHARD || replica.isLeader) return 'everything';
    const { budget, storage } = this.#deps;
    const { bytes = 0 } = this.#space;
    const { isNoSpace } = storage.nodeLog;
    // A paused replica waits until the node is no longer full, because catching up takes room.
    const { isPaused } = replica;
    const isDiskLow = isNoSpace && (isPaused || this.#space.isBelow(areOthersKnown ? 'pause' : 'catchUp'));
    const isMemoryLow = budget.isMemoryFull && !this.#wouldFit && (isPaused || budget.roomBelow('pause') < 0);
    if ((isDiskLow || isMemoryLow) && this.#isSpare(replica)) {
      this.#behind.set(replica, bytes);
      return 'nothing';
    }
    // A replica may have missed more than fits. To catch up, it may always use half of the space left at its pause.
    const isDiskUsedUp = isNoSpace && this.#space.isBelow('last') && bytes < (this.#behind.get(replica) ?? 0) / 2;
    const mayGrow = this.#wouldFit && budget.grownBytes < CATCH_UP_SHARE * budget.plan.data;
    return isDiskUsedUp || (budget.roomBelow('last') < 0 && !mayGrow) ? 'essential' : 'everything';
  }

  /** Whether the other voters work, have room, and are a majority. If not, the leader refuses puts, and deletes need this replica. */
  #isSpare({ raw, shard, leader }: Replica): boolean {
    const { ports, recentHealth, registry } = this.#deps;
    const { voters, votersOutgoing } = raw.confState();
    if (leader === undefined && voters.includes(raw.id)) return false;
    const { nodes, placement } = registry.local();
    const { corrupt = [], keyspace = '' } = placement.shards.get(shard) ?? {};
    const others = [...voters, ...votersOutgoing].filter((id) => id !== raw.id);
    // A survey may be seconds old, so this node's own connections say who is away, and the registry who is full.
    // A survey asks every node, so learners skip it: in a large cluster, a full node soon has only learners.
    const isVoter = others.length < voters.length + votersOutgoing.length;
    const surveyed = isVoter ? recentHealth.get(ASK_VOTERS_MS)?.reports : undefined;
    const present = others.filter((id) => ports.transport?.isConnected(id));
    const reports: Reports = new Map(present.map((id) => [id, surveyed?.get(id)]));
    const faults = new Map<number, VoterFault>();
    for (const id of others) {
      const fault = faultOf(id, shard, corrupt, reports);
      if (fault !== undefined || isFull(nodes.get(id))) faults.set(id, fault ?? 'full');
    }
    const brokenLinks = brokenLinksOf(shard, others, reports);
    const votes = { shard, keyspace, voters, votersOutgoing, votersNext: voters, faults, brokenLinks };
    return survivalOf([votes], [raw.id]).stopped.length === 0;
  }
}
