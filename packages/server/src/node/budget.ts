/** The totals that the replicas of a node share, from its options: memory, log, history and file descriptors. */
import { HISTORY_SHARE } from '@kvorum/core/kv/record-ring.js';
import type { Env } from '../env/env.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { optionTable } from '../options/option-table.js';
import { FIRST_PLACED_SHARD } from '../registry/placement.js';
import type { ClusterRow } from '../registry/registry.js';
import { historyLimits } from '../registry/settings.js';
import type { WatchMemory } from '../service/watch/watch-memory.js';
import { lend } from '../shard/lending.js';
import { planMemory } from '../shard/memory-plan.js';
import { NodeBudget, type Resources } from '../shard/node-budget.js';
import { connectionsBeside } from './descriptors.js';
import type { NodeParts } from './node-parts.js';

export interface BudgetDeps extends Pick<NodeParts, 'env' | 'options' | 'storage'> {
  readonly settings: () => ClusterRow | undefined;
}

export function createBudget({ env, options, settings, storage }: BudgetDeps): NodeBudget {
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
  return new NodeBudget(totals, storage.gate, planMemory(env, options));
}

/** Call it with every tick of the loop. */
export function tickBudget({ budget, env, loop, options, ports }: NodeParts): void {
  const replicas = [...loop.all];
  budget.count(replicas);
  const placed = replicas.length - FIRST_PLACED_SHARD;
  // The system shard needs next to nothing, so `default` alone need not share.
  if (placed <= 0 && budget.share === undefined) return;
  budget.divide(replicas);
  ports.clientPort?.connections.limitSockets(connectionsBeside(placed, env, options));
}

/** Call it at the start and with every tick, after the budget has counted. Returns how many holdings it has ended. */
export function lendMemory({ budget, ports }: NodeParts, watches: WatchMemory): number {
  if (!Number.isFinite(budget.plan.total)) return 0;
  const connections = ports.clientPort?.connections;
  const { freeBytes, ended } = lend(budget.plan, budget.dataBytes, connections ? [watches, connections] : [watches]);
  budget.lend(freeBytes);
  return ended;
}

interface NodeRoom {
  readonly budget: NodeBudget;
  readonly storage: { readonly nodeLog: { readonly isNoSpace: boolean } };
}

/** Whether the node has no room for more data, on its disk or in memory. */
export function isNodeFull({ budget, storage }: NodeRoom): boolean {
  return storage.nodeLog.isNoSpace || budget.isMemoryFull;
}

/** Whether the workers of queues may write, also if the node is full. */
export function hasReserve({ budget, space, storage }: NodeRoom & Pick<NodeParts, 'space'>): boolean {
  return budget.hasReserve && !(storage.nodeLog.isNoSpace && space.isBelow('workers'));
}

/** The options, with those defaults lowered that are too large for the node's memory. Also limits the garbage. */
export function withinMemory(env: Env, options: ResolvedNodeOptions): ResolvedNodeOptions {
  const { buffer, garbage } = planMemory(env, options);
  env.memory?.limitGarbage(garbage);
  const fitted = { ...options };
  const lower = (name: (typeof buffers)[number] | 'logRetainBytesNode', max: number): void => {
    if (options[name] === optionTable[name].default) fitted[name] = Math.min(options[name], max);
  };
  for (const name of buffers) lower(name, buffer);
  if (options.storage === 'memory') lower('logRetainBytesNode', 2 * buffer);
  return fitted;
}

const buffers = ['ringBytes', 'logWindowBytes', 'peerQueueBytes', 'requestQueueBytes'] as const;
