/**
 * Divides the memory and the log of a node among its replicas, so that the totals do not grow with their number.
 *
 * While there is enough, a replica may use all of it. Otherwise the replicas that use most are cut to one level, and
 * the others keep what they have (max-min fairness). So one busy replica beside many idle ones gets nearly everything.
 *
 * Keys, leases and sessions cannot be cut, so they are counted, and the node is full when they reach their part of the
 * memory. Nothing is measured: the process keeps freed memory for a while, and simulations must repeat.
 */
import { DELETED_KEY_BYTES } from '@kvorum/core/kv/lease-keys.js';
import { RecordCache } from '@kvorum/core/kv/record-cache.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { MemoryPart } from '../env/node-metrics.js';
import type { FlushMutex } from '../storage/stores/flush-mutex.js';
import type { MemoryPlan } from './memory-plan.js';
import { TransferPool } from './transfer-pool.js';

/** What replicas use, or may use; sizes in bytes. */
export interface Resources {
  /** Records that are only in memory and in the log. Above its share a replica flushes; at twice that it waits. */
  readonly unflushed: number;
  /** Flushed records that are still in memory. */
  readonly cached: number;
  /** Log entries in memory. */
  readonly logWindow: number;
  /** Log entries on disk. */
  readonly log: number;
  /** Old versions of keys. */
  readonly history: number;
  readonly queuedBytes: number;
  readonly queuedCommands: number;
  readonly queuedReads: number;
}

export interface BudgetedReplica {
  usage(): Resources;
  /** Frees what it can at once, and keeps to the rest from now on. */
  limitTo(share: Resources): void;
}

export interface MemoryShortage {
  /** Until the node takes more than now: the writes of workers, then all writes; or else until it no longer warns. */
  readonly missingBytes: number;
  /** What the compactions for this shortage can free. */
  readonly historyBytes: number;
}

/** By this part of the memory for data, the workers of queues may make a full node grow. */
const RESERVE_SHARE = 0.15;
/** Their reserve begins at this multiple at the latest, however often the node restarts. */
const RESERVE_FROM_MAX = 2;

/** Replicas that are flushed as often as one alone would be. If more have changes, each waits longer. */
const FLUSHING_REPLICAS = 2;

/** The cache takes only this part of the unused memory, because what it gives back is freed late. */
const CACHE_SHARE = 1 / 4;

/** As multiples of the memory for data. */
export const memoryLevels = {
  /** `health` warns, and history goes early where that helps. */
  near: 0.8,
  /** A full node counts as full down to here, so that votes and replicas do not move back and forth. */
  recovered: 0.95,
  full: 1,
  /** Replicas pause if their shard can do without them. What the leader had accepted before it was full fits below. */
  pause: 1.25,
  /** The room up to here is for the puts that a paused replica has missed, which come before the deletes. */
  last: 1.5,
} as const;

/** The first arrays of an empty replica. */
export const REPLICA_BYTES = 128 * 1024;

/** One per node. */
export class NodeBudget {
  readonly plan: MemoryPlan;
  readonly uploads: TransferPool;
  readonly answers: TransferPool;
  readonly cache = new RecordCache();
  /** Counts as data: what the copies of running splits take when they are complete. */
  splitBytes = 0;
  #dataBytes = 0;
  #historyBytes = 0;
  #isMemoryFull = false;
  /** Where the reserve begins. It is no fixed level, so that workers can also empty a node that starts over its budget. */
  #fullAtBytes = 0;
  /** The most replicas that were open at once. It rises during the start. */
  #openMax = 0;
  readonly #totals: () => Resources;
  readonly #gate: Pick<FlushMutex, 'ageFactor'>;
  #share: Resources | undefined;

  constructor(totals: () => Resources, gate: Pick<FlushMutex, 'ageFactor'>, plan: MemoryPlan) {
    this.plan = plan;
    this.uploads = new TransferPool(plan.transfers);
    this.answers = new TransferPool(plan.transfers);
    this.#totals = totals;
    this.#gate = gate;
  }

  /** What each replica may use; undefined before the first `divide`. */
  get share(): Resources | undefined {
    return this.#share;
  }

  /** The history that each keyspace may always have. */
  historyBytes(): number {
    return this.#share?.history ?? Number.POSITIVE_INFINITY;
  }

  /** As last counted. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  get isMemoryFull(): boolean {
    return this.#isMemoryFull;
  }

  /** Since the memory became full. */
  get grownBytes(): number {
    return this.#dataBytes - this.#fullAtBytes;
  }

  get hasReserve(): boolean {
    return this.#reserveLeft() > 0;
  }

  /** Undefined below the level of the warning. */
  get shortage(): MemoryShortage | undefined {
    // History is given up for workers only if that brings back half of their reserve.
    const forWorkers = this.#reserveLeft() - (RESERVE_SHARE / 2) * this.plan.data;
    const room = this.hasReserve ? this.roomBelow(this.#isMemoryFull ? 'recovered' : 'near') : forWorkers;
    return room > 0 ? undefined : { missingBytes: -room, historyBytes: this.#historyBytes };
  }

  #reserveLeft(): number {
    const { data } = this.plan;
    return (
      Math.min(Math.max(data, this.#fullAtBytes), RESERVE_FROM_MAX * data) + RESERVE_SHARE * data - this.#dataBytes
    );
  }

  parts(): readonly MemoryPart[] {
    const { data, transfers } = this.plan;
    return [
      { part: 'data', usedBytes: this.#dataBytes, limitBytes: data },
      { part: 'uploads', usedBytes: this.uploads.usedBytes, limitBytes: transfers },
      { part: 'answers', usedBytes: this.answers.usedBytes, limitBytes: transfers },
      { part: 'cache', usedBytes: this.cache.usedBytes, limitBytes: this.cache.limitBytes },
    ];
  }

  /**
   * Call it with every tick, with what keys, watches and connections leave. Answers may borrow that. The cache gives way
   * to all of them, and is gone before the node warns of its keys.
   */
  lend(freeBytes: number): void {
    this.answers.lend(freeBytes);
    // An answer takes twice its size while it is built.
    const unused = freeBytes - 2 * this.answers.usedBytes;
    this.cache.limitTo(Math.min(CACHE_SHARE * unused, this.roomBelow('near')));
  }

  /** What data can still grow by until it reaches the level. */
  roomBelow(level: keyof typeof memoryLevels): number {
    return memoryLevels[level] * this.plan.data - this.#dataBytes;
  }

  /** Call it with every tick. */
  count(replicas: readonly { readonly machine: StateMachine | undefined; readonly isLeader?: boolean }[]): void {
    this.#dataBytes = this.countOf(replicas);
    const open = replicas.filter(({ machine }) => machine !== undefined).length;
    const mayRise = !this.#isMemoryFull || open > this.#openMax;
    if (mayRise || this.#dataBytes < this.#fullAtBytes) this.#fullAtBytes = this.#dataBytes;
    this.#openMax = Math.max(open, this.#openMax);
    this.#isMemoryFull = this.roomBelow(this.#isMemoryFull ? 'recovered' : 'full') <= 0;
    this.#historyBytes = 0;
    if (this.roomBelow('near') > 0) return;
    // Other leaders hear of a shortage only when it stops their writes.
    for (const { machine, isLeader } of replicas)
      if (machine !== undefined && (isLeader || this.#isMemoryFull)) this.#historyBytes += this.historyBytesOf(machine);
  }

  /** What the data of a node with these replicas takes now. */
  countOf(replicas: Iterable<{ readonly machine: StateMachine | undefined }>): number {
    let bytes = this.splitBytes;
    for (const { machine } of replicas) bytes += this.bytesOf(machine);
    return bytes;
  }

  /** What one replica counts. */
  bytesOf(machine: StateMachine | undefined): number {
    if (machine === undefined) return 0;
    const { perRecord } = this.plan;
    const bytes = REPLICA_BYTES + machine.memoryBytes;
    if (perRecord === undefined) return bytes;
    const { liveBytes, historyBytes } = machine.sizes;
    return bytes + liveBytes + historyBytes + machine.recordCount * perRecord;
  }

  /** The part of that which a compaction frees. */
  historyBytesOf(machine: StateMachine): number {
    const { perRecord } = this.plan;
    const stored =
      perRecord === undefined ? 0 : machine.sizes.historyBytes + (machine.recordCount - machine.keyCount) * perRecord;
    return machine.tombstoneBytes + stored;
  }

  /** How many keys of the replica one command may delete. Their tombstones are flushed together, in three copies. */
  deletableKeys({ bytesPerKey }: StateMachine): number {
    const { buffer, heap } = this.plan;
    const perKey = DELETED_KEY_BYTES + 3 * bytesPerKey;
    return Math.floor(Math.min(Math.max(buffer, this.roomBelow('pause')) / perKey, heap / 2 / DELETED_KEY_BYTES));
  }

  /** Call it with every tick: between two calls, the totals can be exceeded by what arrives. */
  divide(replicas: readonly BudgetedReplica[]): void {
    const usages = replicas.map((replica) => replica.usage());
    const totals = this.#totals();
    const level = (name: keyof Resources): number =>
      fairLevel(
        usages.map((usage) => usage[name]),
        totals[name],
      );
    const share: Resources = {
      unflushed: level('unflushed'),
      cached: level('cached'),
      logWindow: level('logWindow'),
      log: level('log'),
      history: level('history'),
      queuedBytes: level('queuedBytes'),
      queuedCommands: level('queuedCommands'),
      queuedReads: level('queuedReads'),
    };
    this.#share = share;
    this.#gate.ageFactor = Math.max(1, usages.filter(({ unflushed }) => unflushed > 0).length / FLUSHING_REPLICAS);
    for (const replica of replicas) replica.limitTo(share);
  }
}

/** The highest level such that the sum stays within `total` if each user is cut to it. */
export function fairLevel(used: readonly number[], total: number): number {
  if (used.reduce((sum, one) => sum + one, 0) <= total) return total;
  let left = total;
  for (const [at, one] of [...used].sort((a, b) => a - b).entries()) {
    const even = left / (used.length - at);
    if (one > even) return Math.ceil(even);
    left -= one;
  }
  return total;
}
