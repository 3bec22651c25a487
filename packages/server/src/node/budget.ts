/** The totals that the replicas of a node share, from its options: memory, log, history and file descriptors. */
import { HISTORY_SHARE } from '@kvorum/core/kv/record-ring.js';
import { FIRST_PLACED_SHARD } from '../registry/placement.js';
import type { ClusterRow } from '../registry/registry.js';
import { historyLimits } from '../registry/settings.js';
import { NodeBudget, type Resources } from '../shard/node-budget.js';
import { connectionsBeside } from './descriptors.js';
import type { NodeParts } from './node-parts.js';

export interface BudgetDeps extends Pick<NodeParts, 'env' | 'loop' | 'options' | 'ports' | 'storage'> {
  readonly settings: () => ClusterRow | undefined;
}

export interface Budget {
  /** Call it with every tick of the loop. */
  tick(): void;
  /** The history that each keyspace may always have. */
  historyBytes(): number;
}

export function createBudget({ env, loop, options, ports, settings, storage }: BudgetDeps): Budget {
  const totals = (): Resources => ({
    unflushed: options.ringBytes / 2,
    cached: options.ringBytes * HISTORY_SHARE,
    // Without a disk, the log is only there.
    logWindow: options.storage === 'memory' ? Number.POSITIVE_INFINITY : options.logWindowBytes,
    log: options.logRetainBytesNode,
    history: historyLimits(settings())?.keepBytes ?? Number.POSITIVE_INFINITY,
    queuedBytes: options.requestQueueBytes,
    queuedCommands: options.requestQueueCount,
    queuedReads: options.requestQueueCount,
  });
  const budget = new NodeBudget(totals, storage.gate);
  return {
    tick() {
      const replicas = [...loop.all];
      const placed = replicas.length - FIRST_PLACED_SHARD;
      // The system shard needs next to nothing, so `default` alone need not share.
      if (placed <= 0 && budget.share === undefined) return;
      budget.divide(replicas);
      ports.clientPort?.connections.limitSockets(connectionsBeside(placed, env, options));
    },
    historyBytes: () => budget.share?.history ?? Number.POSITIVE_INFINITY,
  };
}
