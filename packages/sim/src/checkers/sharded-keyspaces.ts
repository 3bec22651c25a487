/**
 * Compares what merged lists and watches showed of one shard with its last content. This covers the keys of all its
 * slots, also those that no history has.
 */
import type { SeenKey } from '../workload/history.js';
import type { WatchRecord } from '../workload/watch-notes.js';
import type { Report } from './violation.js';
import { coverageOf } from './watches.js';

/** One shard's part of a merged list. */
export interface ListedPart {
  readonly revision: number;
  readonly rows: readonly SeenKey[];
}

export function checkListedParts(lists: readonly ListedPart[], content: readonly SeenKey[], report: Report): void {
  for (const { revision, rows } of lists) {
    const listed = new Map(rows.map(({ key, modRevision }) => [key, modRevision]));
    for (const { key, modRevision } of rows)
      if (modRevision > revision) report(`a list at revision ${revision} has ${key} of revision ${modRevision}`);
    for (const { key, modRevision } of content)
      if (modRevision <= revision && listed.get(key) !== modRevision)
        report(`a list at revision ${revision} lacks ${key} of revision ${modRevision}`);
  }
}

export function checkWatchedParts(watches: readonly WatchRecord[], content: readonly SeenKey[], report: Report): void {
  for (const watch of watches) {
    const isCovered = coverageOf(watch);
    const events = watch.steps.flatMap((step) => (step.kind === 'batch' ? step.events : []));
    const told = new Set(events.map(({ key, revision }) => `${revision} ${key}`));
    for (const { key, modRevision } of content)
      if (isCovered(modRevision) && !told.has(`${modRevision} ${key}`))
        report(`a watch from revision ${watch.fromRevision} was not told of ${key} at revision ${modRevision}`);
  }
}
