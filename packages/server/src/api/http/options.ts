/** Options of the HTTP interface. Users set some of them as options of the node, whose table checks their ranges. */
import { clientPortDefault } from '@kvorum/protocol';
import type { ResolvedNodeOptions } from '../../options/node-options.js';
import { type HostNames, hostNamesOf } from './cross-site.js';
import { WATCH_STREAMS_MAX } from './limits.js';

/** Time for the read of `/readyz`, in milliseconds. */
export const READY_TIMEOUT_MS = 1_000;

export const httpDefaults = {
  /** Address to listen on. */
  host: '127.0.0.1',
  /** Port to listen on; 0 takes a free one. */
  port: clientPortDefault,
  /** Open connections; further ones are closed at once. */
  connectionsMax: 10_000,
  /** Watches over HTTP; each takes a connection, and some must remain for others. */
  watchStreamsMax: WATCH_STREAMS_MAX,
  /** Time limit for the headers of a request; at most `receiveTimeoutMs`. */
  headersTimeoutMs: 10_000,
  /** Time limit for a whole request to arrive. */
  receiveTimeoutMs: 60_000,
  /** A connection without a request is closed after this time. */
  keepAliveTimeoutMs: 65_000,
  /**
   * A connection without any traffic is closed after this time, because its client has stopped reading. Must exceed the
   * longest `?timeout`.
   */
  stallTimeoutMs: 120_000,
  /** How long `close` waits for running requests. */
  drainTimeoutMs: 5_000,
  /** How long the result of a readiness check is reused. */
  readyCacheMs: 500,
  /** Time limit of a readiness check. */
  readyTimeoutMs: READY_TIMEOUT_MS,
  /** Serves `/Set /Get /Delete /isLeader /Health`, which change data by GET. */
  demoRoutes: false,
  /** `/health` answers as in etcd. */
  strictHealth: false,
  /** Serves `/livez /readyz /health /version /metrics` and nothing else. */
  opsOnly: false,
  /** Whether clients use TLS. */
  isSecure: false,
  /** Host names at which browsers are answered, besides `localhost`. */
  hostNames: { own: [], trusted: [] } as HostNames,
};

export type CompleteHttpOptions = Readonly<typeof httpDefaults>;

/** The options as given by a caller. */
export type HttpApiOptions = Partial<CompleteHttpOptions>;

/** What the ports for clients and for probes both take from the node's options. */
export function portOptionsOf(options: ResolvedNodeOptions) {
  const { drainTimeoutMs, strictHealth } = options;
  return { drainTimeoutMs, strictHealth, hostNames: hostNamesOf(options) } satisfies HttpApiOptions;
}
