/**
 * A plain HTTP port for probes and Prometheus, if the client port requires certificates: `/livez /readyz /health
 * /version /metrics`, without access to keys.
 */
import { type Listening, listenOn } from '@kvorum/grpc';
import type { Address } from '../env/network.js';
import { HttpApi, type HttpApiDeps } from './http/http-api.js';
import { type HttpApiOptions, httpDefaults } from './http/options.js';
import { listenError } from './listen-error.js';

/** Open connections; there are few probes and scrapers. */
const OPS_CONNECTIONS_MAX = 100;

export class OpsPort {
  readonly #api: HttpApi;
  readonly #address: Address;
  #listening: Listening | undefined;

  constructor(
    deps: HttpApiDeps,
    address: Address,
    options: Pick<HttpApiOptions, 'drainTimeoutMs' | 'hostNames' | 'strictHealth'>,
  ) {
    this.#api = new HttpApi(deps, { ...httpDefaults, ...options, opsOnly: true });
    this.#api.server.maxConnections = OPS_CONNECTIONS_MAX;
    this.#address = address;
  }

  /** Resolves with the bound address. Fails with INVALID_ARGUMENT if it cannot listen there. */
  async start(): Promise<Address> {
    const { server } = this.#api;
    try {
      this.#listening = await listenOn(server, this.#address, { noDelay: true, allowHalfOpen: true });
    } catch (error) {
      throw listenError(error, 'ops port', this.#address);
    }
    // A failed accept does not affect open connections.
    server.on('error', () => undefined);
    return { host: this.#address.host, port: this.#listening.port };
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#listening?.close();
    return this.#api.close();
  }
}
