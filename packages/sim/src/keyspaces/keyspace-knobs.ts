/** Which seeds also make a run with keyspaces, and the knobs of such a run. */
import { dealKeyspaceFailpoints, leaveFailpoints } from '../faults/failpoint-deal.js';
import { definedOf, drawKnobs, type FaultKind, type FixedKnobs, type Knobs } from '../knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export const keyspaceKnobs: FixedKnobs = { keyspaces: 3 };

/** With the knob `recipePrograms`, their keyspace. It moves like the others, but is never dropped. */
export const RECIPES_KEYSPACE = 'recipes';

/** These seeds get one hand of cards after the other. Another share would change the runs of recorded seeds. */
export const KEYSPACE_SEEDS = { oneIn: 3, remainder: 1 };

/** These destroy no data, and leave the clocks alone: the usual run covers those. */
const faultMenu: readonly FaultKind[] = [
  ...(['powerCut', 'processKill', 'allPowerCut', 'pause', 'diskStall', 'storeStalled', 'storeFailed'] as const),
  ...(['cutOneWay', 'splitNodes', 'bridge', 'isolateLeader', 'resetLink', 'slowLink', 'failedSync'] as const),
  ...(['cutNewLeader', 'cutInSnapshot', 'cutAfterStart', 'cutAtVoteSync', 'failedWrite'] as const),
  ...(['clientReset', 'clientAnswersLost', 'clientCutOff'] as const),
];

/** What is rare or takes long is dealt: each card goes to one run in eight. */
const cards: readonly Partial<Knobs>[] = [
  { sureFaults: ['silentCorruption'] },
  {},
  { sureFaults: ['wipe'] },
  { idleMinutes: 2 },
  { sureFaults: ['silentCorruption'] },
  {},
  {},
  {},
];
/** Fifty consecutive seeds have at least sixteen hands. This one has no other card. */
const LEAVE = { hand: 5, of: 16 };

/** One run in eight has power cuts for sure, and so a node that is dead for longer than the grace time. */
const DEATH = { hand: 1, of: 8 };

/** Factors, a limit and smaller clusters pay for the additional shards. */
const COST = {
  plain: { faultsMs: 1, thinkMs: 1, heartbeatMs: 1, compareMsMin: 0, nodes: [3, 3, 4, 4, 4, 5, 6] },
  sharded: {
    ...{ faultsMs: 0.8, thinkMs: 1.3, heartbeatMs: 1.3, compareMsMin: 1_000 },
    nodes: [3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 6],
  },
};

/** Whether a node must leave in this run, if need be after the faults. By chance alone, that is too rare. */
export function mustLeave(seed: number, fixed: FixedKnobs): boolean {
  return fixed.faults === undefined && fixed.nodes === undefined && handOf(seed) % LEAVE.of === LEAVE.hand;
}

/**
 * The first name is always plain, and the second always sharded. The others change between plain and two shards.
 * @param earlier how many keyspaces had the name
 */
export function shardsOf({ shards }: Knobs, nameAt: number, earlier: number): number | undefined {
  if (shards === 0 || nameAt === 0) return undefined;
  if (nameAt === 1) return shards;
  return earlier % 2 === 1 ? 2 : undefined;
}

function handOf(seed: number): number {
  return Math.floor(seed / KEYSPACE_SEEDS.oneIn);
}

/** Nodes tick slowly and clients are few, because each keyspace adds to the cost of the run. */
export function drawKeyspaceKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of keyspaces');
  const hand = handOf(seed);
  const card = fixed.faults === undefined ? cards[hand % cards.length] : {};
  const cost = fixed.shards === 0 ? COST.plain : COST.sharded;
  const needsSpareNode = card?.sureFaults !== undefined || mustLeave(seed, fixed);
  const drawnNodes = pick(random, needsSpareNode ? [4, 4, 5] : cost.nodes);
  const nodes = fixed.nodes ?? drawnNodes;
  const heartbeatMs = Math.round(cost.heartbeatMs * integerIn(random, 120, 240));
  const share = 0.2 + 0.5 * random.float();
  const drawn = drawKnobs(seed, { nodes });
  const isDealt = (kind: FaultKind): boolean => kind === 'powerCut' && hand % DEATH.of === DEATH.hand;
  return {
    ...drawn,
    compareMs: Math.max(drawn.compareMs, cost.compareMsMin),
    founding: 'bootstrap',
    wantedVoters: 3,
    gossipPreset: pick(random, ['lan', 'local'] as const),
    deadNodeGraceMs: Math.round(spread(random, 1000, 3000)),
    heartbeatMs,
    electionTimeoutMs: Math.round(heartbeatMs * (3 + 3 * random.float())),
    requestTimeoutMs: integerIn(random, 1000, 4000),
    quietAfterTicks: integerIn(random, 1, 20),
    faultsMs: Math.round(cost.faultsMs * integerIn(random, 10_000, 14_000)),
    faultEveryMs: spread(random, 700, 2000),
    faultLastsMs: spread(random, 200, 2000),
    faults: [
      'resetLink',
      ...faultMenu.filter((kind) => kind !== 'resetLink' && (chance(random, share) || isDealt(kind))),
    ],
    splitProbability: chance(random, 0.2) ? 0.1 : 0,
    sureFaults: [],
    failpoints: [...dealKeyspaceFailpoints(hand), ...(mustLeave(seed, fixed) ? leaveFailpoints : [])],
    membershipEveryMs: Math.round(spread(random, 500, 1500)),
    ...{ clients: 2, thinkMs: cost.thinkMs * spread(random, 250, 600), keys: integerIn(random, 1, 12) },
    ...{ lifeEveryMs: 4000, idleMinutes: 0, recipePrograms: 0, boundedReaders: 0.1 },
    shards: pick(random, [2, 2, 2, 4] as const),
    ...card,
    ...definedOf(fixed),
    rightsEveryMs: 0,
    // Watches and writers use the real client in any case, so nodes need their client port.
    apiClients: Math.max(1, fixed.apiClients ?? 0),
  };
}
