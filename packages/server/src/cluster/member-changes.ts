/**
 * Membership changes requested by people. Each writes the wanted state to the registry and waits until the shards'
 * leaders have applied it. Impossible changes are refused before anything is written.
 */
import { KvorumError } from '@kvorum/protocol';
import { wantedVotersAllowed } from '../options/voters.js';
import { memberKind } from '../shard/configuration/membership.js';
import type { ClusterHealth, ClusterMember, ClusterView } from '../membership/cluster-service.js';
import type { WantedNodeChange } from '../membership/registry/changes.js';
import { takeBackLeaveOnStop, wishToLeaveOnStop } from '../membership/registry/leave-on-stop.js';
import type { NodeState, Registry } from '../membership/registry/registry.js';
import { notManaged, RegistryError } from '../membership/registry/registry-error.js';
import type { ClusterParts } from './cluster-parts.js';
import { viewOf } from './cluster-view.js';
import { membersUnwritten, noSuchNode, refusedChange } from './member-errors.js';
import { whyNeeded } from './removal-rules.js';
import { waitUntil } from '../env/wait-until.js';

export class MemberChanges {
  readonly #parts: ClusterParts;
  readonly #health: () => Promise<ClusterHealth>;

  /** @param health the present health of all nodes, to find one that can replace a voter */
  constructor(parts: ClusterParts, health: () => Promise<ClusterHealth>) {
    this.#parts = parts;
    this.#health = health;
  }

  /** Resolves when the node is a voter in every shard, and pinned as one. */
  async promote(nodeId: number, timeoutMs: number): Promise<void> {
    const { member, view } = await this.#find(nodeId);
    if (member.state !== 'active')
      throw refusedChange(
        `node ${nodeId} ${member.state === 'lost' ? 'has lost its data' : 'is leaving'}, so it cannot become a voter`,
      );
    requireRemovable(view, member);
    await this.#write(nodeId, { pin: 'voter' }, timeoutMs, {
      isDone: () => this.#isEverywhere(nodeId, 'voter'),
      wish: `node ${nodeId} will become a voter as soon as it has caught up. Voters are added in pairs to keep their number odd, so you may have to start one more node`,
    });
  }

  /** Resolves when the node is a voter in no shard, and pinned as a learner. */
  async demote(nodeId: number, timeoutMs: number): Promise<void> {
    const { member, view } = await this.#find(nodeId);
    await this.#requireDispensable(view, member, 'learner');
    await this.#write(nodeId, { pin: 'learner' }, timeoutMs, {
      isDone: () => this.#isEverywhere(nodeId, 'learner'),
      wish: `node ${nodeId} will become a learner as soon as another node can replace it`,
    });
  }

  /** Resolves when the pin is removed. A node started with `role` learner pins itself again. */
  async unpin(nodeId: number): Promise<void> {
    await this.#find(nodeId);
    await this.#parts.registry.update(nodeId, { pin: undefined });
  }

  /** Resolves when no shard has the node any more. `lost`: its data no longer counts. */
  takeOut(nodeId: number, state: 'leaving' | 'lost', timeoutMs: number): Promise<void> {
    return this.#letGo(nodeId, { state, leaveOnStop: undefined }, timeoutMs);
  }

  /** Like {@link MemberChanges.takeOut}, but if it fails, the node stays a member: it was only stopped. */
  async leaveOnStop(nodeId: number, timeoutMs: number): Promise<void> {
    try {
      await this.#letGo(nodeId, wishToLeaveOnStop, timeoutMs);
    } catch (error) {
      if (!isNoted(error)) throw error;
      const state = await this.#takeBackLeave(nodeId);
      if (state === 'removed') return;
      // An operator or the cluster has also asked for the node's removal, so it does not stay a member.
      if (state !== 'active') throw error;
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

  async #letGo(nodeId: number, change: WantedNodeChange, timeoutMs: number): Promise<void> {
    if ((await this.#read()).removed.has(nodeId)) return;
    const { member, view } = await this.#find(nodeId);
    await this.#requireDispensable(view, member, 'gone');
    await this.#write(nodeId, change, timeoutMs, {
      isDone: () => this.#parts.registry.local().removed.has(nodeId),
      wish: `node ${nodeId} will be removed as soon as another node can replace it`,
    });
  }

  async setWantedVoters(wantedVoters: number): Promise<void> {
    if (!wantedVotersAllowed.some((count) => count === wantedVoters)) {
      const allowed = '1, 3, 5 or 7';
      const message = `the number of voters cannot be ${wantedVoters}; allowed: ${allowed}`;
      throw new KvorumError('INVALID_ARGUMENT', message, { field: 'voters', allowed, mayHaveHappened: false });
    }
    await this.#read();
    await this.#parts.registry.setCluster({ wantedVoters });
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

  async #requireDispensable(view: ClusterView, member: ClusterMember, after: 'gone' | 'learner'): Promise<void> {
    const { nodes } = await this.#health();
    const { minimumVoters = 0 } = this.#parts.registry.local().cluster ?? {};
    const why = whyNeeded(view, { member, after, health: nodes, minimumVoters });
    if (why !== undefined) throw refusedChange(why);
  }

  async #write(
    nodeId: number,
    change: WantedNodeChange,
    timeoutMs: number,
    { isDone, wish }: { readonly isDone: () => boolean; readonly wish: string },
  ): Promise<void> {
    const { clock, registry } = this.#parts;
    const untilMs = clock.nowMs() + timeoutMs;
    await registry.update(nodeId, change);
    if (await waitUntil(clock, untilMs, isDone)) return;
    const message = `not finished within ${timeoutMs} ms, but the change continues in the background: ${wish}. To see what is missing: kvorum health`;
    throw new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
  }

  #isEverywhere(nodeId: number, kind: 'voter' | 'learner'): boolean {
    const { shards } = this.#parts;
    return [shards.systemShard, shards.defaultShard].every((shard) => {
      const { confState } = shards.membership(shard);
      return confState.votersOutgoing.length === 0 && memberKind(confState, nodeId) === kind;
    });
  }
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
