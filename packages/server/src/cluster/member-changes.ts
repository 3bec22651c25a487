/**
 * Membership changes requested by people. Each writes the wanted state to the registry and waits until the shards'
 * leaders have applied it. Impossible changes are refused before anything is written.
 *
 * A node that goes, or is demoted, first gives its placed replicas to other nodes. Without a time limit from the caller,
 * the change waits for as long as they move.
 */
import { KvorumError } from '@kvorum/protocol';
import { voterChoices } from '../options/voters.js';
import { memberKind } from '../shard/configuration/membership.js';
import type { ClusterMember, ClusterService, ClusterView, NodeHealth } from '../membership/cluster-service.js';
import { DrainStoppedError } from '../membership/drain-error.js';
import { isDraining } from '../placement/node-choice.js';
import { type ShardRow, shardsHeldBy } from '../registry/placement.js';
import type { WantedNodeChange } from '../registry/changes.js';
import { takeBackLeave, takeBackLeaveOnStop, wishToLeaveOnStop } from '../registry/leave-on-stop.js';
import type { NodeRow, NodeState, Registry } from '../registry/registry.js';
import { notManaged, RegistryError } from '../registry/registry-error.js';
import type { ClusterParts } from './cluster-parts.js';
import { viewOf } from './cluster-view.js';
import { keyspacesOf, whyNotDrained } from './drain-rules.js';
import { joinFlag } from './health/spares.js';
import { LEAVE_ON_STOP_MS_MAX, MEMBER_CHANGE_MS_DEFAULT } from './limits.js';
import { membersUnwritten, noSuchNode, refusedChange } from './member-errors.js';
import { whyNeeded } from './removal-rules.js';
import { waitUntil } from '../env/wait-until.js';

/** A voter that leaves can cause an election in the system shard, which must not end the wait for its replicas. */
const DRAIN_READS_MAX = 3;

/** How long a change waits. */
interface Patience {
  readonly timeoutMs: number;
  /** The time starts again while replicas move away from the node. */
  readonly outlastsMoves: boolean;
}

/** What a change waits for. */
interface Goal {
  readonly isDone: () => boolean;
  readonly isTakenBack: (row: NodeRow) => boolean;
  /** What will happen in the background. */
  readonly wish: string;
}

export class MemberChanges {
  readonly #parts: ClusterParts;
  readonly #isConnected = (nodeId: number): boolean => this.#parts.peers.isConnected(nodeId);
  readonly #cluster: Pick<ClusterService, 'health' | 'roomWithout'>;

  /** @param cluster to find the nodes that can take over */
  constructor(parts: ClusterParts, cluster: Pick<ClusterService, 'health' | 'roomWithout'>) {
    this.#parts = parts;
    this.#cluster = cluster;
  }

  /** Resolves when the node is a voter in every shard, and pinned as one. */
  async promote(nodeId: number, timeoutMs: number): Promise<void> {
    const { member, view } = await this.#find(nodeId);
    if (member.state !== 'active')
      throw refusedChange(
        `node ${nodeId} ${member.state === 'lost' ? 'has lost its data' : 'is leaving'}, so it cannot become a voter`,
      );
    requireRemovable(view, member);
    const { clock, registry } = this.#parts;
    const untilMs = clock.nowMs() + timeoutMs;
    await registry.update(nodeId, { pin: 'voter' });
    if (await waitUntil(clock, untilMs, () => this.#isEverywhere(nodeId, 'voter'))) return;
    throw unfinished(
      timeoutMs,
      `node ${nodeId} will become a voter as soon as it has caught up and its data was compared. Voters are added in pairs to keep their number odd, so you may have to start one more node`,
    );
  }

  /** Resolves when the node is a voter in no shard, holds no placed replica, and is pinned as a learner. */
  async demote(nodeId: number, timeoutMs: number | undefined): Promise<void> {
    const { member, view } = await this.#find(nodeId);
    await this.#requireDispensable(view, member, 'learner');
    await this.#save(member, { pin: 'learner' }, { pin: member.pin });
    await this.#drain(nodeId, patienceOf(timeoutMs), {
      isTakenBack: ({ state, pin }) => state === 'active' && pin !== 'learner',
      isDone: () => this.#isEverywhere(nodeId, 'learner') && this.#heldBy(nodeId).length === 0,
      wish: `node ${nodeId} will become a learner as soon as another node can replace it`,
    });
  }

  /** Resolves when the pin is removed. A node started with `role` learner pins itself again. */
  async unpin(nodeId: number): Promise<void> {
    await this.#find(nodeId);
    await this.#parts.registry.update(nodeId, { pin: undefined });
  }

  /** Resolves when no shard has the node any more. `lost`: its data no longer counts. */
  takeOut(nodeId: number, state: 'leaving' | 'lost', timeoutMs: number | undefined): Promise<void> {
    return this.#letGo(nodeId, state, { state, leaveOnStop: undefined }, patienceOf(timeoutMs));
  }

  /** Repeating it does no harm. Moves that have begun go on, and their replicas come back like those of a new node. */
  async cancelLeave(nodeId: number): Promise<void> {
    await this.#find(nodeId);
    const { state } = await this.#parts.registry.update(nodeId, takeBackLeave);
    if (state === 'lost') throw refusedChange(`node ${nodeId} was removed or has lost its data, so it cannot stay`);
  }

  /** Like {@link MemberChanges.takeOut}, but if it fails, the node stays a member: it was only stopped. */
  async leaveOnStop(nodeId: number): Promise<void> {
    const timeoutMs = LEAVE_ON_STOP_MS_MAX;
    try {
      await this.#letGo(nodeId, 'leaving', wishToLeaveOnStop, { timeoutMs, outlastsMoves: true });
    } catch (error) {
      if (!isNoted(error)) throw error;
      const state = await this.#takeBackLeave(nodeId);
      if (state === 'removed') return;
      // An operator or the cluster has also asked for the node's removal, so it does not stay a member.
      if (state !== 'active') throw error;
      if (error instanceof DrainStoppedError) throw refusedChange(`node ${nodeId} could not leave: ${error.why}`);
      const message = `node ${nodeId} could not leave within ${timeoutMs} ms and is still a member; to see the reason: kvorum health`;
      throw new KvorumError('TIMEOUT', message, { mayHaveHappened: false }, error);
    }
  }

  /** Returns the node's state afterwards; it may have left in the meantime. */
  async #takeBackLeave(nodeId: number): Promise<NodeState | 'removed'> {
    try {
      return (await this.#parts.registry.update(nodeId, takeBackLeaveOnStop)).state;
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      if (error.code === 'REMOVED') return 'removed';
      const message = `node ${nodeId} did not finish leaving the cluster, and may still be removed while it is down (${error.message})`;
      throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: true }, error);
    }
  }

  async #letGo(nodeId: number, state: NodeState, change: WantedNodeChange, patience: Patience): Promise<void> {
    if ((await this.#read()).removed.has(nodeId)) return;
    const isDone = (): boolean => this.#parts.registry.local().removed.has(nodeId);
    const wish = `node ${nodeId} will be removed as soon as another node can replace it`;
    try {
      const { member, view } = await this.#find(nodeId);
      await this.#requireDispensable(view, member, state === 'lost' ? 'lost' : 'left');
      // The command repeats its request while replicas move, which must not undo a cancel.
      const isRepeat = member.state === 'leaving' && !member.leaveOnStop;
      if (state === 'lost') await this.#parts.registry.update(nodeId, change);
      else await this.#save(member, isRepeat ? {} : change, takeBackLeave);
      await this.#drain(nodeId, patience, { isDone, isTakenBack: (row) => row.state === 'active', wish });
    } catch (error) {
      // An earlier request can complete the removal between any two of these steps.
      const isRefusal = error instanceof RegistryError || error instanceof KvorumError;
      if (!isRefusal || !isDone()) throw error;
    }
  }

  async setWantedVoters(wantedVoters: number | 'auto'): Promise<void> {
    if (!voterChoices.some((count) => count === wantedVoters)) {
      const allowed = 'auto, 1, 3, 5 or 7';
      const message = `the number of voters cannot be ${wantedVoters}; allowed: ${allowed}`;
      throw new KvorumError('INVALID_ARGUMENT', message, { field: 'voters', allowed, mayHaveHappened: false });
    }
    await this.#read();
    await this.#parts.registry.setCluster(
      wantedVoters === 'auto' ? { hasAutoVoters: true } : { wantedVoters, hasAutoVoters: undefined },
    );
  }

  async #read(): Promise<Registry> {
    const registry = await this.#parts.registry.read(true);
    if (registry.cluster !== undefined) return registry;
    if (this.#parts.self.hasRegistry()) throw membersUnwritten();
    throw notManaged();
  }

  async #find(nodeId: number): Promise<{ readonly view: ClusterView; readonly member: ClusterMember }> {
    const view = viewOf(this.#parts, await this.#read());
    const member = view.members.find((each) => each.nodeId === nodeId);
    if (member !== undefined) return { view, member };
    throw noSuchNode(nodeId, view.members);
  }

  async #requireDispensable(view: ClusterView, member: ClusterMember, end: 'left' | 'lost' | 'learner'): Promise<void> {
    const { nodeId } = member;
    const { nodes: health } = await this.#cluster.health();
    const registry = this.#parts.registry.local();
    const { minimumVoters = 0 } = registry.cluster ?? {};
    const why = whyNeeded(view, { member, after: end === 'learner' ? end : 'gone', health, minimumVoters });
    if (why !== undefined) throw refusedChange(why);
    const isUp = answering(health);
    // A machine that is gone is always marked as lost: that starts the repairs that are possible, and allows a drop.
    if (end === 'lost' && !isUp(nodeId)) return;
    const drain = { nodeId, isLost: end === 'lost', isUp, isConnected: this.#isConnected };
    const obstacle = whyNotDrained(registry, { ...drain, join: joinFlag(view.members) });
    if (obstacle !== undefined) throw refusedChange(`the cluster needs node ${nodeId}: ${obstacle}`);
  }

  /**
   * Writes a change after which the node gives its replicas away, if the others have room. Of two changes at once, the
   * later one sees the other when it is written, and checks again.
   */
  async #save({ nodeId, isConnected }: ClusterMember, change: WantedNodeChange, undo: WantedNodeChange): Promise<void> {
    const { registry } = this.#parts;
    const draining = ({ nodes, placement } = registry.local()) =>
      [...nodes.keys()].filter((id) => isDraining(nodes.get(id), placement));
    const requireRoom = async (onRefusal?: () => Promise<unknown>): Promise<void> => {
      const { hasRoom, summary, advice } = await this.#cluster.roomWithout([nodeId]);
      if (hasRoom) return;
      await onRefusal?.();
      const remove = isConnected ? '' : `. If it is gone for good: kvorum remove ${nodeId}`;
      throw refusedChange(`the cluster needs node ${nodeId}: without it, ${summary}. ${advice}${remove}`);
    };
    const before = draining();
    const needsRoom = !before.includes(nodeId) && this.#heldBy(nodeId).length > 0;
    if (needsRoom) await requireRoom();
    await registry.update(nodeId, change);
    if (needsRoom && draining().some((id) => id !== nodeId && !before.includes(id)))
      await requireRoom(() => registry.update(nodeId, undo));
  }

  /** Waits for `goal`, while the node gives its placed replicas away. */
  async #drain(nodeId: number, patience: Patience, { isDone, isTakenBack, wish }: Goal): Promise<void> {
    const { clock, registry } = this.#parts;
    const { timeoutMs, outlastsMoves } = patience;
    const isOver = (row = registry.local().nodes.get(nodeId)): boolean =>
      isDone() || (row !== undefined && isTakenBack(row));
    let untilMs = clock.nowMs() + timeoutMs;
    let isMoving = await this.#isMoving(nodeId, isTakenBack);
    while (!(await waitUntil(clock, untilMs, () => isOver()))) {
      if (!isMoving) throw unfinished(timeoutMs, wish);
      isMoving = await this.#isMoving(nodeId, isTakenBack);
      if (!outlastsMoves) throw stillMoving(timeoutMs, nodeId, this.#heldBy(nodeId));
      untilMs = clock.nowMs() + timeoutMs;
    }
    if (!isDone()) throw takenBack(nodeId);
  }

  /** Whether the node still holds placed replicas. Throws if they cannot move. */
  async #isMoving(nodeId: number, isTakenBack: Goal['isTakenBack']): Promise<boolean> {
    if (this.#heldBy(nodeId).length === 0) return false;
    const isUp = answering((await this.#cluster.health()).nodes);
    const { nodes, placement } = await this.#readWhileDraining(nodeId);
    const row = nodes.get(nodeId);
    if (row !== undefined && isTakenBack(row)) throw takenBack(nodeId);
    const why = whyNotDrained(
      { nodes, placement },
      { nodeId, isLost: row?.state === 'lost', isUp, isConnected: this.#isConnected },
    );
    if (why !== undefined) throw new DrainStoppedError(nodeId, why, row?.state === 'leaving');
    return true;
  }

  /** Linearizable, so that a node that is stopping or cut off does not wait for ever on an old copy. */
  async #readWhileDraining(nodeId: number): Promise<Registry> {
    const { registry, shards } = this.#parts;
    for (let reads = 1; ; reads += 1) {
      try {
        return await registry.read(true);
      } catch (error) {
        if (!(error instanceof RegistryError)) throw error;
        if (this.#heldBy(nodeId).length === 0) return registry.local();
        if (reads === DRAIN_READS_MAX || shards.haveStopped())
          throw new DrainStoppedError(nodeId, `${error.message}. To see the reason: kvorum health`);
      }
    }
  }

  #heldBy(nodeId: number): readonly ShardRow[] {
    return shardsHeldBy(this.#parts.registry.local().placement, nodeId);
  }

  #isEverywhere(nodeId: number, kind: 'voter' | 'learner'): boolean {
    const { shards } = this.#parts;
    return [shards.systemShard, shards.defaultShard].every((shard) => {
      const { confState } = shards.membership(shard);
      return confState.votersOutgoing.length === 0 && memberKind(confState, nodeId) === kind;
    });
  }
}

function patienceOf(timeoutMs: number | undefined): Patience {
  return { timeoutMs: timeoutMs ?? MEMBER_CHANGE_MS_DEFAULT, outlastsMoves: timeoutMs === undefined };
}

function answering(health: readonly NodeHealth[]): (nodeId: number) => boolean {
  const up = new Set(health.filter(({ error }) => error === undefined).map(({ nodeId }) => nodeId));
  return (nodeId) => up.has(nodeId);
}

function takenBack(nodeId: number): KvorumError {
  return refusedChange(
    `node ${nodeId} stays as it was, because the change was taken back. If no operator did that, no other node could take over: add a node, then try again`,
  );
}

function unfinished(timeoutMs: number, wish: string): KvorumError {
  const message = `not finished within ${timeoutMs} ms, but the change continues in the background: ${wish}. To see what is missing: kvorum health`;
  return new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
}

/** The field tells callers that waiting longer will help. */
function stillMoving(timeoutMs: number, nodeId: number, held: readonly ShardRow[]): KvorumError {
  const left =
    held.length === 0 ? 'has just given away its last replica' : `still holds replicas of ${keyspacesOf(held)}`;
  const message = `not finished within ${timeoutMs} ms, but the change continues in the background: node ${nodeId} ${left}. To see the moves: kvorum rebalance`;
  return new KvorumError('TIMEOUT', message, { field: 'timeout', mayHaveHappened: true });
}

/** A voter with a pin keeps its vote, unless it is dead. */
function requireRemovable({ members, wantedVoters }: ClusterView, { nodeId, membership }: ClusterMember): void {
  const pinned = members.filter(
    (each) => each.membership === 'voter' && each.pin === 'voter' && each.gossip !== 'dead',
  );
  if (membership === 'voter' || pinned.length < wantedVoters) return;
  const [first] = pinned;
  const who = pinned.map((each) => each.nodeId).join(', ');
  const advice = `Let the cluster demote one (kvorum unpin ${first?.nodeId}), or raise the number of voters (kvorum members --voters N)`;
  const kept =
    pinned.length === 1 ? `the only voter (node ${who}) is` : `all ${pinned.length} voters (nodes ${who}) are`;
  throw refusedChange(`node ${nodeId} cannot become a voter: ${kept} pinned in that role by kvorum promote. ${advice}`);
}

/** Whether the change may be in the registry despite this failure. */
function isNoted(error: unknown): boolean {
  if (error instanceof RegistryError) return error.mayHaveHappened;
  return error instanceof KvorumError && error.details.mayHaveHappened === true;
}
