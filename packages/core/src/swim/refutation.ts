/**
 * Claims about this node, and its answers. Only the node itself raises its incarnation, and only above that of an
 * accusation.
 */
import { compareBytes } from '../base/bytes.js';
import { mayHaveReached } from './incarnation.js';
import { isGone, isSameAddress, type MemberRecord, snapshotOf } from './member-list.js';
import type { AliveMessage, DeadMessage, ProtocolVersions } from './message.js';
import type { LifeClaim, SwimState } from './swim-state.js';

/**
 * How many times a node refutes a wrong address. Without a limit, two nodes with the same name would never stop, and a
 * forger could cause any number of messages.
 */
export const CONTRADICTIONS_MAX = 16;
/** Number of members that a leaving node tells directly. The others learn it by gossip. */
export const FAREWELLS_MAX = 32;

/** `from` suspects this node, or says that it is dead. */
export function hearAccusation(state: SwimState, nowMs: number, incarnation: number, from: string): void {
  const { members, options, outputs, own } = state;
  if (own.state === 'left') return;
  if (incarnation >= own.incarnation) {
    refute(state, nowMs, incarnation);
    return;
  }
  // This node has already refuted that, and the accuser doesn't know.
  const accuser = members.get(from);
  if (accuser === undefined || accuser === own) return;
  if (!accuser.hasAnswered) {
    // The accuser may be forged, with a victim's address. So all unverified accusers share one answer per interval.
    if (nowMs - state.unknownPeerAnsweredMs < options.timings.gossipIntervalMs) return;
    state.unknownPeerAnsweredMs = nowMs;
  }
  outputs.sendTogether(accuser.address, [lifeOf(own)], accuser);
}

/** A claim that this node is alive: an echo, from before its restart, or from another node with the same name. */
export function hearOfOwnLife(state: SwimState, nowMs: number, claim: LifeClaim): void {
  const { own, outputs } = state;
  if (own.state === 'left' || claim.incarnation < own.incarnation) return;
  if (!isSameAddress(claim.address, own.address)) {
    outputs.notify({ type: 'nameConflict', member: snapshotOf(own), address: claim.address });
    // The claim is from before this node moved and its clock went back, or another node has the same name. In both
    // cases a higher incarnation makes others look for this node here. If there are two nodes, others ask at both
    // addresses (contest.ts).
    if (state.contradictions < CONTRADICTIONS_MAX && refute(state, nowMs, claim.incarnation)) state.contradictions += 1;
    return;
  }
  if (claim.incarnation === own.incarnation && saysTheSame(claim, own)) return;
  refute(state, nowMs, claim.incarnation);
}

/** Announces this node's data again, with the next incarnation. */
export function announceSelf({ own, outputs }: SwimState, incarnation: number): void {
  own.incarnation = incarnation;
  outputs.broadcast(lifeOf(own));
}

/**
 * Leaves the cluster permanently; from now on this node refutes nothing. It tells the members directly: in a small
 * cluster gossip may miss one, which would then declare the silent node dead.
 */
export function leaveSelf({ members, own, outputs }: SwimState, nowMs: number): void {
  own.state = 'left';
  own.sinceMs = nowMs;
  const farewell: DeadMessage = { type: 'dead', incarnation: own.incarnation, node: own.node, from: own.node };
  outputs.broadcast(farewell);
  for (const member of members.draw(FAREWELLS_MAX, 1, (one) => !isGone(one))) {
    outputs.sendTogether(member.address, [farewell], member);
  }
}

function lifeOf({ address, incarnation, meta, node, versions }: MemberRecord): AliveMessage {
  return { type: 'alive', incarnation, node, address, meta, versions };
}

/** Refutes an accusation. False if its incarnation is implausibly high. */
function refute(state: SwimState, nowMs: number, accused: number): boolean {
  const { own, outputs, awareness } = state;
  if (!mayHaveReached(own, accused, nowMs)) {
    outputs.notify({
      type: 'refused',
      node: own.node,
      address: own.address,
      reason: 'incarnation',
      detail: `impossibly high incarnation number ${accused}`,
    });
    return false;
  }
  awareness.worsen(1);
  announceSelf(state, Math.max(own.incarnation, accused) + 1);
  return true;
}

function saysTheSame(a: LifeClaim, b: LifeClaim): boolean {
  return isSameVersions(a.versions, b.versions) && compareBytes(a.meta, b.meta) === 0;
}

function isSameVersions(a: ProtocolVersions, b: ProtocolVersions): boolean {
  return (
    a.protocolMin === b.protocolMin &&
    a.protocolMax === b.protocolMax &&
    a.protocolCurrent === b.protocolCurrent &&
    a.delegateMin === b.delegateMin &&
    a.delegateMax === b.delegateMax &&
    a.delegateCurrent === b.delegateCurrent
  );
}
