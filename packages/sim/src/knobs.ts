/**
 * The configuration of one run, drawn from its seed. Each seed has another mix (swarm testing), so that rare
 * combinations occur too. Single knobs can be fixed.
 *
 * Longer than 400 lines because each knob is explained beside its field.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import type { BurstKnobs } from './bursts/burst-knobs.js';
import { dealFailpoints, needsSegments, needsSnapshots } from './faults/failpoint-deal.js';
import { dealSureFaults, type SureFault } from './faults/required-faults.js';
import type { IncidentName } from './incidents/incident-knobs.js';
import type { DistanceKnobs } from './distances/distance-knobs.js';
import type { OrderKnobs } from './key-order/order-knobs.js';
import {
  drawFounding,
  type FoundingKnobs,
  hasPeers,
  isSureOfChanges,
  nodesMinOf,
  STATIC_FOUNDING,
} from './membership/draw-founding.js';
import type { Shortage } from './room/room-knobs.js';
import type { LoadName, TroubleName } from './troubles/trouble-knobs.js';
import { chance, integerIn, pick, shuffled, spread, stream } from './world/chance.js';

/** Every kind of fault. */
export const faultKinds = [
  'powerCut',
  'processKill',
  'allPowerCut',
  'wipe',
  'pause',
  'clockJump',
  'clockDrift',
  'cpuStarved',
  'cutOneWay',
  'splitNodes',
  'bridge',
  'chain',
  'isolateLeader',
  'swizzle',
  'resetLink',
  'slowLink',
  'diskSlow',
  'diskStall',
  'failedRead',
  'failedWrite',
  'failedSync',
  'failedAppend',
  'fullDisk',
  'storeFailed',
  'storeStalled',
  'bitFlip',
  'zeroedSector',
  'misdirectedWrite',
  'cutNewLeader',
  'cutInElection',
  'cutInSnapshot',
  'cutAfterStart',
  'quorumLoss',
  'constrainedElection',
  'cutAtVoteSync',
  'damageNeeded',
  'silentCorruption',
  'clientReset',
  'clientAnswersLost',
  'clientCutOff',
  'clientPause',
  'addressChange',
  'gossipLies',
  'hostTrouble',
  'outage',
  'oneClockAhead',
] as const;

/** Clocks may drift this much, because only lease reads depend on them. */
const DRIFT_MAX = 0.5;
/** Share of runs with lease reads. */
const LEASE_SHARE = 0.3;
/** Share of runs with rights, among those that can have them. */
const RIGHTS_SHARE = 0.3;
/** In these the other clients pause longer, so that the run costs no more. */
const RIGHTS_THINK_FACTOR = 1.3;

export type FaultKind = (typeof faultKinds)[number];

/** Faults of real clients. */
const clientFaultKinds = ['clientReset', 'clientAnswersLost', 'clientCutOff', 'clientPause'] as const;
/** Faults of clusters that manage their own membership. */
const gossipFaultKinds = ['addressChange', 'gossipLies'] as const;
/** Faults that test when keys and leases end. */
const timeFaultKinds = ['outage', 'oneClockAhead'] as const;
/** Kinds that are drawn separately, so that the choice of the others stays the same. */
const drawnApart: ReadonlySet<FaultKind> = new Set([
  'silentCorruption',
  'hostTrouble',
  ...clientFaultKinds,
  ...gossipFaultKinds,
  ...timeFaultKinds,
]);

/** Kinds that always work, in every size and state of the cluster. */
const alwaysPossible: ReadonlySet<FaultKind> = new Set([
  'clockJump',
  'clockDrift',
  'cpuStarved',
  'diskSlow',
  'storeStalled',
]);

export function isAlwaysPossible(kind: FaultKind): boolean {
  return alwaysPossible.has(kind);
}

export interface Knobs extends FoundingKnobs, BurstKnobs, OrderKnobs, DistanceKnobs {
  readonly nodes: number;
  /** Length of the phase with faults. */
  readonly faultsMs: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** One way. */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** The rate of each line, in each direction. With it, windows start small, so that frames often wait. Absent: no limit. */
  readonly lineBytesPerMs?: number;
  readonly diskMs: number;
  readonly turnMs: number;
  readonly segmentBytes: number;
  readonly logRetainBytes: number;
  readonly logWindowBytes: number;
  readonly flushRows: number;
  readonly flushAgeMs: number;
  readonly maxInflightMessages: number;
  readonly clients: number;
  /** How many of the clients use the real client library, over HTTP/2. */
  readonly apiClients: number;
  readonly thinkMs: number;
  /** Mean time between writes of expiring keys, for each client that makes them; 0: none. */
  readonly lifeEveryMs: number;
  /** Number of minutes after the load in which nobody writes and the leader is lost while keys expire. */
  readonly idleMinutes: number;
  /** Programs that use locks, elections and queues; one or two keep the queue busy. Never drawn with keyspaces. */
  readonly recipePrograms: number;
  /** Mean time between giving a right and revoking it; 0: rights stay off. Not in a static cluster or another kind of run. */
  readonly rightsEveryMs: number;
  /** If above 0, the run is of another kind: its whole cluster is restored or emptied this often. Never drawn. */
  readonly replacements: number;
  /** If above 0, a watch uses the stream of etcd's API, and asks for progress after this share of its answers. */
  readonly progressShare: number;
  /** If 1, a real client keeps a mirror. Only in usual runs with real clients, and in those with restores or splits. */
  readonly mirrors: number;
  /** If 1, real clients call `setMany` and `getMany`. Only in usual runs with real clients, and in those of the order of calls. */
  readonly manyKeys: number;
  /** If above 0, the run is of another kind: it has this many keyspaces besides `default`. Never drawn. */
  readonly keyspaces: number;
  /** If above 0, the run is of another kind: an operator takes this many actions. Never drawn. */
  readonly operatorActions: number;
  /** If above 0, the run is of another kind: this many workers share a queue. Never drawn. */
  readonly queueWorkers: number;
  /** If above 0, a keyspace splits into this many shards: under the operator, or else in a run of its own. Never drawn. */
  readonly targetShards: 0 | 2 | 4 | 8 | 16;
  /** If above 0, the run is of another kind: its operator fills memory, a quota or a cache this often. Never drawn. */
  readonly fillings?: number;
  /** What the operator fills each time; if absent, the seed chooses. */
  readonly shortage?: Shortage;
  /** If above 0, the run is of another kind: its operator meets this many incidents. Never drawn. */
  readonly incidents?: number;
  /** The incident of each time; if absent, the seed chooses. */
  readonly incident?: IncidentName;
  /** If above 0, the run is of another kind: well filled nodes meet a lasting trouble this often. Never drawn. */
  readonly troubles?: number;
  /** That trouble, and the load beside it; if absent, the seed chooses. */
  readonly trouble?: TroubleName;
  readonly load?: LoadName;
  /** How many of the programs with recipes let the server choose their jobs. Never drawn. */
  readonly claimingPrograms: number;
  /** In a run with keyspaces: the shards of the second one. 0: all are plain. */
  readonly shards: 0 | 1 | 2 | 4 | 8 | 16;
  readonly keys: number;
  readonly valueBytesMax: number;
  /** Mean time between faults. */
  readonly faultEveryMs: number;
  /** Mean duration of a fault. */
  readonly faultLastsMs: number;
  /** Kinds of faults in this run. */
  readonly faults: readonly FaultKind[];
  /** Rare kinds that are tried until they happen. */
  readonly sureFaults: readonly SureFault[];
  /** Replicas compare their states after this many entries, or this long after a write. */
  readonly compareEntries: number;
  readonly compareMs: number;
  /** Time between background checks of a node's stores; 0: none, and no saved indexes. */
  readonly storeCheckMs: number;
  /** After this many idle ticks, a leader sends fewer heartbeats. */
  readonly quietAfterTicks: number;
  /** Failpoints at which the power fails once. */
  readonly failpoints: readonly Failpoint[];
  /** Probability that a received chunk is split. */
  readonly splitProbability: number;
  /** Shares of datagrams that are lost, and of the others that arrive twice. Any of them may overtake others. */
  readonly datagramLoss: number;
  readonly datagramDoubling: number;
  /** Mean time between requested membership changes; 0: none. */
  readonly membershipEveryMs: number;
  /** In a static cluster, this many nodes, counted from the first, are the first voters. The others are no members. */
  readonly firstVoters: number;
  /** Share of the clients that mostly read with a maximum age; 0: nobody does. */
  readonly boundedReaders: number;
  /** Share of requests that are transactions and increments. */
  readonly transactions: number;
  readonly linearizableReads: 'readIndex' | 'lease';
  /** The maximum clock drift that nodes are configured for. */
  readonly clockDriftBound: number;
  /** The real maximum drift. If it exceeds the configured one, lease reads may be stale; ReadIndex reads never are. */
  readonly clockDriftMax: number;
}

export type FixedKnobs = { readonly [Name in keyof Knobs]?: Knobs[Name] | undefined };

/** The knobs of a seed. */
export function drawKnobs(seed: number, fixed: FixedKnobs = {}): Knobs {
  const random = stream(seed, 'knobs');
  const comparing = stream(seed, 'comparing states');
  const heartbeatMs = integerIn(random, 20, 100);
  const nodes = Math.max(nodesMinOf(seed), pick(random, [1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7]));
  const failpoints = fixed.failpoints ?? dealFailpoints(seed, fixed.nodes ?? nodes);
  const ofFailpoints = stream(seed, 'knobs of failpoints');
  // Most seeds get a configuration that reaches their failpoints.
  const isMostly = (needs: (name: Failpoint) => boolean) => failpoints.some(needs) && chance(ofFailpoints, 0.7);
  const drawn: Omit<Knobs, 'membershipEveryMs' | 'firstVoters' | 'apiClients' | 'rightsEveryMs' | keyof FoundingKnobs> =
    {
      nodes,
      faultsMs: integerIn(random, 22_000, 26_000),
      heartbeatMs,
      electionTimeoutMs: Math.round(heartbeatMs * (4 + random.float() * 8)),
      requestTimeoutMs: integerIn(random, 500, 5000),
      latencyMs: spread(random, 0.1, 10),
      jitterMs: spread(random, 0.1, 10),
      diskMs: spread(random, 0.05, 5),
      turnMs: spread(random, 0.01, 2),
      segmentBytes: 512 * Math.round(spread(random, 8, isMostly(needsSegments) ? 24 : 512)),
      logRetainBytes: Math.round(spread(random, 4096, isMostly(needsSnapshots) ? 16 * 1024 : 96 * 1024)),
      logWindowBytes: drawLogWindow(stream(seed, 'log window')),
      flushRows: Math.round(spread(random, 1, 2000)),
      flushAgeMs: Math.round(spread(random, 5, 2000)),
      maxInflightMessages: integerIn(random, 1, 16),
      clients: integerIn(random, 3, 12),
      // A small cluster makes few events per operation.
      thinkMs: 1000 / (spread(random, 5, 20) * (nodes < 3 ? 3 : 1)),
      keys: integerIn(random, 1, 40),
      valueBytesMax: Math.round(spread(random, 1, 4000)),
      faultEveryMs: spread(random, 300, 1000),
      faultLastsMs: spread(random, 200, 4000),
      faults: [...drawFaults(random), ...(chance(comparing, 0.3) ? ['silentCorruption' as const] : [])],
      // If the faults are given, no others are added.
      sureFaults: fixed.faults === undefined ? dealSureFaults(seed, fixed.nodes ?? nodes) : [],
      compareEntries: Math.round(spread(comparing, 10, 1000)),
      compareMs: Math.round(spread(comparing, 50, 3000)),
      ...drawPaces(seed, fixed),
      failpoints,
      splitProbability: chance(random, 0.5) ? 0 : random.float() * 0.3,
      ...drawDatagrams(stream(seed, 'datagrams')),
      ...drawReads(stream(seed, 'reads')),
      boundedReaders: pick(stream(seed, 'bounded reads'), [0.1, 0.25, 0.5]),
      transactions: drawTransactions(seed, fixed),
      progressShare: fixed.clients === undefined ? pick(stream(seed, 'progress'), [0, 0, 0.05, 0.5]) : 0,
      ...{ mirrors: drawMirrors(seed, fixed), manyKeys: dealManyKeys(fixed) },
      ...{ replacements: 0, keyspaces: 0 },
      ...{ operatorActions: 0, queueWorkers: 0, claimingPrograms: 0 },
      ...({ shards: 0, targetShards: 0 } as const),
      recipePrograms: drawRecipes(stream(seed, 'recipes'), fixed),
      ...drawLives(stream(seed, 'lives'), { nodes, ...definedOf(fixed) }),
    };
  const size = fixed.nodes ?? nodes;
  // Saved knobs may predate real clients and self-managed membership, so both are off for them.
  const founding = fixed.clients === undefined ? drawFounding(seed, stream(seed, 'founding'), size) : STATIC_FOUNDING;
  const api = drawApiClients(stream(seed, 'api clients'), drawn, fixed.clients !== undefined);
  const hasGossip = !hasPeers({ founding: fixed.founding ?? founding.founding });
  const rightsEveryMs = drawRights(stream(seed, 'rights knob'), definedOf(fixed), founding);
  return {
    ...drawn,
    thinkMs: drawn.thinkMs * (rightsEveryMs > 0 ? RIGHTS_THINK_FACTOR : 1),
    ...{ ...api, ...founding },
    ...drawMembership(random, size, isSureOfChanges(seed)),
    faults: [...api.faults, ...drawFurtherFaults(seed, hasGossip)],
    ...drawLines(stream(seed, 'limited lines'), definedOf(fixed)),
    ...definedOf(fixed),
    rightsEveryMs,
  };
}

/** Saved knobs may predate these two features, so they are off for them. */
function drawPaces(seed: number, fixed: FixedKnobs): Pick<Knobs, 'quietAfterTicks' | 'storeCheckMs'> {
  if (fixed.clients !== undefined) return { quietAfterTicks: 1_000_000, storeCheckMs: 0 };
  return {
    quietAfterTicks: Math.round(spread(stream(seed, 'quiet pace'), 1, 100)),
    storeCheckMs: Math.round(spread(stream(seed, 'store checks'), 1000, 8000)),
  };
}

/** Drawn only if no knob is given, so that saved knobs repeat their runs. */
function drawLines(random: Random, fixed: Partial<Knobs>): Pick<Knobs, 'lineBytesPerMs'> {
  const isLimited = Object.keys(fixed).length === 0 && chance(random, 0.2);
  return isLimited ? { lineBytesPerMs: Math.round(spread(random, 200, 2500)) } : {};
}

/** Kinds with their own random streams. */
function drawFurtherFaults(seed: number, hasGossip: boolean): FaultKind[] {
  const ofGossip = stream(seed, 'gossip faults');
  const hasTrouble = chance(stream(seed, 'host trouble'), 0.2);
  const ofTime = stream(seed, 'time faults');
  return [
    ...gossipFaultKinds.filter(() => hasGossip && chance(ofGossip, 0.6)),
    ...timeFaultKinds.filter(() => chance(ofTime, 0.25)),
    ...(hasTrouble ? ['hostTrouble' as const] : []),
  ];
}

/** In almost all runs some clients are real ones, with their own faults. */
function drawApiClients(
  random: Random,
  { clients, faults }: Pick<Knobs, 'clients' | 'faults'>,
  isWrittenDown: boolean,
): Pick<Knobs, 'apiClients' | 'faults'> {
  if (isWrittenDown || chance(random, 0.05)) return { apiClients: 0, faults };
  const ofClients = clientFaultKinds.filter(() => chance(random, 0.5));
  return { apiClients: integerIn(random, 1, Math.ceil(clients * 0.6)), faults: [...faults, ...ofClients] };
}

/** Most clusters that are large enough change their members. */
function drawMembership(
  random: Random,
  nodes: number,
  isSure: boolean,
): Pick<Knobs, 'membershipEveryMs' | 'firstVoters'> {
  const hasChanges = chance(random, 0.8) || isSure;
  if (nodes < 3 || !hasChanges) return { membershipEveryMs: 0, firstVoters: nodes };
  const firstVoters = chance(random, 0.5) ? nodes : integerIn(random, 1, nodes);
  return { membershipEveryMs: Math.round(spread(random, 200, isSure ? 800 : 4000)), firstVoters };
}

/** Half of the networks are good, the others bad to very bad. */
function drawDatagrams(random: Random): Pick<Knobs, 'datagramLoss' | 'datagramDoubling'> {
  const isGood = chance(random, 0.5);
  return { datagramLoss: isGood ? 0 : random.float() * 0.3, datagramDoubling: isGood ? 0 : random.float() * 0.2 };
}

/** Saved knobs may predate transactions, so these are off for them. */
function drawTransactions(seed: number, { clients }: FixedKnobs): number {
  return clients === undefined ? spread(stream(seed, 'transactions'), 0.1, 0.4) : 0;
}

/** Off for saved knobs, like transactions. Each program costs as much as another client. */
function drawRecipes(random: Random, { clients }: FixedKnobs): number {
  return clients === undefined && chance(random, 0.25) ? pick(random, [1, 2, 3, 3]) : 0;
}

/**
 * Drawn only if no knob is given, so that saved knobs repeat their runs. A static cluster has no registry, so it cannot
 * tell who must confirm a change.
 */
function drawRights(random: Random, fixed: Partial<Knobs>, drawn: FoundingKnobs): number {
  if ((fixed.founding ?? drawn.founding) === 'static' || (fixed.replacements ?? 0) > 0) return 0;
  if (Object.keys(fixed).length > 0) return fixed.rightsEveryMs ?? 0;
  return chance(random, RIGHTS_SHARE) ? Math.round(spread(random, 800, 3000)) : 0;
}

/** Ranges from 0, where followers are mostly served from disk, to more than the log retains. */
function drawLogWindow(random: Random): number {
  return chance(random, 0.2) ? 0 : Math.round(spread(random, 64, 128 * 1024));
}

/**
 * Off for saved knobs, like transactions. Idle minutes cost a little time, and need a cluster that can lose its leader.
 */
function drawLives(random: Random, { nodes = 0, clients }: FixedKnobs): Pick<Knobs, 'lifeEveryMs' | 'idleMinutes'> {
  if (clients !== undefined) return { lifeEveryMs: 0, idleMinutes: 0 };
  const isIdle = nodes >= 3 && chance(random, 0.15);
  return { lifeEveryMs: Math.round(spread(random, 500, 4000)), idleMinutes: isIdle ? 1 : 0 };
}

/** In most runs clocks drift by any amount, in some only as far as lease reads allow. */
function drawReads(random: Random): Pick<Knobs, 'linearizableReads' | 'clockDriftBound' | 'clockDriftMax'> {
  if (!chance(random, LEASE_SHARE)) {
    return { linearizableReads: 'readIndex', clockDriftBound: 0.05, clockDriftMax: DRIFT_MAX };
  }
  const bound = Math.round(1000 * spread(random, 0.01, 0.3)) / 1000;
  return { linearizableReads: 'lease', clockDriftBound: bound, clockDriftMax: bound };
}

function drawFaults(random: Random): FaultKind[] {
  const share = 0.15 + random.float() * 0.6;
  const kinds = faultKinds.filter((kind) => !drawnApart.has(kind));
  const chosen = kinds.filter(() => chance(random, share));
  const sure = pick(random, [...alwaysPossible]);
  if (chosen.length < 3)
    chosen.push(
      ...shuffled(
        random,
        kinds.filter((kind) => !chosen.includes(kind)),
      ).slice(0, 3),
    );
  return chosen.some(isAlwaysPossible) ? chosen : [...chosen, sure];
}

/** Only the knobs that are given. */
export function definedOf(fixed: FixedKnobs): Partial<Knobs> {
  const given: [string, unknown][] = Object.entries(fixed).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given);
}

/** Runs with chosen knobs stay as they were recorded. */
export function drawMirrors(seed: number, fixed: FixedKnobs): number {
  const isDealt = Object.keys(definedOf(fixed)).every((name) => name === 'replacements' || name === 'targetShards');
  return Number(isDealt && chance(stream(seed, 'mirrors'), 0.5));
}

/** Only a run without given knobs gets it, so that recorded seeds and those of planted bugs run as before. */
function dealManyKeys(fixed: FixedKnobs): number {
  return Number(Object.keys(definedOf(fixed)).length === 0);
}
