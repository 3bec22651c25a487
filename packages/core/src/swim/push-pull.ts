/**
 * Push/pull: two nodes exchange their whole member lists, to join or to repair differences that gossip has missed.
 * Members that are dead in the other list are only suspected here, so that they can refute.
 */
import { EMPTY_BYTES } from '../base/bytes.js';
import { hearAlive, hearDead, hearSuspect } from './claims.js';
import { mayHaveReached, mayHaveRisen } from './incarnation.js';
import { isSameAddress, type MemberRecord } from './member-list.js';
import type { ErrorMessage, GossipAddress, PushedMember, PushPullMessage } from './message.js';
import { pushPullIntervalMs } from './scaling.js';
import { endSuspicion } from './suspicion.js';
import type { SwimState } from './swim-state.js';
import { versionsRefusal } from './versions.js';

/** Sends the list to `address`, without knowing who is there. */
export function askToJoin(state: SwimState, address: GossipAddress): void {
  const id = state.outputs.ask(address, ownList(state, true), state.options.timings.streamTimeoutMs);
  state.questions.set(id, { type: 'join', address });
}

/** The periodic push/pull with a live member. */
export function startPushPull(state: SwimState, nowMs: number): void {
  const { members, options, outputs, own, questions, timers } = state;
  timers.add(nowMs + pushPullIntervalMs(options.timings, members.size), { type: 'pushPull' });
  const [drawn] = members.draw(1, 0, (one) => one !== own && one.state === 'alive');
  const member = state.doubted ?? drawn;
  state.doubted = undefined;
  if (member === undefined) return;
  const id = outputs.ask(member.address, ownList(state, false), options.timings.streamTimeoutMs);
  questions.set(id, { type: 'pushPull', member });
}

/** The answer to another node's list: this node's list, or why the other list was refused. */
export function answerPushPull(
  state: SwimState,
  nowMs: number,
  message: PushPullMessage,
): PushPullMessage | ErrorMessage {
  const answer = ownList(state, message.isJoin);
  const refusal = mergeList(state, nowMs, message, false);
  return refusal === undefined ? answer : { type: 'error', error: refusal };
}

/** Handles the answer to {@link askToJoin}. */
export function finishJoin(state: SwimState, nowMs: number, address: GossipAddress, message: PushPullMessage): void {
  // If this node was alone, the others already know everything in the answer. Passing it on would cost them a message
  // per member.
  const isAlone = state.members.size === 1;
  for (const { node } of message.members.filter((one) => isSameAddress(one.address, address))) {
    const known = state.members.get(node);
    if (known !== undefined && known !== state.own) believeFirstHand(state, nowMs, known, message);
  }
  const refusal = mergeList(state, nowMs, message, isAlone);
  if (refusal === undefined) state.outputs.notify({ type: 'joinAnswered', address, members: message.members.length });
  else state.outputs.notify({ type: 'joinFailed', address, reason: refusal });
}

/** Handles the answer to {@link startPushPull}. */
export function finishPushPull(state: SwimState, nowMs: number, member: MemberRecord, message: PushPullMessage): void {
  believeFirstHand(state, nowMs, member, message);
  mergeList(state, nowMs, message, false);
}

/** Merges the other node's list. Returns the reason if the list was refused. */
function mergeList(state: SwimState, nowMs: number, message: PushPullMessage, isQuiet: boolean): string | undefined {
  const refusal = refusalOf(state, message);
  if (refusal !== undefined) return refusal;
  for (const member of message.members) {
    const { node, incarnation } = member;
    if (member.state === 'alive') hearAlive(state, nowMs, member, isQuiet);
    else if (member.state === 'left') hearDead(state, nowMs, { node, incarnation, from: node });
    else hearSuspect(state, nowMs, { node, incarnation, from: state.own.node });
  }
  return undefined;
}

/**
 * Why a list is refused, always as a whole: a member's versions are incompatible, or it comes from a joining node and
 * the application refuses a member, which means that it is from another cluster.
 */
function refusalOf(
  { accepts, members, outputs, own }: SwimState,
  { isJoin, members: pushed }: PushPullMessage,
): string | undefined {
  for (const member of pushed) {
    if (member.state !== 'alive' || member.node === own.node) continue;
    const versions = versionsRefusal(own.versions, member.versions);
    if (versions !== undefined) {
      const { address, node } = member;
      outputs.notify({ type: 'refused', node, address, reason: 'versions', detail: versions });
      return versions;
    }
    if (!isJoin || members.get(member.node) !== undefined) continue;
    const answer = accepts(member);
    if (answer !== true) return answer;
  }
  return undefined;
}

/**
 * What a member says about itself, on a stream that this node has opened to its address, is true. If the incarnation
 * that is known here contradicts it, that one was forged or is too old to judge, and is dropped.
 */
function believeFirstHand(state: SwimState, nowMs: number, member: MemberRecord, message: PushPullMessage): void {
  const self = message.members.find(({ node }) => node === member.node);
  if (self === undefined || self.state !== 'alive' || !isSameAddress(self.address, member.address)) return;
  const isReached = mayHaveRisen(self.incarnation, member.incarnation, nowMs - member.firstSeenMs);
  if (isReached && mayHaveReached(member, self.incarnation, nowMs)) return;
  endSuspicion(member);
  state.members.remove(member);
}

function ownList({ members }: SwimState, isJoin: boolean): PushPullMessage {
  return { type: 'pushPull', isJoin, members: members.all.map(pushedMember), userState: EMPTY_BYTES };
}

function pushedMember({ node, address, meta, incarnation, state, versions }: MemberRecord): PushedMember {
  return { node, address, meta, incarnation, state, versions };
}
