/** For calls that wait for changes: they outlast an election, and end when the client leaves or the node stops. */
import { GrpcError, Status } from '@kvorum/grpc';
import { type Init, KvorumError } from '@kvorum/protocol';
import type { KeyValue } from '@kvorum/protocol/etcd/mvcc.js';
import type { Clock } from '../../env/env.js';
import type { Watch, WatchEvent, WatchOptions } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdLease, missesLeader, wantsLeader } from './etcd-call.js';
import { etcdError } from './etcd-errors.js';

/** How long a request on a stream waits for a leader, before the whole stream fails. */
export const ELECTION_WAIT_MS = 5_000;
const RETRY_MS = 100;

export class LongCall {
  readonly #call: MethodCall;
  readonly #watches = new Set<Watch>();
  #isClosed = false;

  constructor(call: MethodCall) {
    this.#call = call;
    call.onClose(() => {
      this.#isClosed = true;
      this.closeWatches();
    });
  }

  /** Whether the node stops while the client still waits. */
  get isStopping(): boolean {
    return this.#isClosed && !this.#call.server.signal.aborted;
  }

  /** Fails if nobody waits for the answer, or the node stops. */
  requireOpen(): void {
    if (!this.#isClosed) return;
    const { signal } = this.#call.server;
    throw signal.aborted ? signal.reason : etcdError('stopped');
  }

  /** Repeats `work` while the node has no leader, until the call {@link missesLeader}. */
  retry<T>(work: () => Promise<T>, forMs = Number.POSITIVE_INFINITY): Promise<T> {
    const call = this.#call;
    return retryInOutage(call.clock, forMs, async () => {
      this.requireOpen();
      try {
        return await work();
      } catch (error) {
        throw isOutage(error) && missesLeader(call) ? etcdError('noLeader', error) : error;
      }
    });
  }

  /** Like `retry`, but it gives up if `work` fails for {@link ELECTION_WAIT_MS} although there is a leader. */
  async retryWithoutLeader<T>(work: () => Promise<T>): Promise<T> {
    const hasLeader = (): boolean => this.#call.info.position().leader !== undefined;
    for (;;) {
      const hadLeader = hasLeader();
      try {
        return await this.retry(work, ELECTION_WAIT_MS);
      } catch (error) {
        if (!isOutage(error) || (hadLeader && hasLeader())) throw error;
      }
    }
  }

  /** The events of a watch that counts for the connection's limit. They end with the call, or with `closeWatches`. */
  async watch(options: WatchOptions): Promise<AsyncGenerator<WatchEvent>> {
    const { connection } = this.#call.server;
    const watch = await this.#call.execute(operations.watch, '', { ...options, connection, isLarge: true });
    this.#watches.add(watch);
    if (this.#isClosed) this.closeWatches();
    return eventsOf(watch);
  }

  closeWatches(): void {
    for (const watch of this.#watches) watch.close();
    this.#watches.clear();
  }
}

/** For work that may happen twice. */
export async function retryInOutage<T>(clock: Clock, forMs: number, work: () => Promise<T>): Promise<T> {
  for (const untilMs = clock.nowMs() + forMs; ;) {
    try {
      return await work();
    } catch (error) {
      if (!isOutage(error) || clock.nowMs() >= untilMs) throw error;
    }
    await new Promise<void>((resolve) => clock.setTimer(RETRY_MS, resolve));
  }
}

async function* eventsOf({ batches }: Watch): AsyncGenerator<WatchEvent> {
  for await (const { events } of batches) yield* events;
}

export function isOutage(error: unknown): error is KvorumError {
  return error instanceof KvorumError && (error.code === 'UNAVAILABLE' || error.code === 'TIMEOUT');
}

/** Ends a stream so that the client continues on another node. After "no leader", Go's client gives up instead. */
export function unavailable(call: MethodCall, error: KvorumError): GrpcError {
  if (error.code === 'STOPPED') return etcdError('stopped', error);
  if (isOutage(error) && wantsLeader(call)) return etcdError('noLeader', error);
  return new GrpcError(Status.UNAVAILABLE, error.message, { cause: error });
}

export function etcdKeyValue(kv: WatchEvent['kv']): Init<KeyValue> {
  return kv.lease === undefined ? kv : { ...kv, lease: etcdLease(kv.lease) };
}
