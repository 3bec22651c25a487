/** Tests find a warning by its code. They read its message only for the names, numbers and advice in it. */
import type { Warning, WarningCode } from '../env/warnings.js';

/** One line for each warning with this code; empty if there is none. */
export function messagesOf({ problems }: { readonly problems: readonly Warning[] }, code: WarningCode): string {
  return problems.flatMap((problem) => (problem.code === code ? problem.message : [])).join('\n');
}
