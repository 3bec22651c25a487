/**
 * An update appends an element to a value, so each value lists all earlier updates in order. No acknowledged one may be
 * missing, none may be there twice, and none that was reported as failed may be there.
 */
import type { Operation } from '../workload/history.js';
import type { FinalState } from './acknowledged-writes.js';
import { reportedWrites } from './reported-writes.js';
import type { Report } from './violation.js';

/** Returns the number of answers that fit. */
export function checkUpdates(operations: readonly Operation[], final: FinalState | undefined, report: Report): number {
  const byKey = new Map<string, Operation[]>();
  for (const operation of operations) {
    const { id, request, answer } = operation;
    if (request.kind !== 'update') continue;
    byKey.getOrInsert(request.key, []).push(operation);
    if (answer.kind === 'updated' && !answer.value.endsWith(request.element))
      report(`operation ${id} appended ${request.element} and was told ${answer.value}`);
  }
  let checked = 0;
  for (const [key, updates] of byKey) {
    const reported = updates.flatMap(reportedWrites);
    checked += reported.length;
    const last = final?.get(key, final.revision);
    const values = [...reported, ...(last === undefined ? [] : [{ value: last.value, revision: last.modRevision }])];
    values.sort((a, b) => a.revision - b.revision);
    let before = '';
    for (const { value = '', revision } of values) {
      if (!value.startsWith(before)) report(`${key} lost something at revision ${revision}: ${before} became ${value}`);
      before = value;
    }
    checkElements(key, before, updates, report);
  }
  return checked;
}

/** Checks the longest value; all others must be prefixes of it. */
function checkElements(key: string, value: string, updates: readonly Operation[], report: Report): void {
  const elements = value.split(',').slice(0, -1);
  const found = new Set(elements);
  if (found.size < elements.length) report(`${key} has an element twice: ${value}`);
  for (const { id, request, answer } of updates) {
    const isThere = request.kind === 'update' && found.delete(request.element.slice(0, -1));
    if (isThere && answer.kind === 'refused') report(`${key} has what operation ${id} was told not to have appended`);
    if (!isThere && answer.kind === 'updated') report(`${key} misses what operation ${id} appended`);
  }
  if (found.size > 0) report(`${key} has what nobody appended: ${[...found].join(', ')}`);
}
