/**
 * Asks nodes about their replicas. A node answers few calls at a time, so it gets one: callers that arrive meanwhile
 * share the next. They cannot share the running one, whose answer may be older than their call.
 */
import type { NodeRow } from '../../registry/registry.js';
import type { ClusterParts } from '../cluster-parts.js';
import type { NodeAnswer } from '../health/diagnose.js';
import { fetchStats } from '../health/fetch-stats.js';
import { HEALTH_MS_DEFAULT } from '../limits.js';
import { type Reports, reportsOf } from './keyspace-view.js';

type Asked = Pick<NodeRow, 'nodeId' | 'incarnation'>;

export class ReplicaReports {
  readonly #parts: Pick<ClusterParts, 'self' | 'peers'>;
  /** By node id. */
  readonly #running = new Map<number, Promise<NodeAnswer>>();
  readonly #next = new Map<number, Promise<NodeAnswer>>();

  constructor(parts: Pick<ClusterParts, 'self' | 'peers'>) {
    this.#parts = parts;
  }

  /** Always resolves. Nodes that do not answer are left out. */
  async ask(nodes: readonly Asked[]): Promise<Reports> {
    const answers = nodes.map(async (node) => [node.nodeId, await this.#share(node)] as const);
    return reportsOf(new Map(await Promise.all(answers)));
  }

  #share(node: Asked): Promise<NodeAnswer> {
    const { nodeId } = node;
    const running = this.#running.get(nodeId);
    const next =
      this.#next.get(nodeId) ??
      running?.then(() => {
        this.#next.delete(nodeId);
        return this.#call(node);
      });
    if (next === undefined) return this.#call(node);
    this.#next.set(nodeId, next);
    return next;
  }

  #call(node: Asked): Promise<NodeAnswer> {
    const { self, peers } = this.#parts;
    const { nodeId } = node;
    // A silent node loses its connection within seconds, so later calls do not wait for it.
    if (nodeId !== self.nodeId && !peers.isConnected(nodeId)) return Promise.resolve({ error: 'not connected' });
    const call = fetchStats(this.#parts, node, HEALTH_MS_DEFAULT, true).finally(() => this.#running.delete(nodeId));
    this.#running.set(nodeId, call);
    return call;
  }
}
