/**
 * Divides the memory and the log of a node among its replicas, so that the totals do not grow with their number.
 *
 * While there is enough, a replica may use all of it. Otherwise the replicas that use most are cut to one level, and
 * the others keep what they have (max-min fairness). So one busy replica beside many idle ones gets nearly everything.
 */
import type { FlushGate } from '../storage/stores/flush-gate.js';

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

/** Replicas that are flushed as often as one alone would be. If more have changes, each waits longer. */
const FLUSHING_REPLICAS = 2;

/** One per node. */
export class NodeBudget {
  readonly #totals: () => Resources;
  readonly #gate: Pick<FlushGate, 'ageFactor'>;
  #share: Resources | undefined;

  constructor(totals: () => Resources, gate: Pick<FlushGate, 'ageFactor'>) {
    this.#totals = totals;
    this.#gate = gate;
  }

  /** What each replica may use; undefined before the first `divide`. */
  get share(): Resources | undefined {
    return this.#share;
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
