/** How single calls reach the dispatcher. */
import type { Closer } from '../base/closer.js';
import type { ClientClock } from '../base/deps.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { Operation } from '../calls/operation.js';
import type { CallOptions } from './call-options.js';

/** The feature level with transactions, counters, leases and expiring keys. */
export const LIFETIMES_LEVEL = 3;

/** What a call needs from its client. */
export interface VerbDeps {
  readonly keyspace: string;
  readonly clock: Pick<ClientClock, 'nowMs'>;
  readonly dispatcher: { submit(operation: Operation, signal: AbortSignal | undefined): void };
  /** Waits until all servers have a feature level; see `Resolver`. Returns undefined if they already do. */
  readonly untilLevel: (
    level: number,
    timeoutMs: number,
    signal: AbortSignal | undefined,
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

/** Submits a call that servers below a feature level don't know, or would carry out wrongly. */
export function submitWhenKnown(
  { dispatcher, untilLevel }: VerbDeps,
  level: number,
  operation: Operation,
  signal: AbortSignal | undefined,
): void {
  const waiting = untilLevel(level, operation.timeoutMs, signal);
  if (waiting === undefined) dispatcher.submit(operation, signal);
  else waiting.then((timeoutMs) => dispatcher.submit({ ...operation, timeoutMs }, signal), operation.reject);
}
