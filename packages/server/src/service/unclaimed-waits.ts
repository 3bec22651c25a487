/**
 * The calls that wait on this replica until a range has an unclaimed key. Each new or freed key wakes one of them, the
 * oldest, so that they do not all race for it. A woken caller may never claim, so more are woken while keys stay free.
 */
import { CLAIM_KEYS_MAX, type ClaimRange } from '@kvorum/core/kv/claims/claim.js';
import { idOfRange } from '@kvorum/core/kv/claims/prefix-cache.js';
import { KeyBudget } from '@kvorum/core/kv/key-writer.js';
import type { CommandCaller } from '@kvorum/core/kv/owners.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { KvorumError, waitUnclaimedMsMax } from '@kvorum/protocol';
import type { Clock, Timer } from '../env/env.js';
import type { Holding } from '../shard/lending.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import type { UnclaimedWait } from './kv-service.js';
import { type WatchTotals, weightOf } from './watch/watch-memory.js';

/** How long the woken callers have to claim, before more are woken. */
export const PASS_ON_MS = 250;
/** How often the age of the waits and the state of the replica are checked. */
const CHECK_MS = 250;
/** Keys that are looked at in one turn: about 2 ms. */
const SLICE_KEYS_MAX = 1_000;

export interface UnclaimedWaitsDeps {
  readonly shard: Pick<ShardAccess, 'machine' | 'isInTouch'>;
  readonly clock: Clock;
  /** The node's watches. A wait counts as a large one. */
  readonly watches: WatchTotals;
}

interface Waiter {
  readonly group: Group;
  readonly ownerId: number | undefined;
  readonly untilMs: number;
  readonly answer: (isFound: boolean) => void;
}

/** The waiters of one range. */
interface Group {
  readonly id: string;
  readonly range: ClaimRange;
  readonly stopListening: () => void;
  /** The oldest first. */
  readonly waiters: Set<Waiter>;
  /** Those that came after the last look. Any unclaimed key answers them. */
  readonly newcomers: Set<Waiter>;
  /** Writes since the last look that may have freed a key. */
  changes: number;
  /** Runs after a look has found keys, and sets `isOverdue`. */
  timer: Timer | undefined;
  isOverdue: boolean;
  /** How many are woken at least when it is overdue. It doubles each time, until a look finds no key. */
  overdueWakes: number;
}

/** One per shard. */
export class UnclaimedWaits {
  readonly #deps: UnclaimedWaitsDeps;
  readonly #groups = new Map<string, Group>();
  /** The oldest first. */
  readonly #waiters = new Set<Waiter>();
  /** The groups that need a look. */
  readonly #due = new Set<Group>();
  /** What all waits began with. Undefined while there are none. */
  #basis: { readonly machine: StateMachine; readonly term: number; readonly timer: Timer } | undefined;
  #isScheduled = false;

  constructor(deps: UnclaimedWaitsDeps) {
    this.#deps = deps;
  }

  /** @param range its bytes must not change */
  open(machine: StateMachine, range: ClaimRange, owner: CommandCaller | undefined): UnclaimedWait {
    const { clock, watches } = this.#deps;
    this.#endOutdated();
    const limit = watches.limitFor(owner, 1, weightOfRange(range));
    if (limit !== undefined)
      throw new KvorumError(
        'TOO_MANY_REQUESTS',
        `too many watches and waiting workers on this node; allowed: ${limit}`,
      );
    watches.add(owner?.id, 1, weightOfRange(range));
    watches.memory.holders.add(this);
    this.#basis ??= {
      machine,
      term: machine.appliedTerm,
      timer: clock.setInterval(CHECK_MS, () => this.#endOutdated()),
    };
    const group = this.#groupOf(machine, range);
    let waiter: Waiter;
    const found = new Promise<boolean>((answer) => {
      waiter = { group, ownerId: owner?.id, untilMs: clock.nowMs() + waitUnclaimedMsMax, answer };
      for (const set of [this.#waiters, group.waiters, group.newcomers]) set.add(waiter);
    });
    this.#lookSoon(group);
    return { answers: only(found), close: () => this.#end(waiter, false) };
  }

  /** Ends all waits. Their callers ask again, and then learn whether this replica still serves. */
  close(): void {
    for (const waiter of this.#waiters) this.#end(waiter, false);
  }

  /** For a node that takes memory back. */
  *holdings(): Iterable<Holding> {
    for (const waiter of this.#waiters) {
      const end = (): void => this.#end(waiter, false);
      yield { kind: 'watch', owner: waiter.ownerId, weight: weightOfRange(waiter.group.range), end };
    }
  }

  #groupOf(machine: StateMachine, range: ClaimRange): Group {
    const id = idOfRange(range);
    const group: Group = this.#groups.get(id) ?? {
      id,
      range,
      stopListening: machine.listenForUnclaimed(range, () => {
        group.changes += 1;
        this.#lookSoon(group);
      }),
      waiters: new Set(),
      newcomers: new Set(),
      changes: 0,
      timer: undefined,
      isOverdue: false,
      overdueWakes: 1,
    };
    this.#groups.set(id, group);
    return group;
  }

  #lookSoon(group: Group): void {
    this.#due.add(group);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.clock.defer(() => this.#look());
  }

  /** Finishes one group before the next, so that their searches do not push each other out of the cache. */
  #look(): void {
    this.#endOutdated();
    const budget = new KeyBudget();
    budget.left = SLICE_KEYS_MAX;
    for (const group of this.#due) {
      const wanted = Math.min(group.waiters.size, group.isOverdue ? group.waiters.size : group.changes);
      const found = this.#basis?.machine.countUnclaimed(group.range, Math.min(wanted || 1, CLAIM_KEYS_MAX), budget);
      if (found === undefined) return void this.#deps.clock.setTimer(1, () => this.#look());
      this.#due.delete(group);
      // Counting stops at one full claim. Beyond that, each change is taken for a key.
      this.#wake(group, found > 0, found === CLAIM_KEYS_MAX ? wanted : Math.min(found, wanted));
    }
    this.#isScheduled = false;
  }

  #wake(group: Group, isFound: boolean, newKeys: number): void {
    const { waiters, newcomers, isOverdue } = group;
    group.changes = 0;
    group.isOverdue = false;
    if (!isFound) {
      newcomers.clear();
      group.timer?.cancel();
      group.timer = undefined;
      group.overdueWakes = 1;
      return;
    }
    group.timer ??= this.#deps.clock.setTimer(PASS_ON_MS, () => {
      group.timer = undefined;
      group.isOverdue = true;
      this.#lookSoon(group);
    });
    const staying = waiters.size - Math.max(newKeys, isOverdue ? group.overdueWakes : 0);
    if (isOverdue) group.overdueWakes *= 2;
    for (const waiter of newcomers) this.#end(waiter, true);
    for (const waiter of waiters) {
      if (waiters.size <= staying) return;
      this.#end(waiter, true);
    }
  }

  /** After a snapshot or without a leader, no write would wake them. With a new leader, they should meet there. */
  #endOutdated(): void {
    const { shard, clock } = this.#deps;
    if (this.#basis === undefined) return;
    const { machine, term } = this.#basis;
    if (shard.machine() !== machine || machine.appliedTerm !== term || !shard.isInTouch()) return this.close();
    for (const waiter of this.#waiters) {
      if (waiter.untilMs > clock.nowMs()) return;
      this.#end(waiter, false);
    }
  }

  /** Idempotent. */
  #end(waiter: Waiter, isFound: boolean): void {
    if (!this.#waiters.delete(waiter)) return;
    const { group } = waiter;
    this.#deps.watches.add(waiter.ownerId, -1, -weightOfRange(group.range));
    waiter.answer(isFound);
    group.waiters.delete(waiter);
    group.newcomers.delete(waiter);
    if (group.waiters.size > 0) return;
    group.stopListening();
    group.timer?.cancel();
    this.#groups.delete(group.id);
    this.#due.delete(group);
    if (this.#waiters.size > 0) return;
    this.#deps.watches.memory.holders.delete(this);
    this.#basis?.timer.cancel();
    this.#basis = undefined;
  }
}

function weightOfRange({ prefix, marks }: ClaimRange): number {
  return weightOf('large', prefix.length + marks.length);
}

async function* only<Item>(item: Promise<Item>): AsyncGenerator<Item> {
  yield await item;
}
