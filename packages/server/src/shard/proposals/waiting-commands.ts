/**
 * Waiting commands. Those of this node's clients get one result each: first they wait in a queue to be proposed or
 * forwarded, then for their position in the log to be applied. A position is (index, term, offset): if an entry of
 * another term is applied there, the command definitely did not happen.
 */
import { checkCommand } from '@kvorum/core/kv/entry-codec.js';
import { requestBytesMax } from '@kvorum/protocol';
import { type CommandResult, type EndReason, definite, unknown } from '../outcome.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';

/** Where a command is; decides what a timeout means. */
export type CommandPhase =
  /** Still on this node: it was definitely not executed. */
  | 'queued'
  /** Passed to Raft here or to the leader: it can happen at any time. */
  | 'sent';

/** One command of a client of this node, from its arrival to its result. */
export class PendingCommand {
  /** The encoded command (core/kv/command). */
  readonly bytes: Uint8Array;
  /** When it times out, by the host's clock. */
  readonly deadlineMs: number;
  phase: CommandPhase = 'queued';
  #onResult: ((result: CommandResult) => void) | undefined;

  constructor(bytes: Uint8Array, deadlineMs: number, onResult: (result: CommandResult) => void) {
    this.bytes = bytes;
    this.deadlineMs = deadlineMs;
    this.#onResult = onResult;
  }

  get isDone(): boolean {
    return this.#onResult === undefined;
  }

  settle(result: CommandResult): void {
    const onResult = this.#onResult;
    this.#onResult = undefined;
    onResult?.(result);
  }

  /** Ends it if it has timed out; returns whether it is done. */
  expire(nowMs: number): boolean {
    if (!this.isDone && nowMs >= this.deadlineMs) this.#settleLate();
    return this.isDone;
  }

  #settleLate(): void {
    this.settle(this.phase === 'queued' ? definite('noLeader') : unknown('timeout'));
  }
}

/** Whether a peer sent valid commands. Others would corrupt the state after the commit. */
export function areCommands(commands: readonly Uint8Array[]): boolean {
  try {
    for (const command of commands) checkCommand(command);
    return commands.length > 0;
  } catch {
    return false;
  }
}

/**
 * Committed entries that this replica may have left to apply. Beyond that, client commands are refused, because they
 * would only wait or time out.
 */
export const APPLY_LAG_ENTRIES_MAX = 5_000;

/**
 * Priority commands that can always wait: one for each possible session (`SESSIONS_MAX`), some 20
 * bytes each.
 */
export const PRIORITY_COMMANDS_MAX = 10_000;

/** Limits of the queue; beyond them, commands are refused as overloaded. */
export interface CommandQueueOptions {
  readonly queueBytesMax: number;
  readonly queueCommandsMax: number;
}

/** Commands that stay together. */
export interface QueuedCommands {
  readonly bytes: number;
  /** All of them are priority commands. */
  readonly isPriority: boolean;
}

/** What is in progress besides the queue. */
export interface Underway {
  /** Commands of this node's clients that were sent or proposed and have no outcome yet, also priority ones. */
  readonly commands: number;
  /** Committed entries that are not applied. */
  readonly unappliedEntries: number;
}

/**
 * Commands that wait to be proposed or forwarded. Client commands can join while the queue is within its limits and
 * applying keeps up; priority commands have their own share. One per replica. Keeps the order, except that priority
 * commands go first.
 */
export class CommandQueue<Item extends QueuedCommands> {
  #priority: Item[] = [];
  #others: Item[] = [];
  /** Without priority commands. */
  #bytes = 0;
  /** Changes with the replica's share of the node's limits. */
  limits: CommandQueueOptions;

  constructor(limits: CommandQueueOptions) {
    this.limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get length(): number {
    return this.#priority.length + this.#others.length;
  }

  /** Whether a new item can join. Items that were accepted once can always return. */
  hasRoomFor({ bytes, isPriority }: QueuedCommands, { commands, unappliedEntries }: Underway): boolean {
    if (isPriority) return this.#priority.length < PRIORITY_COMMANDS_MAX;
    const { queueBytesMax, queueCommandsMax } = this.limits;
    // A command above the default limit of requests may be larger than the whole queue.
    const needed = Math.min(bytes, requestBytesMax);
    const isWithin = this.#others.length + commands < queueCommandsMax && this.#bytes + needed <= queueBytesMax;
    return isWithin && unappliedEntries <= APPLY_LAG_ENTRIES_MAX;
  }

  push(item: Item): void {
    if (item.isPriority) {
      this.#priority.push(item);
      return;
    }
    this.#others.push(item);
    this.#bytes += item.bytes;
  }

  /** Empties it. */
  takeAll(): Item[] {
    const items = this.#priority.length === 0 ? this.#others : this.#priority.concat(this.#others);
    this.#priority = [];
    this.#others = [];
    this.#bytes = 0;
    return items;
  }
}

interface Placed {
  readonly term: number;
  readonly offset: number;
  readonly command: PendingCommand;
}

/**
 * Commands with a position in the log, until that is applied. One per replica. Every command gets exactly one result.
 */
export class PlacedCommands {
  readonly #byIndex = new Map<number, Placed[]>();
  #waitingCount = 0;

  /** Number of indexes with waiting commands. */
  get size(): number {
    return this.#byIndex.size;
  }

  /** Number of commands without a result from here. */
  get commands(): number {
    return this.#waitingCount;
  }

  add(index: number, term: number, offset: number, command: PendingCommand): void {
    this.#waitingCount += 1;
    const placed = this.#byIndex.get(index);
    if (placed === undefined) {
      this.#byIndex.set(index, [{ term, offset, command }]);
      return;
    }
    placed.push({ term, offset, command });
  }

  /** The entry at `index` was applied in `term` with these outcomes, one per command. */
  applied(index: number, term: number, outcomes: readonly Outcome[]): void {
    const placed = this.#byIndex.get(index);
    if (placed === undefined) return;
    this.#remove(index, placed);
    for (const { term: placedTerm, offset, command } of placed) {
      command.settle(resultAt(placedTerm === term, outcomes[offset]));
    }
    // V8 keeps the former tables of a map until its next full collection, and they would keep the commands.
    placed.length = 0;
  }

  /** Ends commands that have timed out, and removes finished ones. */
  expire(nowMs: number): void {
    for (const [index, placed] of this.#byIndex) {
      const waiting = placed.filter(({ command }) => !command.expire(nowMs));
      this.#waitingCount -= placed.length - waiting.length;
      if (waiting.length === 0) this.#byIndex.delete(index);
      else if (waiting.length < placed.length) this.#byIndex.set(index, waiting);
    }
  }

  /** A snapshot up to `index` was installed: the outcome of the commands in it is unknown. */
  forgetUpTo(index: number): void {
    for (const [at, placed] of this.#byIndex) {
      if (at > index) continue;
      this.#remove(at, placed);
      for (const { command } of placed) command.settle(unknown('snapshotInstalled'));
    }
  }

  /** The node or the replica stops: all outcomes stay unknown. */
  abandon(reason: EndReason): void {
    for (const placed of this.#byIndex.values()) {
      for (const { command } of placed) command.settle(unknown(reason));
    }
    this.#byIndex.clear();
    this.#waitingCount = 0;
  }

  #remove(index: number, placed: readonly Placed[]): void {
    this.#byIndex.delete(index);
    this.#waitingCount -= placed.length;
  }
}

function resultAt(isSameTerm: boolean, outcome: Outcome | undefined): CommandResult {
  if (!isSameTerm) return definite('superseded');
  if (outcome === undefined) return unknown('failed');
  if (outcome.kind === 'sealed') return definite(outcome.isSplit === true ? 'split' : 'sealed');
  return { kind: 'outcome', outcome };
}
