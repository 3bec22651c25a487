/**
 * Where a replica starts if its log (WAL) and its store were last written at different times. The store's (applied
 * index, term, ConfState) takes precedence. Pure.
 */
import type { LogPosition } from '../../storage/wal/wal.js';
import { missingEntries } from '../../storage/wal/wal-errors.js';

/** The WAL's view of a shard. */
export interface RecoveredReplicaLog {
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
  /** Entries start after this position. */
  readonly logStart: LogPosition;
  /** The term of each entry. */
  readonly terms: ArrayLike<number>;
}

/** Log and store agree, or the store is ahead after a snapshot: start here. */
export interface StartState {
  readonly kind: 'start';
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
  readonly logStart: LogPosition;
  readonly lastIndex: number;
  /** True if the WAL must be given the new log start and hard state before the replica takes part. */
  readonly mustRepairWal: boolean;
}

/** They contradict each other: the replica must not take part. */
export interface DamagedState {
  readonly kind: 'damaged';
  readonly reason: string;
}

/** @param applied the position of the store: everything up to it is flushed */
export function reconcile(log: RecoveredReplicaLog, applied: LogPosition): StartState | DamagedState {
  if (log.logStart.index > applied.index) {
    return damaged(`${missingEntries(applied.index + 1, log.logStart.index)}: the store ends before the log begins`);
  }
  const lastIndex = log.logStart.index + log.terms.length;
  const keepsEntries = termAt(log, applied.index) === applied.term;
  if (keepsEntries && log.commit > lastIndex) {
    return damaged(`${missingEntries(lastIndex + 1, log.commit)}: the end of the log is lost`);
  }
  if (!keepsEntries && log.commit > applied.index) {
    return damaged(`the log and the store disagree about entry ${applied.index}`);
  }
  if (keepsEntries && applied.term > log.term) {
    return damaged(`the store is newer than the log (term ${applied.term}, not ${log.term})`);
  }
  const term = Math.max(log.term, applied.term);
  return {
    kind: 'start',
    term,
    // No vote was cast in a raised term, because votes are synced before they are sent.
    vote: term === log.term ? log.vote : 0,
    commit: Math.max(log.commit, applied.index),
    logStart: keepsEntries ? log.logStart : applied,
    lastIndex: keepsEntries ? lastIndex : applied.index,
    mustRepairWal: !keepsEntries,
  };
}

function termAt(log: RecoveredReplicaLog, index: number): number | undefined {
  if (index === log.logStart.index) return log.logStart.term;
  return log.terms[index - log.logStart.index - 1];
}

function damaged(reason: string): DamagedState {
  return { kind: 'damaged', reason };
}
