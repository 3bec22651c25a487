/** For runs with one fault: a cluster with fixed members, in which only simulated clients read and write. */
import type { FixedKnobs } from './knobs.js';

export const fewFeatures: FixedKnobs = {
  ...{ founding: 'static', membershipEveryMs: 0, apiClients: 0 },
  ...{ recipePrograms: 0, transactions: 0, lifeEveryMs: 0, idleMinutes: 0, storeCheckMs: 0 },
};
