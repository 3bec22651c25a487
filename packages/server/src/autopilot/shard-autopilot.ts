/**
 * Manages the membership of shard 0 or 1 while this node leads it: compares the membership with the registry and changes
 * it step by step. The local copy of the registry only shows when a change may be needed: each step is planned from a
 * linearizable read, and proposed in the same turn.
 */
import type { Clock, Log } from '../env/env.js';
import type { Replica } from '../shard/replica.js';
import type { ShardRequests } from '../shard/shard-requests.js';
import { type MembershipStep, planStep } from './plan-step.js';
import { shardsHeldBy, SYSTEM_SHARD } from '../registry/placement.js';
import type { Registry } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { AllShards } from './all-shards.js';
import { CoalescedTask } from './coalesced-task.js';
import { type MemberState, memberState, memberViews } from './member-views.js';
import type { HungDisks } from './hung-disks.js';
import { LastContact } from './last-contact.js';
import type { RecentIndex } from './recent-index.js';
import { successorsOf } from './registry-cleanup.js';
import { StepProposer } from './step-proposer.js';

export interface ShardAutopilotDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly shard: Replica;
  readonly requests: Pick<ShardRequests, 'changeMembership'>;
  readonly registry: Pick<RegistryStore, 'local' | 'read'>;
  /** Whether gossip says that a node is alive. */
  readonly isAlive: (nodeId: number) => boolean;
  readonly disks: Pick<HungDisks, 'stateOf'>;
  readonly all: AllShards;
  readonly recentIndex: Pick<RecentIndex, 'of'>;
  readonly fail: (error: unknown) => void;
}

/** Times in milliseconds. */
export interface ShardAutopilotOptions {
  readonly nodeId: number;
  /** Time between two checks. */
  readonly pollMs: number;
  readonly deadNodeGraceMs: number;
  /** Time limit of one change. */
  readonly timeoutMs: number;
}

export class ShardAutopilot {
  readonly #deps: ShardAutopilotDeps;
  readonly #options: ShardAutopilotOptions;
  readonly #lastContact = new LastContact();
  readonly #task: CoalescedTask;
  readonly #steps: StepProposer;

  constructor(deps: ShardAutopilotDeps, options: ShardAutopilotOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#task = new CoalescedTask(deps, () => this.#takeStep());
    const onCompared = (): void => this.#task.ask();
    this.#steps = new StepProposer({ ...deps, replica: deps.shard, onCompared }, options.timeoutMs);
  }

  /** Call it every `pollMs`. */
  look(): void {
    const { shard: replica } = this.#deps;
    if (!replica.isLeader) return;
    this.#lastContact.look(replica.raw.term, replica.membershipStatus().progress);
    this.#task.ask();
  }

  /** Call it when registry or membership have changed. */
  wake(): void {
    if (this.#deps.shard.isLeader) this.#task.ask();
  }

  /** How long this leader has not heard from a member; undefined while it is heard. */
  #silentMs(nodeId: number): number | undefined {
    if (nodeId === this.#options.nodeId) return undefined;
    const intervals = this.#lastContact.intervalsOf(nodeId);
    return intervals === undefined ? undefined : intervals * this.#options.pollMs;
  }

  /**
   * A member is dead after `graceMs` of silence or with a disk that hangs, or after an election timeout if a successor
   * answers in its place.
   */
  stateOf(nodeId: number, graceMs = this.#options.deadNodeGraceMs): MemberState {
    const silentMs = this.#silentMs(nodeId);
    const ofDisk = this.#deps.disks.stateOf(nodeId, graceMs);
    if (silentMs === undefined || ofDisk === 'dead') return ofDisk;
    const { registry, isAlive } = this.#deps;
    const isReplaced = successorsOf(registry.local(), nodeId).some((id) => this.#silentMs(id) === undefined);
    return memberState(silentMs, isReplaced ? Math.min(graceMs, 2 * this.#options.pollMs) : graceMs, isAlive(nodeId));
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  async #takeStep(): Promise<void> {
    const { shard, registry } = this.#deps;
    if (this.#plan(registry.local()) === undefined) return;
    const wanted = await registry.read(true);
    let step = this.#plan(wanted);
    if (step?.reason === 'dropLearner') {
      const held = await this.#deps.all.heldBy(shard.shard);
      step = this.#plan(wanted, held ?? shard.raw.confState().learners);
    }
    if (step !== undefined && (await this.#steps.propose(step))) this.#task.ask();
  }

  /** Undefined also if this node cannot take a step now. */
  #plan(registry: Registry, otherMembers: readonly number[] = []): MembershipStep | undefined {
    const { shard: replica } = this.#deps;
    const { hasCommittedInTerm, lastIndex } = replica.raw.basicStatus();
    if (!replica.isLeader || !replica.isServing || !hasCommittedInTerm) return undefined;
    const status = replica.membershipStatus();
    if (status.isChangePending || status.transferringTo !== undefined) return undefined;
    const { nodeId } = this.#options;
    const { all, shard } = this.#deps;
    // A corrupt node counts as silent at once, because it is about to stop.
    const stateOf = (id: number) => (this.stateOf(id) === 'heard' && all.isAccused(id) ? 'silent' : this.stateOf(id));
    const preferred = all.preferredBy(shard.shard);
    const recentIndex = this.#deps.recentIndex.of(replica.raw);
    const members = memberViews({ ...status, leader: nodeId, lastIndex, recentIndex }, stateOf);
    const { nodes, placement } = registry;
    const isHeld = (id: number): boolean => otherMembers.includes(id) || shardsHeldBy(placement, id).length > 0;
    const held = status.confState.learners.filter((id) => nodes.get(id)?.state !== 'active' && isHeld(id));
    const isSystemShard = shard.shard === SYSTEM_SHARD;
    return planStep({ isSystemShard, leader: nodeId, confState: status.confState, registry, members, preferred, held });
  }
}
