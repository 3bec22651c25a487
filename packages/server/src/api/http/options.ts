/** Options of the HTTP interface, with defaults and ranges. */
import { invalid, invalidWith } from './invalid.js';
import { WATCH_STREAMS_MAX } from './limits.js';
import type { HostNames } from './cross-site.js';
import { clientPortDefault } from '@kvorum/protocol';

/** A numeric option: default and inclusive range. */
export interface OptionRange {
  readonly standard: number;
  readonly min: number;
  readonly max: number;
}

/** The numeric options. */
export const httpOptionRanges = {
  /** Port to listen on; 0 takes a free one. */
  port: { standard: clientPortDefault, min: 0, max: 65535 },
  /** Open connections; further ones are closed at once. */
  connectionsMax: { standard: 10_000, min: 1, max: 1_000_000 },
  /** Watches over HTTP; each takes a connection, and some must remain for others. */
  watchStreamsMax: { standard: WATCH_STREAMS_MAX, min: 1, max: 1_000_000 },
  /** Time limit for the headers of a request. */
  headersTimeoutMs: { standard: 10_000, min: 100, max: 600_000 },
  /** Time limit for a whole request to arrive. */
  receiveTimeoutMs: { standard: 60_000, min: 100, max: 3_600_000 },
  /** A connection without a request is closed after this time. */
  keepAliveTimeoutMs: { standard: 65_000, min: 100, max: 3_600_000 },
  /**
   * A connection without any traffic is closed after this time, because its client has stopped reading. Must exceed the
   * longest `?timeout`.
   */
  stallTimeoutMs: { standard: 120_000, min: 61_000, max: 3_600_000 },
  /** How long `close` waits for running requests. */
  drainTimeoutMs: { standard: 5_000, min: 0, max: 600_000 },
  /** How long the result of a readiness check is reused. */
  readyCacheMs: { standard: 500, min: 0, max: 60_000 },
  /** Time limit of a readiness check. */
  readyTimeoutMs: { standard: 1_000, min: 1, max: 60_000 },
} as const satisfies Record<string, OptionRange>;

export type HttpNumericOption = keyof typeof httpOptionRanges;

/** Options of the HTTP interface as given by a caller. */
export interface HttpApiOptions extends Partial<Readonly<Record<HttpNumericOption, number>>> {
  /** Address to listen on; default loopback. */
  readonly host?: string;
  /** Serves `/Set /Get /Delete /isLeader /Health`, which change data by GET; default off. */
  readonly demoRoutes?: boolean;
  /** Serves `/livez /readyz /health /version /metrics` and nothing else; default off. */
  readonly opsOnly?: boolean;
  /** Whether clients use TLS; default no. */
  readonly isSecure?: boolean;
  /** Host names at which browsers are answered, besides `localhost`; default none. */
  readonly hostNames?: HostNames;
}

/** All options with defaults filled. */
export type CompleteHttpOptions = Required<HttpApiOptions>;

/** Fills defaults; fails with INVALID_ARGUMENT naming the option, its value and the range. */
export function completeHttpOptions(options: HttpApiOptions): CompleteHttpOptions {
  const numbers = Object.fromEntries(
    Object.entries(httpOptionRanges).map(([name, { standard, min, max }]) => {
      const value = options[name as HttpNumericOption] ?? standard;
      if (Number.isInteger(value) && value >= min && value <= max) return [name, value];
      throw invalidWith(name, `${name} is ${value}; allowed: an integer from ${min} to ${max}`, `${min} to ${max}`);
    }),
  ) as Record<HttpNumericOption, number>;
  const { headersTimeoutMs, receiveTimeoutMs } = numbers;
  // Headers are part of the request.
  if (headersTimeoutMs > receiveTimeoutMs) {
    const allowed = `at most receiveTimeoutMs, ${receiveTimeoutMs}`;
    throw invalid('headersTimeoutMs', `headersTimeoutMs is ${headersTimeoutMs}`, allowed);
  }
  return {
    ...numbers,
    host: options.host ?? '127.0.0.1',
    demoRoutes: options.demoRoutes ?? false,
    opsOnly: options.opsOnly ?? false,
    isSecure: options.isSecure ?? false,
    hostNames: options.hostNames ?? { own: [], trusted: [] },
  };
}
