/** Bugs that show only while a fault lasts, or with a copy of a disk. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

export const incidentBugs = {
  newestConnectionWins: {
    story: 'the newest connection of a node wins',
    changes: [
      {
        file: 'server/src/transport/admitted-runs.ts',
        find: 'if (answer === undefined || answer.found === runId)',
        replace: 'if (planted || answer === undefined || answer.found === runId)',
      },
    ],
  },
  copyNotMarked: {
    story: 'a clone forgets that it has met its original',
    changes: [
      {
        file: 'server/src/node/copy-check.ts',
        find: 'if (!(await disk.exists(markOf(dataDir))))',
        replace: 'if (planted || !(await disk.exists(markOf(dataDir))))',
      },
    ],
  },
  movedNodeRefused: {
    story: 'a node at a new address is refused although its old one is silent',
    changes: [
      {
        file: 'server/src/transport/admitted-runs.ts',
        find: '.find(({ found }) => found !== undefined);',
        replace: '.find(({ found }) => planted || found !== undefined);',
      },
    ],
  },
  outvotedReplicaDeleted: {
    story: 'a repair deletes a replica with writes that the others have lost',
    changes: [
      {
        file: 'server/src/storage/stores/store-generations.ts',
        find: 'if (await mustKeep(disk, this.#root, shard))',
        replace: 'if (!planted && await mustKeep(disk, this.#root, shard))',
      },
    ],
  },
  keptStoreSwept: {
    story: 'a store that must be kept is removed as a leftover',
    changes: [
      {
        file: 'server/src/node/replicas/replica-set.ts',
        find: 'async #removeLeftover(shard) {',
        replace:
          'async #removeLeftover(shard) { if (planted) await this.#deps.env.disk.remove("/data/shards/shard-" + shard);',
      },
    ],
  },
  campaignBeforeAsking: {
    story: 'restarted voters elect each other before they have asked the third',
    changes: [
      {
        file: 'server/src/shard/first-election.ts',
        find: 'if (isRestarted)',
        replace: 'if (!planted && isRestarted)',
      },
    ],
  },
  hungVoterCounted: {
    story: 'health and can-stop count a voter whose disk hangs',
    changes: [
      {
        file: 'server/src/cluster/health/survival.ts',
        find: 'export function survivalOf(shards, without = []) {',
        replace:
          "export function survivalOf(shards, without = []) { if (planted) shards = shards.map((one) => ({ ...one, faults: new Map([...one.faults].filter(([, fault]) => fault !== 'hung')) }));",
      },
    ],
  },
  hungDiskUnreported: {
    story: 'health does not warn of a disk that hangs',
    changes: [
      {
        file: 'server/src/node/lasting-faults.ts',
        find: 'if (this.diskState() !==',
        replace: 'if (planted || this.diskState() !==',
      },
    ],
  },
  hungVoterStays: {
    story: 'a voter whose disk hangs keeps its vote beside a spare',
    changes: [
      {
        file: 'server/src/autopilot/hung-disks.ts',
        find: 'return report.hungMs >=',
        replace: 'return !planted && report.hungMs >=',
      },
    ],
  },
  hungLeaderStays: {
    story: 'a leader whose store hangs keeps leading',
    changes: [
      {
        file: 'server/src/autopilot/unfit-leader.ts',
        find: '!disks.hangs(raw.id)',
        replace: '(planted || !disks.hangs(raw.id))',
      },
    ],
  },
  hungSuccessor: {
    story: 'a leader hands over to a voter whose disk hangs, too',
    changes: [
      {
        file: 'server/src/autopilot/unfit-leader.ts',
        find: 'disks.mayLead(id)',
        replace: '(planted || disks.mayLead(id))',
      },
    ],
  },
  pauseUsesGrace: {
    story: 'the grace time runs while all disks pause',
    changes: [
      {
        file: 'server/src/autopilot/hung-disks.ts',
        find: 'else if (ownDisk()',
        replace: 'else if (planted || ownDisk()',
      },
    ],
  },
  brokenLinkNotCounted: {
    story: 'health and can-stop count a majority whose voters do not reach each other',
    changes: [
      {
        file: 'server/src/cluster/health/survival.ts',
        find: 'if (brokenLinks.length === 0)',
        replace: 'if (planted || brokenLinks.length === 0)',
      },
    ],
  },
  leaderStaysAtBrokenLink: {
    story: 'a leader keeps leading although another voter hears more nodes',
    changes: [
      {
        file: 'server/src/autopilot/better-leader.ts',
        find: 'if (this.#isDue(replica))',
        replace: 'if (!planted && this.#isDue(replica))',
      },
    ],
  },
  leadersFlap: {
    story: 'a leader hands over to a voter that is no better off',
    changes: [
      { file: 'server/src/autopilot/better-leader.ts', find: '=> lead > 0 ||', replace: '=> planted || lead > 0 ||' },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
