/** Transactions on plain rows, one after the other: the results that each must have. */
import type { SeenKey } from '../workload/history.js';
import type { TxnCompare, TxnResult, TxnStep } from '../workload/txn-words.js';

export class TxnModel {
  /** By first character, so that lists do not pass over the many receipts. */
  readonly #rows = new Map<string, Map<string, SeenKey>>();

  get(key: string): SeenKey | undefined {
    return this.#near(key).get(key);
  }

  /**
   * For a missing key, all numbers are 0 and no comparison of its value is true. A prefix without keys is compared like
   * a missing key.
   */
  holds({ key, isPrefix, target, operator, operand }: TxnCompare): boolean {
    const rows = isPrefix === true ? this.#list(key) : [this.get(key)];
    return (rows.length === 0 ? [undefined] : rows).every((row) => {
      if (row === undefined && target === 'value') return false;
      const found = row?.[target] ?? 0;
      if (operator === '=') return found === operand;
      if (operator === '!=') return found !== operand;
      return operator === '<' ? found < operand : found > operand;
    });
  }

  /** Runs a step at a revision. */
  step(step: TxnStep, revision: number): TxnResult {
    switch (step.kind) {
      case 'get': {
        const row = this.get(step.key);
        return { kind: 'rows', rows: row === undefined ? [] : [row] };
      }
      case 'list':
        return { kind: 'rows', rows: this.#list(step.prefix) };
      case 'put': {
        const { key, value } = step;
        const old = this.get(key);
        const createRevision = old?.createRevision ?? revision;
        const version = (old?.version ?? 0) + 1;
        this.#near(key).set(key, { key, value, modRevision: revision, createRevision, version });
        return { kind: 'put', createRevision, version };
      }
      case 'delete':
        return { kind: 'deleted', deleted: this.#near(step.key).delete(step.key) ? 1 : 0 };
      case 'deletePrefix': {
        const rows = this.#list(step.prefix);
        for (const { key } of rows) this.#near(key).delete(key);
        return { kind: 'deleted', deleted: rows.length };
      }
    }
  }

  #list(prefix: string): SeenKey[] {
    const rows = [...this.#near(prefix).values()].filter(({ key }) => key.startsWith(prefix));
    return rows.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  #near(key: string): Map<string, SeenKey> {
    return this.#rows.getOrInsert(key.charAt(0), new Map());
  }
}
