/** How single calls reach the dispatcher. */
import type { Operation } from '../calls/operation.js';

/** What a call needs from its client. */
export interface VerbDeps {
  readonly dispatcher: { submit(operation: Operation, signal: AbortSignal | undefined): void };
  /** Waits until all servers support leases and expiring keys; see `Resolver`. Returns undefined if they already do. */
  readonly untilLifetimes: (timeoutMs: number, signal: AbortSignal | undefined) => Promise<number> | undefined;
  /** The default time limit. */
  readonly timeoutMs: number;
}

/** Submits a call that older servers don't know, or would carry out wrongly. */
export function submitWhenKnown(
  { dispatcher, untilLifetimes }: VerbDeps,
  operation: Operation,
  signal: AbortSignal | undefined,
): void {
  const waiting = untilLifetimes(operation.timeoutMs, signal);
  if (waiting === undefined) dispatcher.submit(operation, signal);
  else waiting.then((timeoutMs) => dispatcher.submit({ ...operation, timeoutMs }, signal), operation.reject);
}
