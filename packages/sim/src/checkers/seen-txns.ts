/** At which revision each transaction happened: from its answer, or from what others saw of it. */
import type { Operation, SeenKey } from '../workload/history.js';
import { RECEIPTS } from '../workload/txn-source.js';
import type { FinalState } from './acknowledged-writes.js';
import type { Report } from './violation.js';

export class SeenTxns {
  /** All keys that a transaction may have put. */
  readonly keys = new Set<string>();
  readonly #report: Report;
  /** The operation that writes a value; no other transaction writes the same one. */
  readonly #writers = new Map<string, Operation>();
  /** By operation id. */
  readonly #revisions = new Map<number, number>();
  /** One key for each revision that was seen. */
  readonly #seenOf = new Map<number, string>();
  readonly #final: ReadonlyMap<string, SeenKey>;

  constructor(operations: readonly Operation[], final: FinalState | undefined, report: Report) {
    this.#report = report;
    for (const operation of operations) this.#learn(operation);
    for (const { id, answer } of operations) {
      const results = answer.kind === 'committed' ? answer.results : [];
      for (const result of results) {
        if (result.kind === 'rows') for (const row of result.rows ?? []) this.#see(row, `operation ${id}`);
      }
    }
    this.#final = new Map(
      [...this.keys].flatMap((key) => {
        const row = final?.get(key, final.revision);
        return row === undefined ? [] : [[key, { key, ...row }]];
      }),
    );
    for (const row of this.#final.values()) this.#see(row, 'the final state');
  }

  /** Undefined if it did not happen, wrote nothing, or nobody knows. */
  revisionOf({ id }: Operation): number | undefined {
    return this.#revisions.get(id);
  }

  inTheEnd(key: string): SeenKey | undefined {
    return this.#final.get(key);
  }

  /** Describes what is wrong with a row. */
  difference(key: string, found: SeenKey | undefined, expected: SeenKey | undefined): string {
    const what = `${key} is ${textOf(found)}, not ${textOf(expected)}`;
    if (expected === undefined || (found?.modRevision ?? 0) >= expected.modRevision) return what;
    const other = this.#seenOf.get(expected.modRevision);
    return other === undefined
      ? what
      : `${what}: of revision ${expected.modRevision} only a part is there, as ${other}`;
  }

  #learn(operation: Operation): void {
    const { id, request, answer } = operation;
    if (request.kind !== 'txn') return;
    if (answer.kind === 'committed') this.#revisions.set(id, answer.revision);
    for (const step of [...request.success, ...request.failure]) {
      if (step.kind !== 'put') continue;
      this.keys.add(step.key);
      this.#writers.set(`${step.key} ${step.value}`, operation);
    }
  }

  #see({ key, value, modRevision, version }: SeenKey, by: string): void {
    const writer = this.#writers.get(`${key} ${value}`);
    const what = `${by} saw ${key} = ${value.slice(0, 60)} of revision ${modRevision}`;
    if (writer === undefined) {
      this.#report(`${what}, which nobody wrote`);
      return;
    }
    const { id, answer } = writer;
    this.#seenOf.set(modRevision, key);
    if (answer.kind === 'refused') this.#report(`${what}, which operation ${id} was told not to have written`);
    const known = this.#revisions.getOrInsert(id, modRevision);
    const isRepeated = known !== modRevision || (key.startsWith(RECEIPTS) && version > 1);
    if (isRepeated) this.#report(`operation ${id} was carried out twice, at revisions ${known} and ${modRevision}`);
  }
}

function textOf(row: SeenKey | undefined): string {
  if (row === undefined) return 'absent';
  const { value, modRevision, createRevision, version } = row;
  return `${value.slice(0, 60)} (revision ${modRevision}, created at ${createRevision}, version ${version})`;
}
