/**
 * One client's calls on a key take effect in the order in which it made them.
 *
 * Nobody else writes the key. So its history must be what the writes make when they run one after the other: each that
 * has succeeded, none that was refused, and any of those with an unknown outcome. The checker follows the calls, and
 * keeps the positions in the history that they can have reached.
 */
import type { Violate } from '../run-report.js';

/** A write, or one step of a transaction. */
export interface KeyWrite {
  readonly kind: 'set' | 'delete' | 'increment' | 'expire';
  /** The value of a set, or what an increment adds. */
  readonly number?: number;
  /** A number is the revision in the answer. */
  outcome?: number | 'refused' | 'unknown';
}

/** Later writes may pass a `list`, but not a `get`. */
export interface KeyRead {
  readonly kind: 'get' | 'list';
  /** The modRevision, or 0 if the key was missing. A count only tells that it exists. Absent if the read failed. */
  seen?: number | 'exists';
}

export type KeyCall = (KeyWrite | KeyRead) & { readonly name: string };

export interface KeyChange {
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly value: number | undefined;
}

/** Reports the first call that does not fit. A position is a number of changes. */
export function checkKeyOrder(
  key: string,
  calls: readonly KeyCall[],
  history: readonly KeyChange[],
  violate: Violate,
): void {
  let positions = [0];
  /** After the last write that has succeeded. A read may miss those with an unknown outcome. */
  let known = 0;
  const near = (): string => {
    const changes = history.slice(Math.max(0, known - 1), Math.max(...positions) + 3);
    return `the history there: ${changes.map(({ revision, value }) => `${value ?? 'deleted'} at ${revision}`).join(', ')}`;
  };
  for (const call of calls) {
    if (isRead(call)) {
      if (call.seen === undefined) continue;
      const last = call.kind === 'list' ? history.length : Math.max(...positions);
      let at = known;
      while (at <= last && !shows(history[at - 1], call.seen)) at += 1;
      if (at > last) return violate('order of reads', `${call.name} saw ${key} at revision ${call.seen}; ${near()}`);
      if (call.kind === 'get') positions = positions.filter((position) => position >= at);
    } else if (typeof call.outcome === 'number') {
      const revision = call.outcome;
      const due = history.filter((change) => change.revision <= revision).length;
      const fits = (at: number): boolean =>
        after(call, at, history) === due && (at === due || history[at]?.revision === revision);
      if (!positions.some(fits))
        return violate('order of writes', `${call.name} of ${key} has revision ${revision}; ${near()}`);
      positions = [due];
      known = due;
    } else if (call.outcome !== 'refused') {
      positions = [...new Set([...positions, ...positions.flatMap((at) => after(call, at, history) ?? [])])];
    }
  }
  if (!positions.includes(history.length)) violate('order of writes', `${key} changed after its last write; ${near()}`);
}

function isRead(call: KeyWrite | KeyRead): call is KeyRead {
  return call.kind === 'get' || call.kind === 'list';
}

function shows(change: KeyChange | undefined, seen: number | 'exists'): boolean {
  return change?.value === undefined ? seen === 0 : seen === 'exists' || seen === change.revision;
}

/** The position after the write, if it runs at `at`. Undefined if the history goes on in another way. */
function after({ kind, number = 0 }: KeyWrite, at: number, history: readonly KeyChange[]): number | undefined {
  const before = history[at - 1]?.value;
  if (before === undefined && (kind === 'delete' || kind === 'expire')) return at;
  const value = { set: number, delete: undefined, increment: (before ?? 0) + number, expire: before }[kind];
  return at < history.length && history[at]?.value === value ? at + 1 : undefined;
}
