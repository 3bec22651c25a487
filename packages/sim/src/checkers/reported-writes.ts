/** The writes that an answer confirms, for any kind of request. */
import type { Operation } from '../workload/history.js';
import type { TxnResult, TxnStep } from '../workload/txn-words.js';

export interface ReportedWrite {
  readonly revision: number;
  readonly key: string;
  /** Undefined: deleted. */
  readonly value: string | undefined;
}

/** All confirmed writes of an operation, each to another key. The answer to a deleted range does not name its keys. */
export function reportedWrites({ request, answer }: Operation): readonly ReportedWrite[] {
  if (request.kind === 'put' && answer.kind === 'written') return [{ ...request, revision: answer.revision }];
  if (request.kind === 'delete' && answer.kind === 'deleted')
    return answer.deleted > 0 ? [{ key: request.key, value: undefined, revision: answer.revision }] : [];
  if (request.kind === 'increment' && answer.kind === 'incremented')
    return [{ key: request.key, value: String(answer.value), revision: answer.revision }];
  if (request.kind === 'update' && answer.kind === 'updated')
    return [{ key: request.key, value: answer.value, revision: answer.revision }];
  if (request.kind !== 'txn' || answer.kind !== 'committed') return [];
  const steps = answer.succeeded ? request.success : request.failure;
  return steps.flatMap((step, at) => writeOf(step, answer.results[at], answer.revision));
}

function writeOf(step: TxnStep, result: TxnResult | undefined, revision: number): readonly ReportedWrite[] {
  if (step.kind === 'put') return [{ key: step.key, value: step.value, revision }];
  const isDeleted = step.kind === 'delete' && result?.kind === 'deleted' && result.deleted > 0;
  return isDeleted ? [{ key: step.key, value: undefined, revision }] : [];
}
