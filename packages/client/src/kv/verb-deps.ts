/** How single calls reach the dispatcher. */
import type { Closer } from '../base/closer.js';
import type { ClientClock } from '../base/deps.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { Operation } from '../calls/operation.js';
import type { CallOptions } from './call-options.js';

/** What a call needs from its client. */
export interface VerbDeps {
  readonly keyspace: string;
  readonly clock: Pick<ClientClock, 'nowMs'>;
  readonly dispatcher: { submit(operation: Operation, signal: AbortSignal | undefined): void };
  /**
   * Waits until a server has described a named keyspace, and until all servers have the feature level `level`, if one is
   * given. Resolves with the time that is left. Returns undefined if there is nothing to wait for.
   */
  readonly untilKnown: (
    timeoutMs: number,
    signal: AbortSignal | undefined,
    level?: number,
  ) => Promise<number> | undefined;
  /** A promise only until a server has told. It rejects with TIMEOUT, KEYSPACE_NOT_FOUND or CANCELLED. */
  readonly isSharded: (options: CallOptions) => boolean | Promise<boolean>;
  /** The default time limit. */
  readonly timeoutMs: number;
  readonly strictJson: boolean;
  readonly spans: boolean;
  readonly prefix: KeyPrefix;
  readonly closer: Closer;
}

/** Submits a write once {@link VerbDeps.untilKnown} allows it. */
export function submitWhenKnown(
  { dispatcher, untilKnown }: VerbDeps,
  operation: Operation,
  signal: AbortSignal | undefined,
  level?: number,
): void {
  const waiting = untilKnown(operation.timeoutMs, signal, level);
  if (waiting === undefined) dispatcher.submit(operation, signal);
  else waiting.then((timeoutMs) => dispatcher.submit({ ...operation, timeoutMs }, signal), operation.reject);
}
