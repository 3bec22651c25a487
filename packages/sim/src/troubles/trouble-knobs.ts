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

/** The cluster of a trouble that moves replicas. */
interface Shape {
  readonly sizes: readonly FixedKnobs[];
  /** This many of its machines are off at first. */
  readonly spares?: number;
  /** The memory of `ODD_MACHINE`, in relation to that of the others. */
  readonly oddSize?: number;
  /** How full the fullest node is at least, and at most, before the last round of writes. */
  readonly shareMin?: number;
  readonly shareMax?: number;
  /** How long a shard may refuse puts. */
  readonly refusedMsMax?: number;
}

/** Among five nodes in three zones, it is alone in its zone. */
export const ODD_MACHINE = 3;

/** A leader that has become full refuses puts until it has handed over. */
const handsOver = { refusedMsMax: 5_000 };

const shapes = {
  'lost zone': { sizes: [4, 6, 6, 6, 7].map((nodes) => ({ nodes, zones: nodes === 6 ? 3 : 4 })) },
  'new zone': { sizes: [6, 7].map((nodes) => ({ nodes, zones: 2 })), spares: 2 },
  'more replicas': { sizes: [{ nodes: 7 }], spares: 2 },
  leave: { sizes: [{ nodes: 5 }, { nodes: 6, zones: 2 }, { nodes: 7 }], shareMax: 0.68 },
  'leave without room': { sizes: [{ nodes: 5 }], spares: 1, oddSize: 0.8, shareMin: 0.72 },
  'two leaves': { sizes: [{ nodes: 4 }, { nodes: 5 }], shareMin: 0.72 },
  'leave without a caller': { sizes: [{ nodes: 4 }], shareMax: 0.64 },
  'small node': { sizes: [{ nodes: 5 }, { nodes: 6 }], spares: 1, oddSize: 0.8, ...handsOver },
  'lone node': { sizes: [{ nodes: 6, zones: 3 }], spares: 1, oddSize: 1.5, shareMin: 0.72, ...handsOver },
  'one shard': { sizes: [5, 6].map((nodes) => ({ nodes, shards: 1, load: 'light' })) },
} as const satisfies Record<string, Shape>;

export type MovingTrouble = keyof typeof shapes;
export type TroubleName = keyof typeof nodesFor | MovingTrouble;
export const troubleNames = Object.keys({ ...nodesFor, ...shapes }) as readonly TroubleName[];

/** Its history fills the memory first, the disk first, or neither. */
export const loadNames = ['long keys', 'large values', 'light'] as const;
export type LoadName = (typeof loadNames)[number];

export const GRACE_MS = 10_000;

/** The given knobs, with what such a run needs beyond those of any operator. */
export function withTroubleKnobs(seed: number, fixed: FixedKnobs): FixedKnobs {
  const random = stream(seed, 'knobs of troubles');
  const [drawn, load] = [pick(random, troubleNames), pick(random, loadNames)];
  const trouble = fixed.trouble ?? drawn;
  // More shards are flushed more seldom, and what waits for a flush must fit into the reserve of a disk.
  const cluster: FixedKnobs = movesReplicas(trouble)
    ? { shards: 16, flushAgeMs: 500, deadNodeGraceMs: GRACE_MS, ...pickSize(shapes[trouble]) }
    : { shards: 8, flushAgeMs: 2000, nodes: pick(random, nodesFor[trouble]) };
  const own: FixedKnobs = {
    ...{ trouble, load, ...cluster, apiClients: 0 },
    // These runs are long, so they save messages and disk calls.
    ...{ heartbeatMs: 500, electionTimeoutMs: 2500, gossipPreset: 'lan' },
    // In scale with disks of about 10 MiB. A node that is away for some seconds needs a copy.
    ...{ logRetainBytes: 128 * KIB, segmentBytes: 128 * KIB },
  };
  return withRoomKnobs(seed, { ...own, ...definedOf(fixed) });

  function pickSize({ sizes }: Shape): FixedKnobs {
    const drawnSize = pick(random, sizes);
    return sizes.find(({ nodes }) => nodes === fixed.nodes) ?? drawnSize;
  }
}

export function movesReplicas(trouble: TroubleName | undefined): trouble is MovingTrouble {
  return trouble !== undefined && trouble in shapes;
}

/** @param forMs since the first of the refusals in a row */
export function isRefusedTooLong(knobs: FixedKnobs, forMs: number): boolean {
  return forMs >= (shapeOf(knobs)?.refusedMsMax ?? 0);
}

/** Undefined unless the run's trouble moves replicas. */
export function shapeOf({ trouble }: FixedKnobs): Shape | undefined {
  return movesReplicas(trouble) ? shapes[trouble] : undefined;
}
