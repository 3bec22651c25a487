/**
 * The one port for clients: gRPC and the HTTP routes share a listener, over HTTP/2 and HTTP/1.1. ALPN or the first
 * bytes of a connection tell them apart.
 */
import type { TlsOptions } from 'node:tls';
import { GrpcListener, type Method } from '@kvorum/grpc';
import type { Address } from '../env/network.js';
import type { NodeMetrics } from '../env/node-metrics.js';
import type { TlsMaterial } from '../env/tls.js';
import { LogLimiter } from '../env/log-limiter.js';
import { ConnectionLimit } from './connection-limit.js';
import { GrpcApi } from './grpc/grpc-api.js';
import { listenError } from './listen-error.js';
import { HttpApi, type HttpApiDeps } from './http/http-api.js';
import { type CompleteHttpOptions, type HttpApiOptions, httpDefaults } from './http/options.js';

export interface ClientPortDeps extends Omit<HttpApiDeps, 'metrics'> {
  readonly metrics: Pick<NodeMetrics, 'http' | 'grpc' | 'wal'>;
  /** How many connections fit without borrowed memory. Default: all. */
  readonly ownConnections?: number | undefined;
  /** Undefined: the port does not use TLS. */
  readonly certificates?: PortCertificates | undefined;
}

/** Certificates of a port, which can change while it is open. */
export interface PortCertificates {
  readonly material: TlsMaterial;
  onChange(take: (material: TlsMaterial) => void): void;
}

export class ClientPort {
  readonly connections: ConnectionLimit;
  readonly #http: HttpApi;
  readonly #grpc: GrpcApi;
  readonly #listener: GrpcListener;
  readonly #options: CompleteHttpOptions;
  #closed: Promise<void> | undefined;

  constructor(deps: ClientPortDeps, given: HttpApiOptions) {
    const { metrics, log, certificates } = deps;
    const options = { ...httpDefaults, ...given, isSecure: certificates !== undefined };
    const limiter = new LogLimiter(deps.clock);
    const { host, port, connectionsMax } = options;
    this.#options = options;
    const grpcMethod = (path: string): Method | undefined => this.#grpc.methods.get(path);
    const services = { ...deps, isSecure: options.isSecure };
    this.#http = new HttpApi({ ...deps, metrics: metrics.http, grpcMethod }, options);
    this.#grpc = new GrpcApi({ ...deps, metrics: metrics.grpc, services, onRequest: this.#http.onRequest }, options);
    const busyPeers = () => new Set([...this.#grpc.server.busyPeers(), ...this.#http.busyPeers()]);
    const forLimit = { ...deps, metrics: metrics.http, busyPeers };
    this.connections = new ConnectionLimit(forLimit, connectionsMax, deps.ownConnections);
    this.#listener = new GrpcListener(
      {
        runtime: this.#grpc.runtime,
        server: this.#grpc.server,
        http: this.#http.server,
        accept: this.connections.accept,
        onError: (error) =>
          log.error('error on the client port; if clients cannot connect, restart this node', { cause: error.message }),
        onUnfit: (cause, host) => {
          // Many clients may fail the same way, so each kind is logged once.
          if (limiter.isDue(cause)) log.warn('client connection failed', { host, cause });
        },
        onRefused: () => {
          metrics.http.refusedConnections += 1;
        },
        onConnections: (count) => {
          metrics.http.openConnections = count;
        },
      },
      {
        host,
        port,
        connectionsMax: Number.POSITIVE_INFINITY,
        tls: certificates && tlsOf(certificates.material),
      },
    );
    certificates?.onChange((material) => this.#listener.renewTls(tlsOf(material)));
  }

  /** Open gRPC connections. */
  get grpcConnections(): number {
    return this.#grpc.server.connections;
  }

  /** Resolves with the bound address. Fails with INVALID_ARGUMENT naming `host` or `port` if it cannot listen there. */
  async start(): Promise<Address> {
    try {
      const address = await this.#listener.start();
      this.#http.open();
      this.#grpc.open();
      return address;
    } catch (error) {
      throw listenError(error, 'client port', this.#options);
    }
  }

  /** Who has the open streams of HTTP. */
  get streamShares(): HttpApi['shares'] {
    return this.#http.shares;
  }

  /**
   * Stops listening, finishes running requests and calls for up to `drainTimeoutMs`, then closes the rest. Idempotent.
   */
  close(): Promise<void> {
    this.#closed ??= this.#drain();
    return this.#closed;
  }

  async #drain(): Promise<void> {
    await Promise.all([this.#listener.close(), this.#grpc.close(), this.#http.close()]);
    this.#grpc.runtime.timers.close();
  }
}

/** The listener chooses the oldest version. TLS 1.2 is without the ciphers that HTTP/2 forbids (RFC 9113, 9.2.2). */
function tlsOf({ cert, key, ca }: TlsMaterial): TlsOptions {
  const isAsked = ca !== undefined;
  return { cert, key, ca, requestCert: isAsked, rejectUnauthorized: isAsked, ciphers };
}

/** The fastest first, on machines with AES instructions. */
const ciphers = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
].join(':');
