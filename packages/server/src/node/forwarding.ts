/** Connects the two ends of forwarding to the node's replicas, registry and transport. */
import { rowOfShard } from '../forwarding/find-shard.js';
import { ForwardHost, type ForwardHostDeps } from '../forwarding/forward-host.js';
import { LocalReplicas } from '../forwarding/local-replicas.js';
import { Router } from '../forwarding/router.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { Authorizer } from '../service/authorizer.js';
import type { RequestLimits } from '../service/request-limits.js';
import type { ServedShards } from './served-shards.js';
import type { NodeParts } from './node-parts.js';

export interface ForwardingDeps
  extends Pick<NodeParts, 'budget' | 'data' | 'env' | 'loop' | 'metrics' | 'options' | 'ports'> {
  readonly served: Pick<ServedShards, 'ofShard' | 'watchTotals'>;
  readonly registry: RegistryStore;
  readonly authorizer: Authorizer;
  readonly limits: RequestLimits;
}

export function createForwarding(deps: ForwardingDeps): { readonly router: Router; readonly forwardHost: ForwardHost } {
  const { data, env, authorizer, served, loop, options, ports, registry } = deps;
  const { clock, log } = env;
  const metrics = deps.metrics.forwarding;
  const replicas = new LocalReplicas(data.nodeId, (shard) => served.ofShard(shard));
  const router = new Router({
    clock,
    replicas,
    registry,
    metrics,
    limits: deps.limits,
    memory: deps.budget.plan,
    watchMemory: served.watchTotals.memory,
    requestTimeoutMs: options.requestTimeoutMs,
    transport: () => ports.transport,
    endReason: () => loop.endReason,
  });
  const rowOf = (shard: number) => rowOfShard(registry.local().placement, shard);
  const slotsOf = (shard: number) => rowOf(shard)?.slots;
  const ownerIn: ForwardHostDeps['ownerIn'] = (shard, caller) =>
    authorizer.forwardedOwner(caller, rowOf(shard)?.keyspace);
  return { router, forwardHost: new ForwardHost({ clock, log, replicas, metrics, slotsOf, ownerIn }) };
}
