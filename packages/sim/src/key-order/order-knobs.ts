/** The knobs of a run that checks the order of calls on a key. */
import { definedOf, drawKnobs, type FaultKind, type FixedKnobs, type Knobs } from '../knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export interface OrderKnobs {
  /** If above 0, the run is of another kind: this many programs make calls without awaiting them. Never drawn. */
  readonly orderPrograms?: number;
}

export const orderKnobs: FixedKnobs = { orderPrograms: 4 };

/** None of them destroys data, or changes a clock. */
const faults: readonly FaultKind[] = [
  ...(['processKill', 'powerCut', 'pause', 'isolateLeader', 'splitNodes', 'cutOneWay', 'slowLink'] as const),
  ...(['resetLink', 'diskStall', 'clientCutOff', 'clientAnswersLost', 'clientPause'] as const),
];

export function drawOrderKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of order');
  const heartbeatMs = integerIn(random, 100, 200);
  return {
    ...drawKnobs(seed, { nodes: fixed.nodes ?? pick(random, [3, 3, 4]) }),
    ...{ founding: 'bootstrap', wantedVoters: 3, gossipPreset: 'lan', deadNodeGraceMs: 600_000, zones: 0 },
    ...{ heartbeatMs, electionTimeoutMs: 4 * heartbeatMs, requestTimeoutMs: integerIn(random, 1000, 4000) },
    ...{ latencyMs: spread(random, 0.2, 15), jitterMs: spread(random, 0.1, 5), diskMs: spread(random, 0.1, 3) },
    ...{ shards: pick(random, [0, 1, 1] as const), rightsEveryMs: pick(random, [0, 1]), apiClients: 1 },
    // As in a run with bursts, a small gate and long turns overload the nodes.
    ...(chance(random, 0.3) && { gateOperations: 2, turnMs: spread(random, 10, 20) }),
    faults: ['clientReset', ...faults.filter(() => chance(random, 0.5))],
    ...{ faultsMs: 15_000, faultEveryMs: spread(random, 400, 1500), faultLastsMs: spread(random, 300, 1500) },
    ...{ sureFaults: [], failpoints: [], splitProbability: 0, datagramLoss: 0, storeCheckMs: 0, compareMs: 2000 },
    ...{ flushRows: 500, flushAgeMs: 1000, compareEntries: 1000, thinkMs: spread(random, 200, 1000) },
    manyKeys: 1,
    ...definedOf(fixed),
  };
}
