/** The knobs of a run with restores. */
import type { FixedKnobs } from '../knobs.js';

export const restoreKnobs: FixedKnobs = { replacements: 3 };
