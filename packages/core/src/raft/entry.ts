/** Entries of a replica's log. */
import type { LogIndex, Term } from './types.js';

/**
 * What the data of an entry is: a command for the state machine, or an encoded configuration change (of version 1 or
 * 2).
 */
export type EntryType = 'normal' | 'confChange' | 'confChangeV2';

/** An entry of the log. Never changed once it is in a log, since messages, log and host share it. */
export interface Entry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** A shared empty list. */
export const NO_ENTRIES: readonly Entry[] = [];

/** What an entry counts in size limits besides its data: about the size of its header on the network and on disk. */
export const ENTRY_OVERHEAD_BYTES = 24;

/** Size of an entry for size limits. Never 0. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/** Size of `entries` for size limits. */
export function entriesBytes(entries: readonly Entry[]): number {
  let total = 0;
  for (const entry of entries) total += entryBytes(entry);
  return total;
}

/** Bytes of data in `entries`, for the limits on uncommitted and unacknowledged data. Empty entries count as 0. */
export function payloadBytes(entries: readonly Entry[]): number {
  let total = 0;
  for (const entry of entries) total += entry.data.length;
  return total;
}

/** How many entries of `entries[from, to)` fit in `bytesMax`; at least one, if there is any. */
export function countWithin(entries: readonly Entry[], from: number, to: number, bytesMax: number): number {
  let total = 0;
  for (let at = from; at < to; at += 1) {
    const entry = entries[at];
    if (entry === undefined) return at - from;
    total += entryBytes(entry);
    if (total > bytesMax) return Math.max(at - from, 1);
  }
  return to - from;
}
