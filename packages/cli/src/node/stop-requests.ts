/** Handles requests to stop: the first signal lets open requests finish, the second stops at once. */
import { isStop } from './supervised.js';
import type { ProcessControl } from '../terminal.js';

export interface StopRequests {
  /** Resolves with the reason for the first request. */
  readonly first: Promise<string>;
  /** Aborted by the first request. */
  readonly signal: AbortSignal;
  /** Resolves at the second signal. */
  readonly second: Promise<string>;
  /** Stops listening. */
  close(): void;
}

/**
 * Listens for requests to stop. A supervised node ignores SIGINT and SIGHUP, which a terminal also sends to its
 * supervisor. It stops when the supervisor says so or has ended.
 */
export function listenForStop(control: ProcessControl, isSupervised: boolean): StopRequests {
  const first = Promise.withResolvers<string>();
  const second = Promise.withResolvers<string>();
  const ended = new AbortController();
  void first.promise.then(() => ended.abort());
  let count = 0;
  const request = (reason: string): void => {
    count += 1;
    (count === 1 ? first : second).resolve(reason);
  };
  const stopSignals = control.onSignal((signal) => {
    if (!isSupervised || signal === 'SIGTERM') request(signal);
  });
  const stopParent = isSupervised
    ? control.onParent((message) => {
        // The supervisor may send a message and then end, which counts as one request. Only signals count as a second.
        if (isStop(message) && count === 0)
          request(message === undefined ? 'the parent process has exited' : 'requested by the parent process');
      })
    : undefined;
  return {
    first: first.promise,
    signal: ended.signal,
    second: second.promise,
    close() {
      stopSignals();
      stopParent?.();
    },
  };
}
