/**
 * Lookups of host names for sockets. The system's resolver blocks a thread and cannot be cancelled, so connections to
 * the same name share a lookup that still runs. Nothing is kept after that, because addresses change.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { clearTimeout, setTimeout } from './real-time.js';

/** Enough for a resolver to give up on two name servers twice, at 5 seconds each. */
export const LOOKUP_MS_MAX = 30_000;

type Callback = Parameters<LookupFunction>[2];

/** By name and options: the callbacks that wait. */
const running = new Map<string, Callback[]>();

/**
 * The option `lookup` of a socket, which calls it only for a name. Errors name DNS, and keep the system's `code`.
 * @param onLookup called at the start and at the end, also if the socket is closed by then
 */
export function sharedLookup(onLookup: (isRunning: boolean) => void = () => undefined): LookupFunction {
  return (host, options, callback) => {
    const key = JSON.stringify([host, options]);
    const onAnswer: Callback = (...answer) => {
      onLookup(false);
      callback(...answer);
    };
    onLookup(true);
    const others = running.get(key);
    if (others !== undefined) {
      others.push(onAnswer);
      return;
    }
    const waiting = [onAnswer];
    const end: Callback = (error, ...found) => {
      if (running.get(key) !== waiting) return;
      running.delete(key);
      clearTimeout(timer);
      for (const each of waiting) each(error && failure(host, error), ...found);
    };
    const giveUp = () =>
      end(Object.assign(new Error(`no answer within ${LOOKUP_MS_MAX} ms`), { code: 'EAI_AGAIN' }), '');
    const timer = setTimeout(giveUp, LOOKUP_MS_MAX).unref();
    running.set(key, waiting);
    dns.lookup(host, options, end);
  };
}

function failure(host: string, cause: NodeJS.ErrnoException): Error {
  const message = `the DNS lookup of ${host} failed: ${cause.message}`;
  return Object.assign(new Error(message, { cause }), cause);
}
