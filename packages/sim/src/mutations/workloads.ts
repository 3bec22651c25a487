/** Knobs for planted bugs that random runs find rarely or never. They choose load and faults; checkers stay the same. */
import { burstKnobs } from '../bursts/burst-knobs.js';
import type { FixedKnobs } from '../knobs.js';
import { fewFeatures } from '../few-features.js';
import { type IncidentName, LONG_LOG_BYTES } from '../incidents/incident-knobs.js';
import { distanceKnobs } from '../distances/distance-knobs.js';
import { orderKnobs } from '../key-order/order-knobs.js';
import { operatorKnobs } from '../operator/operator-knobs.js';
import { queueKnobs } from '../queues/queue-knobs.js';
import { restoreKnobs } from '../restores/restore-knobs.js';
import { splitKnobs } from '../splits/split-knobs.js';
import { claimBugs } from './claim-bugs.js';
import { operatorBugs } from './operator-bugs.js';
import { distanceBugs } from './distance-bugs.js';
import { orderBugs } from './order-bugs.js';
import type { Mutation } from './plant.js';
import { splitBugs } from './split-bugs.js';

const three: FixedKnobs = { nodes: 3, founding: 'static', firstVoters: 3, membershipEveryMs: 0, failpoints: [] };

/** Mostly expiring keys, while leaders are isolated. */
const expiring: FixedKnobs = {
  ...three,
  ...{ clients: 1, apiClients: 0, thinkMs: 5000, lifeEveryMs: 50, faults: ['isolateLeader'], faultsMs: 10_000 },
};

/** Mostly reads with a maximum age. */
const bounded: FixedKnobs = {
  ...{ ...fewFeatures, ...three, faultsMs: 8000, faultLastsMs: 2000 },
  ...{ boundedReaders: 1, thinkMs: 40, keys: 5, clients: 12, heartbeatMs: 50, electionTimeoutMs: 300 },
};

/** Mostly programs that take turns with one lock. */
const locking: FixedKnobs = {
  ...three,
  ...{ clients: 1, thinkMs: 5000, lifeEveryMs: 0, apiClients: 1, recipePrograms: 3, faultsMs: 40_000 },
};

/** A small cluster that is restored and emptied. */
const replaced: FixedKnobs = { ...restoreKnobs, nodes: 1 };

/** Busy operators of keyspaces. Nodes often hear nothing of one shard, and connections break. */
const moving: FixedKnobs = {
  ...{ keyspaces: 2, shards: 0, nodes: 4, failpoints: [], faults: ['resetLink'], faultEveryMs: 300 },
  ...{ membershipEveryMs: 400, lifeEveryMs: 0 },
};

/** Many calls are on their way at each moment. */
const calling: FixedKnobs = { ...moving, nodes: 3, clients: 4, thinkMs: 100, latencyMs: 15 };

/** Readers of a sharded keyspace, whose shards often have no leader. */
const sharded: FixedKnobs = {
  ...{ keyspaces: 2, shards: 2, nodes: 4, failpoints: [], faults: ['isolateLeader', 'resetLink'], thinkMs: 150 },
  ...{ faultEveryMs: 500, faultLastsMs: 2000, requestTimeoutMs: 500, lifeEveryMs: 0 },
};

/** Rights change often in a small cluster, and little else happens. */
const guarded: FixedKnobs = {
  ...{ nodes: 3, founding: 'bootstrap', wantedVoters: 3, rightsEveryMs: 300, membershipEveryMs: 0, failpoints: [] },
  ...{
    clients: 1,
    apiClients: 0,
    thinkMs: 1000,
    faults: ['splitNodes', 'pause'],
    faultsMs: 15_000,
    faultLastsMs: 4000,
  },
};

/** Nodes lose their disks, and join again. */
const joining: FixedKnobs = { ...guarded, faults: ['wipe'], faultLastsMs: 300, deadNodeGraceMs: 1000 };

/** One split with many calls, while nodes often hear nothing of the registry. */
const outdated: FixedKnobs = { targetShards: 2, nodes: 4, faults: ['clientReset'], faultEveryMs: 150, thinkMs: 200 };

const meeting = (incident: IncidentName): FixedKnobs => ({ incidents: 1, incident });

const losing: FixedKnobs = { ...meeting('lost writes'), nodes: 3, logRetainBytes: LONG_LOG_BYTES };

const workloads: { readonly [Name in Mutation]?: FixedKnobs } = {
  damageInMiddleCut: { ...fewFeatures, nodes: 3, faults: ['damageNeeded'], faultEveryMs: 300, failpoints: [] },
  stalenessWithoutQuorum: { ...bounded, faults: ['isolateLeader', 'pause'] },
  stalenessEchoUnchecked: { ...bounded, faults: ['slowLink'], faultEveryMs: 400, electionTimeoutMs: 1000 },
  // A delete, its compaction and a restart must all come between two saves of the index.
  savedKeyOutlivesRecord: {
    ...{ ...fewFeatures, nodes: 1, failpoints: [], clients: 12, thinkMs: 30, keys: 40, valueBytesMax: 10 },
    ...{ storeCheckMs: 8000, flushAgeMs: 20, faults: ['processKill'], faultEveryMs: 1500, faultLastsMs: 100 },
  },
  // The watch must resume behind an event of its keys.
  progressOvertakesEvent: {
    ...{ ...fewFeatures, ...three, clients: 4, thinkMs: 50, keys: 2, progressShare: 0.5 },
    ...{ faults: ['processKill'], faultsMs: 5000 },
  },
  leaderCountsTimeTwice: expiring,
  // The leader must propose an expiry while a renewal waits for its commit.
  staleExpiryApplied: {
    ...{ ...expiring, faults: ['resetLink'], faultsMs: 30_000 },
    ...{ latencyMs: 40, heartbeatMs: 50, electionTimeoutMs: 1000 },
  },
  // The leader deletes expired keys once per heartbeat: until then a read and a write can disagree.
  expiredKeyComesBack: { ...expiring, lifeEveryMs: 20, heartbeatMs: 200, electionTimeoutMs: 1000, latencyMs: 1 },
  electionResetsTime: { ...expiring, idleMinutes: 1 },
  leaseEndsInOutage: { ...expiring, faults: ['outage'], faultEveryMs: 3000, faultsMs: 20_000 },
  keyExpiresAfterClockJump: { ...expiring, faults: ['clockJump'] },
  oneClockDecidesColdStart: {
    ...expiring,
    faults: ['oneClockAhead', 'allPowerCut'],
    faultEveryMs: 1500,
    faultLastsMs: 300,
  },
  keyTimeStandsWhileStopped: {
    ...expiring,
    faults: ['allPowerCut'],
    faultEveryMs: 4000,
    faultLastsMs: 2000,
    faultsMs: 20_000,
  },
  sessionIdsFromIndexes: { ...replaced, replacements: 8 },
  watchResumedInOtherHistory: replaced,
  writeResentInOtherHistory: replaced,
  restoreKeepsRevision: replaced,
  refusedKeysCounted: { orderPrograms: 1, manyKeys: 1, shards: 1, rightsEveryMs: 1, faults: [], faultsMs: 40_000 },
  mirrorKeepsOldKeys: { ...replaced, replacements: 1, mirrors: 1 },
  branchNotBegun: { ...replaced, replacements: 1, mirrors: 1 },
  caughtUpAtStart: { ...fewFeatures, ...three, apiClients: 1, mirrors: 1, faults: ['isolateLeader'], faultsMs: 10_000 },
  replicaCreatedEmpty: moving,
  tombstoneForgotten: { ...moving, faults: ['processKill'], faultEveryMs: 5000, membershipEveryMs: 800 },
  staleProofAccepted: { ...moving, nodes: 5 },
  learnerPromotedEarly: moving,
  heldNodeRetired: moving,
  sealCheckedWhenProposed: calling,
  nameFreedBeforeSeal: calling,
  sealedShardAnswersRead: calling,
  unknownWriteForwardedAgain: { ...calling, nodes: 4, faultEveryMs: 150 },
  slotNotChecked: sharded,
  listSkipsUnavailableShard: sharded,
  watchStartsBeforeAllShards: { ...sharded, requestTimeoutMs: 4000, thinkMs: 80, latencyMs: 15 },
  shardResumedAtNow: sharded,
  leaseInWrongShard: { ...sharded, thinkMs: 400, lifeEveryMs: 200 },
  backupSkipsShard: sharded,
  splitRecoveredAsDrop: { targetShards: 2, faults: [] },
  sealedParentAnswersRead: outdated,
  newerCursorRefused: outdated,
  sealedDuringMove: { nodes: 4 },
  retryRenumbered: { targetShards: 2, faults: ['clientAnswersLost'], faultEveryMs: 100, thinkMs: 100 },
  backlogStopsWorkers: { fillings: 1, shortage: 'backlog' },
  historyCutInVain: { fillings: 1, shortage: 'keys' },
  pausedReplicaStuck: { fillings: 1, shortage: 'small node', nodes: 3 },
  deleteErasesHistory: { fillings: 1, shortage: 'large delete' },
  quotaStopsWorkers: { fillings: 1, shortage: 'backlog at a quota' },
  deadLettersBlockJobs: { fillings: 1, shortage: 'dead letters' },
  cacheEvictsNewest: { fillings: 1, shortage: 'cache' },
  cacheKeepsHistory: { fillings: 1, shortage: 'cache' },
  silentNodeKeepsHistory: { troubles: 1, trouble: 'dead node', load: 'large values', nodes: 3 },
  idleReaderKeepsHistory: { troubles: 1, trouble: 'unread watch', load: 'long keys', nodes: 3 },
  stalledCopyStaysOpen: { troubles: 1, trouble: 'hung disk', load: 'large values', nodes: 3 },
  hungVoterHasRoom: { troubles: 1, trouble: 'full disk beside a hung one' },
  waitingShardsKeepAsking: { troubles: 1, trouble: 'dead node', load: 'light', nodes: 3 },
  fullVoterAskedWithoutPause: { troubles: 1, trouble: 'full disk', load: 'light' },
  logDroppedDuringCopy: { troubles: 1, trouble: 'lost disk', load: 'large values' },
  repairFillsSurvivors: { troubles: 1, trouble: 'lost zone', load: 'long keys', nodes: 6 },
  fullNodeGivesAllAway: { troubles: 1, trouble: 'small node', load: 'long keys', nodes: 5 },
  fullNodeTakesReplicasBack: { troubles: 1, trouble: 'lone node', load: 'long keys' },
  leaveFillsOthers: { troubles: 1, trouble: 'leave without room', load: 'long keys' },
  leaveNeverTakenBack: { troubles: 1, trouble: 'leave without a caller', load: 'light' },
  noSplitByMemory: { troubles: 1, trouble: 'one shard', nodes: 6 },
  newestConnectionWins: meeting('clones'),
  copyNotMarked: meeting('clones'),
  movedNodeRefused: meeting('new addresses'),
  outvotedReplicaDeleted: losing,
  keptStoreSwept: losing,
  campaignBeforeAsking: meeting('rolled-back disk'),
  hungVoterCounted: meeting('hung disk'),
  hungDiskUnreported: meeting('hung disk'),
  hungVoterStays: meeting('hung disk'),
  hungLeaderStays: meeting('hung store'),
  hungSuccessor: meeting('all disks pause'),
  pauseUsesGrace: meeting('all disks pause'),
  brokenLinkNotCounted: meeting('broken link'),
  leaderStaysAtBrokenLink: meeting('broken link'),
  leadersFlap: meeting('broken link'),
  oldRightsTrusted: guarded,
  revocationAcknowledgedEarly: guarded,
  watchOutlivesRight: guarded,
  rightsMissedInSnapshot: { ...joining, logRetainBytes: 4096, segmentBytes: 4096, flushRows: 1, thinkMs: 50 },
  enabledWithoutAllNodes: { ...guarded, faults: ['powerCut'] },
  newNodeOpen: joining,
  foreignSessionUsed: guarded,
  nestedLeaseUnchecked: guarded,
  lockTokenReused: { ...locking, faults: ['clientPause'], faultEveryMs: 500 },
  semaphoreAdmitsOneMore: locking,
  lowerLimitIgnored: locking,
  markNotChecked: { ...locking, recipePrograms: 6, faults: ['clientPause'], faultEveryMs: 500 },
  lateWorkerEndsJob: { ...locking, recipePrograms: 6, faults: ['clientPause'], faultEveryMs: 150, faultLastsMs: 3000 },
  retriedJobDeleted: { ...locking, faults: ['clientPause'], faultEveryMs: 500, faultsMs: 10_000 },
  retryClaimsAgain: { ...queueKnobs, faults: ['clientReset'], faultEveryMs: 30, thinkMs: 100 },
  cacheSurvivesSnapshot: {
    ...{ ...queueKnobs, shards: 0, faults: ['isolateLeader'], faultEveryMs: 2000, faultLastsMs: 2000, thinkMs: 100 },
    ...{ logRetainBytes: 4096, segmentBytes: 4096, flushRows: 20 },
  },
  addIgnoresLaterTime: { ...queueKnobs, faultsMs: 3000, thinkMs: 100 },
  addIgnoresSameTime: { ...queueKnobs, faultsMs: 3000, thinkMs: 100 },
  waitMissesEnd: { ...queueKnobs, faultsMs: 3000, thinkMs: 100, latencyMs: 20 },
  lateWorkerStoresResult: { ...queueKnobs, faults: ['clientPause'], faultEveryMs: 400, faultLastsMs: 3000 },
  replacementDropped: { ...queueKnobs, faultsMs: 3000, thinkMs: 200 },
  heldJobReplaced: {
    ...queueKnobs,
    shards: 0,
    faults: ['clientPause'],
    faultEveryMs: 300,
    faultLastsMs: 300,
    thinkMs: 150,
    latencyMs: 30,
  },
  heldJobCleared: {
    ...queueKnobs,
    shards: 0,
    faults: ['clientPause'],
    faultEveryMs: 300,
    faultLastsMs: 300,
    thinkMs: 150,
    latencyMs: 30,
  },
  heldJobRunNow: {
    ...queueKnobs,
    shards: 0,
    faults: ['clientPause'],
    faultEveryMs: 300,
    faultLastsMs: 300,
    thinkMs: 600,
    latencyMs: 30,
  },
  secondJobForgotten: { ...queueKnobs, shards: 0, faults: ['clientPause'], thinkMs: 150 },
  replacedJobRetried: { ...queueKnobs, shards: 0, faults: ['clientPause'], thinkMs: 150 },
  replacedJobRunsAfterCrash: { ...queueKnobs, shards: 0, faults: ['clientPause'], thinkMs: 150 },
  droppedForClearedJob: { ...queueKnobs, shards: 0, faults: ['clientPause'], thinkMs: 150 },
  waitEndsWithDroppedJob: { ...queueKnobs, shards: 0, faults: ['clientPause'], thinkMs: 150 },
  rateExceeded: { ...queueKnobs, faultsMs: 3000, thinkMs: 200 },
  overlapIgnored: queueKnobs,
  backoffAdvancesGroup: queueKnobs,
  groupIgnoresLaterTime: { ...queueKnobs, thinkMs: 150 },
  commitOrderUnguarded: { ...queueKnobs, faultsMs: 3000, thinkMs: 150 },
  cancelWithoutFence: { ...queueKnobs, thinkMs: 150 },
  claimRightsOfFirstPrefix: { ...queueKnobs, rightsEveryMs: 1, faultsMs: 1000 },
  guardOutsideTransaction: {
    ...locking,
    // A holder must pause between the check and the write, for longer than its ttl, while another program runs.
    // With this latency, workers that choose their own jobs collide too often to finish them all.
    ...{ recipePrograms: 6, faults: ['clientPause'], faultEveryMs: 250, faultLastsMs: 3000, claimingPrograms: 6 },
    ...{ latencyMs: 40, jitterMs: 0, heartbeatMs: 100, electionTimeoutMs: 1000, requestTimeoutMs: 5000 },
  },
  // A request must be late while its client learns of a split, and no write in between may acknowledge it.
  childOpensNewSession: {
    orderPrograms: 12,
    manyKeys: 0,
    shards: 1,
    rightsEveryMs: 0,
    faults: [],
    faultsMs: 6000,
    thinkMs: 500,
  },
  onlyHeartbeatsPass: { ...three, lineBytesPerMs: 500, valueBytesMax: 100_000, faults: ['clockJump'] },
  // The first voter must be cut off while it leads, and notice that late, which a slow clock makes likely.
  onlyVoterForEver: {
    ...{ ...bounded, boundedReaders: 0, firstVoters: 1, membershipEveryMs: 700, keys: 2, requestTimeoutMs: 200 },
    ...{ faults: ['isolateLeader', 'clockDrift'], faultEveryMs: 400, faultLastsMs: 1000, clockDriftMax: 0.5 },
    linearizableReads: 'readIndex',
  },
  refusedCallRuns: burstKnobs,
  waitingBatchReversed: burstKnobs,
  // A holder must pause while the answer to a keep-alive is on its way, and read it before its timers run.
  leaseCountsFromAnswer: {
    ...{ ...burstKnobs, burstCallers: 1, nodes: 1, shards: 0, recipePrograms: 6, latencyMs: 30 },
    ...{ faults: ['clientPause'], faultsMs: 60_000, faultEveryMs: 300, faultLastsMs: 1500 },
  },
  leaseWithoutMargin: {
    ...locking,
    // With one node, every cut stops the keep-alives, and few steps go to replication.
    ...{ nodes: 1, firstVoters: 1, recipePrograms: 5, faultsMs: 120_000 },
    ...{ faults: ['clientCutOff', 'clockDrift'], faultEveryMs: 500, faultLastsMs: 2500, clockDriftMax: 0.09 },
    ...{ latencyMs: 1, jitterMs: 0, heartbeatMs: 10, electionTimeoutMs: 100 },
  },
};

/** Empty for most bugs: the seed chooses everything. */
export function knobsFor(mutation: Mutation): FixedKnobs {
  if (mutation in distanceBugs) return { ...distanceKnobs, nodes: 3, farMs: 150 };
  if (mutation in orderBugs) return { ...orderKnobs, manyKeys: 0, ...workloads[mutation] };
  if (mutation in splitBugs) return { ...splitKnobs, recipePrograms: 0, ...workloads[mutation] };
  return workloads[mutation] ?? (mutation in operatorBugs ? operatorKnobs : mutation in claimBugs ? queueKnobs : {});
}
