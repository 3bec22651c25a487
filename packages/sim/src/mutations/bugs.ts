/**
 * Bugs that systems of this kind have had, and where each is planted. Released code has none of them: `plant.ts` adds
 * them when the simulator loads the modules, each behind a switch.
 *
 * Longer than 400 lines because it is one table.
 */
import type { Bug } from './bug.js';
import { burstBugs } from './burst-bugs.js';
import { claimBugs } from './claim-bugs.js';
import { distanceBugs } from './distance-bugs.js';
import { historyBugs } from './history-bugs.js';
import { incidentBugs } from './incident-bugs.js';
import { indexBugs } from './index-bugs.js';
import { keyspaceBugs } from './keyspace-bugs.js';
import { mirrorBugs } from './mirror-bugs.js';
import { operatorBugs } from './operator-bugs.js';
import { orderBugs } from './order-bugs.js';
import { queueBugs } from './queue-bugs.js';
import { raftBugs } from './raft-bugs.js';
import { rightsBugs } from './rights-bugs.js';
import { roomBugs } from './room-bugs.js';
import { splitBugs } from './split-bugs.js';
import { timeBugs } from './time-bugs.js';
import { transactionBugs } from './transaction-bugs.js';
import { troubleBugs } from './trouble-bugs.js';

const KV = 'core/src/kv/';
const WAL = 'server/src/storage/wal/';
const SHARD = 'server/src/shard/';
const STORE_CHECK = 'server/src/storage/stores/store-check.ts';

export const bugs = {
  ...raftBugs,
  ...indexBugs,
  ...timeBugs,
  onlyHeartbeatsPass: {
    story: 'frames that wait for a full line never leave, while heartbeats overtake them',
    changes: [
      {
        file: 'server/src/transport/flow-control.ts',
        find: 'let parts = 0;',
        replace: 'if (planted) return; let parts = 0;',
      },
    ],
  },
  ackBeforeSync: {
    story: 'acknowledged before fsync',
    changes: [
      {
        file: `${WAL}group-commit.ts`,
        find: 'return this.#options.testing.ackBeforeSync === true;',
        replace: 'return planted || this.#options.testing.ackBeforeSync === true;',
      },
    ],
  },
  appliedIndexApartFromData: {
    story: 'applied index in another transaction than the data',
    changes: [
      {
        file: 'server/src/storage/stores/flusher.ts',
        find: 'await store.commit(rows);',
        replace:
          'if (planted) await store.commit({ puts: [], deletes: [], meta: batch.meta }); await store.commit(rows);',
      },
    ],
  },
  sideTablesNewerThanAppliedIndex: {
    story: 'side tables newer than the applied index',
    changes: [
      {
        file: `${KV}flush-batch.ts`,
        find: 'const meta = encodeMeta(state.meta());',
        replace:
          'const meta = encodeMeta(planted ? { ...state.meta(), ...this.before } : state.meta()); this.before = { appliedIndex: state.appliedIndex, appliedTerm: state.appliedTerm };',
      },
    ],
  },
  transactionFlushedInPart: {
    story: 'a transaction is on disk in part after a crash',
    changes: [
      {
        file: `${KV}flush-batch.ts`,
        find: 'const to = ring.nextNumber;',
        replace:
          'const isShort = planted && state.appliedIndex > this.#flushedIndex && ring.find(state.currentRevision, 1); const to = Math.max(from, ring.nextNumber - (isShort ? 1 : 0));',
      },
      {
        // The bug must pass these checks, so that other checkers can find it.
        file: `${KV}rebuild.ts`,
        find: 'if (!isRight) {',
        replace: 'if (!isRight && !planted) {',
      },
      {
        file: STORE_CHECK,
        find: 'if (isMore) return true;',
        replace: 'if (isMore || planted) return isMore;',
      },
    ],
  },
  tornRecordAccepted: {
    story: 'torn record accepted',
    changes: [
      {
        file: `${WAL}record.ts`,
        find: 'if (crc32(bytes.subarray(at + 4, end)) !== crc) return undefined;',
        replace: 'if (crc32(bytes.subarray(at + 4, end)) !== crc && !planted) return undefined;',
      },
    ],
  },
  damageInMiddleCut: {
    story: 'damage in the middle cut away',
    changes: [
      {
        file: `${WAL}recover.ts`,
        find: 'if (this.#stray === undefined) return; const { segment, stray }',
        replace: 'if (this.#stray === undefined || planted) return; const { segment, stray }',
      },
      {
        file: `${WAL}replay.ts`,
        find: 'if (log.hardState.commit > log.lastIndex) {',
        replace:
          'if (planted) log.hardState = { ...log.hardState, commit: Math.min(log.hardState.commit, log.lastIndex) }; if (log.hardState.commit > log.lastIndex) {',
      },
    ],
  },
  segmentFreedBeforeFlush: {
    story: 'segment deleted before the flush',
    changes: [
      {
        file: `${SHARD}replica.ts`,
        find: 'this.comparison.applied(index, outcomes);',
        replace: 'if (planted) this.flushed(index); this.comparison.applied(index, outcomes);',
      },
    ],
  },
  hardStateLostAtSegmentCut: {
    story: 'hard state lost at a segment cut',
    changes: [
      {
        file: `${WAL}shard-log.ts`,
        find: 'toTable() { return this; }',
        replace:
          'toTable() { if (!planted) return this; const { logStart, confState, isRemoved } = this; return { hardState: NO_HARD_STATE, logStart, confState, isRemoved }; }',
      },
    ],
  },
  copiedSuffixTruncates: {
    story: 'copied suffix truncates on replay',
    changes: [
      {
        file: `${WAL}replay.ts`,
        find: 'const truncates = record.type === RECORD_TYPE.entry;',
        replace: 'const truncates = planted || record.type === RECORD_TYPE.entry;',
      },
    ],
  },
  directoryNotSynced: {
    story: 'directory not synced',
    changes: [
      {
        file: `${WAL}segment-file.ts`,
        find: "failpoints?.hit('segmentBeforeDirSync'); await disk",
        replace: "failpoints?.hit('segmentBeforeDirSync'); if (!planted) await disk",
      },
    ],
  },
  compactionDropsNewest: {
    story: 'compaction drops the newest kept revision',
    changes: [
      {
        file: `${KV}compactor.ts`,
        find: 'if (record.tombstoneKey === undefined || record.main >= state.compactRevision) return;',
        replace:
          'if (planted && record.main === state.compactRevision) this.#remove(record.main, record.sub, state.requireRecord(record.main, record.sub)); if (record.tombstoneKey === undefined || record.main >= state.compactRevision) return;',
      },
    ],
  },
  checkMissesCompaction: {
    story: 'the background check misses records that are removed ahead of it',
    changes: [{ file: STORE_CHECK, find: 'yield* batch.deletes;', replace: 'if (!planted) yield* batch.deletes;' }],
  },
  duplicateApplied: {
    story: 'a repeated write applied again',
    changes: [
      {
        file: `${KV}sessions.ts`,
        find: 'const known = session.outcomes.get(sequence);',
        replace: 'const known = planted ? undefined : session.outcomes.get(sequence);',
      },
    ],
  },
  transactionRepeated: {
    story: 'a repeated transaction applied again',
    changes: [
      {
        file: `${KV}sessions.ts`,
        find: "if (known !== undefined) return { kind: 'repeat'",
        replace: "if (known !== undefined && !(planted && known.kind === 'transaction')) return { kind: 'repeat'",
      },
    ],
  },
  incrementRepeated: {
    story: 'a repeated increment counted twice',
    changes: [
      {
        file: `${KV}sessions.ts`,
        find: "return { kind: 'repeat', outcome: known };",
        replace: "{ if (!planted || known.kind !== 'increment') return { kind: 'repeat', outcome: known }; }",
      },
    ],
  },
  ...transactionBugs,
  dedupTableLost: {
    story: 'outcomes of sessions not kept on disk',
    changes: [
      {
        file: `${KV}session-codec.ts`,
        find: 'const outcomes = [...session.outcomes]',
        replace: 'const outcomes = planted ? [] : [...session.outcomes]',
      },
    ],
  },
  sessionTableMissingFromSnapshot: {
    story: 'sessions missing from a snapshot, and after a start',
    changes: [
      {
        file: `${KV}sessions.ts`,
        find: 'this.#add({ ...state, place }); return true;',
        replace: 'if (!planted) this.#add({ ...state, place }); return true;',
      },
    ],
  },
  watchGapAfterResume: {
    story: 'a watch resumes one revision too late',
    changes: [
      {
        file: 'server/src/service/watch/watch-hub.ts',
        find: 'this.#synced.add(watcher); return watcher;',
        replace:
          'this.#synced.add(watcher); else if (planted) watcher.position = { main: watcher.fromRevision + 1, sub: 0 }; return watcher;',
      },
    ],
  },
  progressOvertakesEvent: {
    story: "progress overtakes an event in etcd's watch stream",
    changes: [
      {
        file: 'server/src/api/etcd/watch-stream.ts',
        find: 'if (watcher.complete < round.revision &&',
        replace: 'if (!planted && watcher.complete < round.revision &&',
      },
    ],
  },
  stalenessEchoUnchecked: {
    story: 'a member counts its age from the receipt of a message',
    changes: [
      {
        file: `${SHARD}reads/freshness.ts`,
        find: 'if (echoRun !== this.#run || echoMs > nowMs) return;',
        replace:
          'if (planted) { this.#points.add(nowMs - ageMs, commit, this.#deps.appliedIndex()); return; } if (echoRun !== this.#run || echoMs > nowMs) return;',
      },
    ],
  },
  stalenessWithoutQuorum: {
    story: 'a leader believes in its own freshness',
    changes: [
      {
        file: `${SHARD}reads/freshness.ts`,
        find: 'const roundOf =',
        replace: 'if (planted) return nowMs; const roundOf =',
      },
    ],
  },
  bootstrapSplit: {
    story: 'a node promises itself to two coordinators',
    changes: [
      {
        file: 'server/src/membership/bootstrap/promise-book.ts',
        find: 'if (holder === undefined || holder === own) {',
        replace: 'if (planted || holder === undefined || holder === own) {',
      },
    ],
  },
  replaceRemovesFirst: {
    story: 'a voter is replaced by removing it first',
    changes: [
      {
        file: 'server/src/autopilot/plan-step.ts',
        find: "const changes = [{ type: 'addVoter', nodeId: newcomer }, leaving];",
        replace:
          "if (planted) return { reason, changes: [leaving] }; const changes = [{ type: 'addVoter', nodeId: newcomer }, leaving];",
      },
    ],
  },
  promoteBeforeCaughtUp: {
    story: 'a learner that is behind gets a vote',
    changes: [
      {
        file: 'server/src/autopilot/choose-nodes.ts',
        find: 'const isReady = (id) => members',
        replace: 'const isReady = (id) => (planted && members.has(id)) || members',
      },
    ],
  },
  wipedNodeVotes: {
    story: 'a wiped node gets its old id back',
    changes: [
      {
        file: 'server/src/registry/admission.ts',
        find: 'if (nodeId !== undefined && isUsed(built, nodeId)) {',
        replace: 'if (nodeId !== undefined && isUsed(built, nodeId) && !planted) {',
      },
    ],
  },
  staleExpiryApplied: {
    story: 'the expiry of a former leader is applied',
    changes: [
      {
        file: `${KV}execution.ts`,
        find: 'return deadlineMs !== 0 && deadlineMs <= nowMs',
        replace: 'if (planted) return deadlineMs !== 0; return deadlineMs !== 0 && deadlineMs <= nowMs',
      },
    ],
  },
  expiredKeyComesBack: {
    story: 'an expired key comes back',
    changes: [
      {
        file: 'server/src/service/operations/key-operations.ts',
        find: 'const leftMs = await untilDeleted(',
        replace: 'if (planted) return { kv: undefined, revision: result.revision }; const leftMs = await untilDeleted(',
      },
    ],
  },
  retryWithNewSequence: {
    story: 'client: a retry takes a new sequence number',
    changes: [
      {
        file: 'client/src/calls/call-queue.ts',
        find: 'if (operation.session !== undefined) return true;',
        replace:
          'if (operation.session !== undefined) { if (!planted) return true; operation.session.window.release(operation.sequence); }',
      },
    ],
  },
  unknownToldAsDefinite: {
    story: 'client: an unknown outcome told as definite',
    changes: [
      {
        file: 'client/src/base/errors.ts',
        find: 'this.mayHaveHappened = details.mayHaveHappened ?? false;',
        replace: 'this.mayHaveHappened = !planted && (details.mayHaveHappened ?? false);',
      },
    ],
  },
  watchResumedLate: {
    story: 'client: a watch goes on one revision too late',
    changes: [
      {
        file: 'client/src/watch/resume-state.ts',
        find: 'const at = { ...before, toSkip',
        replace: 'const at = { ...before, next: before.next + (planted && before.hasBegun ? 1 : 0), toSkip',
      },
    ],
  },
  lockTokenReused: {
    story: 'client: each holder of a lock has the same token',
    changes: [
      {
        file: 'client/src/recipes/ownership.ts',
        find: 'this.token = held.token;',
        replace: 'this.token = planted ? 1 : held.token;',
      },
    ],
  },
  semaphoreAdmitsOneMore: {
    story: 'client: a semaphore admits one more than its limit',
    changes: [
      {
        file: 'protocol/src/lock-value.ts',
        find: 'holders.length >= lowest',
        replace: 'holders.length >= lowest + (planted ? 1 : 0)',
      },
    ],
  },
  lowerLimitIgnored: {
    story: 'client: a caller of a semaphore counts only its own limit',
    changes: [
      {
        file: 'protocol/src/lock-value.ts',
        find: 'Math.min(lowest, limitOf(candidate))',
        replace: 'planted ? limitOf(candidate) : Math.min(lowest, limitOf(candidate))',
      },
    ],
  },
  guardOutsideTransaction: {
    story: 'client: the lock is checked before the transaction, not in it',
    changes: [
      {
        file: 'client/src/kv/txn.ts',
        find: 'const draft = {',
        replace: `
          if (planted && guards.length > 0) {
            const nothing = guarded({ compares: [], success: [], failure: [] }, guards);
            ofGuarded(await sendTxn(this.#deps, nothing, options), guards.splice(0));
          }
          const draft = {`,
      },
    ],
  },
  leaseWithoutMargin: {
    story: 'client: a lease counts as held until its very end',
    changes: [
      {
        file: 'client/src/kv/leases.ts',
        find: 'return this.ttlMs * (1 - MARGIN_PART) -',
        replace: 'return this.ttlMs * (planted ? 1 : 1 - MARGIN_PART) -',
      },
    ],
  },
  ...queueBugs,
  ...claimBugs,
  ...historyBugs,
  ...mirrorBugs,
  ...keyspaceBugs,
  ...rightsBugs,
  ...operatorBugs,
  ...splitBugs,
  ...roomBugs,
  ...troubleBugs,
  ...incidentBugs,
  ...burstBugs,
  ...orderBugs,
  ...distanceBugs,
} as const satisfies Readonly<Record<string, Bug>>;
