/** Writes the changes of `next-change.ts` to the registry while this node leads the system shard. */
import type { Clock, Log } from '../env/env.js';
import { planExchange } from '../placement/exchange.js';
import { CoalescedTask } from './coalesced-task.js';
import type { Registry } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { MemberState } from './member-views.js';
import { type LeaderView, nextPlacementChange } from './next-change.js';
import { haveSameNodes, type Placement, type ShardRow } from '../registry/placement.js';
import { planNodes } from '../placement/replan.js';

export interface RebalancerDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly registry: Pick<RegistryStore, 'local' | 'changePlacement' | 'compact'>;
  /** Whether this node leads the system shard. */
  readonly leads: () => boolean;
  readonly stateOf: (nodeId: number) => MemberState;
  readonly isConnected: (nodeId: number) => boolean;
  readonly fail: (error: unknown) => void;
}

/** Election timeouts for which the nodes must have stayed the same before replicas are evened out. */
const SETTLE_TIMEOUTS = 3;
/** The same for uneven bytes. Each shard reports its size in that time, so a short peak moves nothing. */
const UNEVEN_TIMEOUTS = 20;

/** One per node. */
export class Rebalancer {
  readonly #deps: RebalancerDeps;
  readonly #settleMs: number;
  readonly #unevenMs: number;
  readonly #task: CoalescedTask;
  /** The planner's nodes as text, and since when they have been the same. */
  #nodes = { text: '', sinceMs: 0 };
  /** The next exchange in this registry, and since when there has always been one. */
  #exchange: { readonly registry: Registry; readonly rows: readonly ShardRow[]; readonly sinceMs: number } | undefined;
  /** The last input that needed no change, so that an idle cluster plans nothing. */
  #done: { readonly registry: Registry; readonly states: string } | undefined;

  constructor(deps: RebalancerDeps, { electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.#deps = deps;
    this.#settleMs = SETTLE_TIMEOUTS * electionTimeoutMs;
    this.#unevenMs = UNEVEN_TIMEOUTS * electionTimeoutMs;
    this.#task = new CoalescedTask(deps, () => this.#run());
  }

  /** Call it regularly, and when the registry has changed. */
  look(): void {
    if (!this.#deps.leads()) this.#exchange = undefined;
    else if (this.#deps.registry.local().placement.keyspaces.size > 0) this.#task.ask();
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  async #run(): Promise<void> {
    const { isConnected, leads, registry, stateOf } = this.#deps;
    const local = registry.local();
    const view = this.#viewOf(local);
    const nodes = [...local.nodes.keys()].map((id) => `${stateOf(id)} ${isConnected(id)}`);
    const states = `${view.isSettled} ${view.exchange?.length} ${nodes.join()}`;
    if (this.#done?.registry === local && this.#done.states === states) return;
    if (nextPlacementChange(view) === undefined) {
      this.#done = { registry: local, states };
      // The leaders of shards write their sizes, too.
      return registry.compact();
    }
    const after = await registry.changePlacement((now) =>
      leads() ? nextPlacementChange(this.#viewOf(now)) : undefined,
    );
    this.#logChanges(local.placement, after.placement);
    await registry.compact();
  }

  #viewOf(registry: Registry): LeaderView {
    const nowMs = this.#deps.clock.nowMs();
    const text = JSON.stringify(planNodes(registry));
    if (text !== this.#nodes.text) this.#nodes = { text, sinceMs: nowMs };
    const { nodes, placement } = registry;
    const isSettled = nowMs - this.#nodes.sinceMs >= this.#settleMs;
    const { stateOf, isConnected } = this.#deps;
    return { nodes, placement, stateOf, isConnected, isSettled, exchange: this.#dueExchange(registry, nowMs) };
  }

  #dueExchange(registry: Registry, nowMs: number): readonly ShardRow[] {
    if (this.#exchange?.registry !== registry) {
      const sinceMs = this.#exchange?.rows.length ? this.#exchange.sinceMs : nowMs;
      this.#exchange = { registry, rows: planExchange(registry), sinceMs };
    }
    return nowMs - this.#exchange.sinceMs >= this.#unevenMs ? this.#exchange.rows : [];
  }

  #logChanges(before: Placement, after: Placement): void {
    const { log } = this.#deps;
    for (const nodeId of after.deadNodes.filter((id) => !before.deadNodes.includes(id)))
      log.warn(
        'a node has been down or hung for the grace time, or has a successor, so other nodes take its replicas if they can',
        { nodeId },
      );
    for (const { id, keyspace, wanted } of after.shards.values()) {
      const from = before.shards.get(id)?.wanted ?? wanted;
      if (!haveSameNodes(from, wanted))
        log.info('moving replicas', { keyspace, shard: id, from: from.join(', '), to: wanted.join(', ') });
    }
  }
}
