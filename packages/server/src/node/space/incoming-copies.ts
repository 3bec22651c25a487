/**
 * A Raft snapshot brings a whole shard, and could fill the disk or memory of the node that receives it. This file is
 * admission control for incoming snapshots, here called *copies*. It refuses one that does not fit before any data is
 * stored, reserves disk space for one that does, and aborts it if the disk fills up anyway. What a running split,
 * snapshot or rewrite of a store has yet to write counts as used space.
 *
 * After a failed move, it refuses new replicas for a while, with exponential backoff. The shards of a keyspace have
 * about the same size, so the backoff is by keyspace.
 *
 * For example, a leader offers a shard of 2 GiB to a node with 1 GiB free. The node refuses it, warns with
 * `NO_ROOM_FOR_COPY`, and names the keyspace in its row in the registry, so that the planner chooses another node.
 *
 * The planner has stricter limits (`placement/room.ts`). So this is the last check, for copies that may use all room,
 * and for plans that were made from stale sizes.
 */
import { type Warning, warn } from '../../env/warnings.js';
import { inMiB } from '../../cluster/health/words.js';
import { isDiskFull } from '../../env/disk.js';
import { SPLIT_AT_MEMORY } from '../../placement/splits.js';
import { isPlaced, knownVoters, SYSTEM_SHARD } from '../../registry/placement.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { ReceiveSnapshot } from '../../shard/peer-inbox.js';
import { snapshotSizeOf } from '../../shard/snapshots/snapshot-size.js';
import type { FreeSpace, SpaceLevel } from '../../storage/free-space.js';
import { StoreError } from '../../storage/revision-store.js';
import type { IncomingSnapshot } from '../../transport/transport.js';
import type { NodeParts } from '../node-parts.js';
import { askMemory, type MemoryRoomDeps } from './memory-room.js';

export interface IncomingCopiesDeps
  extends MemoryRoomDeps,
    Pick<NodeParts, 'data' | 'env' | 'loop' | 'options' | 'storage'> {
  readonly registry: Pick<RegistryStore, 'local'>;
}

/**
 * The first and the longest wait, in election timeouts; it doubles with each failure. `tooLarge`: refused by its size.
 * `filled`: the disk became full meanwhile. `broken`: anything else, usually a sender that has stopped.
 */
const waits = { tooLarge: [60, 3_600], filled: [10, 3_600], broken: [0.25, 60] } as const;

/**
 * Election timeouts before a sender hears that there is no room. It repeats its offer a moment later, so the planner
 * needs this time to cancel the move.
 */
const REFUSAL_TIMEOUTS = 3;

/** Further keyspaces show when these are solved. */
const WARNINGS_MAX = 3;

/** A copy takes at most this much memory for each byte of its snapshot. */
const MEMORY_PER_BYTE_MAX = 10;

interface Copy {
  readonly keyspace: string;
  readonly bytes: number;
  /** What it adds to the node's memory. 0 if that is unknown, or surely fits. */
  readonly memoryBytes: number;
  /** For the child of a split: the memory of its parent here, less that of a sibling that is yet to come. */
  readonly freedBytes: number;
  readonly level: SpaceLevel;
  receivedBytes: number;
}

interface FailedCopy extends Copy {
  readonly cause: keyof typeof waits;
  /** In a row, with this cause. */
  readonly count: number;
  readonly untilMs: number;
}

/** One per node. */
export class IncomingCopies {
  readonly #deps: IncomingCopiesDeps;
  readonly #space: FreeSpace;
  readonly #running = new Set<Copy>();
  /** By keyspace, until that is dropped or a copy succeeds; one that was too large stays until it fits. */
  readonly #failed = new Map<string, FailedCopy>();
  /** The oldest first. */
  readonly #refusals: { readonly atMs: number; readonly send: () => void }[] = [];

  constructor(deps: IncomingCopiesDeps, space: FreeSpace) {
    this.#deps = deps;
    this.#space = space;
  }

  /** Whether something depends on the free space now. */
  get isActive(): boolean {
    return this.#running.size > 0 || this.#waiting().length > 0;
  }

  /** Of the running copies. */
  get receivedBytes(): number {
    return [...this.#running].reduce((sum, { receivedBytes }) => sum + receivedBytes, 0);
  }

  /** Whether a copy waits for disk space. */
  get lacksDiskSpace(): boolean {
    return this.#waiting().some(({ cause, level, bytes }) => cause !== 'broken' && this.#space.isBelow(level, bytes));
  }

  /** The sender of a refused snapshot offers it again. */
  async admit(incoming: IncomingSnapshot, receive: ReceiveSnapshot): Promise<boolean> {
    const { budget, loop, registry } = this.#deps;
    const { shard, message, chunks } = incoming;
    const keyspace = isPlaced(shard) ? registry.local().placement.shards.get(shard)?.keyspace : DEFAULT_KEYSPACE;
    if (shard === SYSTEM_SHARD || keyspace === undefined) return receive(incoming);
    if (this.#space.isLimited) await this.#space.measure();
    const bytes = snapshotSizeOf(message.snapshot);
    const isSmall = bytes * MEMORY_PER_BYTE_MAX < budget.roomBelow('near');
    const atSender = isSmall ? undefined : (await askMemory(this.#deps, message.from)).get(shard);
    const replica = loop.shard(shard);
    const memoryBytes = atSender === undefined ? 0 : atSender - budget.bytesOf(replica?.machine);
    const isNew = isPlaced(shard) && replica === undefined;
    const freedBytes = isNew ? this.#freedBy(shard, memoryBytes) : 0;
    const level = isNew ? 'newReplica' : 'catchUp';
    const copy: Copy = { keyspace, bytes, memoryBytes, freedBytes, level, receivedBytes: 0 };
    if (replica?.intake.limit === 'nothing' || !this.#fits(copy)) return this.#refuseLater();
    // That wait is against moves which the planner would repeat.
    if (freedBytes > 0 && this.#failed.get(keyspace)?.cause === 'tooLarge') this.#failed.delete(keyspace);
    if (isNew && this.#isWaiting(keyspace)) return false;
    this.#running.add(copy);
    try {
      const isInstalled = await this.#space.keepFor(
        () => bytes - copy.receivedBytes,
        () => receive({ ...incoming, chunks: this.#whileRoom(copy, chunks) }),
      );
      // After a smaller shard, the planner would offer the large one in exchange again and again.
      if (isInstalled && this.#failed.get(keyspace)?.cause !== 'tooLarge') this.#failed.delete(keyspace);
      return isInstalled;
    } catch (error) {
      const isFull = isDiskFull(error) || (error instanceof StoreError && error.code === 'STORE_FULL');
      if (isNew) this.#noteFailure(copy, isFull || this.#isOutOfRoom(copy) ? 'filled' : 'broken');
      throw error;
    } finally {
      this.#running.delete(copy);
    }
  }

  tick(nowMs: number): void {
    while (this.#refusals[0] !== undefined && this.#refusals[0].atMs <= nowMs) this.#refusals.shift()?.send();
  }

  /** Keyspaces for which the planner should choose other nodes. */
  tooLarge(): readonly string[] {
    return this.#waiting().flatMap(({ keyspace, cause }) => (cause === 'broken' ? [] : keyspace));
  }

  warnings(): Warning[] {
    return this.#waiting()
      .slice(0, WARNINGS_MAX)
      .flatMap((failed) =>
        warn(failed.cause === 'tooLarge' ? 'NO_ROOM_FOR_COPY' : 'COPY_FAILED', this.#describe(failed)),
      );
  }

  #refuseLater(): Promise<false> {
    const { env, options } = this.#deps;
    const atMs = env.clock.nowMs() + REFUSAL_TIMEOUTS * options.electionTimeoutMs;
    return new Promise((resolve) => this.#refusals.push({ atMs, send: () => resolve(false) }));
  }

  #isWaiting(keyspace: string): boolean {
    return this.#waiting().some((failed) => failed.keyspace === keyspace);
  }

  #fits(copy: Copy): boolean {
    const bytes = copy.bytes + this.#space.promisedBytes;
    if (!this.#space.isBelow(copy.level, bytes) && this.#fitsMemory(copy)) return !this.#isOutOfRoom(copy);
    const isKnown = this.#isWaiting(copy.keyspace);
    // The planner would also cancel the moves that fit, so those end first.
    const isAlone = this.#running.size === 0 && this.#space.promisedBytes === 0;
    if (!isKnown && isAlone && !this.#awaitsVote(copy.keyspace)) this.#noteFailure(copy, 'tooLarge');
    return false;
  }

  /**
   * A node that has missed a split keeps the parent until it has both children, and deletes reach it in no other way. So
   * even a full node takes children of a usual size, if it has room once the parent has ended.
   */
  #freedBy(child: number, childBytes: number): number {
    const { budget, loop, registry } = this.#deps;
    const { shards } = registry.local().placement;
    const parent = shards.get(child)?.parent;
    if (parent === undefined || childBytes > SPLIT_AT_MEMORY * budget.plan.data) return 0;
    const lacking = [...shards.values()].filter((row) => row.parent === parent && loop.shard(row.id) === undefined);
    return Math.max(0, budget.bytesOf(loop.shard(parent)?.machine) - (lacking.length - 1) * childBytes);
  }

  #fitsMemory({ level, memoryBytes, freedBytes }: Copy): boolean {
    const { budget, loop } = this.#deps;
    const bytes = [...this.#running].reduce((sum, other) => sum + other.memoryBytes, memoryBytes);
    // Several copies can end between two ticks.
    if (level === 'newReplica') return bytes + budget.countOf(loop.all) - freedBytes < budget.plan.data;
    return bytes <= Math.max(0, budget.roomBelow('last'));
  }

  #awaitsVote(keyspace: string): boolean {
    const { data, loop, registry } = this.#deps;
    return [...registry.local().placement.shards.values()].some(
      (row) =>
        row.keyspace === keyspace &&
        row.wanted.includes(data.nodeId) &&
        !knownVoters(row).includes(data.nodeId) &&
        loop.shard(row.id)?.leader !== undefined,
    );
  }

  /** Other writers take space, too, and an older sender names no size. */
  async *#whileRoom(copy: Copy, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      if (this.#isOutOfRoom(copy))
        throw new Error('the disk is almost full (free space is below diskReserveBytes); free some space');
      yield chunk;
      copy.receivedBytes += chunk.length;
    }
  }

  #isOutOfRoom({ level }: Copy): boolean {
    return this.#space.isBelow('catchUp') || (level === 'newReplica' && this.#deps.storage.nodeLog.isNoSpace);
  }

  #noteFailure(copy: Copy, cause: FailedCopy['cause']): void {
    const { env, options } = this.#deps;
    const last = this.#failed.get(copy.keyspace);
    const count = last?.cause === cause ? last.count + 1 : 1;
    const [first, longest] = waits[cause];
    const waitMs = Math.min(first * 2 ** (count - 1), longest) * options.electionTimeoutMs;
    const failed = { ...copy, cause, count, untilMs: env.clock.nowMs() + waitMs };
    this.#failed.set(copy.keyspace, failed);
    // The transport logs a transfer that has failed.
    if (cause === 'tooLarge') env.log.warn(this.#describe(failed), { keyspace: copy.keyspace, waitMs });
  }

  /** The wait for a copy that was too large ends as soon as it fits. */
  #waiting(): readonly FailedCopy[] {
    const { env, registry } = this.#deps;
    for (const failed of this.#failed.values()) {
      const { keyspace, cause, level, bytes } = failed;
      const isDropped = keyspace !== DEFAULT_KEYSPACE && !registry.local().placement.keyspaces.has(keyspace);
      if (isDropped || (cause === 'tooLarge' && !this.#space.isBelow(level, bytes) && this.#fitsMemory(failed)))
        this.#failed.delete(keyspace);
    }
    return [...this.#failed.values()].filter(({ untilMs }) => env.clock.nowMs() < untilMs);
  }

  #describe({ keyspace, cause, count, level, bytes, memoryBytes }: FailedCopy): string {
    if (cause === 'tooLarge' && !this.#space.isBelow(level, bytes))
      return `the memory has no room for a copy of a shard of keyspace ${keyspace} (${inMiB(memoryBytes)}); give the node more memory (memoryBytes), or delete keys`;
    if (cause === 'tooLarge')
      return `the disk has no room for a copy of a shard of keyspace ${keyspace} (${inMiB(bytes)}); free ${inMiB(this.#space.missingBytes(level, bytes) ?? 0)} or more, or enlarge the disk`;
    const advice =
      cause === 'filled' ? 'the disk became full, so free some space' : "if this repeats, read the node's log";
    return `a copy of a shard of keyspace ${keyspace} failed in attempt ${count}, and is tried again later; ${advice}`;
  }
}
