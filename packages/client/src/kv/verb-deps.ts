/** How single calls reach the dispatcher. */
import type { Closer } from '../base/closer.js';
import type { ClientClock } from '../base/deps.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { Operation } from '../calls/operation.js';
import type { ReadLoad } from '../servers/read-load.js';
import type { CallOptions } from './call-options.js';

/** What a call needs from its client. */
export interface VerbDeps {
  readonly keyspace: string;
  readonly clock: Pick<ClientClock, 'nowMs'>;
  readonly dispatcher: { submit(operation: Operation, signal: AbortSignal | undefined, level?: number): void };
  /** Undefined for the recipes that a node runs for HTTP callers, which choose no server. */
  readonly readLoad?: ReadLoad;
  /** Whether calls on a key keep their order. Locks, queues and rate limits have their own, and must not wait. */
  readonly isOrdered: boolean;
  /** Whether these calls are steps of other calls, so that they go on while the `Kv` is closing. */
  readonly isStep: boolean;
  /** Whether a transaction without an order joins a batch, too, unless it would have to wait for other writes. */
  readonly mayBatch?: boolean;
  /** A promise only until a server has told. It rejects with TIMEOUT, KEYSPACE_NOT_FOUND or CANCELLED. */
  readonly isSharded: (options: CallOptions) => boolean | Promise<boolean>;
  /** The default time limit. */
  readonly timeoutMs: number;
  readonly strictJson: boolean;
  readonly spans: boolean;
  readonly prefix: KeyPrefix;
  readonly closer: Closer;
}
