/** Planted bugs of claims, waits and ticks. Runs with a queue find them. */
import type { Bug } from './bug.js';

const KV = 'core/src/kv/';
const WAITS = 'server/src/service/unclaimed-waits.ts';
const REPLICA_STATE = 'server/src/shard/state/replica-state.ts';

export const claimBugs = {
  claimIgnoresMark: {
    story: 'a claim ignores the mark of another worker',
    changes: [
      {
        file: `${KV}claims/unclaimed.ts`,
        find: 'if (isKnown && !index.state.isTombstone)',
        replace: 'if (isKnown && !index.state.isTombstone && !(planted && index.state.deadlineSlot === 0))',
      },
    ],
  },
  retryClaimsAgain: {
    story: 'a repeated claim takes more keys',
    changes: [
      {
        file: `${KV}key-commands.ts`,
        find: '? runOnce : runCopying)',
        replace: '? runOnce : planted ? runTransaction : runCopying)',
      },
    ],
  },
  cacheMissesExpiry: {
    story: 'the cache of prefixes misses an expired mark',
    changes: [
      {
        file: `${KV}key-writer.ts`,
        find: 'this.#state.prefixes.listeners.notify(bytes,',
        replace: 'if (!(planted && isExpired)) this.#state.prefixes.listeners.notify(bytes,',
      },
    ],
  },
  cacheSurvivesSnapshot: {
    story: 'the cache of prefixes survives a snapshot',
    changes: [
      {
        file: `${KV}state-machine.ts`,
        find: 'get appliedTerm() {',
        replace: 'get state() { return this.#state; } get appliedTerm() {',
      },
      {
        file: REPLICA_STATE,
        find: 'beginReplacing() {',
        replace: 'beginReplacing() { if (planted) this.prefixes ??= this.#machine?.state.prefixes;',
      },
      {
        file: REPLICA_STATE,
        find: 'replace(machine) {',
        replace: 'replace(machine) { if (planted && this.prefixes) machine.state.prefixes = this.prefixes;',
      },
    ],
  },
  wakeUpLost: {
    story: 'a freed key wakes nobody',
    changes: [
      {
        file: WAITS,
        find: 'machine.listenForUnclaimed(range, () => {',
        replace: 'machine.listenForUnclaimed(range, (_, prefix) => { if (planted && prefix === range.marks) return;',
      },
    ],
  },
  wakeUpNotPassedOn: {
    story: 'nobody else is woken if the woken worker is suspended',
    changes: [{ file: WAITS, find: 'group.isOverdue = true;', replace: 'group.isOverdue = !planted;' }],
  },
  claimRightsOfFirstPrefix: {
    story: 'the rights of a claim cover only its first prefix',
    changes: [
      {
        file: 'server/src/service/operations/claims.ts',
        find: 'return ranges;',
        replace: 'return planted ? ranges.slice(0, 1) : ranges;',
      },
    ],
  },
  tickWithoutComparison: {
    story: 'client: a tick is added without its comparison',
    changes: [
      {
        file: 'client/src/recipes/queue/repeating/ticker.ts',
        find: ".if(row.key, 'modRevision', '=', row.modRevision)",
        replace: ".if(row.key, 'modRevision', planted ? '>' : '=', planted ? 0 : row.modRevision)",
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
