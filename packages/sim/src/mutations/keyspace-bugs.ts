/** Bugs that show only when replicas move, requests are forwarded or keyspaces are dropped. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const REPLICAS = 'server/src/node/replicas/';
const PLACEMENT = 'server/src/membership/placement/';

export const keyspaceBugs = {
  replicaCreatedEmpty: {
    story: 'a node that returns to a shard begins with an empty replica',
    changes: [
      {
        file: `${REPLICAS}replica-set.ts`,
        find: '#mayFound(row) {',
        replace:
          '#mayFound(row) { if (planted) return !this.#held.has(row.id) && row.holders.includes(this.#deps.data.nodeId);',
      },
    ],
  },
  tombstoneForgotten: {
    story: 'a restart forgets the tombstone of a replica',
    changes: [
      {
        file: `${REPLICAS}replica-set.ts`,
        find: 'this.#tombstones.set(shard, endOfLog(log));',
        replace: 'planted || this.#tombstones.set(shard, endOfLog(log));',
      },
    ],
  },
  staleProofAccepted: {
    story: 'an old membership counts as proof of a removal',
    changes: [
      {
        file: `${REPLICAS}rules.ts`,
        find: '!isOlder(applied, logEnd)',
        replace: '(planted || !isOlder(applied, logEnd))',
      },
    ],
  },
  learnerPromotedEarly: {
    story: 'a moved replica gets its vote before it has the entry that added it',
    changes: [
      {
        file: 'server/src/membership/autopilot/plan-move.ts',
        find: 'function isCaughtUp(view, nodeId) {',
        replace: 'function isCaughtUp(view, nodeId) { if (planted) return true;',
      },
      {
        file: 'server/src/membership/autopilot/placed-autopilot.ts',
        find: 'newVoter !== undefined &&',
        replace: '!planted && newVoter !== undefined &&',
      },
    ],
  },
  heldNodeRetired: {
    story: 'a node is retired while it holds a replica',
    changes: [
      {
        file: `${PLACEMENT}placement.ts`,
        find: 'function shardsHeldBy({ shards }, nodeId) {',
        replace: 'function shardsHeldBy({ shards }, nodeId) { if (planted) return [];',
      },
    ],
  },
  sealCheckedWhenProposed: {
    story: 'the seal is checked only when a write is proposed',
    changes: [
      {
        file: 'core/src/kv/applier.ts',
        find: 'this.#state.isSealed &&',
        replace: '!planted && this.#state.isSealed &&',
      },
      {
        file: 'server/src/forwarding/local-replicas.ts',
        find: 'const { streaming } = operation;',
        replace: `if (planted && local.replica.machine.isSealed) throw new ReplicaFailure('sealed', 'it is sealed', false);
          const { streaming } = operation;`,
      },
    ],
  },
  nameFreedBeforeSeal: {
    story: 'the name of a keyspace is free before its shard is sealed',
    changes: [{ file: `${PLACEMENT}next-change.ts`, find: 'row.isSealed ||', replace: 'planted || row.isSealed ||' }],
  },
  sealedShardAnswersRead: {
    story: 'a sealed shard answers a read',
    changes: [
      {
        file: 'server/src/shard/shard-requests.ts',
        find: 'machine?.isSealed === true',
        replace: '!planted && machine?.isSealed === true',
      },
    ],
  },
  unknownWriteForwardedAgain: {
    story: 'a write with an unknown outcome is forwarded again',
    changes: [
      {
        file: 'server/src/forwarding/replica-failure.ts',
        find: '!failure.mayHaveHappened',
        replace: 'planted || !failure.mayHaveHappened',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
