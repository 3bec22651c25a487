/** A node's client port on the simulated network: the production HTTP/2, gRPC and `kvorum.v1` services. */
import type { Env } from '@kvorum/server/internal/env/env.js';
import type { Network } from '@kvorum/server/internal/env/network.js';
import { createNodeMetrics } from '@kvorum/server/internal/env/node-metrics.js';
import { GrpcApi } from '@kvorum/server/internal/api/grpc/grpc-api.js';
import { executeOf, gateOf, type Server } from '@kvorum/server/internal/node/server.js';
import { Authenticator } from '@kvorum/server/internal/rights/authenticator.js';
import { Passwords } from '@kvorum/server/internal/rights/passwords.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import { Authorizer, noChecks } from '@kvorum/server/internal/service/authorizer.js';
import { defaultLimits } from '@kvorum/server/internal/service/request-limits.js';
import { positionOf } from '@kvorum/server/internal/service/node-position.js';
import { withShortPages } from '../splits/short-pages.js';
import { StreamBytes } from './stream-bytes.js';
import { trustedExecute } from './trusted-execute.js';

export const CLIENT_PORT = 2379;

export interface ClientPortDeps {
  readonly node: Server;
  readonly network: Network;
  readonly env: Pick<Env, 'clock' | 'log' | 'random'>;
  /** Only in runs with rights. */
  readonly rights: RightsStore | undefined;
  readonly requestTimeoutMs: number;
  readonly misreader: { readonly hasMisread: boolean };
}

/** Accepts clients until the process ends. There is no graceful shutdown. */
export function serveClients(host: string, deps: ClientPortDeps): void {
  const { node, network, env, misreader } = deps;
  const metrics = createNodeMetrics().grpc;
  const execute = trustedExecute(withShortPages(executeOf(node), env.clock), misreader);
  const gate = gateOf(node);
  const info = {
    status: () => node.status(),
    historyId: () => node.historyId(),
    position: () => positionOf(node.status()),
  };
  const api = new GrpcApi(
    { execute, gate, limits: defaultLimits, info, clock: env.clock, log: env.log, metrics, ...rightsOf(deps) },
    { drainTimeoutMs: 1_000 },
  );
  void network.listen({ host, port: CLIENT_PORT }, (connection) => api.server.accept(new StreamBytes(connection)));
}

function rightsOf({ env, rights, requestTimeoutMs }: ClientPortDeps) {
  if (rights === undefined) return { authorizer: noChecks };
  const auth = new Authenticator({
    ...{ env, store: rights, passwords: new Passwords(env), timeoutMs: requestTimeoutMs },
    ...{ hostOf: () => 'client', certificateName: () => undefined },
  });
  return {
    auth,
    identify: auth.identify,
    authorizer: new Authorizer({ rights, limits: defaultLimits, clock: env.clock, requestTimeoutMs }),
  };
}
