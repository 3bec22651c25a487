/** A row of a table of options. */
import type { OptionKind } from './option-kinds.js';

/** One option, whose resolved value is a T. */
export interface OptionRow<T> {
  readonly group: 'Identity' | 'Network' | 'Membership' | 'Security' | 'Timing' | 'Storage' | 'Limits' | 'Process';
  readonly kind: OptionKind<T>;
  readonly default: NoInfer<T>;
  /** The default in words, if the value alone is not clear. */
  readonly defaultWords?: string;
  /** One line, no period. */
  readonly description: string;
}

/** Takes the type of the value from the row's kind, and checks the default against it. */
export function option<T>(row: OptionRow<T>): OptionRow<T> {
  return row;
}
