/** Runs the commands on the shard as a whole. None of them uses a revision. */
import { noteCompaction } from './compactor.js';
import type { Execution } from './execution.js';
import { requireFeatureLevel } from './feature-level.js';
import { gapEndAt } from './gaps.js';
import type { Outcome } from './outcome.js';

export function runCompact({ state, fields: { number: revision } }: Execution): Outcome {
  const { currentRevision, compactRevision } = state;
  if (revision <= compactRevision)
    return { kind: 'failed', reason: 'compacted', revision: currentRevision, compactRevision };
  if (revision > currentRevision)
    return { kind: 'failed', reason: 'futureRevision', revision: currentRevision, compactRevision };
  // The oldest revision must be one that can be read.
  const oldest = gapEndAt(state.gaps, revision) ?? revision;
  noteCompaction(state, oldest);
  state.gaps = state.gaps.filter(({ end }) => end > oldest);
  return { kind: 'compact', revision: currentRevision, compactRevision: oldest };
}

export function runCompare({ state }: Execution): Outcome {
  return { kind: 'compare', revision: state.currentRevision };
}

export function runSetFeatureLevel({ state, fields, featureLevelMax }: Execution): Outcome {
  requireFeatureLevel(fields.number, featureLevelMax);
  state.featureLevel = Math.max(state.featureLevel, fields.number);
  return { kind: 'featureLevel', revision: state.currentRevision, featureLevel: state.featureLevel };
}

/** Two leaders may each have proposed an id: the first one stays. */
export function runSetHistoryId({ state, fields }: Execution): Outcome {
  if (state.historyId === 0) state.historyId = fields.number;
  return { kind: 'historyId', revision: state.currentRevision, historyId: state.historyId };
}

/** Brings the end of all keys with a time to live nearer at once, and of no lease or session. */
export function runAdvanceKeyTime({ state, fields }: Execution): Outcome {
  state.keyTimeAheadMs = Math.max(state.keyTimeAheadMs, fields.number);
  return { kind: 'keyTime', revision: state.currentRevision };
}
