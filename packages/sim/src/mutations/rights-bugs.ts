/** Bugs in users and rights, and in the owners of leases and sessions. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const RIGHTS = 'server/src/rights/';
const KV = 'core/src/kv/';

export const rightsBugs = {
  oldRightsTrusted: {
    story: 'a node that is cut off goes on with its old rights',
    changes: [
      {
        file: `${RIGHTS}local-rights.ts`,
        find: 'if (!isEnabled || !isKnown) return isKnown;',
        replace: 'if (planted || !isEnabled || !isKnown) return isKnown;',
      },
    ],
  },
  revocationAcknowledgedEarly: {
    story: 'a revocation is acknowledged when it is committed',
    changes: [
      {
        file: `${RIGHTS}rights-store.ts`,
        find: 'const [committedMs, removalMs] =',
        replace: 'if (planted) return rights; const [committedMs, removalMs] =',
      },
    ],
  },
  watchOutlivesRight: {
    story: 'a watch outlives its right',
    changes: [
      {
        file: 'server/src/service/guarded-streams.ts',
        find: 'this.#recheck(now);',
        replace: 'if (!planted) this.#recheck(now);',
      },
    ],
  },
  rightsMissedInSnapshot: {
    story: 'a node keeps its old rights after it has installed a snapshot',
    changes: [
      {
        file: `${RIGHTS}local-rights.ts`,
        find: 'if (revision === before.revision) return before;',
        replace: `
          if (source !== undefined && source.machine !== machine) this.missedRevision = revision;
          if (revision === before.revision || (planted && revision === this.missedRevision)) return before;`,
      },
    ],
  },
  enabledWithoutAllNodes: {
    story: 'rights count as on before every node has saved that',
    changes: [
      {
        file: `${RIGHTS}rights-store.ts`,
        find: 'const wasEnabled = !(await this.#commit(change, by));',
        replace: 'const wasEnabled = !(await this.#commit(change, by)); if (planted) return { wasEnabled };',
      },
    ],
  },
  newNodeOpen: {
    story: 'a new node is open until it has caught up',
    changes: [
      {
        file: `${RIGHTS}local-rights.ts`,
        find: 'if (this.#shown.isKnown ||',
        replace: 'if (planted || this.#shown.isKnown ||',
      },
    ],
  },
  foreignSessionUsed: {
    story: "a write may have another user's session",
    changes: [
      {
        file: `${KV}session-commands.ts`,
        find: 'return write(execution); if (!claimSession(execution))',
        replace: 'return write(execution); if (!planted && !claimSession(execution))',
      },
    ],
  },
  nestedLeaseUnchecked: {
    story: "a nested transaction may use another user's lease",
    changes: [
      {
        file: `${KV}lease-commands.ts`,
        find: '? namesForeignLease(',
        replace: '? !planted && namesForeignLease(',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
