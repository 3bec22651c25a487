/**
 * A node's part in running its cluster's membership (docs/architecture.md). The leader of a shard takes that shard's
 * steps, the leader of the system shard also cleans up the registry, and every node keeps its own row up to date. All
 * of this may be interrupted at any point, and repeated by this node or another.
 *
 * A *look* is the regular check of the node's state, twice per election timeout: a timer here calls `look` of each part.
 * Some parts count looks instead of time, so that a paused process does not take the other nodes for dead.
 *
 * These rules hold for shards 0 and 1 and for placed shards; `testing/shard-rules.long.test.ts` runs each on both.
 *
 * - A copy gets a vote only after its state was compared with that of the voters (`autopilot/step-proposer.ts`).
 * - A member that waits for a snapshot is not live, and not dead. A new voter has caught up: it is within 16 entries of
 *   the leader, or has what the leader had between half an election timeout and a whole one ago
 *   (`autopilot/member-views.ts`).
 * - Voters spread over zones. Full nodes, and after them nodes in memory, hold only what better nodes cannot take
 *   (`placement/node-choice.ts`).
 * - A node whose disk hangs tells the others. It counts as silent, and after the grace time as dead, but still answers
 *   Raft (`autopilot/hung-disks.ts`).
 * - A leader transfers its leadership if it is full, if its disk hangs, or if a damaged value keeps it from sending a
 *   snapshot (`autopilot/unfit-leader.ts`).
 * - A leader that misses a member, or is cut off from shard 0, transfers its leadership to a voter that is better off
 *   (`autopilot/better-leader.ts`, `links.ts`).
 * - A voter that is far from the others leads only if no near one can (`placement/distances.ts`).
 * - Except in shard 0, a full node pauses its replicas, and refuses snapshots that do not fit (`node/space`).
 * - The leader warns of its voters' disks, and of too many leases or sessions (`node/info.ts`).
 * - After a start, a node is ready when its replicas have caught up (`node/catch-up.ts`).
 * - A new node is ready when the shards that lack a voter have got one (`node/repair-wait.ts`).
 * - `health`, `can-stop`, the metrics and a node that pauses replicas count only working voters, of which one must
 *   reach the rest; in a move, in every configuration (`cluster/health/survival.ts`).
 * - A recovery takes the intact copy with the latest log (`recovery/best-copy.ts`).
 * - Loading a backup stops when the disk is almost full (`recovery/load-shard.ts`).
 */
import type { Clock, Log } from '../env/env.js';
import type { Replica } from '../shard/replica.js';
import { DEFAULT_SHARD, isPlaced, SYSTEM_SHARD } from '../registry/placement.js';
import { differs, type NodeChange } from '../registry/changes.js';
import type { ClusterRow, NodeRow, Registry, RemovedRow } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { defaultQuota } from '../registry/settings.js';
import type { MemberState } from './member-views.js';
import { Rebalancer } from './rebalancer.js';
import type { FirstRegistry } from '../registry/first-registry.js';
import { AllShards, type Shards } from './all-shards.js';
import { BetterLeader } from './better-leader.js';
import { CoalescedTask } from './coalesced-task.js';
import type { HungDisks } from './hung-disks.js';
import type { Links } from './links.js';
import { PlacedAutopilot, type PlacedAutopilotDeps } from './placed-autopilot.js';
import { RecentIndex } from './recent-index.js';
import { ShardAutopilot, type ShardAutopilotOptions } from './shard-autopilot.js';
import { cleanupTask, type CleanupTask } from './registry-cleanup.js';
import { stuckLeave } from './stuck-leaves.js';
import { takeBackLeave } from '../registry/leave-on-stop.js';
import { isSameQuota } from '../placement/quotas.js';
import { raiseVoters } from '../placement/voter-count.js';
import { handOverIfUnfit } from './unfit-leader.js';

export interface AutopilotDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly loop: Shards;
  readonly registry: RegistryStore;
  readonly rowsAtPeers: PlacedAutopilotDeps['rowsAtPeers'];
  readonly links: Links;
  readonly disks: HungDisks;
  /** The state of a node in gossip; undefined if gossip is off or does not know it. */
  readonly gossipStateOf: (nodeId: number) => string | undefined;
  /** How this node's row should change, given its present content. */
  readonly own: (row: NodeRow) => NodeChange;
  /** The registry to create if the cluster has none, once all nodes can read it. */
  readonly missingRegistry?: (() => FirstRegistry | undefined) | undefined;
  /** Called with unexpected errors. */
  readonly fail: (error: unknown) => void;
}

export interface AutopilotOptions extends Omit<ShardAutopilotOptions, 'pollMs'> {
  readonly electionTimeoutMs: number;
}

/**
 * How long a dead learner is kept, unless another node runs in its place: a node that is off over a weekend returns as
 * itself.
 */
export const DEAD_LEARNER_MS_MAX = 72 * 60 * 60 * 1_000;

/** Election timeouts for which a leave must have been stuck before it is taken back. */
const STUCK_TIMEOUTS = 10;

/**
 * One per node. Call `start` when the shards are open. `close` starts nothing new; running work ends with the shards at
 * the latest.
 */
export class Autopilot {
  readonly #deps: AutopilotDeps;
  readonly #options: AutopilotOptions;
  readonly #all: AllShards;
  /** Of shards 0 and 1. */
  readonly #unplaced = new Map<number, ShardAutopilot>();
  readonly #placed = new Map<Replica, PlacedAutopilot>();
  readonly #recentIndex = new RecentIndex();
  readonly #betterLeader: BetterLeader;
  readonly #registryTask: CoalescedTask;
  readonly #ownRow: CoalescedTask;
  readonly #quotaTask: CoalescedTask;
  readonly #rebalancer: Rebalancer;
  readonly #endings: (() => void)[] = [];
  #stuck: { readonly nodeId: number; readonly sinceMs: number } | undefined;

  constructor(deps: AutopilotDeps, options: AutopilotOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#all = new AllShards(deps.loop, options);
    this.#betterLeader = new BetterLeader({ ...deps, recentIndex: this.#recentIndex });
    this.#registryTask = new CoalescedTask(deps, () => this.#keepRegistry());
    this.#ownRow = new CoalescedTask(deps, () => this.#keepOwnRow());
    this.#quotaTask = new CoalescedTask(deps, () => this.#applyDefaultQuota());
    const leads = (): boolean => this.#all.leadsSystem;
    const isConnected = (id: number): boolean => deps.links.own.hears(id);
    this.#rebalancer = new Rebalancer({ ...deps, leads, isConnected, stateOf: (id) => this.#stateOf(id) }, options);
  }

  start(): void {
    const { clock, registry } = this.#deps;
    // Two checks per election timeout, because after each timeout the Raft core forgets which members it has heard
    // from.
    const pollMs = this.#options.electionTimeoutMs / 2;
    for (const shard of this.#all.replicas) {
      const autopilot = this.#autopilotOf(shard, pollMs);
      this.#unplaced.set(shard.shard, autopilot);
      this.#endings.push(onMembershipChange(shard, () => autopilot.wake()));
    }
    this.#followPlaced();
    this.#endings.push(this.#all.onLeadingSystem(() => this.#registryTask.ask()));
    const timer = clock.setInterval(pollMs, () => this.#look(), pollMs / 4);
    this.#endings.push(
      () => timer.cancel(),
      registry.onChange(() => this.#wake()),
    );
  }

  async close(): Promise<void> {
    for (const end of this.#endings.splice(0)) end();
    const running = [
      this.#registryTask,
      this.#ownRow,
      this.#quotaTask,
      this.#rebalancer,
      this.#deps.links,
      this.#deps.disks,
      ...this.#unplaced.values(),
      ...this.#placed.values(),
    ];
    await Promise.all(running.map((one) => one.close()));
  }

  #autopilotOf(shard: Replica, pollMs: number): ShardAutopilot {
    const { loop, gossipStateOf } = this.#deps;
    const isAlive = (nodeId: number): boolean => gossipStateOf(nodeId) === 'alive';
    const recentIndex = this.#recentIndex;
    return new ShardAutopilot(
      { ...this.#deps, shard, requests: loop.requests(shard.shard), isAlive, all: this.#all, recentIndex },
      { ...this.#options, pollMs },
    );
  }

  #look(): void {
    const { nodes } = this.#deps.registry.local();
    this.#deps.disks.look();
    for (const replica of this.#deps.loop.all) {
      this.#recentIndex.look(replica.raw);
      handOverIfUnfit(replica, nodes, this.#deps.disks, this.#recentIndex.of(replica.raw));
    }
    this.#betterLeader.look(this.#deps.loop.all, this.#deps.registry.local());
    for (const autopilot of this.#unplaced.values()) autopilot.look();
    this.#lookAtPlaced();
    this.#registryTask.ask();
    this.#ownRow.ask();
    this.#quotaTask.ask();
    this.#rebalancer.look();
  }

  #wake(): void {
    for (const autopilot of this.#unplaced.values()) autopilot.wake();
    this.#lookAtPlaced();
    this.#registryTask.ask();
    this.#quotaTask.ask();
    this.#rebalancer.look();
  }

  /** As the leader of the system shard sees the node. */
  #stateOf(nodeId: number, graceMs?: number): MemberState {
    return this.#unplaced.get(SYSTEM_SHARD)?.stateOf(nodeId, graceMs) ?? 'heard';
  }

  #lookAtPlaced(): void {
    const { placement } = this.#deps.registry.local();
    for (const autopilot of this.#placed.values()) autopilot.look(placement);
  }

  /** Placed replicas come and go, and their autopilots with them. */
  #followPlaced(): void {
    const { loop, fail } = this.#deps;
    const deps = { ...this.#deps, recentIndex: this.#recentIndex };
    const add = (replica: Replica): void => {
      if (isPlaced(replica.shard)) this.#placed.set(replica, new PlacedAutopilot(deps, this.#options, replica));
    };
    const remove = (replica: Replica): void => {
      this.#placed.get(replica)?.close().catch(fail);
      this.#placed.delete(replica);
    };
    for (const replica of loop.all) add(replica);
    this.#endings.push(loop.onAdded(add), loop.onRemoved(remove));
  }

  /** The leader of the system shard creates the registry, and cleans it up. */
  async #keepRegistry(): Promise<void> {
    const { registry, missingRegistry } = this.#deps;
    if (!this.#all.leadsSystem) {
      this.#stuck = undefined;
      return;
    }
    const local = registry.local();
    if (local.cluster === undefined) {
      const first = missingRegistry?.();
      if (first !== undefined) await registry.adopt(first.cluster, first.nodes);
      return;
    }
    await this.#openForWrites(local.cluster);
    if (raiseVoters(local) !== undefined) await registry.setCluster((now) => raiseVoters(now) ?? {});
    await this.#takeBackStuckLeave();
    if (this.#taskIn(local) === undefined) return;
    const wanted = await registry.read(true);
    // Only a linearizable read shows for certain who is in another shard.
    if (!(await this.#all.haveCaughtUp())) return;
    const task = this.#taskIn(wanted);
    if (task === undefined) return;
    await this.#execute(task);
    this.#registryTask.ask();
  }

  /** A new cluster accepts writes once it tolerates a failure, and from then on always. */
  async #openForWrites({ minimumVoters, wantedVoters }: ClusterRow): Promise<void> {
    if (minimumVoters === 0) return;
    const voters = this.#all.confStates().map((confState) => confState.voters.length);
    // If fewer voters are wanted by now, there is no need to wait for more.
    if (Math.min(...voters) < Math.min(minimumVoters, wantedVoters)) return;
    await this.#deps.registry.setCluster({ minimumVoters: 0 });
    this.#deps.log.info('the new cluster has enough voters and now accepts writes', { voters: minimumVoters });
  }

  async #takeBackStuckLeave(): Promise<void> {
    const { clock, log, registry } = this.#deps;
    const nodeId = stuckLeave(registry.local(), this.#all.confStates());
    if (nodeId !== this.#stuck?.nodeId)
      this.#stuck = nodeId === undefined ? undefined : { nodeId, sinceMs: clock.nowMs() };
    if (
      this.#stuck === undefined ||
      clock.nowMs() < this.#stuck.sinceMs + STUCK_TIMEOUTS * this.#options.electionTimeoutMs
    )
      return;
    await registry.update(this.#stuck.nodeId, takeBackLeave);
    log.warn(
      'a leaving node stays in the cluster, because no other node can take its replicas or its vote; add a node, then repeat kvorum leave',
      { nodeId },
    );
  }

  #taskIn(registry: Registry): CleanupTask | undefined {
    const isLongDead = (row: NodeRow): boolean => {
      // A machine that starts empty again and again, and never gets as far as to answer, would soon fill the cluster.
      const isAddressTaken = [...registry.nodes.values()].some(
        ({ nodeId, peerAddress }) => nodeId > row.nodeId && peerAddress === row.peerAddress,
      );
      return this.#stateOf(row.nodeId, isAddressTaken ? this.#options.deadNodeGraceMs : DEAD_LEARNER_MS_MAX) === 'dead';
    };
    return cleanupTask(registry, this.#all.confStates(), isLongDead);
  }

  async #execute(task: CleanupTask): Promise<void> {
    const { log, registry } = this.#deps;
    const { nodeId } = task;
    if (task.kind === 'dismiss') {
      await registry.update(nodeId, { state: 'leaving' });
      log.warn(
        'removing a learner that has been down for days, or whose address another node has; if it is started again, it joins with a new id',
        {
          nodeId,
        },
      );
      return;
    }
    const { why } = await registry.retire(nodeId, task.why);
    log.info(`node ${nodeId} is no longer in the cluster, because ${reasons[why]}`, { nodeId, why });
  }

  /** The leader of `default` copies its quota from the registry into its log, as those of placed shards do. */
  async #applyDefaultQuota(): Promise<void> {
    const { loop, registry } = this.#deps;
    const replica = loop.shard(DEFAULT_SHARD);
    if (replica === undefined) return;
    const { term } = replica.raw;
    const isDue = ({ cluster }: Registry): boolean => {
      const leads = replica.isLeader && replica.isServing && replica.raw.term === term;
      return leads && cluster !== undefined && !isSameQuota(defaultQuota(cluster), replica.machine?.quota);
    };
    if (!isDue(registry.local())) return;
    // The local copy may be older than the quota that an earlier leader has set.
    const wanted = await registry.read(true);
    if (isDue(wanted)) replica.setQuota(defaultQuota(wanted.cluster));
  }

  /** Keeps this node's registry row up to date: its addresses, version and requested role. */
  async #keepOwnRow(): Promise<void> {
    const { registry, own } = this.#deps;
    const row = registry.local().nodes.get(this.#options.nodeId);
    if (row !== undefined && differs(row, own(row))) await registry.update(this.#options.nodeId, own);
  }
}

function onMembershipChange(replica: Replica, listener: () => void): () => void {
  const { confHistory } = replica;
  let lastIndex = confHistory.lastIndex;
  return replica.state.onChange(() => {
    if (confHistory.lastIndex === lastIndex) return;
    lastIndex = confHistory.lastIndex;
    listener();
  });
}

const reasons: Readonly<Record<RemovedRow['why'], string>> = {
  left: 'it has left, or was down for days',
  operator: 'an operator removed it',
  replaced: 'another node replaced it',
};
