/** Bugs that show only when shards split. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const COPY = 'server/src/shard/state/split-copy.ts';
const CHILD = 'core/src/kv/child-rebuild.ts';
const REPLICAS = 'server/src/node/replicas/replica-set.ts';
const PLAN = 'server/src/placement/splits.ts';
const ROUTER = 'server/src/forwarding/router.ts';
const REQUESTS = 'server/src/shard/shard-requests.ts';

export const splitBugs = {
  lastRecordsNotCopied: {
    story: 'the last records before the seal are not copied',
    changes: [
      {
        file: COPY,
        find: 'await this.#round(); const sealed =',
        replace: 'if (!planted) await this.#round(); const sealed =',
      },
      // Otherwise the node finds it by itself.
      { file: COPY, find: 'lower.rebuild.verifyWith(', replace: 'if (!planted) lower.rebuild.verifyWith(' },
    ],
  },
  childFoundedEmpty: {
    story: 'a founder without a copy begins an empty child',
    changes: [
      {
        file: REPLICAS,
        find: "if (row.origin === 'empty' &&",
        replace: "if ((row.origin === 'empty' || (planted && row.parent !== undefined)) &&",
      },
    ],
  },
  splitRecoveredAsDrop: {
    story: 'the offline recovery takes a split for a drop',
    changes: [
      {
        file: 'server/src/recovery/survey.ts',
        find: 'replayed.machine.children === undefined',
        replace: '(planted || replayed.machine.children === undefined)',
      },
    ],
  },
  sealedParentAnswersRead: {
    story: 'a sealed parent answers a read',
    changes: [
      { file: REQUESTS, find: 'if (!isOfPast)', replace: 'if (!planted && !isOfPast)' },
      {
        file: REQUESTS,
        find: 'mayUseLease && replica.machine?.children',
        replace: '!planted && mayUseLease && replica.machine?.children',
      },
    ],
  },
  sealedDuringMove: {
    story: 'a shard is sealed while its members change',
    changes: [
      { file: PLAN, find: 'if (!haveSameNodes(row.planned,', replace: 'if (!planted && !haveSameNodes(row.planned,' },
      { file: PLAN, find: 'if (corrupt.length > 0 ||', replace: 'if (!planted) if (corrupt.length > 0 ||' },
      { file: PLAN, find: 'const repairs = rows', replace: 'const repairs = planted ? [] : rows' },
      {
        file: 'server/src/autopilot/placed-autopilot.ts',
        find: '!isDropped && isSettled(',
        replace: "(planted && this.#planSplit(row, keyspace)?.kind === 'split') || !isDropped && isSettled(",
      },
    ],
  },
  childContinuesIndex: {
    story: "a child continues its parent's log index",
    changes: [
      {
        file: CHILD,
        find: 'state.gaps = parent.gaps;',
        replace: 'state.gaps = parent.gaps; if (planted) state.appliedIndex = parent.appliedIndex;',
      },
    ],
  },
  timeRunsAfterSeal: {
    story: 'shard time runs on after the seal',
    changes: [
      {
        file: 'core/src/kv/applier.ts',
        find: 'this.#state.children === undefined',
        replace: 'planted || this.#state.children === undefined',
      },
    ],
  },
  copyReplacesSnapshot: {
    story: "a founder gives up a child's snapshot for its own copy",
    changes: [
      {
        file: REPLICAS,
        find: "env.log.info('copied a keyspace",
        replace: "if (planted) restored.store.isFromSnapshot = true; env.log.info('copied a keyspace",
      },
      {
        file: REPLICAS,
        find: 'const { recovery } = row;',
        replace: `if (held?.store?.isFromSnapshot && this.#deps.loop.shard(row.parent)?.machine?.isSealed)
          return () => this.#halt(held.replica).then(() => held.store.close()).then(() => this.#held.delete(shard));
          const { recovery } = row;`,
      },
    ],
  },
  sessionsInOneChild: {
    story: 'sessions are copied to one child',
    changes: [{ file: COPY, find: 'slot === undefined ||', replace: '(!planted && slot === undefined) ||' }],
  },
  sessionOpenedInOneShard: {
    story: 'a session is opened in one shard of its original range',
    changes: [
      { file: ROUTER, find: 'operation.spread !== undefined', replace: '!planted && operation.spread !== undefined' },
    ],
  },
  retryRenumbered: {
    story: 'client: a write that is repeated after a split gets a new number',
    changes: [
      {
        file: 'client/src/calls/shard-queues.ts',
        find: 'const inFlightBefore =',
        replace:
          'if (planted) queue.hasSplit = !this.#deps.servers.shards.all.includes(calls.shard); const inFlightBefore =',
      },
      {
        file: 'client/src/calls/call-queue.ts',
        find: 'if (operation.session !== undefined)',
        replace: 'if (operation.session !== undefined && !this.hasSplit)',
      },
    ],
  },
  retriedByFirstSlot: {
    story: 'a part of a merged request is repeated by its first slot',
    changes: [
      {
        file: ROUTER,
        find: 'routed.slots !== undefined && widthOf(',
        replace: '!planted && routed.slots !== undefined && widthOf(',
      },
    ],
  },
  listRestartsAfterSplit: {
    story: 'a list reads the halves of a shard from their first key',
    changes: [
      {
        file: 'server/src/service/merged/merged-list.ts',
        find: '{ from: key, end }',
        replace: '{ from: planted ? from : key, end }',
      },
    ],
  },
  childWatchedFromNow: {
    story: 'the watch of a child starts at "now"',
    changes: [
      {
        file: 'server/src/service/merged/merged-watch.ts',
        find: 'open(half, part.position)',
        replace: 'open(half, planted ? undefined : part.position)',
      },
    ],
  },
  newerCursorRefused: {
    story: 'a node refuses a cursor that is newer than its registry',
    changes: [
      {
        file: 'server/src/service/merged/cursor.ts',
        find: 'return known.flatMap(divide);',
        replace: 'return planted ? known : known.flatMap(divide);',
      },
    ],
  },
  leaseInWrongChild: {
    story: 'all leases go to the lower child',
    changes: [
      {
        file: COPY,
        find: 'slot >= this.#middle',
        replace: 'slot >= this.#middle && !(planted && main === SIDE_ROW_MAIN)',
      },
    ],
  },
  revisionRestarts: {
    story: "a child's revision goes back to that of its last record",
    changes: [
      {
        file: COPY,
        find: 'owner.puts.push(put);',
        replace: 'owner.puts.push(put); if (planted) owner.rebuild.ownRevision = main;',
      },
      {
        file: CHILD,
        find: '= parent.currentRevision;',
        replace: '= planted ? (this.ownRevision ?? 1) : parent.currentRevision;',
      },
    ],
  },
  splitReportedAsDrop: {
    story: 'a split is reported as a drop',
    changes: [
      {
        file: ROUTER,
        find: "if (failure.kind === 'split') {",
        replace: "if (failure.kind === 'split') { if (planted) throw failureError(definite('sealed'), routed.isWrite);",
      },
    ],
  },
  parentEndedEarly: {
    story: 'a parent ends before its founders have their children',
    changes: [{ file: PLAN, find: 'child.holders.some(', replace: '!planted && child.holders.some(' }],
  },
  stagingStoreLeft: {
    story: 'a cancelled copy stays on the disk',
    changes: [
      {
        file: 'server/src/node/replicas/splitter.ts',
        find: 'await this.#replicas.storage.removeStore(id);',
        replace: 'planted || (await this.#replicas.storage.removeStore(id));',
      },
    ],
  },
  exchangesNeverStop: {
    story: 'an exchange may widen the gap between two nodes',
    changes: [
      {
        file: 'server/src/placement/exchange.ts',
        find: 'const gain = Math.min(',
        replace: 'const gain = planted ? largeBytes - bytes : Math.min(',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
