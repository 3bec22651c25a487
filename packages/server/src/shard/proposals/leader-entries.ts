/**
 * Builds log entries from commands: packs what arrived in a turn into as few entries as the limits allow, and adds
 * shardTime. The commands of an item stay together, in order, in one entry, so that one (index, term, offset)
 * identifies them all.
 */
import {
  BATCH_BYTES_MAX,
  BATCH_COMMANDS_MAX,
  BATCH_HEADER_BYTES,
  buildBatch,
  shardTimeOf,
} from '@kvorum/core/kv/entry-codec.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { Clock } from '../../env/env.js';
import type { Replica } from '../replica.js';

/**
 * The part of a leader's limit for unapplied proposals (`uncommittedBytesMax`) that client commands leave to membership
 * changes and priority commands.
 */
export const PROPOSAL_RESERVE_BYTES = 1024 * 1024;

/** The place of an entry in the log. */
export interface ProposedAt {
  readonly index: number;
  readonly term: number;
}

/** One per replica; used while it leads. */
export class LeaderEntries {
  #time: ShardTime;
  readonly #replica: Pick<Replica, 'raw' | 'machine'>;
  readonly #clock: Clock;

  constructor(replica: Pick<Replica, 'raw' | 'machine'>, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
    this.#time = new ShardTime(replica.machine?.shardTimeMs ?? 0, clock.nowMs());
  }

  /**
   * Proposes one entry per batch. Returns the position of the first one, or why none was proposed: `full` is temporary.
   */
  propose(batches: readonly (readonly Uint8Array[])[], mayUseReserve = false): ProposedAt | 'notLeader' | 'full' {
    const { raw, machine } = this.#replica;
    if (machine === undefined) return 'full';
    if (!mayUseReserve && raw.proposalBytesLeft - bytesOf(batches) < PROPOSAL_RESERVE_BYTES) return 'full';
    const header = { shardTimeMs: this.shardTimeMs(), wallClockMs: Math.floor(this.#clock.wallMs()) };
    const result = raw.propose(batches.map((commands) => buildBatch(header, commands)));
    if (result.isAccepted) return result;
    return result.reason === 'uncommittedLimit' || result.reason === 'leaderTransferring' ? 'full' : 'notLeader';
  }

  /** New entries are in the log: shard time continues from the last one, unless this leader wrote that entry itself. */
  appended(entries: readonly Entry[]): void {
    const { raw } = this.#replica;
    // Only normal entries with data carry a time.
    const last = entries.findLast(({ type, data }) => type === 'normal' && data.length > 0);
    if (last === undefined || (raw.isLeader && last.term === raw.term)) return;
    this.#time.goOnFrom(shardTimeOf(last.data), this.#clock.nowMs());
  }

  /** Keeps shard time from being behind the state, because the applied entry may be from before the node's start. */
  applied(): void {
    const { shardTimeMs = 0 } = this.#replica.machine ?? {};
    const nowMs = this.#clock.nowMs();
    if (shardTimeMs > this.#time.at(nowMs)) this.#time.goOnFrom(shardTimeMs, nowMs);
  }

  /** A snapshot has replaced the state. */
  replaced(): void {
    this.#time.goOnFrom(this.#replica.machine?.shardTimeMs ?? 0, this.#clock.nowMs());
  }

  /**
   * The time for a batch that is proposed now. On a follower, it is ahead of the leader's only by the drift of their
   * clocks since the last entry.
   */
  shardTimeMs(): number {
    return this.#time.at(this.#clock.nowMs());
  }
}

/**
 * shardTime: milliseconds since the shard was created, which the leader writes into each batch. Every replica counts on
 * from the last entry in its log, using its own monotonic clock. A new leader's time lags by that entry's network
 * delay, so leases and keys live that much longer. A replica's time may even go backwards: the leader that wrote an
 * entry may have lagged more, and the deadlines that it set must not expire early. Wall clocks are not used.
 */
class ShardTime {
  #baseMs: number;
  #sinceMs: number;

  constructor(baseMs: number, nowMs: number) {
    this.#baseMs = baseMs;
    this.#sinceMs = nowMs;
  }

  /** Time is `baseMs` at `nowMs`. */
  goOnFrom(baseMs: number, nowMs: number): void {
    this.#baseMs = baseMs;
    this.#sinceMs = nowMs;
  }

  /** An integer. */
  at(nowMs: number): number {
    return Math.floor(this.#baseMs + Math.max(0, nowMs - this.#sinceMs));
  }
}

/** Commands in one entry. */
export const batchCommandsMax = BATCH_COMMANDS_MAX;
/** Size of the commands in one entry, unless it has a single larger one. */
export const batchBytesMax = BATCH_BYTES_MAX - BATCH_HEADER_BYTES;

/** Commands that were proposed together. */
export interface ProposalItem {
  readonly commands: readonly Uint8Array[];
  readonly bytes: number;
}

/** A future entry. `offsets[i]` is the number of the first command of `items[i]`. */
export interface ProposalBatch<Item extends ProposalItem> {
  readonly items: readonly Item[];
  readonly offsets: readonly number[];
  readonly commands: readonly Uint8Array[];
}

/** Packs items, in order, into batches. An item above a limit gets its own batch. */
export function packBatches<Item extends ProposalItem>(items: readonly Item[]): ProposalBatch<Item>[] {
  const batches: ProposalBatch<Item>[] = [];
  let open: Item[] = [];
  let offsets: number[] = [];
  let commands: Uint8Array[] = [];
  let bytes = 0;
  const close = (): void => {
    if (open.length > 0) batches.push({ items: open, offsets, commands });
    open = [];
    offsets = [];
    commands = [];
    bytes = 0;
  };
  for (const item of items) {
    const isFull = commands.length + item.commands.length > batchCommandsMax || bytes + item.bytes > batchBytesMax;
    if (isFull) close();
    open.push(item);
    offsets.push(commands.length);
    for (const command of item.commands) commands.push(command);
    bytes += item.bytes;
  }
  close();
  return batches;
}

function bytesOf(batches: readonly (readonly Uint8Array[])[]): number {
  let bytes = 0;
  for (const commands of batches) for (const command of commands) bytes += command.length;
  return bytes;
}
