/** The knobs of a run that checks where the leaders are when some nodes are far away. */
import { definedOf, drawKnobs, type FixedKnobs, type Knobs } from '../knobs.js';
import { chance, pick, spread, stream } from '../world/chance.js';

export interface DistanceKnobs {
  /** If above 0, the run is of another kind: the cluster meets this many events, and settles after each. Never drawn. */
  readonly distanceEvents?: number;
  /** In any kind of run, round trips between the first machines, which are a minority, and all other hosts take this much longer. */
  readonly farMs?: number;
}

export const distanceKnobs: FixedKnobs = { distanceEvents: 6 };

export function drawDistanceKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of distances');
  const nodes = fixed.nodes ?? pick(random, [3, 3, 3, 5]);
  return {
    ...drawKnobs(seed, { nodes }),
    ...{ founding: pick(random, ['bootstrap', 'peers'] as const), wantedVoters: nodes === 5 ? 5 : 3, zones: 0 },
    ...{ gossipPreset: 'lan', deadNodeGraceMs: 600_000, apiClients: 0, rightsEveryMs: 0, shards: 2 },
    // The defaults of a node.
    ...{ heartbeatMs: 100, electionTimeoutMs: 700, requestTimeoutMs: 5000 },
    ...{ latencyMs: spread(random, 0.1, 1), jitterMs: spread(random, 0.1, 1), diskMs: spread(random, 0.1, 1) },
    ...{ farMs: chance(random, 0.2) ? 0 : spread(random, 30, 220), turnMs: 0.1 },
    ...{ faults: [], sureFaults: [], failpoints: [], splitProbability: 0, datagramLoss: 0, storeCheckMs: 0 },
    ...{
      flushRows: 500,
      flushAgeMs: 1000,
      compareEntries: 1000,
      compareMs: 10_000,
      thinkMs: spread(random, 200, 3000),
    },
    ...definedOf(fixed),
  };
}
