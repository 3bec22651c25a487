/** The knobs of a run in which well filled nodes meet a lasting trouble. */
import { definedOf, type FixedKnobs } from '../knobs.js';
import { KIB, withRoomKnobs } from '../room/room-knobs.js';
import { pick, stream } from '../world/chance.js';

export const troubleKnobs: FixedKnobs = { troubles: 1 };

/** For each trouble, the sizes of its cluster. After a lost or full disk, more than three nodes would move replicas. */
const nodesFor = {
  'dead node': [3, 3, 4, 5],
  'lost disk': [3],
  'hung disk': [3, 3, 4, 5],
  'silent learner': [4, 5],
  'unread watch': [3, 4],
  'first pages': [3, 4],
  'full disk': [3],
  'full disk beside a hung one': [3],
} as const;
export type TroubleName = keyof typeof nodesFor;
export const troubleNames = Object.keys(nodesFor) as readonly TroubleName[];

/** Its history fills the memory first, the disk first, or neither. */
export const loadNames = ['long keys', 'large values', 'light'] as const;
export type LoadName = (typeof loadNames)[number];

/** The given knobs, with what such a run needs beyond those of any operator. */
export function withTroubleKnobs(seed: number, fixed: FixedKnobs): FixedKnobs {
  const random = stream(seed, 'knobs of troubles');
  const [drawn, load] = [pick(random, troubleNames), pick(random, loadNames)];
  const trouble = fixed.trouble ?? drawn;
  const own: FixedKnobs = {
    ...{ trouble, load, nodes: pick(random, nodesFor[trouble]), shards: 8, apiClients: 0 },
    // These runs are long, so they save messages and disk calls.
    ...{ heartbeatMs: 500, electionTimeoutMs: 2500, gossipPreset: 'lan', flushAgeMs: 2000 },
    // In scale with disks of about 10 MiB. A node that is away for some seconds needs a copy.
    ...{ logRetainBytes: 128 * KIB, segmentBytes: 128 * KIB },
  };
  return withRoomKnobs(seed, { ...own, ...definedOf(fixed) });
}
