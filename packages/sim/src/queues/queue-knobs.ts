/** The knobs of a run with a queue. */
import { definedOf, drawKnobs, type FaultKind, type FixedKnobs, type Knobs } from '../knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export const queueKnobs: FixedKnobs = { queueWorkers: 4 };

/** None of them destroys data, or changes the speed of a clock. */
const faults: readonly FaultKind[] = [
  'processKill',
  'powerCut',
  'pause',
  'isolateLeader',
  'splitNodes',
  'resetLink',
  'diskStall',
  'clientReset',
  'clientCutOff',
  'clientPause',
];

export function drawQueueKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of the queue');
  const heartbeatMs = integerIn(random, 100, 200);
  return {
    ...drawKnobs(seed, { nodes: 3 }),
    ...{ founding: 'bootstrap', wantedVoters: 3, gossipPreset: 'lan', deadNodeGraceMs: 600_000, zones: 0 },
    ...{ heartbeatMs, electionTimeoutMs: 4 * heartbeatMs, requestTimeoutMs: integerIn(random, 1000, 4000) },
    ...{ latencyMs: spread(random, 0.2, 5), jitterMs: spread(random, 0.1, 2), diskMs: spread(random, 0.1, 3) },
    ...{ shards: pick(random, [0, 0, 2] as const), rightsEveryMs: pick(random, [0, 1]), apiClients: 1 },
    faults: ['clientAnswersLost', ...faults.filter(() => chance(random, 0.5))],
    ...{ faultsMs: 10_000, faultEveryMs: spread(random, 400, 1500), faultLastsMs: spread(random, 300, 2000) },
    ...{ sureFaults: [], failpoints: [], splitProbability: 0, datagramLoss: 0, storeCheckMs: 0, compareMs: 2000 },
    thinkMs: spread(random, 200, 800),
    ...definedOf(fixed),
  };
}
