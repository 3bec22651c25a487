/** Bugs that runs with bursts must find. Part of `bugs.ts`. */
import type { Bug } from './bug.js';

export const burstBugs = {
  refusedCallRuns: {
    story: 'a call that is refused while it waits runs anyway',
    changes: [
      {
        file: 'grpc/src/server/active-call.ts',
        find: 'gate?.onRefused();',
        replace: 'gate?.onRefused(); if (planted && this.#payload !== undefined) this.start();',
      },
    ],
  },
  waitingBatchReversed: {
    story: 'a batch that has waited starts with its last write',
    changes: [
      {
        file: 'server/src/api/grpc/kv-service-table.ts',
        find: 'return startBatch(items,',
        replace: `if (planted && call.place?.waitedMs > 0)
            return startBatch(items.toReversed(), (item) => startItem(item, call, limits), failed).reverse();
          return startBatch(items,`,
      },
    ],
  },
  leaseCountsFromAnswer: {
    story: 'client: a lease counts from the answer to its keep-alive, not from the sending',
    changes: [
      {
        file: 'client/src/kv/leases.ts',
        find: 'return sent;',
        replace: 'return planted ? now(clock) : sent;',
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
