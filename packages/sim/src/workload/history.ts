/**
 * The requests of clients and their answers, in the order in which they happened. The checkers of outside behavior see
 * nothing else.
 */

import type { Committed, IncrementRequest, TxnRequest, UpdateRequest } from './txn-words.js';

/** A key's state in the answer of a read. */
export interface SeenKey {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
}

interface Read {
  /** Answered from the state of the node that gets the request. */
  readonly isSerializable: boolean;
  /** With `isSerializable`: the maximum age of that state. */
  readonly maxStalenessMs?: number;
  readonly revision?: number;
}

export type Request =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: string;
      readonly ifModRevision?: number;
      readonly ifAbsent?: true;
    }
  | { readonly kind: 'delete'; readonly key: string; readonly ifModRevision?: number }
  | ({ readonly kind: 'get'; readonly key: string } & Read)
  | ({ readonly kind: 'list'; readonly prefix: string } & Read)
  | { readonly kind: 'count'; readonly prefix: string }
  | { readonly kind: 'compact'; readonly revision: number }
  | TxnRequest
  | UpdateRequest
  | IncrementRequest;

export type Answer =
  | { readonly kind: 'written'; readonly revision: number; readonly createRevision: number; readonly version: number }
  | { readonly kind: 'deleted'; readonly revision: number; readonly deleted: number }
  /** All keys of the range at the revision. */
  | { readonly kind: 'seen'; readonly revision: number; readonly keys: readonly SeenKey[] }
  /** The range has no key. The revision is unknown. */
  | { readonly kind: 'absent' }
  | { readonly kind: 'counted'; readonly revision: number; readonly count: number }
  | { readonly kind: 'compacted'; readonly revision: number }
  | Committed
  | { readonly kind: 'updated'; readonly revision: number; readonly value: string }
  | { readonly kind: 'incremented'; readonly revision: number; readonly value: number }
  /** For an increment: nothing changed. */
  | { readonly kind: 'outOfBounds' }
  /** A compare-and-set was refused, with the key's real modRevision (0: missing). */
  | { readonly kind: 'conditionFailed'; readonly modRevision: number | undefined }
  /** Definitely not executed, or a read without an answer. */
  | { readonly kind: 'refused'; readonly code: string }
  /** May have been executed, or may still be. */
  | { readonly kind: 'unknown'; readonly code: string };

/** The node executed the request, or reported that its condition was false. */
export function isDefinite(answer: Answer): boolean {
  return answer.kind !== 'refused' && answer.kind !== 'unknown';
}

export interface Operation {
  readonly id: number;
  readonly client: number;
  /** The last node that received the request. */
  node: number;
  /** How many times the node's process has started, to tell processes apart. */
  process: number;
  readonly request: Request;
  readonly invokedMs: number;
  /** Position among all calls and answers of the run. */
  readonly invokedAt: number;
  answeredMs: number;
  /** Infinite without an answer. */
  answeredAt: number;
  answer: Answer;
}

export class History {
  readonly operations: Operation[] = [];
  acknowledged = 0;
  /** Number of executed writes. */
  written = 0;
  #position = 0;

  invoke(from: Pick<Operation, 'client' | 'node' | 'process' | 'request' | 'invokedMs'>): Operation {
    const operation: Operation = {
      ...from,
      id: this.operations.length,
      invokedAt: this.#position++,
      answeredMs: Number.POSITIVE_INFINITY,
      answeredAt: Number.POSITIVE_INFINITY,
      answer: { kind: 'unknown', code: 'NONE' },
    };
    this.operations.push(operation);
    return operation;
  }

  answer(operation: Operation, answer: Answer, nowMs: number): void {
    operation.answer = answer;
    operation.answeredMs = nowMs;
    operation.answeredAt = this.#position++;
    if (isDefinite(answer)) this.acknowledged += 1;
    if (answer.kind === 'written') this.written += 1;
  }
}
