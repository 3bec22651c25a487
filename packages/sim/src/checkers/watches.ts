/**
 * Watches report revisions in order and once, with nothing missing between the first requested and the last reported
 * one, whichever nodes the client used; and everybody gets the same. A revision may be missing only if the client was
 * told so.
 */
import type { Operation } from '../workload/history.js';
import type { SeenEvent, WatchRecord } from '../workload/watch-notes.js';
import { reportedWrites } from './reported-writes.js';
import type { Report } from './violation.js';

/** Returns how many acknowledged writes the watches reported. */
export function checkWatches(
  watches: ReadonlyMap<string, WatchRecord>,
  operations: readonly Operation[],
  report: Report,
): number {
  const reported = new Map<string, SeenEvent>();
  const puts = new Map<string, number>();
  // A counter can have the same value again.
  const counters = new Set(operations.flatMap(({ request }) => (request.kind === 'increment' ? [request.key] : [])));
  let found = 0;
  for (const [name, watch] of watches) {
    const { events, isCovered } = readSteps(name, watch, report);
    for (const event of events.values()) {
      compare(name, event, reported, report);
      if (!counters.has(event.key) && !isOfRecipe(event.key)) checkOnce(name, event, puts, report);
    }
    found += checkWrites(name, watch, { events, isCovered }, operations, report);
  }
  return found;
}

/** Marks of jobs and similar keys always have the same value. */
function isOfRecipe(key: string): boolean {
  return /^(locks|elections|queues)\//.test(key);
}

interface Received {
  /** By {@link nameOf}. */
  readonly events: ReadonlyMap<string, SeenEvent>;
  /** Whether a revision is in a range that the client was told is complete. */
  readonly isCovered: ReturnType<typeof coverageOf>;
}

function readSteps(name: string, watch: WatchRecord, report: Report): Received {
  const { fromRevision, steps } = watch;
  const events = new Map<string, SeenEvent>();
  let next = fromRevision;
  for (const step of steps) {
    if (step.kind === 'missed') {
      if (step.compactRevision <= next)
        report(`${name} was told to have missed what is below ${step.compactRevision}, but had it`);
      next = Math.max(next, step.compactRevision);
      continue;
    }
    let last = next - 1;
    for (const event of step.events) {
      // A revision can change many keys, and arrives in one batch.
      const isRepeated = event.revision < next || events.has(nameOf(event));
      if (isRepeated || event.revision < last) report(`${name} was told revision ${event.revision} after ${last}`);
      if (event.revision > step.revision)
        report(`${name} was told revision ${event.revision} in a batch up to ${step.revision}`);
      last = event.revision;
      events.set(nameOf(event), event);
    }
    next = Math.max(next, step.revision + 1);
  }
  return { events, isCovered: coverageOf(watch) };
}

/** Whether a range of revisions is in what the client was told is complete. */
export function coverageOf({ fromRevision, steps }: WatchRecord): (from: number, to?: number) => boolean {
  const missed: { readonly from: number; readonly to: number }[] = [];
  let next = fromRevision;
  for (const step of steps) {
    if (step.kind === 'missed') missed.push({ from: next, to: step.compactRevision });
    next = Math.max(next, step.kind === 'missed' ? step.compactRevision : step.revision + 1);
  }
  return (from, to = from) =>
    from >= fromRevision && to < next && missed.every((part) => to < part.from || from >= part.to);
}

/** The only change that a revision can make to a key. */
function nameOf({ revision, key }: Pick<SeenEvent, 'revision' | 'key'>): string {
  return `${revision} ${key}`;
}

function compare(name: string, event: SeenEvent, reported: Map<string, SeenEvent>, report: Report): void {
  const other = reported.get(nameOf(event));
  if (other === undefined) reported.set(nameOf(event), event);
  else if (other.value !== event.value || other.isExpired !== event.isExpired)
    report(`${name} was told another change of ${event.key} at revision ${event.revision} than another watch`);
}

/** No two writes have the same value, so a value that comes twice was written twice. */
function checkOnce(name: string, { key, value, revision }: SeenEvent, puts: Map<string, number>, report: Report): void {
  if (value === undefined) return;
  const put = `${key} ${value}`;
  const known = puts.getOrInsert(put, revision);
  if (known !== revision)
    report(`${name} was told at revision ${revision} of ${key} = ${value.slice(0, 60)}, written at ${known} before`);
}

function checkWrites(
  name: string,
  { prefix }: WatchRecord,
  { events, isCovered }: Received,
  operations: readonly Operation[],
  report: Report,
): number {
  let found = 0;
  for (const operation of operations) {
    for (const write of reportedWrites(operation)) {
      const { revision, key, value } = write;
      if (!key.startsWith(prefix) || !isCovered(revision)) continue;
      const event = events.get(nameOf(write));
      if (event === undefined) report(`${name} was not told of operation ${operation.id} at revision ${revision}`);
      else if (event.value !== value)
        report(`${name} was told another value of ${key} at revision ${revision} than operation ${operation.id} wrote`);
      else found += 1;
    }
  }
  return found;
}
