/**
 * A member of a SWIM cluster (Das, Gupta, Motivala 2002) with Lifeguard (Dadgar, Phillips, Currey 2017), compatible
 * with HashiCorp's memberlist. The engine does no I/O: the driver passes it messages and the time, then executes {@link
 * Swim.takeOutputs}. Information from gossip can be wrong, so nothing that must be correct may depend on it.
 */
import { assert } from '../base/assert.js';
import { Awareness } from './awareness.js';
import { hearDead } from './claims.js';
import { gossip, scheduleGossip } from './gossip.js';
import type { Member, SwimOutput } from './io.js';
import { MemberList, type MemberRecord, snapshotOf, type SwimRandom } from './member-list.js';
import { GOSSIP_META_BYTES_MAX, type GossipAddress, type PacketMessage, type StreamMessage } from './message.js';
import { completeOptions, type CompleteSwimOptions, type SwimOptions } from './options.js';
import { SwimOutputs, type PacketEncoder } from './swim-outputs.js';
import { endProbe, startProbe, widenProbe } from './probe.js';
import { answerPushPull, askToJoin, startPushPull } from './push-pull.js';
import { ackOf, hearPacket } from './receive.js';
import { announceSelf, leaveSelf } from './refutation.js';
import { endRelay } from './relay.js';
import { retransmitLimit } from './scaling.js';
import { StallWatch } from './stall-watch.js';
import { hearAnswer, hearFailure } from './stream-answers.js';
import type { AcceptsMember, SwimState, SwimTask } from './swim-state.js';
import { callSuspect } from './suspicion.js';
import { Timers } from '../base/timers.js';

export interface SwimDeps {
  readonly random: SwimRandom;
  readonly codec: PacketEncoder;
  /** Default: every member is accepted. */
  readonly accepts?: AcceptsMember;
}

/** A leave ends after this time at the latest. */
const LEAVE_MS_MAX = 5_000;

/**
 * All times are those of one clock that never goes back. After each call, take the outputs and execute them. Call
 * {@link Swim.wake} at the time given by the last `schedule` output.
 *
 * @example
 * const swim = new Swim({ random, codec }, { node: 'a', address, meta, versions, incarnation, timings: timingPresets.lan, packetBytesMax: 1_400 });
 * swim.start(clock.now());
 * for (const output of swim.takeOutputs()) execute(output);
 */
export class Swim {
  readonly #state: SwimState;
  readonly #stalls: StallWatch;
  #phaseMs = 0;
  #scheduledMs: number | undefined;
  #isLeaveReported = false;

  constructor({ accepts = () => true, codec, random }: SwimDeps, options: SwimOptions) {
    const complete = completeOptions(options);
    const members = new MemberList(random);
    const timers = new Timers<SwimTask>();
    this.#stalls = new StallWatch(timers);
    this.#state = {
      options: complete,
      random,
      accepts,
      members,
      own: ownRecord(complete),
      awareness: new Awareness(),
      timers,
      outputs: new SwimOutputs(codec, complete.packetBytesMax, () => retransmitLimit(complete.timings, members.size)),
      relays: new Map(),
      questions: new Map(),
      probe: undefined,
      contradictions: 0,
      unknownPeerAnsweredMs: Number.NEGATIVE_INFINITY,
      doubted: undefined,
      gossipTimer: undefined,
    };
  }

  /** Lifeguard's health score, from 0 (healthy) to 7: how far this node distrusts its own judgement. */
  get healthScore(): number {
    return this.#state.awareness.score;
  }

  /** All members in the list, in any order, including this node and those that died recently. */
  members(): readonly Member[] {
    return this.#state.members.all.map(snapshotOf);
  }

  /** The outputs since the last call, to be executed in order. */
  takeOutputs(): readonly SwimOutput[] {
    return this.#state.outputs.takeOutputs();
  }

  /** Starts probing and gossip. Call it once, before anything else. */
  start(nowMs: number): void {
    const { members, options, own, random, timers } = this.#state;
    assert(members.size === 0, 'started twice');
    own.firstSeenMs = nowMs;
    own.sinceMs = nowMs;
    members.add(own);
    announceSelf(this.#state, own.incarnation);
    // Each node has its own phase. Otherwise all would send at the same time after a common start.
    const { gossipIntervalMs, probeIntervalMs, pushPullIntervalMs } = options.timings;
    this.#phaseMs = nowMs + random.float() * gossipIntervalMs;
    timers.add(nowMs + random.float() * probeIntervalMs, { type: 'probe' });
    timers.add(nowMs + random.float() * pushPullIntervalMs, { type: 'pushPull' });
    this.#finish(nowMs);
  }

  /** Exchanges lists with the node at each address. Reports each result as `joinAnswered` or `joinFailed`. */
  join(nowMs: number, addresses: readonly GossipAddress[]): void {
    this.#stalls.notice(nowMs);
    for (const address of addresses) askToJoin(this.#state, address);
    this.#finish(nowMs);
  }

  /** A datagram with these messages has arrived from `from`. */
  receivePacket(nowMs: number, from: GossipAddress, messages: readonly PacketMessage[]): void {
    this.#stalls.notice(nowMs);
    hearPacket(this.#state, nowMs, from, messages);
    this.#finish(nowMs);
  }

  /** Another node has opened a stream and sent `message`. Returns the answer to send, or undefined for none. */
  answerStream(nowMs: number, message: StreamMessage): StreamMessage | undefined {
    this.#stalls.notice(nowMs);
    const answer = answerTo(this.#state, nowMs, message);
    this.#finish(nowMs);
    return answer;
  }

  /** The answer to `sendStream` number `id`. */
  streamAnswered(nowMs: number, id: number, message: StreamMessage): void {
    this.#stalls.notice(nowMs);
    hearAnswer(this.#state, nowMs, id, message);
    this.#finish(nowMs);
  }

  /** `sendStream` number `id` has failed; `reason` is a human-readable message. */
  streamFailed(nowMs: number, id: number, reason: string): void {
    this.#stalls.notice(nowMs);
    hearFailure(this.#state, nowMs, id, reason);
    this.#finish(nowMs);
  }

  /** Call at the time given by the last `schedule` output. */
  wake(nowMs: number): void {
    this.#stalls.notice(nowMs);
    this.#scheduledMs = undefined;
    const { timers } = this.#state;
    for (let task = timers.takeDue(nowMs); task !== undefined; task = timers.takeDue(nowMs)) this.#run(nowMs, task);
    this.#finish(nowMs);
  }

  /** Sets this node's metadata, at most {@link GOSSIP_META_BYTES_MAX} bytes, and announces it. */
  setMeta(nowMs: number, meta: Uint8Array): void {
    assert(meta.length <= GOSSIP_META_BYTES_MAX, 'metadata of this node is too long');
    const { own } = this.#state;
    own.meta = meta;
    if (own.state !== 'left') announceSelf(this.#state, own.incarnation + 1);
    this.#finish(nowMs);
  }

  /**
   * Sends the application's own data to the members that this node gossips with. They pass it on only if they call
   * this, too. False if it doesn't fit in a packet: `packetBytesMax` less 16 always does.
   */
  broadcastUser(nowMs: number, payload: Uint8Array): boolean {
    const isTaken = this.#state.outputs.broadcastUser(payload);
    this.#finish(nowMs);
    return isTaken;
  }

  /**
   * Tells all members that this node leaves for good. `leaveDone` follows when that was sent often enough, or after 5
   * s. Until then the engine must keep running.
   */
  leave(nowMs: number): void {
    const { members, own, timers } = this.#state;
    if (own.state === 'left') return;
    leaveSelf(this.#state, nowMs);
    if (members.all.some((one) => one.state === 'alive')) timers.add(nowMs + LEAVE_MS_MAX, { type: 'leaveEnd' });
    else this.#endLeave();
    this.#finish(nowMs);
  }

  #run(nowMs: number, task: SwimTask): void {
    const state = this.#state;
    switch (task.type) {
      case 'probe':
        startProbe(state, nowMs);
        return;
      case 'probeTimeout':
        widenProbe(state, nowMs);
        return;
      case 'probeEnd':
        endProbe(state, nowMs);
        return;
      case 'gossip':
        gossip(state, nowMs);
        return;
      case 'pushPull':
        startPushPull(state, nowMs);
        return;
      case 'lastCall':
        callSuspect(state, task.member);
        return;
      case 'suspicionEnd':
        declareDead(state, nowMs, task.member);
        return;
      case 'relayEnd':
        endRelay(state, task.relay);
        return;
      case 'leaveEnd':
        this.#endLeave();
    }
  }

  #endLeave(): void {
    if (!this.#isLeaveReported) this.#state.outputs.notify({ type: 'leaveDone' });
    this.#isLeaveReported = true;
  }

  /** Must be called at the end of every input. */
  #finish(nowMs: number): void {
    const { outputs, own, timers } = this.#state;
    scheduleGossip(this.#state, nowMs, this.#phaseMs);
    if (own.state === 'left' && !outputs.claims.has(own.node)) this.#endLeave();
    const { nextMs } = timers;
    if (nextMs === undefined || nextMs === this.#scheduledMs) return;
    this.#scheduledMs = nextMs;
    outputs.schedule(nextMs);
  }
}

function answerTo(state: SwimState, nowMs: number, message: StreamMessage): StreamMessage | undefined {
  switch (message.type) {
    case 'ping':
      return ackOf(state.own, message);
    case 'pushPull':
      return answerPushPull(state, nowMs, message);
    case 'user':
      state.outputs.notify({ type: 'user', payload: message.payload });
      return undefined;
    case 'ack':
    case 'error':
      return undefined;
  }
}

/** The accused has not refuted in time, and is declared dead. */
function declareDead(state: SwimState, nowMs: number, { incarnation, node }: MemberRecord): void {
  hearDead(state, nowMs, { incarnation, node, from: state.own.node });
}

function ownRecord({ address, incarnation, meta, node, versions }: CompleteSwimOptions): MemberRecord {
  const seen = { firstIncarnation: incarnation, firstSeenMs: 0, sinceMs: 0, hasAnswered: true };
  return { node, address, meta, versions, incarnation, ...seen, state: 'alive', suspicion: undefined };
}
