/** Wrong signals, and help that the cluster fails to give. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

export const operatorBugs = {
  readyBeforeRepair: {
    story: 'a new node is ready before the shards are repaired',
    changes: [
      {
        file: 'server/src/node/info.ts',
        find: '?? this.#deps.repairWait.refusal();',
        replace: '?? (planted ? undefined : this.#deps.repairWait.refusal());',
      },
    ],
  },
  graceDespiteSuccessor: {
    story: 'the grace time runs although a new node has the address',
    changes: [
      {
        file: 'server/src/autopilot/shard-autopilot.ts',
        find: 'const isReplaced = successorsOf(',
        replace: 'const isReplaced = !planted && successorsOf(',
      },
    ],
  },
  deadVoterCounted: {
    story: 'health and can-stop count voters that do not work',
    changes: [
      {
        file: 'server/src/cluster/health/survival.ts',
        find: 'faults.has(id) || without.includes(id)',
        replace: '(!planted && faults.has(id)) || without.includes(id)',
      },
    ],
  },
  systemShardNotCounted: {
    story: 'health counts only the replicas of placed shards',
    changes: [
      {
        file: 'server/src/cluster/health/diagnose.ts',
        find: 'const { stopped, toleratedFailures } = survivalOf(votes);',
        replace:
          'const { stopped, toleratedFailures } = survivalOf(votes.filter(({ shard }) => !planted || isPlaced(shard)));',
      },
    ],
  },
  votersDoNotRise: {
    story: 'five replicas depend on three voters',
    changes: [
      {
        file: 'server/src/placement/voter-count.ts',
        find: 'return wantedVoters === undefined ?',
        replace: 'return planted || wantedVoters === undefined ?',
      },
    ],
  },
  fullLeaderStays: {
    story: 'a leader with a full disk keeps leading',
    changes: [
      {
        file: 'server/src/node/space/space-guard.ts',
        find: 'this.#isShort = isShort &&',
        replace: 'this.#isShort = !planted && isShort &&',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
