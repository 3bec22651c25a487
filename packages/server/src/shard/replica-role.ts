/**
 * The role of one replica and its leader, as last reported by its core; whether the replica serves; and whether it
 * requests an election before its timer expires.
 */
import { NO_NODE, type Role } from '@kvorum/core/raft/types.js';
import type { Replica } from './replica.js';
import type { ReplicaDeps } from './replica-deps.js';

/**
 * Followers that lost their leader start an election within this many ticks, at random, so that two rarely do so at
 * once.
 */
const CAMPAIGN_STAGGER_TICKS = 3;

/** One per replica. */
export class ReplicaRole {
  #current: Role = 'follower';
  #leaderId = NO_NODE;
  /** A corrupt replica first transfers its leadership, then is silent for good. */
  #service: 'serving' | 'leaving' | 'silent' = 'serving';
  #leavingTicks = 0;
  /** Ticks until a planned election; 0 for none. */
  #campaignInTicks = 0;
  readonly #replica: Replica;
  readonly #deps: Pick<ReplicaDeps, 'loop' | 'random'>;

  constructor(replica: Replica, deps: Pick<ReplicaDeps, 'loop' | 'random'>) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** False once the replica was found corrupt. */
  get isServing(): boolean {
    return this.#service === 'serving';
  }

  /** True if it no longer takes part in anything. */
  get isSilent(): boolean {
    return this.#service === 'silent';
  }

  get isLeader(): boolean {
    return this.#current === 'leader';
  }

  get current(): Role {
    return this.#current;
  }

  get leader(): number | undefined {
    return this.#leaderId === NO_NODE ? undefined : this.#leaderId;
  }

  /** The core has reported a change. */
  change(leaderId: number, role: Role): void {
    this.#current = role;
    this.#leaderId = leaderId;
  }

  tick(): void {
    // Otherwise a learner would keep following a leader that is gone or has removed it. The learner's watches would
    // stay silent, and its requests would be lost.
    if (this.#replica.raw.isLeaderSilent) this.#replica.raw.forgetLeader();
    this.#tickCampaign();
    if (this.#service !== 'leaving') return;
    this.#leavingTicks -= 1;
    if (this.#leavingTicks <= 0) this.fallSilent();
  }

  /** The leader's process has certainly ended: forget it and, after a random delay, request an election. */
  leaderIsGone(peer: number): void {
    if (this.#leaderId !== peer || this.isLeader || !this.isServing) return;
    this.#replica.raw.forgetLeader();
    this.#campaignInTicks = 1 + Math.floor(this.#deps.random() * CAMPAIGN_STAGGER_TICKS);
  }

  /** A single voter starts its election at once, because no other leader can exist. */
  campaignIfAlone(): void {
    if (!this.isServing) return;
    const { raw, log } = this.#replica;
    const { voters, votersOutgoing } = log.initialState().confState;
    if (voters.length === 1 && votersOutgoing.length === 0 && voters[0] === raw.id) raw.campaign();
  }

  /** Stops serving; takes part for at most `ticks` more, to transfer its leadership. */
  leave(ticks: number): void {
    this.#service = 'leaving';
    this.#leavingTicks = ticks;
  }

  /** Whether a leaving replica has no leadership left to transfer. */
  get hasLeft(): boolean {
    return this.#service === 'leaving' && !this.isLeader;
  }

  /** Ends all participation, as for a damaged replica. */
  fallSilent(): void {
    this.#service = 'silent';
    this.#campaignInTicks = 0;
    const hadPart = this.#leaderId !== NO_NODE || this.#current !== 'follower';
    this.change(NO_NODE, 'follower');
    if (hadPart) this.#deps.loop.roleChanged(this.#replica);
  }

  #tickCampaign(): void {
    if (this.#campaignInTicks === 0) return;
    this.#campaignInTicks -= 1;
    if (this.#campaignInTicks > 0) return;
    if (this.#leaderId === NO_NODE && this.#current === 'follower') this.#replica.raw.campaign();
  }
}
