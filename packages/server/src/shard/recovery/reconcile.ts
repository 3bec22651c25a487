/**
 * Where a replica starts if its log (WAL) and its store were last written at different times. The store's (applied
 * index, term, ConfState) takes precedence. Pure.
 */
import type { LogPosition } from '../../storage/wal/wal.js';
import { missingEntries } from '../../storage/wal/wal-errors.js';

/** The WAL's view of a shard. */
export interface RecoveredReplicaLog<Entry extends LogPosition> {
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
  /** Entries start after this position. */
  readonly logStart: LogPosition;
  /** In order, without gaps. */
  readonly entries: readonly Entry[];
}

/** Log and store agree, or the store is ahead after a snapshot: start here. */
export interface StartState<Entry extends LogPosition> {
  readonly kind: 'start';
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
  readonly logStart: LogPosition;
  readonly entries: readonly Entry[];
  /** True if the WAL must be given the new log start and hard state before the replica takes part. */
  readonly mustRepairWal: boolean;
}

/** They contradict each other: the replica must not take part. */
export interface DamagedState {
  readonly kind: 'damaged';
  readonly reason: string;
}

/** @param applied the position of the store: everything up to it is flushed */
export function reconcile<Entry extends LogPosition>(
  log: RecoveredReplicaLog<Entry>,
  applied: LogPosition,
): StartState<Entry> | DamagedState {
  if (log.logStart.index > applied.index) {
    return damaged(`${missingEntries(applied.index + 1, log.logStart.index)}: the store ends before the log begins`);
  }
  const lastIndex = log.logStart.index + log.entries.length;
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
    entries: keepsEntries ? log.entries : [],
    mustRepairWal: !keepsEntries,
  };
}

function termAt<Entry extends LogPosition>(log: RecoveredReplicaLog<Entry>, index: number): number | undefined {
  if (index === log.logStart.index) return log.logStart.term;
  return log.entries[index - log.logStart.index - 1]?.term;
}

function damaged(reason: string): DamagedState {
  return { kind: 'damaged', reason };
}
