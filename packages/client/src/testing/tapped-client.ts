/** A client of a real node whose traffic a test can count and disturb, and whose clock it can move. */
import type { Channel } from '../base/deps.js';
import { type ClientOptions, resolveClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { createNodeDeps } from '../node/node-deps.js';

export interface Tap {
  readonly client: Client;
  /** Requests so far, by the name of the method. */
  readonly calls: string[];
  /** Bytes of all answers so far. */
  bytes: number;
  /** Added to the wall clock. A step forward looks like a suspended machine. */
  aheadMs: number;
  /** If set, the wall clock stands still at this time, plus `aheadMs`. */
  stoppedAtMs?: number;
  /** While true, the timers that it sets never run, so that a busy machine causes no further calls. */
  skipsTimers?: boolean;
  /** If true, its workers choose their own jobs. */
  avoidsClaims?: boolean;
  /** Runs before a call is sent. */
  onRequest: (method: string) => unknown;
  /** Runs after the node has answered a call. If it throws, the client gets that instead of the answer. */
  onAnswer: (method: string) => unknown;
}

export function tappedClient(address: string, given: ClientOptions = {}): Tap {
  const options = { ...resolveClientOptions(given), seeds: [address], tls: undefined };
  const { clock, random, connections, process } = createNodeDeps(options);
  const begin = (path: string): string => {
    const method = path.slice(path.lastIndexOf('/') + 1);
    tap.calls.push(method);
    return method;
  };
  const open = (to: string): Channel => {
    const channel = connections.open(to);
    return {
      async unary(path, request, attempt) {
        const method = begin(path);
        await tap.onRequest(method);
        const answer = await channel.unary(path, request, attempt);
        tap.bytes += answer.length;
        await tap.onAnswer(method);
        return answer;
      },
      async *stream(path, request, attempt) {
        begin(path);
        for await (const message of channel.stream(path, request, attempt)) {
          tap.bytes += message.length;
          yield message;
        }
      },
      close: () => channel.close(),
    };
  };
  const tap: Omit<Tap, 'client'> = {
    calls: [],
    bytes: 0,
    aheadMs: 0,
    onRequest: () => undefined,
    onAnswer: () => undefined,
  };
  const deps = {
    clock: {
      ...clock,
      wallMs: () => (tap.stoppedAtMs ?? Date.now()) + tap.aheadMs,
      schedule: (delayMs: number, run: () => void) =>
        tap.skipsTimers === true ? { cancel: () => undefined } : clock.schedule(delayMs, run),
    },
    random,
    process,
    connections: { open },
    avoidsClaims: () => tap.avoidsClaims === true,
  };
  return Object.assign(tap, { client: createClient(address, given, deps) });
}
