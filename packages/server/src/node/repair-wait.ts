/**
 * Keeps a new node from being ready until the shards have the voters back that they lacked when it came. Whoever
 * replaces nodes one by one takes the next when this one is ready, so repairs that go to other nodes count too.
 *
 * A later failure never renews the wait, because it would take healthy nodes out of their load balancer. But a repair
 * that was only blocked counts again when it can go on.
 */
import { type OpenRepair, openRepairs } from '../autopilot/open-repairs.js';
import { successorsOf } from '../autopilot/registry-cleanup.js';
import { counted, listed } from '../cluster/health/words.js';
import type { NodeChange } from '../registry/changes.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '../registry/placement.js';
import type { NodeRow, Registry } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { Replica } from '../shard/replica.js';
import type { NodeParts } from './node-parts.js';

/** Election timeouts after which blocked repairs no longer count. At first, a node is only not connected yet. */
const BLOCKED_TIMEOUTS = 5;

export interface RepairWaitDeps extends Pick<NodeParts, 'data' | 'env' | 'isNew' | 'loop' | 'options' | 'ports'> {
  readonly registry: Pick<RegistryStore, 'local'>;
}

/** One per start of a node. */
export class RepairWait {
  readonly #deps: RepairWaitDeps;
  #isOver: boolean;
  #blockedSinceMs: number | undefined;
  /** Once the node was ready beside blocked repairs: their lost voters. Only these can make it wait again. */
  #onlyFor: readonly number[] | undefined;
  /** The last result, because planning is expensive. */
  #known: { readonly registry: Registry; readonly input: string; readonly repairs: readonly OpenRepair[] } | undefined;

  constructor(deps: RepairWaitDeps) {
    this.#deps = deps;
    this.#isOver = deps.data.firstVoters.includes(deps.data.nodeId) || deps.options.role === 'learner';
  }

  /** Call it regularly, so that the wait also ends if nobody asks. */
  tick(): void {
    if (this.#isOver) return;
    const isCurrent = ({ freshness, machine }: Replica) =>
      freshness.stalenessMs(machine?.appliedIndex ?? 0) !== undefined;
    if (this.#unplaced().filter(isCurrent).length === 2) this.refusal();
  }

  /** Why the node is not ready. Call it only when shards 0 and 1 have caught up, because that can end the wait. */
  refusal(): string | undefined {
    if (this.#isOver) return undefined;
    const { data, env, options } = this.#deps;
    const registry = this.#deps.registry.local();
    const isNew = this.#deps.isNew || registry.nodes.get(data.nodeId)?.isNew === true;
    const isIn = registry.nodes.has(data.nodeId) && this.#unplaced().every(({ isMember }) => isMember);
    if (!isIn && isNew && registry.cluster !== undefined)
      return 'this new node is not a member of all shards yet; wait a moment';
    if (!isIn) return undefined;
    const all = isNew || this.#onlyFor !== undefined ? this.#repairs(registry) : [];
    const repairs = all.filter(({ gone }) => this.#onlyFor?.some((id) => gone.includes(id)) ?? true);
    const nowMs = env.clock.nowMs();
    this.#blockedSinceMs = repairs.every(({ isBlocked }) => isBlocked) ? (this.#blockedSinceMs ?? nowMs) : undefined;
    const blockedMs = nowMs - (this.#blockedSinceMs ?? nowMs);
    this.#isOver = repairs.length === 0;
    if (this.#isOver) this.#known = undefined;
    else if (blockedMs < BLOCKED_TIMEOUTS * options.electionTimeoutMs) return describe(repairs, registry);
    this.#onlyFor ??= repairs.flatMap(({ gone }) => gone);
    return undefined;
  }

  /** The mark in the node's row makes the wait outlast a restart. */
  ownChange(): NodeChange {
    return this.#isOver || this.#onlyFor !== undefined ? { isNew: undefined } : {};
  }

  #repairs(registry: Registry): readonly OpenRepair[] {
    const { data, ports } = this.#deps;
    const isConnected = (id: number): boolean => id === data.nodeId || ports.transport?.isConnected(id) === true;
    const connected = [...registry.nodes.keys()].filter(isConnected);
    // A node that this one has met, or that came later, has not failed before this one came.
    const wasDown = ({ nodeId }: NodeRow): boolean =>
      nodeId < data.nodeId && ports.transport?.introductionOf(nodeId) === undefined;
    const isGone = (row: NodeRow): boolean =>
      row.state === 'lost' || (!isConnected(row.nodeId) && (isGivenUp(registry, row) || wasDown(row)));
    const gone = [...registry.nodes.values()].filter(isGone).map(({ nodeId }) => nodeId);
    const confStates = this.#unplaced().map(({ raw }) => raw.confState());
    const input = JSON.stringify([confStates, gone, connected]);
    if (this.#known?.registry !== registry || this.#known.input !== input)
      this.#known = { registry, input, repairs: openRepairs({ registry, confStates, gone, isConnected }) };
    return this.#known.repairs;
  }

  #unplaced(): readonly Replica[] {
    return [SYSTEM_SHARD, DEFAULT_SHARD].flatMap((shard) => this.#deps.loop.shard(shard) ?? []);
  }
}

/** Whether the cluster replaces the node without further grace. */
function isGivenUp(registry: Registry, row: NodeRow): boolean {
  const isDead = registry.placement.deadNodes.includes(row.nodeId);
  return row.state !== 'active' || isDead || successorsOf(registry, row.nodeId).length > 0;
}

function describe(repairs: readonly OpenRepair[], registry: Registry): string {
  const what = `this new node waits for the repair of ${counted(repairs.length, 'shard')}; wait before you stop another node`;
  const inGrace = [...registry.nodes.values()]
    .filter((row) => !isGivenUp(registry, row) && repairs.some(({ gone }) => gone.includes(row.nodeId)))
    .filter(({ nodeId }) => !repairs.some(({ gone, isBlocked }) => isBlocked && gone.includes(nodeId)))
    .map(({ nodeId }) => nodeId);
  if (inGrace.length === 0) return what;
  const names = listed(
    inGrace.map((id) => `node ${id}`),
    'and',
  );
  return `${what}. There is no connection to ${names}. Start a node that is down. Otherwise it is replaced after deadNodeGraceMs; if it is lost for good, do that now: kvorum remove ${inGrace[0]}`;
}
