/**
 * Failure detection (SWIM 3.1 with Lifeguard). One member at a time is pinged. If it doesn't answer, other members are
 * asked to ping it, and a stream is opened. If nobody has reached it in the end, it is suspected. The result also
 * changes this node's own health score.
 */
import { hearSuspect } from './claims.js';
import { isGone, type MemberRecord } from './member-list.js';
import type { AckMessage, PingMessage, PingSource } from './message.js';
import type { Probe, SwimState } from './swim-state.js';
import { STREAM_PING_PROTOCOL } from './versions.js';

/** From this protocol version on, members send a nack when an indirect probe fails. */
const NACK_PROTOCOL = 4;

/** Pings the next member. */
export function startProbe(state: SwimState, nowMs: number): void {
  const { awareness, members, options, own, random, timers } = state;
  const { gossipToTheDeadMs, probeIntervalMs, probeTimeoutMs } = options.timings;
  const isWanted = (one: MemberRecord): boolean => one !== own && !isGone(one);
  const member = members.nextInTurn(isWanted, () => members.dropGone(nowMs - gossipToTheDeadMs));
  if (member === undefined) {
    timers.add(nowMs + probeIntervalMs, { type: 'probe' });
    return;
  }
  const probe: Probe = {
    seqNo: random.uint32(),
    member,
    incarnation: member.incarnation,
    startedMs: nowMs,
    widenedForMs: awareness.scale(probeIntervalMs) - probeTimeoutMs,
    timer: timers.add(nowMs + probeTimeoutMs, { type: 'probeTimeout' }),
    nacksExpected: 0,
    nacks: 0,
    isReached: false,
  };
  state.probe = probe;
  sendPing(state, probe);
}

/** No direct answer: asks other members to try, and opens a stream, since some networks let only those through. */
export function widenProbe(state: SwimState, nowMs: number): void {
  const { members, options, outputs, own, probe, questions, timers } = state;
  if (probe === undefined) return;
  const { member, seqNo, widenedForMs } = probe;
  probe.timer = timers.add(nowMs + widenedForMs, { type: 'probeEnd' });
  const isWanted = (one: MemberRecord): boolean => one !== own && one !== member && one.state === 'alive';
  for (const helper of members.draw(options.timings.indirectProbes, 0, isWanted)) {
    const wantsNack = helper.versions.protocolMax >= NACK_PROTOCOL;
    if (wantsNack) probe.nacksExpected += 1;
    const target = { target: member.address, node: member.node };
    outputs.send(
      helper.address,
      { type: 'indirectPing', seqNo, ...target, wantsNack, source: sourceOf(state) },
      helper,
    );
  }
  if (member.versions.protocolMax < STREAM_PING_PROTOCOL) return;
  const id = outputs.ask(member.address, pingOf(state, probe), widenedForMs);
  questions.set(id, { type: 'probe', probe });
}

/** The end of a probe: decides about the member, and updates this node's health score. */
export function endProbe(state: SwimState, nowMs: number): void {
  const { probe } = state;
  if (probe === undefined) return;
  finish(state, nowMs, probe);
  if (probe.isReached) {
    succeed(state, probe);
    return;
  }
  // Not even the helpers answered, so the problem is more likely with this node.
  state.awareness.worsen(probe.nacksExpected > 0 ? probe.nacksExpected - probe.nacks : 1);
  const { incarnation, member } = probe;
  hearSuspect(state, nowMs, { incarnation, node: member.node, from: state.own.node });
}

/** An answer, direct or through a helper. False if it belongs to no current probe. */
export function hearAck(state: SwimState, nowMs: number, { seqNo }: AckMessage): boolean {
  const { probe } = state;
  if (probe?.seqNo !== seqNo) return false;
  finish(state, nowMs, probe);
  succeed(state, probe);
  return true;
}

/** A helper has sent a nack: it could not reach the target. */
export function hearNack({ probe }: SwimState, seqNo: number): void {
  if (probe?.seqNo === seqNo && probe.nacks < probe.nacksExpected) probe.nacks += 1;
}

/** This node's address, for answers that don't go to the sender of the datagram. */
export function sourceOf({ own }: SwimState): PingSource {
  return { ...own.address, node: own.node };
}

function sendPing(state: SwimState, probe: Probe): void {
  const { outputs, own } = state;
  const { incarnation, member } = probe;
  const ping = pingOf(state, probe);
  if (member.state === 'alive') {
    outputs.send(member.address, ping, member);
    return;
  }
  // The member learns at once that it has to refute (Lifeguard's buddy system).
  outputs.sendTogether(
    member.address,
    [ping, { type: 'suspect', incarnation, node: member.node, from: own.node }],
    member,
  );
}

function pingOf(state: SwimState, { member, seqNo }: Probe): PingMessage {
  return { type: 'ping', seqNo, node: member.node, source: sourceOf(state) };
}

function succeed({ awareness }: SwimState, { member }: Probe): void {
  awareness.worsen(-1);
  member.hasAnswered = true;
}

/** The next probe starts one interval after the start of this one, or now if this one took longer. */
function finish(state: SwimState, nowMs: number, { startedMs, timer }: Probe): void {
  timer.isCancelled = true;
  state.probe = undefined;
  state.timers.add(Math.max(nowMs, startedMs + state.options.timings.probeIntervalMs), { type: 'probe' });
}
