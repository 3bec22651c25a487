/** The checkers of what clients saw. They run at the end, on the whole history. */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { checkAcknowledgedWrites, type FinalState } from './checkers/acknowledged-writes.js';
import { checkCounters } from './checkers/counters.js';
import { checkLinearizability, type SearchedKeys } from './checkers/linearizability.js';
import { checkRevisionTimes } from './checkers/revision-times.js';
import { checkRevisionWitness } from './checkers/revision-witness.js';
import { checkTransactions } from './checkers/transactions.js';
import { checkUpdates } from './checkers/updates.js';
import { checkWatches } from './checkers/watches.js';
import type { Violate } from './run-report.js';
import type { Operation } from './workload/history.js';
import type { WatchClient } from './workload/watch-client.js';
import type { WatchRecord } from './workload/watch-notes.js';
import type { Tally } from './world/tally.js';

/** @param others maximum number of revisions from writes outside this history */
export function checkHistory(operations: readonly Operation[], violate: Violate, others = 0): SearchedKeys {
  for (const { id, answer } of operations) {
    const isBug = answer.kind === 'refused' && answer.code.startsWith('BUG');
    if (isBug) violate('typed errors', `operation ${id}: ${answer.code}`);
  }
  checkRevisionTimes(operations, (message) => violate('revision times', message), others);
  checkRevisionWitness(operations, (message) => violate('revision witness', message));
  return checkLinearizability(operations, (message) => violate('linearizability', message));
}

/**
 * Checks what is complete only at the end. `final` is undefined if the run did not get there. Returns how many
 * operations fit.
 */
export function checkWithFinalState(
  operations: readonly Operation[],
  watches: readonly WatchRecord[],
  final: FinalState | undefined,
  violate: Violate,
): Readonly<Record<string, number>> {
  const reportTo = (checker: string) => (message: string) => violate(checker, message);
  return {
    'transactions explained': checkTransactions(operations, final, reportTo('transactions')),
    'updates explained': checkUpdates(operations, final, reportTo('updates')),
    'increments explained': checkCounters(operations, watches, final, reportTo('counters')),
    'writes found again':
      final === undefined ? 0 : checkAcknowledgedWrites(operations, final, reportTo('acknowledged writes')),
  };
}

/** Bugs that watches reported, and their events. */
export function checkWatchReports(
  watches: readonly Pick<WatchClient, 'name' | 'record' | 'bugs' | 'resumed'>[],
  operations: readonly Operation[],
  { counts, violate }: { readonly counts: Tally; readonly violate: Violate },
): void {
  const records = new Map(watches.map((watch) => [watch.name, watch.record]));
  for (const { bugs } of watches) for (const bug of bugs) violate('typed errors', bug);
  const found = checkWatches(records, operations, (message) => violate('watches', message));
  counts.add('writes found in watches', found);
  for (const { resumed } of watches) counts.add('watches resumed', resumed);
  const missed = [...records.values()].flatMap(({ steps }) => steps.filter(({ kind }) => kind === 'missed'));
  counts.add('watches told of compaction', missed.length);
}

/** The content of a replica's state machine, for comparison with the history. */
export function finalStateOf(machine: StateMachine): FinalState {
  const decoder = new TextDecoder();
  const encoder = new TextEncoder();
  return {
    revision: machine.currentRevision,
    compactRevision: machine.compactRevision,
    get(key, revision) {
      const row = machine.get(encoder.encode(key), revision);
      if (row === undefined) return undefined;
      const { modRevision, createRevision, version } = row;
      return { value: decoder.decode(row.value), modRevision, createRevision, version };
    },
  };
}
