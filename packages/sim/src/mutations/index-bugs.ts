/** Planted bugs of the saved key index. */
import type { Bug } from './bug.js';

const KV = 'core/src/kv/';

export const indexBugs = {
  staleIndexUsed: {
    story: 'a start uses a saved index without the deletes that came later',
    changes: [
      {
        file: `${KV}rebuild.ts`,
        find: 'if (main <= this.#savedRevision) {',
        replace:
          'if (planted && this.#savedRevision > 0 && main > this.#savedRevision && isTombstone(record)) return; if (main <= this.#savedRevision) {',
      },
    ],
  },
  savedKeyOutlivesRecord: {
    story: 'a saved index brings back a key that was deleted and compacted',
    changes: [
      {
        file: `${KV}index-builder.ts`,
        find: '(stored === undefined ||',
        replace: '(planted || stored === undefined ||',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
