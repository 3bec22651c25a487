/**
 * The role of one replica and its leader, as last reported by its core; whether the replica serves; and whether it
 * requests an election before its timer expires.
 */
import { jointVoteResult } from '@kvorum/core/raft/quorum/joint.js';
import { NO_NODE, type Role } from '@kvorum/core/raft/types.js';
import type { Replica } from './replica.js';
import type { ReplicaDeps } from './replica-deps.js';

/**
 * Followers that lost their leader, or were restarted, start an election within this many ticks, at random, so that two
 * rarely do so at once.
 */
const CAMPAIGN_STAGGER_TICKS = 3;

/** One per replica. */
export class ReplicaRole {
  #current: Role = 'follower';
  #leaderId = NO_NODE;
  /** When it started, or last lost a leader. */
  #leaderLostMs: number;
  /** A corrupt replica first transfers its leadership, then is silent for good. */
  #service: 'serving' | 'leaving' | 'silent' = 'serving';
  #leavingTicks = 0;
  /** Ticks until a planned election; 0 for none. */
  #campaignInTicks = 0;
  /** After a restart, until there is a leader, a new term or an attempt: see {@link #tickRestart}. */
  #restart: { readonly term: number; ticksLeft: number } | undefined;
  readonly #replica: Replica;
  readonly #deps: Pick<ReplicaDeps, 'clock' | 'loop' | 'random'>;

  /** @param isRestarted whether the replica continues a log that it found on disk */
  constructor(replica: Replica, deps: Pick<ReplicaDeps, 'clock' | 'loop' | 'random'>, isRestarted: boolean) {
    this.#replica = replica;
    this.#deps = deps;
    this.#leaderLostMs = deps.clock.nowMs();
    if (isRestarted) this.#restart = { term: replica.raw.term, ticksLeft: this.#drawTicks() };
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

  /** For how long it has known no leader. */
  get leaderlessMs(): number {
    return this.#leaderId === NO_NODE ? this.#deps.clock.nowMs() - this.#leaderLostMs : 0;
  }

  /** The core has reported a change. */
  change(leaderId: number, role: Role): void {
    if (leaderId === NO_NODE && this.#leaderId !== NO_NODE) this.#leaderLostMs = this.#deps.clock.nowMs();
    this.#current = role;
    this.#leaderId = leaderId;
    if (leaderId === NO_NODE) return;
    this.#restart = undefined;
    this.#replica.firstElection.end();
  }

  tick(): void {
    // Otherwise a learner would keep following a leader that is gone or has removed it. The learner's watches would
    // stay silent, and its requests would be lost.
    if (this.#replica.raw.isLeaderSilent) this.#replica.raw.forgetLeader();
    this.#tickCampaign();
    this.#tickRestart();
    if (this.#service !== 'leaving') return;
    this.#leavingTicks -= 1;
    if (this.#leavingTicks <= 0) this.fallSilent();
  }

  /** The leader's process has certainly ended: forget it and, after a random delay, request an election. */
  leaderIsGone(peer: number): void {
    if (this.#leaderId !== peer || this.isLeader || !this.isServing) return;
    this.#replica.raw.forgetLeader();
    this.#campaignInTicks = this.#drawTicks();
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
    this.#replica.firstElection.end();
    this.#campaignInTicks = 0;
    const hadPart = this.#leaderId !== NO_NODE || this.#current !== 'follower';
    this.change(NO_NODE, 'follower');
    if (hadPart) this.#deps.loop.roleChanged(this.#replica);
  }

  #drawTicks(): number {
    return 1 + Math.floor(this.#deps.random() * CAMPAIGN_STAGGER_TICKS);
  }

  /**
   * When all nodes were restarted, there is no leader to wait for. So a restarted voter asks once for pre-votes, soon
   * after it can reach a quorum. If there is a leader, it and its followers ignore the request (thesis 9.6).
   * Usually `first-election.ts` has started an election before.
   */
  #tickRestart(): void {
    const restart = this.#restart;
    if (restart === undefined) return;
    const { raw } = this.#replica;
    // In a new term, another node is being elected.
    if (raw.term !== restart.term || raw.leaderId !== NO_NODE || !this.isServing) this.#restart = undefined;
    else if (this.reachesQuorum() && this.#replica.firstElection.mayGoAhead) {
      restart.ticksLeft -= 1;
      if (restart.ticksLeft > 0) return;
      raw.campaign();
      // The core declines until a promise to an earlier leader has ended and membership changes are applied.
      if (raw.role === 'follower') restart.ticksLeft = this.#drawTicks();
      else this.#restart = undefined;
    }
  }

  /** Whether this node is connected to enough voters for an election. */
  reachesQuorum(): boolean {
    const { raw, outbox } = this.#replica;
    const { voters: incoming, votersOutgoing: outgoing } = raw.confState();
    const vote = (id: number): boolean => id === raw.id || outbox.isConnected(id);
    return jointVoteResult({ incoming, outgoing }, { vote }) === 'won';
  }

  #tickCampaign(): void {
    if (this.#campaignInTicks === 0) return;
    this.#campaignInTicks -= 1;
    if (this.#campaignInTicks > 0) return;
    if (this.#leaderId === NO_NODE && this.#current === 'follower') this.#replica.raw.campaign();
  }
}
