/** A keyspace that was sealed, or whose name was freed, executes no later request. Reads that may be old are allowed. */
import { isDefinite, type Operation } from '../workload/history.js';
import type { Report } from './violation.js';

export function checkDropped(operations: readonly Operation[], droppedMs: number, report: Report): void {
  for (const { id, request, answer, invokedMs } of operations) {
    const mayBeOld = 'isSerializable' in request && request.isSerializable;
    if (invokedMs <= droppedMs || mayBeOld || !isDefinite(answer)) continue;
    report(
      `operation ${id} (${request.kind}) began ${Math.ceil(invokedMs - droppedMs)} ms after the drop: ${answer.kind}`,
    );
  }
}
