/**
 * Commands on their way into the log, from this node's clients and forwarded by other nodes. Once per turn, all waiting
 * commands are proposed if this replica leads, sent to the leader if another does, or kept.
 *
 * A command that was passed on is never sent again, unless the leader refused it: then it was not proposed.
 */
import { isPriority, roomNeeded } from '@kvorum/core/kv/command-table.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import type { RoomNeeded } from '@kvorum/core/kv/room.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { ForwardAnswer } from '../../transport/transport.js';
import { definite, type EndReason, type FailureReason, unknown } from '../outcome.js';
import type { Outbox } from '../outbox.js';
import type { Replica } from '../replica.js';
import {
  batchBytesMax,
  batchCommandsMax,
  type LeaderEntries,
  packBatches,
  type ProposalBatch,
  type ProposalItem,
} from './leader-entries.js';
import { type GatedReplica, SpaceCheck } from './space-check.js';
import {
  CommandQueue,
  type CommandQueueOptions,
  type PendingCommand,
  PlacedCommands,
  type QueuedCommands,
} from './waiting-commands.js';

/** Why the leader did not take a forwarded request. */
type RefusalReason = Extract<ForwardAnswer, { kind: 'refused' }>['reason'];

/** The replica that proposes. */
export interface ProposingReplica extends GatedReplica, Pick<Replica, 'isLeader' | 'leader'> {
  readonly raw: Pick<RawNode, 'nonce' | 'unappliedEntries' | 'reportAwaited'>;
  readonly outbox: Pick<Outbox, 'forward' | 'answer'>;
}

interface LocalItem extends ProposalItem, QueuedCommands {
  readonly origin: PendingCommand;
}

interface ForwardedItem extends ProposalItem, QueuedCommands {
  readonly origin: { readonly from: number; readonly requestId: number };
}

type QueuedItem = LocalItem | ForwardedItem;

interface ForwardedGroup {
  readonly to: number;
  readonly commands: readonly PendingCommand[];
}

/**
 * Size of the commands proposed at once, so that one turn writes far less than the log's limit per append. The rest
 * follows after the sync.
 */
export const PROPOSE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Entries whose outcomes are kept for the answer of a former leader. What it had proposed comes first among those that
 * its successor commits. If the answer names a later entry, its commands time out.
 */
export const KEPT_ENTRIES_MAX = 1_000;

/** One per replica. Each command gets exactly one result; each forwarded request one answer, or loses its connection. */
export class Proposer {
  readonly placed = new PlacedCommands();
  readonly #queue: CommandQueue<QueuedItem>;
  readonly #groups = new Map<number, ForwardedGroup>();
  /** Number of commands in all groups. */
  #grouped = 0;
  /** Starts at a random number: a connection may still bring answers for an earlier replica of this shard. */
  #nextRequestId: number;
  /**
   * Applied entries by index, while a former leader has not answered. A leader's answer comes before its entry, on the
   * same connection; but the next leader can deliver the entry sooner.
   */
  readonly #kept = new Map<number, { readonly term: number; readonly outcomes: readonly Outcome[] }>();
  /** Entries up to here came in a snapshot, which has no outcomes. */
  #snapshotIndex = 0;
  /**
   * The node that refused commands since the last tick because it does not lead. It is not asked again before the next
   * one.
   */
  #refuser: number | undefined;
  readonly #gate = new SpaceCheck();
  #endReason: EndReason | undefined;
  readonly #replica: ProposingReplica;
  readonly #entries: Pick<LeaderEntries, 'propose'>;

  constructor(replica: ProposingReplica, entries: Pick<LeaderEntries, 'propose'>, options: CommandQueueOptions) {
    this.#replica = replica;
    this.#entries = entries;
    this.#nextRequestId = replica.raw.nonce;
    this.#queue = new CommandQueue(options);
  }

  get queuedCommands(): number {
    return this.#queue.length;
  }

  /** What counts against the limits of the queue. */
  get load(): { readonly commands: number; readonly bytes: number } {
    return { commands: this.#queue.length + this.#grouped + this.placed.commands, bytes: this.#queue.bytes };
  }

  limitTo(limits: CommandQueueOptions): void {
    this.#queue.limits = limits;
  }

  /** Adds a command of a client of this node. */
  add(command: PendingCommand): void {
    if (this.#endReason !== undefined) {
      command.settle(definite(this.#endReason));
      return;
    }
    const item = localItem(command);
    if (this.#hasRoom(item)) this.#queue.push(item);
    else command.settle(definite('overloaded'));
  }

  /** Adds commands that another node forwarded. They must be copies. */
  addForwarded(from: number, requestId: number, commands: readonly Uint8Array[]): void {
    const item = {
      commands,
      bytes: bytesOf(commands),
      isPriority: commands.every(isPriority),
      origin: { from, requestId },
    };
    const refusal = this.#refusalOf(item);
    if (refusal === undefined) this.#queue.push(item);
    else this.#refuse(item, refusal);
  }

  /** Proposes or forwards everything possible. Called once per turn. */
  flush(): void {
    if (this.#queue.length === 0) return;
    if (this.#replica.isLeader) {
      this.#proposeQueued();
      return;
    }
    this.#refuseForwarded();
    const leader = this.#replica.leader;
    if (leader !== undefined && leader !== this.#refuser) this.#forwardQueued(leader);
  }

  /** Ends commands that have timed out. Called once per tick. */
  expire(nowMs: number): void {
    this.#refuser = undefined;
    for (const item of this.#queue.takeAll()) if (!isLocal(item) || !item.origin.expire(nowMs)) this.#queue.push(item);
    for (const [requestId, group] of this.#groups) {
      if (group.commands.map((command) => command.expire(nowMs)).every(Boolean)) this.#endGroup(requestId, group);
    }
    this.placed.expire(nowMs);
    if (!this.#awaitsFormerLeader()) this.#kept.clear();
  }

  /** The entry at `index` was applied in `term` with these outcomes, one per command. */
  applied(index: number, term: number, outcomes: readonly Outcome[]): void {
    this.placed.applied(index, term, outcomes);
    if (this.#kept.size < KEPT_ENTRIES_MAX && this.#awaitsFormerLeader()) this.#kept.set(index, { term, outcomes });
  }

  /** A snapshot has replaced the state up to `index`. */
  snapshotInstalled(index: number): void {
    this.#snapshotIndex = index;
    this.placed.forgetUpTo(index);
  }

  /** The leader's answer to a forwarded request. An unknown id has timed out before. */
  answered(from: number, requestId: number, answer: ForwardAnswer): void {
    const group = this.#groups.get(requestId);
    if (group === undefined || group.to !== from) return;
    this.#endGroup(requestId, group);
    if (answer.kind === 'accepted') {
      this.#place(group, answer);
      return;
    }
    if (answer.reason === 'notLeader' || answer.reason === 'stopping') this.#refuser = from;
    this.#requeueRefused(group, answer.reason);
  }

  /**
   * The connection to `peer` is lost: its log may or may not have requests that it had not answered. What it had
   * forwarded and is not proposed yet is dropped: nobody waits for the answer.
   */
  disconnected(peer: number): void {
    for (const item of this.#queue.takeAll()) if (isLocal(item) || item.origin.from !== peer) this.#queue.push(item);
    for (const [requestId, group] of this.#groups) {
      if (group.to !== peer) continue;
      this.#endGroup(requestId, group);
      for (const command of group.commands) command.settle(unknown('disconnected'));
    }
  }

  /**
   * Ends all waiting commands: unsent ones were definitely not executed, the outcome of others is unknown. Later
   * commands are refused.
   */
  end(reason: EndReason): void {
    this.#endReason = reason;
    for (const item of this.#queue.takeAll()) {
      if (isLocal(item)) item.origin.settle(definite(reason));
      else this.#refuse(item, 'stopping');
    }
    for (const group of this.#groups.values()) {
      for (const command of group.commands) command.settle(unknown(reason));
    }
    this.#groups.clear();
    this.#grouped = 0;
    this.placed.abandon(reason);
  }

  #proposeQueued(): void {
    const items = this.#takeProposable();
    const count = countWithin(items, PROPOSE_BYTES_MAX);
    const rest = items.splice(count);
    if (items.length > 0 && !this.#proposeItems(items, false)) {
      // Sessions must not end because a leader is overloaded.
      const priority = items.filter((item) => item.isPriority);
      const isTaken = priority.length > 0 && this.#proposeItems(priority, true);
      for (const item of items) if (!isTaken || !item.isPriority) this.#queue.push(item);
    }
    for (const item of rest) this.#queue.push(item);
  }

  /** False if the log accepts nothing now. */
  #proposeItems(items: readonly QueuedItem[], mayUseReserve: boolean): boolean {
    const batches = packBatches(items);
    const result = this.#entries.propose(
      batches.map((batch) => batch.commands),
      mayUseReserve,
    );
    if (typeof result !== 'object') return false;
    batches.forEach((batch, i) => this.#placeBatch(batch, result.index + i, result.term));
    return true;
  }

  #takeProposable(): QueuedItem[] {
    const items = this.#queue.takeAll().filter((item) => !isLocal(item) || !item.origin.isDone);
    const passes = this.#gate.passing(this.#replica);
    if (passes === undefined) return items;
    return items.filter((item) => {
      if (item.commands.every((command) => passes[roomNeeded(command)])) return true;
      this.#fail(item, 'noSpace');
      return false;
    });
  }

  #placeBatch(batch: ProposalBatch<QueuedItem>, index: number, term: number): void {
    batch.items.forEach((item, i) => {
      const offset = batch.offsets[i] ?? 0;
      if (!isLocal(item)) {
        this.#replica.outbox.answer(item.origin.from, item.origin.requestId, { kind: 'accepted', index, term, offset });
        this.#replica.raw.reportAwaited(item.origin.from, index);
        return;
      }
      item.origin.phase = 'sent';
      this.placed.add(index, term, offset, item.origin);
    });
  }

  #forwardQueued(leader: number): void {
    const commands = this.#queue
      .takeAll()
      .flatMap((item) => (isLocal(item) && !item.origin.isDone ? [item.origin] : []));
    let start = 0;
    while (start < commands.length) {
      const end = groupEnd(commands, start);
      const group = commands.slice(start, end);
      const requestId = this.#nextRequestId;
      this.#nextRequestId += 1;
      const isSent = this.#replica.outbox.forward(
        leader,
        requestId,
        group.map((command) => command.bytes),
      );
      if (!isSent) {
        for (const command of commands.slice(start)) this.#queue.push(localItem(command));
        return;
      }
      for (const command of group) command.phase = 'sent';
      this.#groups.set(requestId, { to: leader, commands: group });
      this.#grouped += group.length;
      start = end;
    }
  }

  #place(group: ForwardedGroup, { index, term, offset }: Extract<ForwardAnswer, { kind: 'accepted' }>): void {
    group.commands.forEach((command, i) => this.placed.add(index, term, offset + i, command));
    const kept = this.#kept.get(index);
    if (kept !== undefined) this.placed.applied(index, kept.term, kept.outcomes);
    else if (index <= this.#snapshotIndex) this.placed.forgetUpTo(index);
  }

  /** Groups are in the order of sending, so the oldest one tells. */
  #awaitsFormerLeader(): boolean {
    if (this.#groups.size === 0) return false;
    return this.#groups.values().next().value?.to !== this.#replica.leader;
  }

  #requeueRefused(group: ForwardedGroup, reason: RefusalReason): void {
    for (const command of group.commands) {
      if (command.isDone) continue;
      command.phase = 'queued';
      if (reason === 'notLeader' || reason === 'stopping') this.#queue.push(localItem(command));
      else command.settle(definite(reason));
    }
  }

  /** Only a leader keeps forwarded commands; their node must find the new leader. */
  #refuseForwarded(): void {
    for (const item of this.#queue.takeAll()) {
      if (isLocal(item)) this.#queue.push(item);
      else this.#refuse(item, 'notLeader');
    }
  }

  #fail(item: QueuedItem, reason: FailureReason & RefusalReason): void {
    if (isLocal(item)) item.origin.settle(definite(reason));
    else this.#refuse(item, reason);
  }

  #refuse(item: ForwardedItem, reason: RefusalReason): void {
    this.#replica.outbox.answer(item.origin.from, item.origin.requestId, { kind: 'refused', reason });
  }

  #refusalOf(item: ForwardedItem): RefusalReason | undefined {
    if (this.#endReason !== undefined) return 'stopping';
    if (!this.#replica.isLeader) return 'notLeader';
    return this.#hasRoom(item) ? undefined : 'overloaded';
  }

  #hasRoom(item: QueuedItem): boolean {
    const commands = this.#grouped + this.placed.commands;
    return this.#queue.hasRoomFor(item, { commands, unappliedEntries: this.#replica.raw.unappliedEntries });
  }

  #endGroup(requestId: number, group: ForwardedGroup): void {
    this.#groups.delete(requestId);
    this.#grouped -= group.commands.length;
  }
}

const noBytes = new Uint8Array(0);

/** Number of items that fit into `bytesMax`; at least one if there is one. */
function countWithin(items: readonly QueuedItem[], bytesMax: number): number {
  let bytes = 0;
  for (const [count, item] of items.entries()) {
    bytes += item.bytes;
    if (bytes > bytesMax) return Math.max(1, count);
  }
  return items.length;
}

function isLocal(item: QueuedItem): item is LocalItem {
  return 'settle' in item.origin;
}

function localItem(command: PendingCommand): LocalItem {
  const { bytes } = command;
  return { commands: [bytes], bytes: bytes.length, isPriority: isPriority(bytes), origin: command };
}

function bytesOf(commands: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const command of commands) bytes += command.length;
  return bytes;
}

/**
 * The end of the longest group from `start` that fits into one entry. The leader refuses a group as a whole, so its
 * commands are of one kind.
 */
function groupEnd(commands: readonly PendingCommand[], start: number): number {
  let end = start;
  let bytes = 0;
  let kind: ReturnType<typeof kindOf> | undefined;
  while (end < commands.length && end - start < batchCommandsMax) {
    const command = commands[end]?.bytes ?? noBytes;
    bytes += command.length;
    // A transaction has to be decoded for its kind, which a command that goes alone does not need.
    if (end > start) kind ??= kindOf(commands[start]?.bytes ?? noBytes);
    if (end > start && (bytes > batchBytesMax || kindOf(command) !== kind)) break;
    end += 1;
  }
  return end;
}

/** An overloaded leader takes only the first kind, and a full one tells the others apart. */
function kindOf(command: Uint8Array): 'priority' | RoomNeeded {
  return isPriority(command) ? 'priority' : roomNeeded(command);
}
