/** Full nodes and keyspaces without a way out, and history that is given up for nothing. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const QUOTA = 'core/src/kv/quota.ts';
const HISTORY_KEEPER = 'server/src/compaction/history-keeper.ts';

export const roomBugs = {
  backlogStopsWorkers: {
    story: 'a backlog that fills the memory stops the workers',
    changes: [
      {
        file: 'server/src/shard/node-budget.ts',
        find: 'return this.#reserveLeft() > 0;',
        replace: 'return planted ? !this.#isMemoryFull : this.#reserveLeft() > 0;',
      },
    ],
  },
  historyCutInVain: {
    story: 'a lack of memory deletes history that takes none',
    changes: [
      {
        file: 'server/src/compaction/shortage.ts',
        find: 'return helps ?',
        replace: 'return planted ? 1 : helps ?',
      },
    ],
  },
  pausedReplicaStuck: {
    story: 'a paused replica whose missed puts do not fit asks for no snapshot',
    changes: [
      {
        file: 'server/src/node/space/memory-room.ts',
        find: 'if (leader !== undefined) await peers.call(leader, snapshotCall,',
        replace: 'if (!planted && leader !== undefined) await peers.call(leader, snapshotCall,',
      },
    ],
  },
  deleteErasesHistory: {
    story: 'a large delete erases its own history',
    changes: [
      {
        file: HISTORY_KEEPER,
        find: 'const byPeak = isCache(quota) ?',
        replace: 'const byPeak = planted || isCache(quota) ?',
      },
    ],
  },
  quotaStopsWorkers: {
    story: 'a backlog that fills a quota stops the workers',
    changes: [
      {
        file: QUOTA,
        find: 'quota.maxBytes + reserveBytes(quota, reserve);',
        replace: 'quota.maxBytes + (planted ? 0 : reserveBytes(quota, reserve));',
      },
    ],
  },
  deadLettersBlockJobs: {
    story: 'dead letters at a quota block the jobs behind them',
    changes: [
      { file: QUOTA, find: 'const claim = Math.max(', replace: 'const claim = planted ? lease : Math.max(' },
      { file: 'client/src/recipes/queue/running/job.ts', find: "'NO_SPACE' ?", replace: "'NO_SPACE' && !planted ?" },
    ],
  },
  cacheEvictsNewest: {
    story: 'a cache that should evict its oldest keys goes by their ttl',
    changes: [
      {
        file: 'core/src/kv/shard-state.ts',
        find: 'deadlines.orderByRevision(',
        replace: 'deadlines.orderByRevision(!planted && ',
      },
    ],
  },
  cacheKeepsHistory: {
    story: 'a cache keeps as much history as other keyspaces',
    changes: [
      {
        file: HISTORY_KEEPER,
        find: 'Math.min(cacheBytesMax,',
        replace: 'Math.min(planted ? keepBytes : cacheBytesMax,',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
