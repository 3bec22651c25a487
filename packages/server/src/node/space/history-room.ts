/**
 * Old MVCC versions, the *history*, take disk and memory until a compaction deletes them. This file detects two ways in
 * which they are about to fill this node, so that the history goes before writes are refused:
 *
 * - A `Blocker`, such as an unread watch or a dead node, holds back compactions. Once the history that piles up takes
 *   more than the room that is left, `lack` is set. Leaders poll it (`compaction/compaction-calls.ts`), and then stop
 *   waiting for idle blockers.
 * - Writes make history faster than the settings delete it. A moving sum of about ten seconds predicts whether the disk
 *   will be full. If so, `isFillingDisk` names the shards that grow fastest, and `compaction/history-keeper.ts`
 *   compacts them early.
 *
 * For example, a client stops reading its watch while the disk has 2 GiB above its reserve. When the history since then
 * takes 1 GiB of the disk, `lack` becomes `disk space`. The leader compacts past the watch, and logs why.
 */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { DISK_PER_HISTORY_BYTE, isFillingUp } from '../../compaction/shortage.js';
import type { WaitingHistory } from '../../compaction/waiting-history.js';
import type { Env } from '../../env/env.js';
import { type Blocker, blockerText, type Lack, type Lacking } from '../../membership/history-holds.js';
import type { Replica } from '../../shard/replica.js';
import type { NodeParts } from '../node-parts.js';

export interface HistoryRoomDeps extends Pick<NodeParts, 'budget' | 'space'> {
  readonly env: Pick<Env, 'clock' | 'log'>;
  readonly options: Pick<NodeParts['options'], 'walSegmentBytes'>;
  readonly storage: { readonly nodeLog: { readonly isNoSpace: boolean }; unusedBytes(): number };
}

interface Shard {
  readonly replica: Pick<Replica, 'machine'>;
  readonly waiting: WaitingHistory;
}

/** A blocker is logged again only if no compaction has overridden it for this long, in milliseconds. */
const LOG_AGAIN_MS = 10 * 60_000;

/** Less history than this is not worth failing a reader, which on a full node may be the export of its keys. */
const WORTHWHILE_BYTES = 256 * 1024;

/** The weight of earlier growth after each second. So the sum is about the growth of the last ten seconds. */
const GROWTH_DECAY = 0.9;

const ofWatch = [
  'does not advance',
  'It fails with COMPACTED if it goes on. Read it without long pauses, or close it',
] as const;

const explanations: Readonly<Record<Blocker['kind'], readonly [why: string, effect: string]>> = {
  node: ['does not answer', 'Its watches and lists may fail with COMPACTED. Start that node'],
  watch: ofWatch,
  list: [
    'has paused or stopped after a page',
    'If it goes on, it fails with COMPACTED; then read it without long pauses. Otherwise there is nothing to do',
  ],
};

/** One per node. */
export class HistoryRoom {
  /** What blocked compactions are about to use up on this node, as of the last tick. */
  lack: Lack | undefined;
  /** The blocker of the shard whose history has grown most while its compaction was blocked. */
  holder: Blocker | undefined;
  /** The size of the history of all shards whose compactions are blocked. */
  #allBytes = 0;
  readonly #deps: HistoryRoomDeps;
  /** When a compaction last overrode each blocker. Watches and lists have an entry for each keyspace. */
  readonly #gaveWayMs = new Map<string, number>();
  /** The sizes at the last call of `noteGrowth`. */
  readonly #growth = new WeakMap<StateMachine, { historyBytes: number; liveBytes: number; grownBytes: number }>();
  /** A history that has grown by more than this fills the disk. */
  #fillingBytes = Number.POSITIVE_INFINITY;

  constructor(deps: HistoryRoomDeps) {
    this.#deps = deps;
  }

  tick(shards: Iterable<Shard>, nowMs: number): void {
    const { budget, space, storage } = this.#deps;
    const isMemoryShort = budget.roomBelow('near') <= 0;
    let [allBytes, gainedBytes, memoryBytes, mostBytes] = [0, 0, 0, -1];
    this.holder = undefined;
    for (const { replica, waiting } of shards) {
      const { machine } = replica;
      waiting.update(machine, nowMs);
      if (machine === undefined || !waiting.isWaiting) continue;
      allBytes += machine.sizes.historyBytes;
      gainedBytes += waiting.bytes;
      if (isMemoryShort) memoryBytes += Math.max(budget.historyBytesOf(machine), waiting.memoryBytes);
      if (waiting.holder !== undefined && waiting.bytes > mostBytes)
        [this.holder, mostBytes] = [waiting.holder, waiting.bytes];
    }
    this.#allBytes = allBytes;
    // On a full disk, or beyond the warning for memory, the history that the settings keep counts, too.
    const diskBytes = DISK_PER_HISTORY_BYTE * (storage.nodeLog.isNoSpace ? allBytes : gainedBytes);
    const diskRoom = (space.bytes ?? Number.POSITIVE_INFINITY) - space.bytesAt('full');
    if (isFillingUp(diskBytes, diskRoom)) this.lack = 'disk space';
    else if (isFillingUp(memoryBytes, budget.roomBelow(budget.isMemoryFull ? 'recovered' : 'full')))
      this.lack = 'memory';
    else this.lack = undefined;
  }

  /** Call it once a second. */
  noteGrowth(shards: Iterable<Shard>): void {
    const { options, space, storage } = this.#deps;
    let [allBytes, mostBytes] = [0, 0];
    for (const { replica } of shards) {
      if (replica.machine === undefined) continue;
      const { historyBytes, liveBytes } = replica.machine.sizes;
      const last = this.#growth.get(replica.machine) ?? { historyBytes, liveBytes, grownBytes: 0 };
      // A delete turns live bytes into history, and takes no more of the disk.
      const gainedBytes = historyBytes - last.historyBytes + Math.min(0, liveBytes - last.liveBytes);
      const grownBytes = Math.max(0, GROWTH_DECAY * last.grownBytes + gainedBytes);
      this.#growth.set(replica.machine, { historyBytes, liveBytes, grownBytes });
      [allBytes, mostBytes] = [allBytes + grownBytes, Math.max(mostBytes, grownBytes)];
    }
    const nextBytes = options.walSegmentBytes + DISK_PER_HISTORY_BYTE * allBytes;
    const mayFill = allBytes >= WORTHWHILE_BYTES && !storage.nodeLog.isNoSpace;
    const isFilling = mayFill && space.wouldBeFull(nextBytes, () => storage.unusedBytes());
    this.#fillingBytes = isFilling ? mostBytes / 2 : Number.POSITIVE_INFINITY;
  }

  /** True only for the shards that grow fastest, so that one busy keyspace does not cost the others their history. */
  isFillingDisk(machine: StateMachine): boolean {
    return (this.#growth.get(machine)?.grownBytes ?? 0) > this.#fillingBytes;
  }

  /** Whether this shard, or all blocked shards together, have more than a little history. */
  isWorthDeleting({ machine }: Shard['replica']): boolean {
    return Math.max(this.#allBytes, machine?.sizes.historyBytes ?? 0) >= WORTHWHILE_BYTES;
  }

  /** Logs that a compaction has overridden a blocker: once, also if it happens in many shards, or again and again. */
  noteGaveWay(keyspace: string, holder: Blocker, { nodeId, lack }: Lacking): void {
    const { clock, log } = this.#deps.env;
    const nowMs = clock.nowMs();
    for (const [key, atMs] of this.#gaveWayMs) if (nowMs - atMs >= LOG_AGAIN_MS) this.#gaveWayMs.delete(key);
    const key = `${blockerText(holder)} ${holder.kind === 'node' ? '' : keyspace}`;
    const isNew = !this.#gaveWayMs.has(key);
    this.#gaveWayMs.set(key, nowMs);
    if (!isNew) return;
    const [why, effect] = explanations[holder.kind];
    log.warn(
      `stopped keeping old versions for ${blockerText(holder)}, which ${why}, because writes need the ${lack} of node ${nodeId}. ${effect}`,
      { keyspace, waitedFor: holder.kind, waitedForNode: holder.nodeId, lackingNode: nodeId },
    );
  }
}
