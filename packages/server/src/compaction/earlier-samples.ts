/**
 * To compact the MVCC history down to a size, `history-keeper.ts` needs the shard's sizes at past revisions. Those
 * samples (`history-samples.ts`) are only in memory, so they are missing after a restart, a snapshot or a split. This
 * file backfills them by a scan of the stored history, in which each record names the one that it has replaced. The
 * scan runs in slices, so that it does not block the event loop.
 *
 * For example, a shard is opened at revision 9 with 500 live bytes. That revision has replaced a record of 100 bytes by
 * one of 30. So revision 8 had 570 live bytes, and 100 superseded bytes less.
 */
import type { Revision } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { type Sample, merged } from './history-samples.js';

/** The distance of two samples, as a share of the bytes that were superseded after them. */
const GAP_SHARE = 1 / 8;
/** Thinning leaves fewer than 700, whatever the size of the history. */
const SAMPLES_MAX = 2_048;

/**
 * Pauses after each slice. The samples have the time of `first`, because their own is unknown.
 * @param first the first sample that was noted for this state machine
 * @throws CorruptError
 */
export function* earlierSamples(machine: StateMachine, first: Sample): Generator<void, Sample[]> {
  const until = { main: first.revision + 1, sub: 0 };
  let samples: Sample[] = [];
  // The scan sums up changes from 0. At the end, the sums are shifted so that they arrive at the sizes of `first`.
  const now = { ...first, liveBytes: 0, supersededBytes: 0 };
  const visit = (revision: number, liveBytes: number, supersededBytes: number): void => {
    if (revision !== now.revision) samples.push({ ...now });
    now.revision = revision;
    now.liveBytes += liveBytes;
    now.supersededBytes += supersededBytes;
  };
  for (let from: Revision = { main: 0, sub: 0 }; from.main < until.main;) {
    // Also if a compaction has overtaken the reading.
    if (from.main <= machine.compactRevision) {
      samples = [];
      now.revision = machine.compactRevision;
      from = { main: now.revision + 1, sub: 0 };
    }
    from = machine.historySizes(from, until, visit);
    if (samples.length > SAMPLES_MAX) samples = thinned(samples, now);
    yield;
  }
  return thinned(samples, now).map((sample) => ({
    ...sample,
    liveBytes: sample.liveBytes - now.liveBytes + first.liveBytes,
    supersededBytes: sample.supersededBytes - now.supersededBytes + first.supersededBytes,
  }));
}

/** Newer samples stay closer together, so any size limit finds one nearby. The sample before a large delete stays. */
function thinned(samples: readonly Sample[], end: Sample): Sample[] {
  const kept: Sample[] = [];
  for (const [at, sample] of samples.entries()) {
    const last = kept.at(-1);
    const next = (samples[at + 1] ?? end).supersededBytes;
    if (last === undefined || next - last.supersededBytes > GAP_SHARE * (end.supersededBytes - next)) kept.push(sample);
    else kept[kept.length - 1] = merged(last, sample);
  }
  return kept;
}
