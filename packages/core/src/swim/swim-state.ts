/** The state that all parts of the engine share. */
import type { Awareness } from './awareness.js';
import type { MemberList, MemberRecord, SwimRandom } from './member-list.js';
import type { AliveMessage, GossipAddress } from './message.js';
import type { CompleteSwimOptions } from './options.js';
import type { SwimOutputs } from './swim-outputs.js';
import type { Timer, Timers } from '../base/timers.js';

/** What a member says about itself, in any message. */
export type LifeClaim = Pick<AliveMessage, 'node' | 'address' | 'incarnation' | 'meta' | 'versions'>;

/**
 * Lets the application decide who may be a member: returns `true`, or the reason for a refusal. Called when a member is
 * new, returns or changes.
 */
export type AcceptsMember = (claim: LifeClaim) => true | string;

/** Tasks for the timers. */
export type SwimTask =
  | { readonly type: 'probe' | 'probeTimeout' | 'probeEnd' | 'gossip' | 'pushPull' | 'leaveEnd' }
  | { readonly type: 'relayEnd'; readonly relay: Relay }
  | { readonly type: 'lastCall' | 'suspicionEnd'; readonly member: MemberRecord };

/** The current probe; there is one at a time. */
export interface Probe {
  readonly seqNo: number;
  readonly member: MemberRecord;
  /** The incarnation to suspect if the probe fails. A newer one would be a sign of life. */
  readonly incarnation: number;
  readonly startedMs: number;
  /** How long other members may try after the timeout of the direct ping. */
  readonly widenedForMs: number;
  /** Ends the current phase. */
  timer: Timer<SwimTask>;
  nacksExpected: number;
  nacks: number;
  /** The member has answered on a stream, though not by packet. */
  isReached: boolean;
}

/** A probe for another member. */
export interface Relay {
  /** This node's number for the probe, and that of the member that asked. */
  readonly seqNo: number;
  readonly askedSeqNo: number;
  readonly askedBy: GossipAddress;
  readonly wantsNack: boolean;
}

/** The purpose of a question on a stream. */
export type Question =
  | { readonly type: 'join'; readonly address: GossipAddress }
  | { readonly type: 'pushPull'; readonly member: MemberRecord }
  | { readonly type: 'probe'; readonly probe: Probe }
  /** Whether the member is still at `address`, though `claim` has another one. */
  | {
      readonly type: 'contest';
      readonly member: MemberRecord;
      readonly address: GossipAddress;
      readonly claim: LifeClaim;
      readonly seqNo: number;
    };

export interface SwimState {
  readonly options: CompleteSwimOptions;
  readonly random: SwimRandom;
  readonly accepts: AcceptsMember;
  readonly members: MemberList;
  /** This node, which is also in `members`. */
  readonly own: MemberRecord;
  readonly awareness: Awareness;
  readonly timers: Timers<SwimTask>;
  readonly outputs: SwimOutputs;
  readonly relays: Map<number, Relay>;
  readonly questions: Map<number, Question>;
  probe: Probe | undefined;
  /** How many times this node has refuted a wrong address. */
  contradictions: number;
  /** When an accuser that has never answered was last corrected. */
  unknownPeerAnsweredMs: number;
  /** A member with an implausible claim. The next push/pull is with this member. */
  doubted: MemberRecord | undefined;
  /** The timer for the next gossip round; undefined while there is nothing to broadcast. */
  gossipTimer: Timer<SwimTask> | undefined;
}
