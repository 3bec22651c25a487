/** Bugs that show only when replicas move, requests are forwarded, or keyspaces are dropped or sharded. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const REPLICAS = 'server/src/node/replicas/';
const MERGED = 'server/src/service/merged/';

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
        file: 'server/src/autopilot/plan-move.ts',
        find: 'view.members.get(id)?.isCaughtUp === true',
        replace: '(planted || view.members.get(id)?.isCaughtUp === true)',
      },
      {
        file: 'server/src/autopilot/step-proposer.ts',
        find: 'newVoters.length > 0 &&',
        replace: '!planted && newVoters.length > 0 &&',
      },
    ],
  },
  heldNodeRetired: {
    story: 'a node is retired while it holds a replica',
    changes: [
      {
        file: 'server/src/registry/placement.ts',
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
        replace: `if (planted && local.replica.machine.isSealed) throw ReplicaFailure.of('sealed', 'it is sealed', false);
          const { streaming } = operation;`,
      },
    ],
  },
  nameFreedBeforeSeal: {
    story: 'the name of a keyspace is free before its shard is sealed',
    changes: [
      { file: 'server/src/autopilot/next-change.ts', find: 'row.isSealed ||', replace: 'planted || row.isSealed ||' },
    ],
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
  slotNotChecked: {
    story: 'the slot of the second key of a request is not checked',
    changes: [
      {
        file: 'server/src/service/request-slot.ts',
        find: 'first.slot === next.slot',
        replace: 'planted || first.slot === next.slot',
      },
    ],
  },
  listSkipsUnavailableShard: {
    story: 'a merged list skips an unavailable shard',
    changes: [
      {
        file: `${MERGED}merged-list.ts`,
        find: '{ ...own, reverse, page });',
        replace: `{ ...own, reverse, page }).catch((error) => {
          if (!planted || !['UNAVAILABLE', 'TIMEOUT', 'NO_LEADER'].includes(error.code)) throw error;
          return { revision: 1, pages: (async function* () {})() };
        });`,
      },
    ],
  },
  watchStartsBeforeAllShards: {
    story: 'a merged watch delivers before all shards have started',
    changes: [
      {
        file: `${MERGED}merged-watch.ts`,
        find: 'const open = async (slots, known) => {',
        replace: `const open = async (slots, given) => {
          const known = planted && given?.revision === 0 ? undefined : given;
          if (planted && known === undefined && slots[0] > 0) {
            const late = shards.run(slots, { ...options, connection });
            const once = (use) => void late.then(use, () => undefined);
            const watch = { close: () => once((one) => one.close()), requestProgress: () => once((one) => one.requestProgress()) };
            const batches = (async function* () { yield* (await late).batches; })();
            once(() => undefined);
            return { at: 0, slots, watch, batches, position: { revision: 0, delivered: 0 }, repeated: 0 };
          }`,
      },
    ],
  },
  shardResumedAtNow: {
    story: 'a merged watch resumes a shard at "now"',
    changes: [
      {
        file: `${MERGED}merged-watch.ts`,
        find: 'known && known.revision + 1',
        replace: 'planted && slots[0] > 0 ? undefined : known && known.revision + 1',
      },
    ],
  },
  leaseInWrongShard: {
    story: 'a lease is granted in the first shard, whatever its slot',
    changes: [
      {
        file: 'server/src/service/request-slot.ts',
        find: 'if (hasCursor(request))',
        replace: "if (planted && operation.name === 'grantLease') return 0; if (hasCursor(request))",
      },
    ],
  },
  backupSkipsShard: {
    story: 'a backup leaves out an unavailable shard unasked',
    changes: [
      {
        file: 'server/src/backups/open-backup.ts',
        find: 'else if (skipUnavailable === true)',
        replace: 'else if (planted || skipUnavailable === true)',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
