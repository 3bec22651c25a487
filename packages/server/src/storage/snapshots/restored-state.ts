/** The state that a keyspace begins with when it comes from a backup. Pure. */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { HISTORY_ID_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { keyTimeOf, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { OptionError } from '../../options/option-error.js';
import type { ClockReading } from '../directory/clock-reading.js';
import type { SnapshotContent } from './snapshot-decoder.js';

/** By how much a restore or a recovery raises revisions: more than a cluster writes in a day. */
export const raiseByDefault = 1_000_000_000;
/** Leaves room for many recoveries of this size below 2^53. */
export const RAISE_BY_MAX = 1_000_000_000_000;
/** A bump goes no further, which leaves as many revisions for writes below 2^53. */
export const REVISION_MAX = 2 ** 52;

/** @throws OptionError */
export function checkBump(value: number, max = RAISE_BY_MAX): void {
  if (Number.isSafeInteger(value) && value >= 0 && value <= max) return;
  const allowed = `a whole number from 0 to ${max}`;
  const message = `option bumpRevision is ${value}; allowed: ${allowed}`;
  throw new OptionError({ option: 'bumpRevision', value, allowed, message });
}

/** Without history id and members, which are new. @throws OptionError if the revision would get too high */
export function restoredMeta(meta: ShardMeta, bump: number): ShardMeta {
  checkBump(bump, Math.max(0, REVISION_MAX - meta.currentRevision));
  const gap = { start: meta.currentRevision, end: meta.currentRevision + bump };
  return {
    ...meta,
    currentRevision: gap.end,
    gaps: bump > 1 ? [...meta.gaps, gap] : meta.gaps,
    // Meta rows of lower levels have no gaps.
    featureLevel: Math.max(meta.featureLevel, HISTORY_ID_LEVEL),
    historyId: 0,
    confState: EMPTY_BYTES,
  };
}

/** With it, the first start counts the time since the backup as it counts that since a stop. */
export function clockReadingOf({ meta, details }: SnapshotContent): ClockReading | undefined {
  return details && { wallMs: details.wallClockMs, keyTimeMs: keyTimeOf(meta) };
}
