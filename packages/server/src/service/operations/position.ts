/** Where the history of a keyspace is now, or was some time ago: a revision or a cursor that lists take. */
import { KvorumError } from '@kvorum/protocol';
import { waitUntil } from '../../env/wait-until.js';
import type { TimeMark } from '../../storage/directory/time-marks-file.js';
import { cursorAt } from '../merged/cursor.js';
import { fromAllShards, type Shards } from '../merged/shards.js';
import { defineOperation } from '../operation.js';
import { checkLimit, checkListOptions } from '../request-checks.js';
import { rangeOf } from './list-operations.js';

export interface PositionRequest {
  /** The keys that the position is for. In a sharded keyspace, it is a revision only if they have one slot. */
  readonly prefix?: Uint8Array | undefined;
  /** Default: 0, for now. */
  readonly ageMs?: number | undefined;
}

/** It has `revision` or `cursor`. */
export interface AgedPosition {
  readonly revision?: number;
  readonly cursor?: string;
  readonly ageMs: number;
}

export interface Positions {
  /**
   * Has no write of the last `ageMs` that were asked for, and all that are older than its own `ageMs`. So it is exact if
   * the two are equal. Undefined if no position that old is known. Always there for the present.
   */
  readonly before: AgedPosition | undefined;
  /**
   * The next known position, with the age of its newest write; after a suspension, the newest that is old enough by the
   * wall clock. Undefined if `before` is exact.
   */
  readonly after: AgedPosition | undefined;
  /** Whether `before` is missing because that history was compacted. */
  readonly isCompacted: boolean;
}

/** A replica that has just started hears the time with the next heartbeat. */
const TIME_MS_MAX = 1_000;
const POLL_MS = 5;

export const position = defineOperation<PositionRequest, Positions>({
  name: 'position',
  access: 'read',
  needs: 'keys',
  ranges: ({ prefix }) => [{ access: 'read', ...rangeOf({ prefix }) }],
  check({ prefix, ageMs = 0 }) {
    checkListOptions({ prefix });
    checkLimit(ageMs, 'age');
  },
  merge: mergedPosition,
  async run({ reader, shard, clock }, { ageMs = 0 }, timeoutMs) {
    reader.requireServing();
    await reader.barrier(timeoutMs);
    const { currentRevision: revision } = reader.machine();
    if (ageMs === 0) return { before: { revision, ageMs }, after: undefined, isCompacted: false };
    if (!(await waitUntil(clock, clock.nowMs() + TIME_MS_MAX, () => shard.knowsTime(), POLL_MS)))
      throw new KvorumError('UNAVAILABLE', 'this node has not heard the time from the leader yet; try again');
    const { compactRevision } = reader.machine();
    return positionsAt(shard.timeMarks(), compactRevision, reader.time().keyMs, ageMs, (ms) =>
      shard.uncountedMsSince(ms),
    );
  },
});

/**
 * @param marks end with the present revision
 * @param uncountedMsSince a key time. Either clock may be the wrong one, so `before` is old enough by both.
 */
export function positionsAt(
  marks: readonly TimeMark[],
  compactRevision: number,
  nowMs: number,
  ageMs: number,
  uncountedMsSince: (keyMs: number) => number = () => 0,
): Positions {
  const hasPauseSince = (keyMs: number, ms: number): boolean =>
    marks.some(([, fromMs], at) => (marks[at + 1]?.[1] ?? nowMs) - Math.max(fromMs, keyMs) >= ms);
  const ageOf = (keyMs: number): number => {
    const ms = uncountedMsSince(keyMs);
    // A stop that counted too long shows as a pause of about that length. Without one, only the wall clock was wrong.
    return nowMs - keyMs + (ms >= 0 || hasPauseSince(keyMs, -ms / 2) ? ms : 0);
  };
  const agesOf = (keyMs: number): number[] => [nowMs - keyMs, ageOf(keyMs)];
  const kept = marks.filter(([revision]) => revision >= compactRevision);
  const at = kept.findLastIndex(([, fromMs]) => Math.min(...agesOf(fromMs)) >= ageMs);
  // After a suspension, this is the position that was wanted.
  const byWallClock = kept.findLastIndex(([, fromMs]) => ageOf(fromMs) >= ageMs);
  const [found, next] = [kept[at], kept[Math.max(at + 1, byWallClock)]];
  const before = found && {
    revision: found[0],
    ageMs: next === undefined ? ageMs : Math.max(ageMs, ...agesOf(found[2])),
  };
  const after = before?.ageMs === ageMs ? undefined : next && { revision: next[0], ageMs: Math.max(0, ageOf(next[1])) };
  return { before, after, isCompacted: before === undefined && kept.length < marks.length };
}

async function mergedPosition(
  shards: Shards<PositionRequest, Positions>,
  request: PositionRequest,
): Promise<Positions> {
  const parts = await fromAllShards(shards.slots, async (slots) => ({ slots, ...(await shards.run(slots, request)) }));
  const ranges = { ...shards, slots: parts.map(({ slots }) => slots) };
  const merged = (all: readonly (AgedPosition | undefined)[], choose: typeof Math.max): AgedPosition | undefined => {
    if (!all.every((each) => each !== undefined)) return undefined;
    const revisions = all.map(({ revision = 0 }) => revision);
    return { cursor: cursorAt(ranges, revisions), ageMs: choose(...all.map(({ ageMs }) => ageMs)) };
  };
  const [befores, afters] = [parts.map(({ before }) => before), parts.map(({ before, after }) => after ?? before)];
  return {
    before: merged(befores, Math.max),
    after: parts.some(({ after }) => after !== undefined) ? merged(afters, Math.min) : undefined,
    isCompacted: parts.some(({ isCompacted }) => isCompacted),
  };
}
