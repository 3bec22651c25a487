/**
 * Revisions agree with real time: a request that is sent after an answer gets a later revision, and no revision is
 * higher than the number of requested writes. Revisions from one process never decrease, even for reads without a
 * quorum.
 */
import type { Operation } from '../workload/history.js';
import { isWrite } from '../workload/perform.js';
import { reportedWrites } from './reported-writes.js';
import type { Report } from './violation.js';

/** @param others maximum number of writes outside this history */
export function checkRevisionTimes(operations: readonly Operation[], report: Report, others = 0): void {
  const newestAt = newestAnswered(operations, ({ answeredAt }) => answeredAt);
  const writesAt = countWrites(operations);
  for (const operation of operations) {
    const revision = revisionOf(operation);
    if (revision === undefined) continue;
    const { id, request } = operation;
    const isOwn = reportedWrites(operation).length > 0;
    const isLocal = 'isSerializable' in request && request.isSerializable;
    const least = newestAt(operation.invokedAt) + (isOwn ? 1 : 0);
    if (!isLocal && revision < least) {
      report(
        `operation ${id} (${request.kind}) stands at revision ${revision}; revision ${least} was told before it was asked`,
      );
    }
    // A shard starts at revision 1.
    const most = 1 + others + writesAt(operation.answeredAt);
    if (revision > most)
      report(`operation ${id} stands at revision ${revision}, though at most ${most - 1} writes were asked for`);
  }
  checkProcesses(operations, report);
}

/** The revision at which an operation happened; undefined if it did not happen, or if it asked for a revision. */
export function revisionOf({ request, answer }: Operation): number | undefined {
  if (answer.kind === 'compacted' || !('revision' in answer)) return undefined;
  return 'revision' in request && request.revision !== undefined ? undefined : answer.revision;
}

/** The newest revision that was reported before a point of the history, or of time; 0 before the first. */
export function newestAnswered(
  operations: readonly Operation[],
  pointOf: (operation: Operation) => number,
): (at: number) => number {
  const answers = operations
    .flatMap((operation) => {
      const revision = revisionOf(operation);
      return revision === undefined ? [] : [{ at: pointOf(operation), value: revision }];
    })
    .sort((a, b) => a.at - b.at);
  let newest = 0;
  return steps(
    answers.map(({ at, value }) => {
      newest = Math.max(newest, value);
      return { at, value: newest };
    }),
  );
}

function countWrites(operations: readonly Operation[]): (at: number) => number {
  const writes = operations.filter(({ request }) => isWrite(request) && request.kind !== 'compact');
  return steps(writes.map(({ invokedAt }, i) => ({ at: invokedAt, value: i + 1 })));
}

/** The value of the last step before a point; 0 before the first. */
function steps(of: readonly { readonly at: number; readonly value: number }[]): (at: number) => number {
  return (at) => {
    let low = 0;
    let high = of.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((of[middle]?.at ?? 0) < at) low = middle + 1;
      else high = middle;
    }
    return of[low - 1]?.value ?? 0;
  };
}

function checkProcesses(operations: readonly Operation[], report: Report): void {
  const answered = operations.filter(({ answeredAt }) => Number.isFinite(answeredAt));
  const newest = new Map<string, { revision: number; answeredAt: number; id: number }>();
  for (const operation of answered.toSorted((a, b) => a.answeredAt - b.answeredAt)) {
    const revision = revisionOf(operation);
    if (revision === undefined) continue;
    const process = `${operation.node} ${operation.process}`;
    const last = newest.get(process);
    // Compares only with answers that came before the request: two concurrent requests may be answered in any order.
    if (last !== undefined && last.answeredAt < operation.invokedAt && revision < last.revision) {
      report(
        `operation ${operation.id} went back on node ${operation.node} from revision ${last.revision} (operation ${last.id}) to ${revision}`,
      );
    }
    if (last === undefined || revision > last.revision) {
      newest.set(process, { revision, answeredAt: operation.answeredAt, id: operation.id });
    }
  }
}
