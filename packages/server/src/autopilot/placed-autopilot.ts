/**
 * Manages one placed shard while this node leads it: moves its members towards the row's `wanted`, reports them and its
 * size in the row, gives the shard its part of the keyspace's quota, and seals it for a drop or a split.
 *
 * The local registry only shows when there may be something to do. Each action is planned from a linearizable read, by
 * a leader whose term began before that read. So no other leader can have taken a node out of `holders` that this one
 * then adds.
 */
import { SPLITS_LEVEL } from '@kvorum/core/kv/feature-level.js';
import type { Children, Quota } from '@kvorum/core/kv/meta.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { slotCount } from '@kvorum/protocol';
import type { Clock, Log, Timer } from '../env/env.js';
import { isSizeOutdated } from '../placement/exchange.js';
import { isSameQuota, shardQuota } from '../placement/quotas.js';
import { differsOn, type ShardSize } from '../placement/sizes.js';
import { oversizeOf } from '../placement/splits.js';
import { REPLICA_BYTES } from '../shard/node-budget.js';
import type { Replica } from '../shard/replica.js';
import type { KeyspaceRow, Placement, ShardRow } from '../registry/placement.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { passBarrier } from '../shard/shard-requests.js';
import { StoreError, usedBytes } from '../storage/revision-store.js';
import type { Shards } from './all-shards.js';
import { CoalescedTask } from './coalesced-task.js';
import type { HungDisks } from './hung-disks.js';
import { LeaderReturn } from './leader-return.js';
import type { Links } from './links.js';
import { memberViews } from './member-views.js';
import { isSettled, planMove, reportMembers } from './plan-move.js';
import type { MembershipStep } from './plan-step.js';
import type { RecentIndex } from './recent-index.js';
import { StepProposer } from './step-proposer.js';

/** The rows of a shard at a sound node. A failure counts as no row, or as a row that has changed. */
export interface RowsAtPeers {
  /** Linearizable. Has only this shard and its keyspace. */
  read(shard: number): Promise<Placement>;
  readonly replaceShard: RegistryStore['replaceShard'];
}

export interface PlacedAutopilotDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly loop: Shards;
  readonly registry: Pick<RegistryStore, 'local' | 'read' | 'replaceShard'>;
  /** Undefined unless this node's system shard is corrupt. */
  readonly rowsAtPeers: () => RowsAtPeers | undefined;
  readonly links: Pick<Links, 'isBehind'>;
  readonly disks: Pick<HungDisks, 'hangs'>;
  readonly recentIndex: Pick<RecentIndex, 'of'>;
  readonly fail: (error: unknown) => void;
}

/** Times in milliseconds. */
export interface PlacedAutopilotOptions {
  readonly nodeId: number;
  readonly electionTimeoutMs: number;
  /** Time limit of one change. */
  readonly timeoutMs: number;
}

type Action =
  | { readonly kind: 'step'; readonly step: MembershipStep }
  | { readonly kind: 'seal' }
  | { readonly kind: 'split'; readonly children: Children }
  | { readonly kind: 'quota'; readonly quota: Quota | undefined }
  | { readonly kind: 'report'; readonly before: ShardRow; readonly after: ShardRow };

/** Election timeouts between two reports of a small change in size, because every node applies each of them. */
const SIZE_TIMEOUTS = 10;
/** Election timeouts between two reads of a shard's row at another node. */
const PEER_READ_TIMEOUTS = 4;
/** How often in an election timeout a leader looks whether a new member has caught up. */
const NEWCOMER_LOOKS = 40;

/** One per placed replica. */
export class PlacedAutopilot {
  readonly #deps: PlacedAutopilotDeps;
  readonly #options: PlacedAutopilotOptions;
  readonly #replica: Replica;
  readonly #task: CoalescedTask;
  readonly #steps: StepProposer;
  readonly #leaderReturn: LeaderReturn;
  readonly #unsubscribe: () => void;
  /** The term and voters at the last plan, and when they were first seen. */
  #seen = { voters: '', sinceMs: 0 };
  #reportedMs = Number.NEGATIVE_INFINITY;
  #nextPeerReadMs = 0;
  /** The size of the store, and until when it counts. */
  #disk = { bytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  /** When this leader was elected, or last changed the shard. */
  #steppedMs = 0;
  #nextLook: Timer | undefined;

  constructor(deps: PlacedAutopilotDeps, options: PlacedAutopilotOptions, replica: Replica) {
    this.#deps = deps;
    this.#options = options;
    this.#replica = replica;
    this.#task = new CoalescedTask(deps, () => this.#act());
    const requests = deps.loop.requests(replica.shard);
    const onCompared = (): void => this.#task.ask();
    this.#steps = new StepProposer({ ...deps, replica, requests, onCompared }, options.timeoutMs);
    this.#leaderReturn = new LeaderReturn(deps, options, replica);
    this.#unsubscribe = onProgress(replica, () => {
      this.#steppedMs = deps.clock.nowMs();
      this.#task.ask();
    });
  }

  /** Call it twice per election timeout, and when the local registry has changed. */
  look(placement: Placement): void {
    this.#leaderReturn.look(placement);
    if (!this.#replica.isLeader) return;
    const { clock, rowsAtPeers } = this.#deps;
    const isDue = rowsAtPeers() ? clock.nowMs() >= this.#nextPeerReadMs : this.#plan(placement) !== undefined;
    if (isDue) this.#task.ask();
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    await Promise.all([this.#task.close(), this.#leaderReturn.close()]);
    this.#nextLook?.cancel();
  }

  async #act(): Promise<void> {
    const { clock, loop, registry } = this.#deps;
    const replica = this.#replica;
    const { term } = replica.raw;
    const atPeers = replica.isLeader ? this.#deps.rowsAtPeers() : undefined;
    if (atPeers) this.#nextPeerReadMs = clock.nowMs() + PEER_READ_TIMEOUTS * this.#options.electionTimeoutMs;
    else if (this.#plan(registry.local().placement) === undefined) return this.#awaitNewcomer();
    const placement = atPeers ? await atPeers.read(replica.shard) : (await registry.read(true)).placement;
    const planInTerm = (): Action | undefined => (replica.raw.term === term ? this.#plan(placement) : undefined);
    const action = planInTerm();
    // Without its own rows, this node could not found the children of a split.
    if (action === undefined || (atPeers && action.kind === 'split')) this.#awaitNewcomer();
    else if (action.kind === 'seal') replica.seal();
    else if (action.kind === 'split') replica.split(action.children);
    else if (action.kind === 'quota') replica.setQuota(action.quota);
    else if (action.kind === 'step') await this.#steps.propose(action.step);
    else if (action.kind === 'report') {
      // The barrier shows that no newer leader had added a member when the row was read.
      if (!(await passBarrier(loop.requests(replica.shard), this.#options.timeoutMs))) return;
      const report = planInTerm();
      if (report?.kind === 'report' && (await (atPeers ?? registry).replaceShard(report.before, report.after)))
        this.#reportedMs = clock.nowMs();
    }
  }

  /** No event says that a learner has caught up, and the regular look would double the time of a small move. */
  #awaitNewcomer(): void {
    const { clock, registry } = this.#deps;
    const { isLeader, raw, shard } = this.#replica;
    const { wanted = [] } = registry.local().placement.shards.get(shard) ?? {};
    const isEarly = clock.nowMs() < this.#steppedMs + 2 * this.#options.electionTimeoutMs;
    if (!isEarly || !isLeader || !raw.confState().learners.some((id) => wanted.includes(id))) return;
    this.#nextLook?.cancel();
    this.#nextLook = clock.setTimer(this.#options.electionTimeoutMs / NEWCOMER_LOOKS, () => this.#task.ask());
  }

  /** Undefined also if this node cannot act now. */
  #plan({ shards, keyspaces }: Placement): Action | undefined {
    const replica = this.#replica;
    if (!replica.isLeader || !replica.isServing) return undefined;
    const { raw, machine, shard } = replica;
    const row = shards.get(shard);
    if (row === undefined || machine === undefined || this.#deps.loop.shard(shard) !== replica) return undefined;
    // Its founders report that seal, together with the children.
    if (machine.children !== undefined) return undefined;
    if (machine.isSealed)
      return row.isSealed ? undefined : { kind: 'report', before: row, after: { ...row, isSealed: true } };
    const keyspace = keyspaces.get(row.keyspace);
    const isDropped = keyspace?.state === 'dropping';
    const quota = shardQuota(keyspace?.quota, slotCount / (row.slots[1] - row.slots[0]));
    if (keyspace !== undefined && !isDropped && !isSameQuota(quota, machine.quota)) return { kind: 'quota', quota };
    if (!isDropped && isSettled(row, raw.confState()))
      return this.#planSplit(row, keyspace) ?? this.#planSize(row, this.#sizeOf(machine));
    const { confState, sinceIndex, progress, isJoint, isChangePending, transferringTo } = replica.membershipStatus();
    const { hasCommittedInTerm, lastIndex } = raw.basicStatus();
    if (!raw.isLeader || !hasCommittedInTerm || isChangePending || transferringTo !== undefined) return undefined;
    // A sealed shard could never leave a joint configuration.
    if (isDropped && !isJoint) return { kind: 'seal' };
    const isDrained = this.#isDrained(`${raw.term}: ${confState.voters} ${confState.votersOutgoing}`);
    const recentIndex = this.#deps.recentIndex.of(raw);
    const isHeard = (id: number): boolean =>
      !this.#deps.disks.hangs(id) && progress.some(({ nodeId, isRecentlyActive }) => nodeId === id && isRecentlyActive);
    const status = { leader: raw.id, sinceIndex, lastIndex, recentIndex, progress };
    const members = memberViews(status, (id) => (isHeard(id) ? 'heard' : 'silent'));
    const step = planMove({ row, leader: raw.id, confState, members, isDrained });
    if (step !== undefined) return { kind: 'step', step };
    const after = reportMembers(row, confState);
    const firstRevision = row.firstRevision ?? (row.origin === 'copy' ? machine.currentRevision : undefined);
    return after && { kind: 'report', before: row, after: { ...after, firstRevision, ...this.#sizeOf(machine) } };
  }

  /** Only for a shard whose members are all voters, and as wanted. */
  #planSplit(row: ShardRow, keyspace: KeyspaceRow | undefined): Action | undefined {
    const { machine, raw, state } = this.#replica;
    if (machine === undefined || machine.featureLevel < SPLITS_LEVEL) return undefined;
    const live = { bytes: machine.sizes.liveBytes, memoryBytes: machine.memoryBytes - machine.tombstoneBytes };
    const isOversized = oversizeOf(row, keyspace, live, this.#deps.registry.local().nodes);
    if (isOversized !== row.isOversized) return { kind: 'report', before: row, after: { ...row, isOversized } };
    const { children, split } = row;
    // After a restart, the row can still say that this node is nearly done.
    if (children === undefined || split?.waitsFor.length !== 0 || state.split?.isNear !== true) return undefined;
    const status = this.#replica.membershipStatus();
    const members = memberViews({ ...status, leader: raw.id, lastIndex: raw.basicStatus().lastIndex });
    // A voter that is behind only founds the children later.
    return [...members.values()].every(({ isLive }) => isLive) ? { kind: 'split', children } : undefined;
  }

  #planSize(row: ShardRow, size: ShardSize): Action | undefined {
    const { clock, registry } = this.#deps;
    const { electionTimeoutMs, nodeId } = this.#options;
    const own = registry.local().nodes.get(nodeId);
    const timeouts = (clock.nowMs() - this.#reportedMs) / electionTimeoutMs;
    const isUrgent = timeouts >= 1 && own !== undefined && differsOn(own, row, size);
    const isDue = isUrgent || (timeouts >= SIZE_TIMEOUTS && isSizeOutdated(row, size));
    return isDue ? { kind: 'report', before: row, after: { ...row, ...size } } : undefined;
  }

  /** Every change of the registry asks for it, so the store is asked at most twice in an election timeout. */
  #sizeOf({ memoryBytes, sizes }: StateMachine): ShardSize {
    const nowMs = this.#deps.clock.nowMs();
    const untilMs = nowMs + this.#options.electionTimeoutMs / 2;
    try {
      if (nowMs >= this.#disk.untilMs) this.#disk = { bytes: usedBytes(this.#replica.state.store.store), untilMs };
    } catch (error) {
      // Its commit reports the failure.
      if (!(error instanceof StoreError)) throw error;
    }
    return { bytes: sizes.liveBytes, memoryBytes: Math.ceil(REPLICA_BYTES + memoryBytes), diskBytes: this.#disk.bytes };
  }

  #isDrained(voters: string): boolean {
    const nowMs = this.#deps.clock.nowMs();
    if (voters !== this.#seen.voters) this.#seen = { voters, sinceMs: nowMs };
    return nowMs - this.#seen.sinceMs >= this.#options.electionTimeoutMs;
  }
}

/** Calls `listener` when a leader has applied the first entry of its term, a membership change, a quota, or the seal. */
function onProgress(replica: Replica, listener: () => void): () => void {
  let seen = { term: 0, confIndex: 0, isSealed: false, quota: replica.machine?.quota };
  return replica.state.onChange(() => {
    const { machine, confHistory } = replica;
    if (!replica.isLeader || machine === undefined) return;
    const { appliedTerm: term, isSealed, quota } = machine;
    if (
      term === seen.term &&
      confHistory.lastIndex === seen.confIndex &&
      isSealed === seen.isSealed &&
      quota === seen.quota
    )
      return;
    seen = { term, confIndex: confHistory.lastIndex, isSealed, quota };
    listener();
  });
}
