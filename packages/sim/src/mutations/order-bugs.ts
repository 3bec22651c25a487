/** Bugs in the order of one client's calls on a key. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

const KEY_ORDER = 'client/src/calls/key-order.ts';

export const orderBugs = {
  afterIgnored: {
    story: 'a shard runs a write although one that it follows is missing',
    changes: [
      {
        file: 'core/src/kv/sessions.ts',
        find: 'function hasEnded({ firstUnacknowledged, outcomes }, sequence) {',
        replace: 'function hasEnded({ firstUnacknowledged, outcomes }, sequence) { if (planted) return true;',
      },
    ],
  },
  getDoesNotWait: {
    story: 'client: a get does not wait for the last write of its key',
    changes: [
      {
        file: KEY_ORDER,
        find: 'if (key.lastWrite === undefined) key.reads',
        replace: 'if (planted || key.lastWrite === undefined) key.reads',
      },
    ],
  },
  refusedKeysCounted: {
    story: 'client: setMany counts the keys of a refused transaction as written',
    changes: [
      {
        file: 'client/src/kv/write-many.ts',
        find: 'if (!(await writeTogether(command, deps)))',
        replace:
          'if (planted) { if (!(await writeTogether(command, deps))) for (const { key } of command) deps.onDone(key); } else if (!(await writeTogether(command, deps)))',
      },
    ],
  },
  writePassesGet: {
    story: 'client: a write does not wait for the gets that are on their way',
    changes: [{ file: KEY_ORDER, find: 'if (key.reads > 0)', replace: 'if (!planted && key.reads > 0)' }],
  },
  listDoesNotWait: {
    story: 'client: a list does not wait for earlier writes',
    changes: [
      {
        file: KEY_ORDER,
        find: 'return this.#lists.wait(span);',
        replace: 'return planted ? undefined : this.#lists.wait(span);',
      },
    ],
  },
  unknownWriteForgotten: {
    story: 'client: later writes do not follow one with an unknown outcome',
    changes: [
      { file: KEY_ORDER, find: 'if (isInDoubt) this.#inDoubt', replace: 'if (isInDoubt && !planted) this.#inDoubt' },
    ],
  },
  childOpensNewSession: {
    story: "client: the child of a split opens a new session, instead of going on with its parent's",
    changes: [
      {
        file: 'client/src/session/session-keeper.ts',
        find: 'this.#parent = options.parent;',
        replace: 'this.#parent = planted ? undefined : options.parent;',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
