/**
 * Keys with a time to live, and leases: none ends too early, each ends soon after its time, and none comes back. The
 * keys of a lease end together, and watches distinguish expired from deleted keys. After a write with unknown outcome,
 * the key is not checked any more.
 */
import type { Life, LifeOperation } from '../workload/life-history.js';
import type { SeenEvent, WatchRecord } from '../workload/watch-notes.js';
import { type Deletion, LifetimeBounds, type Times, type Version } from './lifetime-bounds.js';
import type { Report } from './violation.js';

export interface Lifetimes extends Times {
  readonly operations: readonly LifeOperation[];
  readonly watches: readonly WatchRecord[];
}

/** Returns how many keys were seen to expire. */
export function checkLifetimes(lifetimes: Lifetimes, report: Report): number {
  const { operations, watches } = lifetimes;
  const bounds = new LifetimeBounds(operations, lifetimes);
  const keys = new Map<string, KeyLife>();
  for (const operation of operations) {
    const { request } = operation;
    if (!('key' in request)) checkLease(operation, bounds, report);
    else {
      keys.getOrInsertComputed(request.key, () => new KeyLife(request.key, bounds, report)).next(operation);
    }
  }
  const watched = new WatchedEnds(watches, bounds, report);
  for (const life of keys.values()) watched.compare(life);
  return [...keys.values()].reduce((sum, { expired }) => sum + expired.length, 0);
}

function checkLease({ id, request, answer, answeredMs }: LifeOperation, bounds: LifetimeBounds, report: Report): void {
  if ('key' in request || answer.kind !== 'leaseNotFound') return;
  const why = bounds.whyLeased(request.lease, answeredMs);
  if (why !== undefined && request.kind === 'keepAlive')
    report(`operation ${id} did not find lease ${request.lease}: ${why}`);
}

/** A version that expired, and the operation that noticed. */
interface Expired {
  readonly version: Version;
  readonly by: LifeOperation;
}

/** One key, operation by operation. */
class KeyLife {
  readonly key: string;
  readonly versions: Version[] = [];
  readonly expired: Expired[] = [];
  /** Revisions at which it was deleted. */
  readonly deleted = new Set<number | undefined>();
  /** A write has an unknown outcome, so later operations prove nothing. */
  isOpen = false;
  readonly #bounds: LifetimeBounds;
  readonly #report: Report;
  #now: Version | undefined;
  /** The first operation since the last write that did not find the key. */
  #goneBy: LifeOperation | undefined;

  constructor(key: string, bounds: LifetimeBounds, report: Report) {
    this.key = key;
    this.#bounds = bounds;
    this.#report = report;
  }

  next(operation: LifeOperation): void {
    const { id, request, answer, askedMs } = operation;
    if (answer.kind === 'unknown' && request.kind !== 'get') this.isOpen = true;
    if (this.isOpen) return;
    if (answer.kind === 'written' && request.kind === 'put') this.#written(operation, request.life, answer);
    if (answer.kind === 'absent') this.#ended(operation);
    if (answer.kind === 'deleted') {
      this.#lives(operation);
      this.deleted.add(answer.revision);
      this.#now = undefined;
      this.#goneBy = operation;
    }
    if (answer.kind !== 'found') return;
    this.#lives(operation);
    const { revision } = this.#now ?? {};
    if (revision === undefined) return;
    if (revision !== answer.modRevision)
      this.#report(`operation ${id} found ${this.key} of revision ${answer.modRevision}, written last at ${revision}`);
    const why = this.#now && this.#bounds.whyGone(this.#now, askedMs);
    if (why !== undefined) this.#report(`operation ${id} still found ${this.key}: ${why}`);
  }

  #written(
    operation: LifeOperation,
    life: Life,
    { revision, isNew }: { readonly revision: number; readonly isNew: boolean },
  ): void {
    if (isNew) this.#ended(operation);
    else this.#lives(operation);
    const kept = isNew ? undefined : this.#now;
    const version: Version =
      life === 'keep' ? { life: 'endless', since: operation, ...kept, revision } : { life, since: operation, revision };
    this.versions.push(version);
    this.#now = version;
    this.#goneBy = undefined;
  }

  /** The operation found the key, so it must not have been gone before. */
  #lives({ id }: LifeOperation): void {
    const by = this.#goneBy;
    if (by !== undefined) this.#report(`${this.key} came back: gone for operation ${by.id}, there for operation ${id}`);
  }

  /** The operation did not find the key. If this is new, its time must be over. */
  #ended(operation: LifeOperation): void {
    const version = this.#now;
    this.#goneBy = operation;
    this.#now = undefined;
    if (version === undefined) return;
    this.expired.push({ version, by: operation });
    const why = this.#bounds.whyThere(version, operation.answeredMs);
    if (why !== undefined) this.#report(`operation ${operation.id} did not find ${this.key}: ${why}`);
  }
}

/** A deletion as the first watch reported it. */
type WatchedEnd = SeenEvent & { readonly receivedMs: number };

/** What watches reported about the ends of keys. */
class WatchedEnds {
  readonly #byKey = new Map<string, Map<number, WatchedEnd>>();
  /** By lease, the revision at which its first key expired. */
  readonly #leaseEnds = new Map<string, WatchedEnd>();
  readonly #watches: readonly WatchRecord[];
  readonly #bounds: LifetimeBounds;
  readonly #report: Report;

  constructor(watches: readonly WatchRecord[], bounds: LifetimeBounds, report: Report) {
    this.#watches = watches;
    this.#bounds = bounds;
    this.#report = report;
    for (const { steps } of watches) {
      for (const step of steps)
        if (step.kind === 'batch') for (const event of step.events) this.#add(event, step.receivedMs);
    }
  }

  compare(life: KeyLife): void {
    if (life.isOpen) return;
    const ends = this.#byKey.get(life.key) ?? new Map<number, WatchedEnd>();
    for (const end of ends.values()) {
      const version = life.versions.findLast(({ revision }) => revision < end.revision);
      if (version === undefined) continue;
      const isDeleted = life.deleted.has(end.revision);
      this.#compareEnd(end, version, isDeleted ? 'certain' : this.#bounds.revocation(version, end.revision));
    }
    for (const { version, by } of life.expired) {
      const isReported = [...ends.keys()].some((revision) => revision > version.revision);
      if (!isReported && this.#watches.some((watch) => isWhole(watch, life.key, version, by)))
        this.#report(`no watch was told that ${life.key} ended, which operation ${by.id} did not find`);
    }
  }

  #add(event: SeenEvent, receivedMs: number): void {
    if (event.value !== undefined) return;
    const ends = this.#byKey.getOrInsert(event.key, new Map());
    if (receivedMs < (ends.get(event.revision)?.receivedMs ?? Number.POSITIVE_INFINITY))
      ends.set(event.revision, { ...event, receivedMs });
  }

  #compareEnd(end: WatchedEnd, version: Version, deletion: Deletion): void {
    const { key, revision, isExpired, receivedMs } = end;
    if (isExpired && deletion === 'certain')
      this.#report(`${key} was told as expired at revision ${revision}, but it was deleted`);
    if (!isExpired && deletion === 'none')
      this.#report(`${key} was told as deleted at revision ${revision}, but nobody did that`);
    const why = deletion === 'none' || deletion === 'afterTtl' ? this.#bounds.whyThere(version, receivedMs) : undefined;
    if (why !== undefined) this.#report(`${key} was told as expired at revision ${revision}: ${why}`);
    if (typeof version.life === 'string' || !('lease' in version.life)) return;
    const { lease } = version.life;
    const first = this.#leaseEnds.getOrInsert(lease, end);
    if (first.revision !== revision)
      this.#report(
        `${first.key} and ${key} of lease ${lease} ended apart, at revisions ${first.revision} and ${revision}`,
      );
  }
}

/**
 * Whether the watch received everything that happened to the key between this version and the first read that did not
 * find it.
 */
function isWhole(
  { prefix, fromRevision, steps }: WatchRecord,
  key: string,
  version: Version,
  by: LifeOperation,
): boolean {
  const { answer } = by;
  const goneAt = 'revision' in answer ? answer.revision : undefined;
  const last = steps.at(-1);
  if (goneAt === undefined || last?.kind !== 'batch' || last.revision < goneAt) return false;
  return key.startsWith(prefix) && fromRevision <= version.revision && steps.every(({ kind }) => kind === 'batch');
}
