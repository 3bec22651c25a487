/** A node's client port on the simulated network: the production HTTP/2, gRPC and `kvorum.v1` services. */
import type { Log } from '@kvorum/server/internal/env/env.js';
import type { Network } from '@kvorum/server/internal/env/network.js';
import { createNodeMetrics } from '@kvorum/server/internal/env/node-metrics.js';
import { GrpcApi } from '@kvorum/server/internal/api/grpc/grpc-api.js';
import { executeOf, type KvorumNode } from '@kvorum/server/internal/node/kvorum-node.js';
import { positionOf } from '@kvorum/server/internal/service/node-position.js';
import type { Processor } from '../machine/processor.js';
import { StreamBytes } from './stream-bytes.js';
import { trustedExecute } from './trusted-execute.js';

export const CLIENT_PORT = 2379;

export interface ClientPortDeps {
  readonly node: KvorumNode;
  readonly processor: Processor;
  readonly network: Network;
  readonly log: Log;
  readonly misreader: { readonly hasMisread: boolean };
}

/** Accepts clients until the process ends. There is no graceful shutdown. */
export function serveClients(host: string, { node, processor, network, log, misreader }: ClientPortDeps): void {
  const metrics = createNodeMetrics().grpc;
  const execute = trustedExecute(executeOf(node), misreader);
  const info = {
    status: () => node.status(),
    historyId: () => node.historyId(),
    position: () => positionOf(node.status()),
  };
  const api = new GrpcApi({ execute, info, clock: processor, log, metrics }, { drainTimeoutMs: 1_000 });
  void network.listen({ host, port: CLIENT_PORT }, (connection) => api.server.accept(new StreamBytes(connection)));
}
