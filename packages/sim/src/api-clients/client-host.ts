/** The process of a real client: its own clock, random numbers and simulated connections. */
import { type Client, type ClientDeps, type Connections, createClient } from '@kvorum/client';
import { grpcConnections, type GrpcConnectionsOptions } from '@kvorum/client/internal/node/grpc-channel.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Network } from '@kvorum/server/internal/env/network.js';
import type { Processor } from '../machine/processor.js';
import { chance, integerIn, shuffled, spread } from '../world/chance.js';
import { CLIENT_PORT } from './client-port.js';
import { StreamBytes } from './stream-bytes.js';

export interface ClientHost {
  /** The name by which others connect to it. */
  readonly name: string;
  readonly processor: Processor;
  readonly network: Network;
  readonly random: Random;
  /** Only in runs with rights. */
  readonly token?: string | undefined;
  /** Without it, the client has no wall clock. */
  readonly wallMs?: () => number;
}

/** Clients send it from the start, long before it exists. */
export const APP_TOKEN = 'token-of-app';

/** Maximum time for a connection attempt; the client itself waits less. */
const DIAL_MS_MAX = 5_000;

/** The environment of a client in this process. */
export function clientDepsOf(
  { processor, network, random, wallMs }: Omit<ClientHost, 'name'>,
  options: GrpcConnectionsOptions,
): ClientDeps {
  const clock = {
    now: () => processor.nowMs(),
    setTimer: (delayMs: number, run: () => void) => processor.setTimer(delayMs, run),
    endOfTurn: (run: () => void) => processor.defer(run),
  };
  const connectorOf = (authority: string) => {
    const [host = '', port] = authority.split(':');
    return {
      authority,
      scheme: 'http' as const,
      connect: async () => new StreamBytes(await network.connect({ host, port: Number(port) }, DIAL_MS_MAX)),
    };
  };
  return {
    clock: {
      nowMs: () => processor.nowMs(),
      schedule: (delayMs, run) => processor.setTimer(delayMs, run),
      ...(wallMs && { wallMs }),
    },
    random: { next: () => random.float() },
    connections: grpcConnections({ clock, connectorOf }, options),
  };
}

/** A client with random options and addresses: timeouts differ, and one reachable node is enough. */
export function newClient(...given: Parameters<typeof drawClient>): Client {
  return drawClient(...given).client;
}

/** As {@link newClient}, with the nodes whose addresses it was given. */
export function drawClient(
  host: Omit<ClientHost, 'name'> & { readonly needsSession?: boolean },
  nodes: readonly string[],
  wrap = (connections: Connections) => connections,
  avoidsClaims?: () => boolean,
): { readonly client: Client; readonly target: readonly string[] } {
  const { random } = host;
  const grpc = {
    dialTimeoutMs: integerIn(random, 100, 1_000),
    keepaliveMs: integerIn(random, 1_000, 5_000),
    connectionsPerServer: chance(random, 0.2) ? 2 : 1,
  };
  const options = {
    ...grpc,
    token: host.token,
    session: chance(random, 0.85) || host.needsSession === true,
    timeoutMs: Math.round(spread(random, 1_000, 10_000)),
    attemptTimeoutMs: orDefault(Math.round(spread(random, 200, 3_000))),
    refreshMs: Math.round(spread(random, 500, 5_000)),
    ...(chance(random, 0.2) ? { maxBatchOperations: 1 } : {}),
  };
  const known = chance(random, 0.5) ? nodes.length : integerIn(random, 1, nodes.length);
  const target = shuffled(random, nodes).slice(0, known);
  const deps = clientDepsOf(host, grpc);
  const client = createClient(
    target.map((name) => `${name}:${CLIENT_PORT}`),
    options,
    { ...deps, connections: wrap(deps.connections), avoidsClaims },
  );
  return { client, target };
}

/** Only the default limit of an attempt is extended, so the clients with the longest limits take that. */
function orDefault(attemptTimeoutMs: number): number | undefined {
  return attemptTimeoutMs > 2_000 ? undefined : attemptTimeoutMs;
}
