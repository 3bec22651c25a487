/** Handwritten histories for tests of checkers. */
import { type Answer, History, type Operation, type Request } from '../../workload/history.js';
import type { TxnCompare, TxnResult, TxnStep } from '../../workload/txn-words.js';
import type { Report } from '../violation.js';

/** A history in steps of one millisecond. */
export class Script {
  readonly history = new History();
  #nowMs = 0;

  get operations(): readonly Operation[] {
    return this.history.operations;
  }

  /** Sends a request; the answer can come later, or never. */
  ask(request: Request, node = 1): Operation {
    return this.history.invoke({ client: 0, node, process: 1, request, invokedMs: this.#nowMs++ });
  }

  answer(operation: Operation, answer: Answer): void {
    this.history.answer(operation, answer, this.#nowMs++);
  }

  /** Sends a request and gets the answer at once. */
  record(request: Request, answer: Answer, node = 1): Operation {
    const operation = this.ask(request, node);
    this.answer(operation, answer);
    return operation;
  }

  /** A put that succeeded at a revision. */
  put(key: string, value: string, revision: number): Operation {
    const written = { kind: 'written', revision, createRevision: revision, version: 1 } as const;
    return this.record({ kind: 'put', key, value }, written);
  }

  delete(key: string, revision: number): Operation {
    return this.record({ kind: 'delete', key }, { kind: 'deleted', revision, deleted: 1 });
  }

  /** A transaction whose comparisons were true: its steps with their results. */
  commit(
    revision: number,
    steps: readonly (readonly [step: TxnStep, result: TxnResult])[],
    compares: readonly TxnCompare[] = [],
  ): Operation {
    const request = { kind: 'txn', compares, success: steps.map(([step]) => step), failure: [] } as const;
    return this.record(request, {
      kind: 'committed',
      revision,
      succeeded: true,
      results: steps.map(([, result]) => result),
    });
  }

  /** A linearizable read at revision `revision` that returns a value and its `modRevision`, or nothing. */
  get(key: string, revision: number, seen?: readonly [value: string, modRevision: number], node = 1): Operation {
    const keys = seen === undefined ? [] : [rowOf(key, ...seen)];
    return this.record({ kind: 'get', key, isSerializable: false }, { kind: 'seen', revision, keys }, node);
  }
}

export function rowOf(key: string, value: string, modRevision: number) {
  return { key, value, modRevision, createRevision: modRevision, version: 1 };
}

/** What a checker reports. */
export function reportsOf(check: (report: Report) => void): string[] {
  const reports: string[] = [];
  check((message) => reports.push(message));
  return reports;
}
