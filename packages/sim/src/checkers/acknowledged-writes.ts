/** Durability: at the end, every acknowledged write exists at its revision, as far as revisions are kept. */
import type { Operation, SeenKey } from '../workload/history.js';
import { reportedWrites } from './reported-writes.js';
import type { Report } from './violation.js';

/** The state that all replicas have reached. */
export interface FinalState {
  readonly revision: number;
  /** Reads below this revision are refused. */
  readonly compactRevision: number;
  /** The key at a revision. */
  get(key: string, revision: number): Omit<SeenKey, 'key'> | undefined;
}

export function checkAcknowledgedWrites(operations: readonly Operation[], final: FinalState, report: Report): number {
  let checked = 0;
  for (const operation of operations) {
    const { id } = operation;
    for (const { key, value, revision } of reportedWrites(operation)) {
      if (revision > final.revision) {
        report(`operation ${id} was acknowledged at revision ${revision}, the newest is ${final.revision}`);
        continue;
      }
      if (revision < final.compactRevision) continue;
      checked += 1;
      const found = final.get(key, revision);
      if (value === undefined && found !== undefined) {
        report(`operation ${id} deleted ${key} at revision ${revision}, but it is there`);
      }
      if (value !== undefined && (found?.value !== value || found.modRevision !== revision)) {
        report(`operation ${id} wrote ${key} at revision ${revision}; found is ${JSON.stringify(found)}`);
      }
    }
  }
  return checked;
}
