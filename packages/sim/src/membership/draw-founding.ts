/**
 * How the cluster of a seed is created, and how it manages its members. It has its own random stream, so that
 * everything else of the seed stays the same.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { chance, integerIn, pick, spread } from '../world/chance.js';

/**
 * `static`: every node knows all others, and operators change the members. `peers`: the same, but the cluster takes
 * over when all nodes support it. `bootstrap`: the first node creates the cluster, and the others join. `expect`: nodes
 * that find no cluster create one together.
 */
export const foundings = ['static', 'peers', 'bootstrap', 'expect'] as const;

export const gossipPresets = ['lan', 'wan', 'local'] as const;

export const wantedVotersDrawn = [1, 3, 5] as const;

export interface FoundingKnobs {
  readonly founding: (typeof foundings)[number];
  /** For `expect`: the number of nodes that create the cluster, more than half of all. */
  readonly expectedNodes: number;
  /** At the start; operators may change it. */
  readonly wantedVoters: (typeof wantedVotersDrawn)[number];
  /** A voter that is dead for longer is replaced. */
  readonly deadNodeGraceMs: number;
  readonly gossipPreset: (typeof gossipPresets)[number];
  /** Number of zones; 0: nodes have no zone. */
  readonly zones: number;
}

/** Whether each node knows all others and its id from the start. */
export function hasPeers({ founding }: Pick<FoundingKnobs, 'founding'>): boolean {
  return founding === 'static' || founding === 'peers';
}

/** For saved knobs that predate the other ways to create a cluster, such as those in `seeds.txt`. */
export const STATIC_FOUNDING: FoundingKnobs = {
  founding: 'static',
  expectedNodes: 1,
  wantedVoters: 3,
  deadNodeGraceMs: 600_000,
  gossipPreset: 'lan',
  zones: 0,
};

/** Fraction of `peers` clusters among those that are not `static`. */
const PEERS_SHARE = 0.1;

/**
 * Only in `static` clusters do operators make every kind of change, so one seed in ten has one, with enough nodes and
 * changes.
 */
export function isSureOfChanges(seed: number): boolean {
  return seed % 10 === 0;
}

/** One of these seeds in five has enough nodes for each kind of change even after it has lost two. */
export function nodesMinOf(seed: number): number {
  if (!isSureOfChanges(seed)) return 1;
  return seed % 50 === 0 ? 5 : 3;
}

export function drawFounding(seed: number, random: Random, nodes: number): FoundingKnobs {
  const hasPeers = chance(random, PEERS_SHARE);
  const founding = chance(random, 0.5) ? 'bootstrap' : 'expect';
  const drawn = {
    expectedNodes: integerIn(random, Math.floor(nodes / 2) + 1, nodes),
    wantedVoters: pick(random, nodes < 5 ? ([1, 3, 3, 3] as const) : ([1, 3, 3, 5, 5] as const)),
    deadNodeGraceMs: Math.round(spread(random, 1000, 6000)),
    gossipPreset: pick(random, gossipPresets),
  };
  const zones = pick(random, [0, 0, 2, 3]);
  if (isSureOfChanges(seed)) return { ...drawn, founding: 'static', zones };
  return { ...drawn, founding: hasPeers ? 'peers' : founding, zones };
}
