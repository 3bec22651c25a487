/**
 * A replica's comparisons: as leader it chooses the indexes; every replica records its hashes there, and passes on the
 * results.
 */
import type { Clock, Timer } from '../../env/env.js';
import { encodeCompare } from '@kvorum/core/kv/command.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import type { ComparisonMessage } from '../../transport/comparison-codec.js';
import { type ComparisonView, StateComparer } from './comparer.js';
import type { LeaderEntries } from '../proposals/leader-entries.js';
import type { Replica } from '../replica.js';

/** Default of {@link ComparisonCadence.entries}. */
export const COMPARE_EVERY_ENTRIES = 65_536;
/** Default of {@link ComparisonCadence.ms}. */
export const COMPARE_EVERY_MS = 300_000;

/** How often replicas compare their states. */
export interface ComparisonCadence {
  /** Maximum of entries between two comparisons. */
  readonly entries: number;
  /** Maximum time before an applied entry is covered by a comparison. */
  readonly ms: number;
}

/** The replica whose state is compared. */
export type ComparedReplica = Pick<
  Replica,
  'raw' | 'isLeader' | 'isServing' | 'leader' | 'machine' | 'guard' | 'schedule'
>;

/** One per replica. */
export class StateComparison {
  readonly #comparer: StateComparer;
  readonly #schedule: ComparisonSchedule;
  readonly #replica: ComparedReplica;
  readonly #entries: Pick<LeaderEntries, 'propose'>;
  #onReport: (() => void) | undefined;

  constructor(
    replica: ComparedReplica,
    entries: Pick<LeaderEntries, 'propose'>,
    clock: Pick<Clock, 'setTimer'>,
    cadence: ComparisonCadence,
  ) {
    this.#replica = replica;
    this.#entries = entries;
    this.#comparer = new StateComparer(() => this.#view());
    const onDue = (): void => replica.schedule();
    this.#schedule = new ComparisonSchedule(clock, cadence, replica.machine?.appliedIndex ?? 0, onDue);
  }

  /** An entry was applied. */
  applied(index: number, outcomes: readonly Outcome[]): void {
    // A comparison is always a separate entry.
    if (outcomes.length !== 1 || outcomes[0]?.kind !== 'compare') {
      if (this.#replica.isLeader) this.#schedule.applied(index);
      return;
    }
    this.#schedule.restart(index);
    const machine = this.#replica.machine;
    if (machine !== undefined) this.#replica.guard.execute(this.#comparer.applied(machine.stateHashes));
  }

  received(from: number, message: ComparisonMessage): void {
    this.#replica.guard.execute(this.#comparer.received(from, message));
    this.#onReport?.();
  }

  leaderChanged(): void {
    this.#replica.guard.execute(this.#comparer.leaderChanged());
  }

  connected(node: number): void {
    this.#replica.guard.execute(this.#comparer.connected(node));
    // If a rolled-back disk has let the others use its last term again, only the states show that the logs differ.
    const { isLeader, raw } = this.#replica;
    if (isLeader && raw.isVoter(node)) this.compareNow();
  }

  /** A snapshot replaces the reported state. */
  replaced(index: number): void {
    this.#comparer.forgetOwn();
    this.#schedule.restart(index);
  }

  /** Whether this replica leads and has found that one corrupt. */
  isAccused(node: number): boolean {
    return this.#comparer.isAccused(node);
  }

  /**
   * As leader: whether the nodes had the state of a quorum, at this index or later. If that is not known yet, it
   * calls `onConfirmed` if they are confirmed before the next call.
   */
  confirm(nodes: readonly number[], sinceIndex: number, onConfirmed: () => void): boolean {
    const areConfirmed = (): boolean => nodes.every((node) => this.#comparer.isConfirmed(node, sinceIndex));
    if (areConfirmed()) return true;
    this.#onReport = () => {
      if (!areConfirmed()) return;
      this.#onReport = undefined;
      onConfirmed();
    };
    return false;
  }

  isUndecided(sinceIndex = 0): boolean {
    return this.#comparer.isUndecided(sinceIndex);
  }

  /** As leader. */
  compareNow(): void {
    this.#schedule.isDue = true;
    this.#replica.schedule();
  }

  get isDue(): boolean {
    return this.#schedule.isDue;
  }

  /**
   * As leader of other replicas, proposes a comparison if one is due. It is a separate entry, so that every replica
   * compares its state at the same index.
   */
  proposeDue(): void {
    const { isLeader, isServing, raw } = this.#replica;
    if (!this.#schedule.take() || !isLeader || !isServing) return;
    const { voters, votersOutgoing, learners } = raw.confState();
    if (voters.length + votersOutgoing.length + learners.length > 1) this.#entries.propose([[encodeCompare()]]);
  }

  /** Proposes no further comparisons. */
  stop(): void {
    this.#schedule.stop();
  }

  #view(): ComparisonView {
    const { raw, leader, isLeader } = this.#replica;
    const { voters, votersOutgoing } = raw.confState();
    return { nodeId: raw.id, leader, isLeader, voters: { incoming: voters, outgoing: votersOutgoing } };
  }
}

/**
 * Decides when a leader proposes the next comparison: after a number of entries, or some time after the first new
 * entry, whichever comes first. An idle shard compares nothing and has no timer. One per replica; used while it leads.
 */
export class ComparisonSchedule {
  /** A comparison should be proposed. */
  isDue = false;
  /** The last compared index, or where this replica started to count. */
  #lastIndex: number;
  #timer: Timer | undefined;
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #cadence: ComparisonCadence;
  readonly #onDue: () => void;

  /** @param onDue called when a comparison is due because of time; otherwise check after `applied` */
  constructor(clock: Pick<Clock, 'setTimer'>, cadence: ComparisonCadence, appliedIndex: number, onDue: () => void) {
    this.#clock = clock;
    this.#cadence = cadence;
    this.#lastIndex = appliedIndex;
    this.#onDue = onDue;
  }

  /** This replica leads and has applied an entry other than a comparison. */
  applied(index: number): void {
    if (index - this.#lastIndex >= this.#cadence.entries) {
      this.#become(index);
      return;
    }
    this.#timer ??= this.#clock.setTimer(this.#cadence.ms, () => {
      this.#timer = undefined;
      this.isDue = true;
      this.#onDue();
    });
  }

  /** A comparison was applied, or the state was replaced, at this index. */
  restart(index: number): void {
    this.#lastIndex = index;
    this.isDue = false;
    this.stop();
  }

  /** Cancels the timer. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Whether to propose now; true only once, so that a refused proposal waits for the next entry or timer. */
  take(): boolean {
    const isDue = this.isDue;
    this.isDue = false;
    return isDue;
  }

  #become(index: number): void {
    // Restarts the count here. Otherwise each entry until the comparison is applied would request another one.
    this.#lastIndex = index;
    this.isDue = true;
  }
}
