/**
 * How claims about others change the list (SWIM 4.2, and memberlist's rules): a newer incarnation wins; at the same
 * one, `suspect` and `dead` win over `alive`. Each change is rebroadcast once. Claims about this node go to
 * `refutation.ts`.
 */
import { compareBytes } from '../base/bytes.js';
import { encodeUtf8 } from '../base/utf8.js';
import { type Contest, contest, settleContest } from './contest.js';
import { mayHaveReached, mayHaveRisen } from './incarnation.js';
import type { RefusalReason } from './io.js';
import { isGone, isSameAddress, type MemberRecord, snapshotOf } from './member-list.js';
import {
  type DeadMessage,
  GOSSIP_META_BYTES_MAX,
  type MemberState,
  type StreamMessage,
  type SuspectMessage,
} from './message.js';
import { NODE_NAME_BYTES_MAX } from './options.js';
import { hearAccusation, hearOfOwnLife } from './refutation.js';
import { confirmSuspicion, endSuspicion, startSuspicion } from './suspicion.js';
import type { LifeClaim, SwimState } from './swim-state.js';
import { versionsRefusal } from './versions.js';

/** Why a claim is ignored. */
interface Refusal {
  readonly reason: RefusalReason;
  readonly detail: string;
}

/** A claim that a member is alive. With `isQuiet` it is not passed on, because its source has already told everyone. */
export function hearAlive(state: SwimState, nowMs: number, claim: LifeClaim, isQuiet = false): void {
  if (claim.node === state.own.node) {
    hearOfOwnLife(state, nowMs, claim);
    return;
  }
  const known = state.members.get(claim.node);
  const isMoved = known !== undefined && !isSameAddress(known.address, claim.address);
  // Within one incarnation, prefer the address in 16 bytes: the member sent it so, and older versions of this engine
  // pass it on in 4 bytes.
  const isSame = known !== undefined && !isMoved && claim.incarnation === known.incarnation;
  if (isSame && claim.address.isMapped === true) known.address = claim.address;
  if (known !== undefined && !isMoved && claim.incarnation <= known.incarnation) {
    // If the claim is far below, the known incarnation may be the forged one.
    if (!mayHaveRisen(claim.incarnation, known.incarnation, nowMs - known.firstSeenMs)) state.doubted = known;
    return;
  }
  if (isMoved && !isNameFree(state, nowMs, known)) {
    state.outputs.notify({ type: 'nameConflict', member: snapshotOf(known), address: claim.address });
    contest(state, known, claim);
    return;
  }
  // A member that returns at another address starts over, with any incarnation.
  const former = isMoved ? undefined : known;
  const refusal = refusalOf(state, nowMs, claim, former);
  if (refusal !== undefined) {
    refuse(state, claim, refusal);
    return;
  }
  if (isMoved) state.members.remove(known);
  if (!isQuiet) {
    const { node, address, incarnation, meta, versions } = claim;
    state.outputs.broadcast({ type: 'alive', incarnation, node, address, meta, versions });
  }
  if (former === undefined) addMember(state, nowMs, claim);
  else renewMember(state, nowMs, former, claim);
}

/** Resolves a name conflict, depending on whether a member with that name answered at the old address. */
export function hearContest(state: SwimState, nowMs: number, one: Contest, answer: StreamMessage | undefined): void {
  const claim = settleContest(state, one, answer);
  if (claim === undefined) return;
  endSuspicion(one.member);
  state.members.remove(one.member);
  hearAlive(state, nowMs, claim);
}

/** A claim that a member is suspected. */
export function hearSuspect(state: SwimState, nowMs: number, claim: Omit<SuspectMessage, 'type'>): void {
  const member = accusedMember(state, nowMs, claim);
  if (member === undefined || isGone(member)) return;
  const { incarnation, node, from } = claim;
  if (member.suspicion !== undefined) {
    if (!confirmSuspicion(state, member, member.suspicion, from)) return;
    state.outputs.broadcast({ type: 'suspect', incarnation, node, from });
    return;
  }
  state.outputs.broadcast({ type: 'suspect', incarnation, node, from });
  member.incarnation = incarnation;
  startSuspicion(state, nowMs, member, from);
  enter(state, nowMs, member, 'suspect');
}

/** A claim that a member is dead, or a member's own message that it leaves. */
export function hearDead(state: SwimState, nowMs: number, claim: Omit<DeadMessage, 'type'>): void {
  const member = accusedMember(state, nowMs, claim);
  if (member === undefined || isGone(member)) return;
  const { incarnation, node, from } = claim;
  endSuspicion(member);
  state.outputs.broadcast({ type: 'dead', incarnation, node, from });
  member.incarnation = incarnation;
  enter(state, nowMs, member, from === node ? 'left' : 'dead');
}

/**
 * Whether another node may take the name of `member`: it has left, or has been dead for so long that it can't refute
 * any more.
 */
function isNameFree({ options }: SwimState, nowMs: number, { sinceMs, state }: MemberRecord): boolean {
  return state === 'left' || (state === 'dead' && nowMs - sinceMs >= options.timings.gossipToTheDeadMs);
}

/** The other member that the accusation is about, if it is valid. */
function accusedMember(
  state: SwimState,
  nowMs: number,
  { from, incarnation, node }: Omit<SuspectMessage, 'type'>,
): MemberRecord | undefined {
  const member = state.members.get(node);
  if (member === state.own) {
    hearAccusation(state, nowMs, incarnation, from);
    return undefined;
  }
  if (member === undefined || incarnation < member.incarnation) return undefined;
  const isNamed = from.length <= NODE_NAME_BYTES_MAX;
  if (isNamed && mayHaveReached(member, incarnation, nowMs)) return member;
  const refusal: Refusal = isNamed
    ? outOfReach(incarnation)
    : { reason: 'malformed', detail: 'invalid name of the node that reports a failure' };
  refuse(state, member, refusal);
  return undefined;
}

function refusalOf(
  { accepts, members, options, own }: SwimState,
  nowMs: number,
  claim: LifeClaim,
  former: MemberRecord | undefined,
): Refusal | undefined {
  const malformed = malformedPart(claim);
  if (malformed !== undefined) return { reason: 'malformed', detail: `invalid ${malformed}` };
  const versions = versionsRefusal(own.versions, claim.versions);
  if (versions !== undefined) return { reason: 'versions', detail: versions };
  if (former !== undefined && !mayHaveReached(former, claim.incarnation, nowMs)) return outOfReach(claim.incarnation);
  if (former === undefined && members.size >= options.membersMax) {
    members.makeRoom(nowMs);
    if (members.size >= options.membersMax)
      return {
        reason: 'full',
        detail: `gossip member limit reached (${members.size} other nodes): check whether nodes from outside this cluster have joined its gossip`,
      };
  }
  if (former !== undefined && !isGone(former) && compareBytes(former.meta, claim.meta) === 0) return undefined;
  const answer = accepts(claim);
  return answer === true ? undefined : { reason: 'foreign', detail: answer };
}

function refuse(state: SwimState, { address, node }: Pick<LifeClaim, 'address' | 'node'>, refusal: Refusal): void {
  if (refusal.reason === 'incarnation') state.doubted = state.members.get(node);
  state.outputs.notify({ type: 'refused', node, address, ...refusal });
}

function outOfReach(incarnation: number): Refusal {
  return { reason: 'incarnation', detail: `impossibly high incarnation number ${incarnation}` };
}

function malformedPart({ node, meta, address }: LifeClaim): string | undefined {
  if (node === '' || node.length > NODE_NAME_BYTES_MAX || encodeUtf8(node).length > NODE_NAME_BYTES_MAX) return 'name';
  if (meta.length > GOSSIP_META_BYTES_MAX) return 'metadata';
  return address.host === '' || address.port <= 0 || address.port > 65_535 ? 'address' : undefined;
}

function addMember({ members, outputs }: SwimState, nowMs: number, claim: LifeClaim): void {
  const { node, address, incarnation, meta, versions } = claim;
  const seen = { firstIncarnation: incarnation, firstSeenMs: nowMs, sinceMs: nowMs, hasAnswered: false };
  const member: MemberRecord = {
    node,
    address,
    incarnation,
    meta,
    versions,
    ...seen,
    state: 'alive',
    suspicion: undefined,
  };
  members.add(member);
  outputs.notify({ type: 'joined', member: snapshotOf(member) });
}

function renewMember(state: SwimState, nowMs: number, member: MemberRecord, claim: LifeClaim): void {
  const isChanged = compareBytes(member.meta, claim.meta) !== 0;
  endSuspicion(member);
  member.address = claim.address;
  member.incarnation = claim.incarnation;
  member.meta = claim.meta;
  member.versions = claim.versions;
  if (member.state !== 'alive') enter(state, nowMs, member, 'alive');
  else if (isChanged) state.outputs.notify({ type: 'updated', member: snapshotOf(member) });
}

/** Changes the state of `member` and emits an event. */
function enter({ outputs }: SwimState, nowMs: number, member: MemberRecord, next: MemberState): void {
  const news = {
    suspect: 'suspected',
    dead: 'died',
    left: 'left',
    alive: member.state === 'left' ? 'joined' : 'recovered',
  } as const;
  member.state = next;
  member.sinceMs = nowMs;
  outputs.notify({ type: news[next], member: snapshotOf(member) });
}
