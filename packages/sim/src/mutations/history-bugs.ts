/** Bugs that show only when a cluster is restored or emptied under running programs. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

export const historyBugs = {
  sessionIdsFromIndexes: {
    story: 'session ids from indexes',
    changes: [
      {
        file: 'server/src/service/operations/session-operations.ts',
        find: 'encodeCloseSession, encodeJoinSession,',
        replace: 'encodeCloseSession, encodeJoinSession, encodeOpenSession,',
      },
      {
        file: 'server/src/service/operations/session-operations.ts',
        find: 'id === undefined ? encodeStartSession(',
        replace: 'id === undefined ? planted ? encodeOpenSession(SESSIONS_MAX) : encodeStartSession(',
      },
    ],
  },
  watchResumedInOtherHistory: {
    story: 'client: a watch resumes in another history',
    changes: [
      {
        file: 'client/src/keyspace-parts.ts',
        find: 'this.watches.leaveHistory();',
        replace: 'if (!planted) this.watches.leaveHistory();',
      },
    ],
  },
  writeResentInOtherHistory: {
    story: 'client: an open write is sent into another history',
    changes: [
      {
        file: 'client/src/keyspace-parts.ts',
        find: 'this.dispatcher.leaveHistory();',
        replace: 'if (!planted) this.dispatcher.leaveHistory();',
      },
    ],
  },
  restoreKeepsRevision: {
    story: 'a restore continues with the revision of the backup',
    changes: [
      {
        file: 'server/src/recovery/restore.ts',
        find: 'given ?? defaultBump(revision, details, env.clock.wallMs());',
        replace: 'planted ? 0 : (given ?? defaultBump(revision, details, env.clock.wallMs()));',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
