/** Which seeds also make a run with restores, in addition to their usual run. */
import type { FixedKnobs } from '../knobs.js';

export const restoreKnobs: FixedKnobs = { replacements: 3 };

export function hasRestoreRun(seed: number): boolean {
  return seed % 3 === 0;
}
