/** The knobs of a run in which the operator fills memory, quotas and caches. */
import { definedOf, type FixedKnobs } from '../knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export const roomKnobs: FixedKnobs = { fillings: 3 };

export const KIB = 1024;
export const MIB = 1024 * KIB;

/** What is filled, and with what. */
export const shortages = [
  'keys',
  'small node',
  'backlog',
  'quota',
  'backlog at a quota',
  'dead letters',
  'cache',
  'large delete',
] as const;
export type Shortage = (typeof shortages)[number];

/** The given knobs, with what such a run needs beyond those of any operator. */
export function withRoomKnobs(seed: number, fixed: FixedKnobs): FixedKnobs {
  const random = stream(seed, 'knobs of fillings');
  return {
    ...{ nodes: pick(random, [3, 3, 3, 4]), zones: 0, shards: 0, apiClients: 1, deadNodeGraceMs: 600_000 },
    ...{ latencyMs: spread(random, 0.2, 5), jitterMs: spread(random, 0.1, 2), diskMs: spread(random, 0.1, 3) },
    // With a short log, a paused replica gets a snapshot without asking.
    ...{ logRetainBytes: chance(random, 0.75) ? 256 * MIB : MIB, logWindowBytes: 8 * MIB, segmentBytes: MIB },
    ...{ flushRows: integerIn(random, 100, 2000), flushAgeMs: integerIn(random, 200, 2000), compareEntries: 1000 },
    ...definedOf(fixed),
  };
}
