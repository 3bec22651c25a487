/** Healthy nodes that fill up, or never come to rest, because of one node, reader or move. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const COMPACTION_CALLS = 'server/src/compaction/compaction-calls.ts';
const ROOM = 'server/src/placement/room.ts';
const VOTER_SPACE = 'server/src/cluster/health/voter-space.ts';

export const troubleBugs = {
  silentNodeKeepsHistory: {
    story: 'compaction waits for a silent node although writes need the room',
    changes: [
      { file: COMPACTION_CALLS, find: 'const isIdle = Math.max(', replace: 'const isIdle = !planted && Math.max(' },
    ],
  },
  idleReaderKeepsHistory: {
    story: 'compaction waits for an unread watch although writes need the room',
    changes: [
      {
        file: COMPACTION_CALLS,
        find: 'holds.filter(({ isIdle }) => !isIdle)',
        replace: "holds.filter(({ isIdle, kind }) => !isIdle || (planted && kind !== 'node'))",
      },
    ],
  },
  stalledCopyStaysOpen: {
    story: 'a copy for a hung disk keeps its reader open',
    changes: [
      {
        file: 'server/src/shard/snapshots/snapshot-sender.ts',
        find: 'return this.#deps.hasHungDisk',
        replace: 'return !planted && this.#deps.hasHungDisk',
      },
      { file: 'server/src/node/space/reader-guard.ts', find: 'if (mustEnd)', replace: 'if (mustEnd && !planted)' },
    ],
  },
  hungVoterHasRoom: {
    story: 'a voter whose disk hangs counts as one with room',
    changes: [
      {
        file: VOTER_SPACE,
        find: 'return stats === undefined ||',
        replace: 'return planted ? stats && true : stats === undefined ||',
      },
    ],
  },
  waitingShardsKeepAsking: {
    story: 'each shard whose compaction waits asks every second, in a call of its own',
    changes: [
      {
        file: 'server/src/compaction/history-keeper.ts',
        find: 'if (this.#round % this.#roundsPerQuestion',
        replace: 'if (!planted && this.#round % this.#roundsPerQuestion',
      },
      {
        file: 'server/src/compaction/shared-calls.ts',
        find: 'queue.splice(0, QUESTIONS_MAX)',
        replace: 'queue.splice(0, planted ? 1 : QUESTIONS_MAX)',
      },
    ],
  },
  fullVoterAskedWithoutPause: {
    story: 'beside a full disk, leaders ask their voters four times a second',
    changes: [{ file: VOTER_SPACE, find: 'this.#pauseMs = allTell', replace: 'this.#pauseMs = !planted && allTell' }],
  },
  logDroppedDuringCopy: {
    story: 'the log is not kept for a new replica during its copy',
    changes: [
      {
        file: 'server/src/shard/log/log-truncator.ts',
        find: "if (copy === 'running' ||",
        replace: "if ((copy === 'running' && !planted) ||",
      },
    ],
  },
  repairFillsSurvivors: {
    story: 'a missing replica may fill its receiver',
    changes: [{ file: ROOM, find: ': copyLevels.repair;', replace: ': planted ? copyLevels.any : copyLevels.repair;' }],
  },
  fullNodeGivesAllAway: {
    story: 'a full node gives away every replica that another node can take',
    changes: [
      { file: ROOM, find: 'afterMoves.shareOn(giver) >', replace: '(planted ? 1 : afterMoves.shareOn(giver)) >' },
    ],
  },
  fullNodeTakesReplicasBack: {
    story: 'a full node gives all its replicas away, and takes them back until it is full again',
    changes: [
      { file: ROOM, find: '&& !isNeeded()', replace: '&& !planted && !isNeeded()' },
      { file: ROOM, find: 'levelOn ??=', replace: 'if (planted) continue; levelOn ??=' },
    ],
  },
  leaveFillsOthers: {
    story: 'a leave is not refused although it makes another node full',
    changes: [
      {
        file: 'server/src/cluster/room-without.ts',
        find: 'if (share > shareMaxAfter(before, rows, nodeIds))',
        replace: 'if (share > shareMaxAfter(before, rows, nodeIds) && !planted)',
      },
    ],
  },
  leaveNeverTakenBack: {
    story: 'a node stays leaving although no other can take its replicas',
    changes: [
      {
        file: 'server/src/autopilot/autopilot.ts',
        find: 'await this.#takeBackStuckLeave();',
        replace: 'if (!planted) await this.#takeBackStuckLeave();',
      },
    ],
  },
  noSplitByMemory: {
    story: 'only its bytes make a shard split',
    changes: [
      {
        file: 'server/src/placement/splits.ts',
        find: 'Math.max(ofBytes, ofMemory)',
        replace: 'Math.max(ofBytes, planted ? 0 : ofMemory)',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
