/**
 * A plain HTTP port for probes and Prometheus, if the client port requires certificates: `/livez /readyz /health
 * /version /metrics`, without access to keys.
 */
import { type Listening, listenOn } from '@kvorum/grpc';
import type { Address } from '../env/network.js';
import { HttpFace, type HttpFaceDeps } from './http/http-face.js';
import { completeHttpOptions, type HttpFaceOptions } from './http/options.js';
import { listenError } from './listen-error.js';

/** Open connections; there are few probes and scrapers. */
const OPS_CONNECTIONS_MAX = 100;

export class OpsPort {
  readonly #face: HttpFace;
  readonly #address: Address;
  #listening: Listening | undefined;

  constructor(deps: HttpFaceDeps, address: Address, options: Pick<HttpFaceOptions, 'drainTimeoutMs' | 'hostNames'>) {
    this.#face = new HttpFace(deps, completeHttpOptions({ ...options, opsOnly: true }));
    this.#face.server.maxConnections = OPS_CONNECTIONS_MAX;
    this.#address = address;
  }

  /** Resolves with the bound address. Fails with INVALID_ARGUMENT if it cannot listen there. */
  async start(): Promise<Address> {
    const { server } = this.#face;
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
    return this.#face.close();
  }
}
