/**
 * Counters: each acknowledged increment counts once, each unknown one at most once, and every answer fits the value at
 * that time.
 *
 * Watches report each value of a counter, so each change is one increment. A change that no watch reported may be
 * several unknown increments, and is accepted.
 */
import type { Operation } from '../workload/history.js';
import type { IncrementRequest } from '../workload/txn-words.js';
import type { SeenEvent, WatchRecord } from '../workload/watch-notes.js';
import type { FinalState } from './acknowledged-writes.js';
import { newestAnswered } from './revision-times.js';
import type { Report } from './violation.js';
import { coverageOf } from './watches.js';

interface Increment {
  readonly operation: Operation;
  readonly request: IncrementRequest;
}

/** The value of a counter from a revision on. */
interface Value {
  readonly revision: number;
  readonly value: number;
  /** The increment whose answer reported this value. */
  readonly increment: Increment | undefined;
  /** Whether there may have been other values in between. */
  readonly hasGap: boolean;
}

/** Values from other sources than the answers. */
interface Observed {
  readonly events: readonly SeenEvent[];
  readonly watches: readonly WatchRecord[];
  readonly final: FinalState | undefined;
}

/** Returns the number of answers that fit. */
export function checkCounters(
  operations: readonly Operation[],
  watches: readonly WatchRecord[],
  final: FinalState | undefined,
  report: Report,
): number {
  const byKey = new Map<string, Increment[]>();
  for (const operation of operations) {
    const { request } = operation;
    if (request.kind !== 'increment') continue;
    byKey.getOrInsert(request.key, []).push({ operation, request });
  }
  const newestAt = newestAnswered(operations, ({ answeredAt }) => answeredAt);
  const events = watches.flatMap(({ steps }) => steps.flatMap((step) => (step.kind === 'batch' ? step.events : [])));
  const reported: Observed = { events, watches, final };
  let checked = 0;
  for (const [key, increments] of byKey) {
    const values = valuesOf(key, increments, reported, report);
    checkChanges(key, values, increments, newestAt, report);
    checked += values.filter(({ increment }) => increment !== undefined).length;
    checked += checkRefusals(values, increments, newestAt, report);
  }
  return checked;
}

/** All known values of a counter, starting with the empty shard. */
function valuesOf(
  key: string,
  increments: readonly Increment[],
  { events, watches, final }: Observed,
  report: Report,
): readonly Value[] {
  const known = new Map([[1, 0]]);
  const acknowledged = new Map<number, Increment>();
  const learn = (revision: number, value: number): void => {
    const before = known.getOrInsert(revision, value);
    if (before !== value) report(`${key} is told to be ${before} and ${value} at revision ${revision}`);
  };
  for (const increment of increments) {
    const { answer } = increment.operation;
    if (answer.kind !== 'incremented') continue;
    learn(answer.revision, answer.value);
    acknowledged.set(answer.revision, increment);
  }
  for (const event of events) if (event.key === key) learn(event.revision, Number(event.value));
  const last = final?.get(key, final.revision);
  if (last !== undefined) learn(last.modRevision, Number(last.value));
  const covers = watches.filter(({ prefix }) => key.startsWith(prefix)).map(coverageOf);
  const inOrder = [...known].sort(([a], [b]) => a - b);
  return inOrder.map(([revision, value], at) => {
    const from = (inOrder[at - 1]?.[0] ?? 0) + 1;
    const isWhole = from >= revision || covers.some((isCovered) => isCovered(from, revision - 1));
    return { revision, value, increment: acknowledged.get(revision), hasGap: !isWhole };
  });
}

/** Each change is one increment, and no increment makes two. */
function checkChanges(
  key: string,
  values: readonly Value[],
  increments: readonly Increment[],
  newestAt: (at: number) => number,
  report: Report,
): void {
  const unknown = new Set(increments.filter(({ operation }) => operation.answer.kind === 'unknown'));
  let before = 0;
  for (const { revision, value, increment, hasGap } of values) {
    const by = value - before;
    const change = `${key} went from ${before} to ${value} at revision ${revision}`;
    before = value;
    if (revision === 1 || (hasGap && unknown.size > 0)) continue;
    const mayBe = ({ request, operation }: Increment): boolean =>
      request.by === by && isWithin(request, value) && newestAt(operation.invokedAt) < revision;
    if (increment !== undefined) {
      const { operation, request } = increment;
      if (!mayBe(increment)) report(`${change}, where operation ${operation.id} was to add ${request.by}`);
      continue;
    }
    const other = [...unknown].find(mayBe);
    if (other === undefined) report(`${change}, which no increment explains`);
    else unknown.delete(other);
  }
}

/** An increment is refused only if the counter was too close to the limit at some moment between request and answer. */
function checkRefusals(
  values: readonly Value[],
  increments: readonly Increment[],
  newestAt: (at: number) => number,
  report: Report,
): number {
  let checked = 0;
  let first = 0;
  const firstUnknown = increments.find(({ operation }) => operation.answer.kind === 'unknown');
  const firstUnknownAt = firstUnknown?.operation.invokedAt ?? Number.POSITIVE_INFINITY;
  for (const { operation, request } of increments) {
    if (operation.answer.kind !== 'outOfBounds') continue;
    checked += 1;
    // Operations are in request order, so this revision never decreases.
    const reported = newestAt(operation.invokedAt);
    while ((values[first + 1]?.revision ?? Number.POSITIVE_INFINITY) <= reported) first += 1;
    let isExplained = false;
    for (let at = first; at < values.length && !isExplained; at += 1) {
      const { value, increment, hasGap } = values[at] ?? { value: 0, increment: undefined, hasGap: true };
      if ((increment?.operation.invokedAt ?? 0) > operation.answeredAt) {
        // This value came too late, but an unknown increment may have made an unreported one before it.
        isExplained = hasGap && firstUnknownAt < operation.answeredAt;
        break;
      }
      isExplained = hasGap || !isWithin(request, value + request.by);
    }
    if (!isExplained) report(`operation ${operation.id} was refused, though ${request.key} was within its bounds`);
  }
  return checked;
}

function isWithin(
  { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY }: IncrementRequest,
  value: number,
): boolean {
  return value >= min && value <= max;
}
