/**
 * Reads the sizes of a shard at the revisions before its state machine was opened. The stored history has them: each
 * record names the one that it has replaced. So they are known after a crash, a snapshot, a split or an upgrade.
 */
import type { Revision } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { type Mark, merged } from './history-samples.js';

/** The distance of two marks, as a share of the bytes that were superseded after them. */
const GAP_SHARE = 1 / 8;
/** Thinning leaves fewer than 700, whatever the size of the history. */
const MARKS_MAX = 2_048;

/**
 * Pauses after each slice. The marks have the time of `first`, because their own is unknown.
 * @param first the first mark that was noted for this state machine
 * @throws CorruptError
 */
export function* earlierMarks(machine: StateMachine, first: Mark): Generator<void, Mark[]> {
  const until = { main: first.revision + 1, sub: 0 };
  let marks: Mark[] = [];
  // Sizes count from 0 at first. `first` then gives their level.
  const now = { ...first, liveBytes: 0, supersededBytes: 0 };
  const visit = (revision: number, liveBytes: number, supersededBytes: number): void => {
    if (revision !== now.revision) marks.push({ ...now });
    now.revision = revision;
    now.liveBytes += liveBytes;
    now.supersededBytes += supersededBytes;
  };
  for (let from: Revision = { main: 0, sub: 0 }; from.main < until.main; ) {
    // Also if a compaction has overtaken the reading.
    if (from.main <= machine.compactRevision) {
      marks = [];
      now.revision = machine.compactRevision;
      from = { main: now.revision + 1, sub: 0 };
    }
    from = machine.historySizes(from, until, visit);
    if (marks.length > MARKS_MAX) marks = thinned(marks, now);
    yield;
  }
  return thinned(marks, now).map((mark) => ({
    ...mark,
    liveBytes: mark.liveBytes - now.liveBytes + first.liveBytes,
    supersededBytes: mark.supersededBytes - now.supersededBytes + first.supersededBytes,
  }));
}

/** Newer marks stay closer together, so any size limit finds one nearby. The mark before a large delete stays. */
function thinned(marks: readonly Mark[], end: Mark): Mark[] {
  const kept: Mark[] = [];
  for (const [at, mark] of marks.entries()) {
    const last = kept.at(-1);
    const next = (marks[at + 1] ?? end).supersededBytes;
    if (last === undefined || next - last.supersededBytes > GAP_SHARE * (end.supersededBytes - next)) kept.push(mark);
    else kept[kept.length - 1] = merged(last, mark);
  }
  return kept;
}
