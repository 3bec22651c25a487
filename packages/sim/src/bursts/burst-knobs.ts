/** The knobs of a run with bursts. */
import { definedOf, drawKnobs, type FaultKind, type FixedKnobs, type Knobs } from '../knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export interface BurstKnobs {
  /** If above 0, the run is of another kind: this many programs write in bursts. Never drawn. */
  readonly burstCallers?: number;
  /** How many operations a node's gate starts in one turn; if absent, as in production. Only drawn with bursts. */
  readonly gateOperations?: number;
}

export const burstKnobs: FixedKnobs = { burstCallers: 4 };

/** None of them destroys data, or changes the speed of a clock. */
const faults: readonly FaultKind[] = [
  ...(['processKill', 'powerCut', 'pause', 'isolateLeader', 'splitNodes', 'resetLink', 'slowLink'] as const),
  ...(['diskSlow', 'diskStall', 'storeStalled', 'clientReset', 'clientCutOff', 'clientAnswersLost'] as const),
];

/**
 * Work takes no simulated time, so the gate would let ever more calls run. But it starts only a few in each turn, and
 * here turns are long: a node starts 100 to 800 calls per second.
 */
export function drawBurstKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of bursts');
  const heartbeatMs = integerIn(random, 150, 250);
  return {
    ...drawKnobs(seed, { nodes: fixed.nodes ?? pick(random, [3, 3, 4]) }),
    ...{ founding: 'bootstrap', wantedVoters: 3, gossipPreset: 'lan', deadNodeGraceMs: 600_000, zones: 0 },
    ...{ heartbeatMs, electionTimeoutMs: 5 * heartbeatMs, requestTimeoutMs: integerIn(random, 1000, 4000) },
    ...{ latencyMs: spread(random, 0.2, 5), jitterMs: spread(random, 0.1, 2), diskMs: spread(random, 0.1, 3) },
    ...{ gateOperations: pick(random, [2, 4]), turnMs: spread(random, 10, 20), thinkMs: spread(random, 800, 1600) },
    ...{ shards: pick(random, [0, 0, 2, 4] as const), apiClients: 1, recipePrograms: 3, claimingPrograms: 2 },
    faults: ['clientPause', ...faults.filter(() => chance(random, 0.4))],
    ...{ faultsMs: 8_000, faultEveryMs: spread(random, 400, 1500), faultLastsMs: spread(random, 300, 1500) },
    ...{ sureFaults: [], failpoints: [], splitProbability: 0, datagramLoss: 0, storeCheckMs: 0, compareMs: 2000 },
    ...{ flushRows: 500, flushAgeMs: 1000, compareEntries: 1000, segmentBytes: 128 * 1024, logWindowBytes: 128 * 1024 },
    ...definedOf(fixed),
    rightsEveryMs: 0,
  };
}
