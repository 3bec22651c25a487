/** Bugs in how the service runs transactions. */
import type { Bug } from './bug.js';

export const transactionBugs = {
  transactionReadCutShort: {
    story: 'a read in a transaction is cut short',
    changes: [
      {
        file: 'server/src/service/range-reader.ts',
        // Simulated ranges are far smaller than a slice.
        find: 'const rowsMax = Math.min(wanted, SLICE_ROWS_MAX);',
        replace: 'const rowsMax = Math.min(wanted, planted ? 3 : SLICE_ROWS_MAX);',
      },
      {
        file: 'server/src/service/range-reader.ts',
        find: 'for (const row of rows) this.#pack(packer, row, query);',
        replace: 'for (const row of rows) this.#pack(packer, row, query); if (planted) return 0;',
      },
    ],
  },
  comparedBeforehand: {
    story: 'a transaction compares in one command and writes in the next',
    changes: [
      {
        file: 'server/src/service/operations/transactions.ts',
        find: 'const outcome = await service.propose(encodeTransaction(txn, stampOf(options.session), service.pool), timeoutMs, owner);',
        replace: `
          const inParts = async () => {
            const part = (success) => encodeTransaction({ compares: [], success, failure: [] }, stampOf(options.session));
            const [held, failed] = [part(txn.success), part(txn.failure)];
            const compared = await service.propose(encodeTransaction({ compares: txn.compares, success: [], failure: [] }), timeoutMs);
            if (compared.kind !== 'transaction') return compared;
            const { succeeded } = compared;
            const written = await service.propose(succeeded ? held : failed, timeoutMs, owner);
            return written.kind === 'transaction' ? { ...written, succeeded } : written;
          };
          const outcome = planted
            ? await inParts()
            : await service.propose(encodeTransaction(txn, stampOf(options.session), service.pool), timeoutMs, owner);`,
      },
    ],
  },
} as const satisfies Readonly<Record<string, Bug>>;
