/** A suspicion: who shares it, and how long the accused has time to refute. */
import type { MemberRecord } from './member-list.js';
import { type SuspicionBounds, suspicionBounds, suspicionTimeoutMs } from './scaling.js';
import type { SwimState } from './swim-state.js';

export class Suspicion {
  readonly #bounds: SuspicionBounds;
  readonly #startedMs: number;
  /** Includes the first accuser, who doesn't count as a confirmation. */
  readonly #accusers = new Set<string>();
  /** The timer that ends the suspicion. Replaced when the deadline changes. */
  timer: { isCancelled: boolean } | undefined;

  constructor(from: string, bounds: SuspicionBounds, startedMs: number) {
    this.#accusers.add(from);
    this.#bounds = bounds;
    this.#startedMs = startedMs;
  }

  /** When the accused is declared dead. */
  get endsMs(): number {
    return this.#startedMs + suspicionTimeoutMs(this.#bounds, this.#accusers.size - 1);
  }

  /** Adds an accuser. False if it is known, or if there are enough: then the accusation need not be passed on. */
  confirm(from: string): boolean {
    if (this.#accusers.size > this.#bounds.confirmations || this.#accusers.has(from)) return false;
    this.#accusers.add(from);
    return true;
  }
}

/** Starts a suspicion of `member`. Time in which this node was blocked doesn't count. */
export function startSuspicion(state: SwimState, nowMs: number, member: MemberRecord, from: string): void {
  const { members, options, timers } = state;
  const bounds = suspicionBounds(options.timings, members.size);
  member.suspicion = new Suspicion(from, bounds, nowMs - timers.postponedMs);
  setEnd(state, member, member.suspicion);
}

/** Adds an accuser. False if that changes nothing. */
export function confirmSuspicion(state: SwimState, member: MemberRecord, suspicion: Suspicion, from: string): boolean {
  if (!suspicion.confirm(from)) return false;
  setEnd(state, member, suspicion);
  return true;
}

export function endSuspicion(member: MemberRecord): void {
  if (member.suspicion?.timer !== undefined) member.suspicion.timer.isCancelled = true;
  member.suspicion = undefined;
}

/**
 * Tells the accused directly before its time is over: others may have its refutation, which this node may have missed.
 */
export function callSuspect({ outputs, own, timers }: SwimState, member: MemberRecord): void {
  const { incarnation, node, suspicion } = member;
  if (suspicion === undefined) return;
  outputs.sendTogether(member.address, [{ type: 'suspect', incarnation, node, from: own.node }], member);
  suspicion.timer = timers.add(suspicion.endsMs + timers.postponedMs, { type: 'suspicionEnd', member });
}

function setEnd({ options, timers }: SwimState, member: MemberRecord, suspicion: Suspicion): void {
  if (suspicion.timer !== undefined) suspicion.timer.isCancelled = true;
  const callMs = suspicion.endsMs + timers.postponedMs - options.timings.probeTimeoutMs;
  suspicion.timer = timers.add(callMs, { type: 'lastCall', member });
}
