/** Clock, random numbers and connections of a real machine. */
import { hostname } from 'node:os';
import { socketConnector } from '@kvorum/grpc/internal/node/connector.js';
import { createRealClock } from '@kvorum/grpc/internal/node/real-clock.js';
import { setImmediate, wallMs } from '@kvorum/grpc/internal/node/real-time.js';
import type { ClientDeps } from '../base/deps.js';
import type { ClientTls } from '../base/tls.js';
import { grpcConnections, type GrpcConnectionsOptions } from './grpc-channel.js';
import { tlsOptionsFor, withSharedContext } from './tls-options.js';

export interface NodeDepsOptions extends GrpcConnectionsOptions {
  /** The addresses of the target. */
  readonly seeds: readonly string[];
  /** Undefined: no TLS. */
  readonly tls: ClientTls | (() => ClientTls | Promise<ClientTls>) | undefined;
}

/** For {@link connect}. */
export function createNodeDeps(options: NodeDepsOptions): ClientDeps {
  const { seeds, tls } = options;
  const clock = createRealClock();
  const targetHosts = seeds.map((seed) => hostAndPort(seed).host);
  const connectorOf = (address: string, isUrgent: () => boolean) => {
    const { host, port } = hostAndPort(address);
    if (tls === undefined) return socketConnector({ host, port, isUrgent });
    const current = async () =>
      withSharedContext(tlsOptionsFor(typeof tls === 'function' ? await tls() : tls, host, targetHosts));
    return socketConnector({ host, port, tls: current, isUrgent });
  };
  return {
    clock: {
      nowMs: () => clock.now(),
      wallMs,
      schedule: (delayMs, run) => clock.setTimer(delayMs, run),
      defer: (run) => void setImmediate(run),
    },
    random: { next: () => Math.random() },
    connections: grpcConnections({ clock, connectorOf }, options),
    process: { host: hostname(), pid: process.pid },
    isLazy: true,
  };
}

function hostAndPort(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(colon + 1)) };
}
