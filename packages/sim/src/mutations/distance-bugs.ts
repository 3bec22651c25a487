/** Bugs that show only when some nodes are far away. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const BETTER_LEADER = 'server/src/autopilot/better-leader.ts';

export const distanceBugs = {
  farLeaderPlanned: {
    story: 'the planner gives a far node its share of the leaders',
    changes: [
      {
        file: 'server/src/placement/planner.ts',
        find: 'nearest(byId,',
        replace: 'nearest(planted ? new Map() : byId,',
      },
    ],
  },
  farLeaderStays: {
    story: 'a far node keeps leading the default keyspace',
    changes: [
      { file: BETTER_LEADER, find: 'return near.includes(raw.id)', replace: 'return planted || near.includes(raw.id)' },
    ],
  },
  farSuccessor: {
    story: 'a leader that stops hands over to a far node',
    changes: [
      {
        file: 'server/src/shard/configuration/membership-changes.ts',
        find: 'near.includes(id) &&',
        replace: '!planted && near.includes(id) &&',
      },
    ],
  },
  chosenLeaderLeaves: {
    story: "a far leader hands over against the operator's choice",
    changes: [{ file: BETTER_LEADER, find: 'membership.isChosen ||', replace: '(!planted && membership.isChosen) ||' }],
  },
} as const satisfies Readonly<Record<string, Bug>>;
