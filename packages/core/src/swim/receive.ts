/**
 * Handles packets. Probes are answered first. Then `alive` messages are handled, then accusations, each newest first,
 * so that old messages don't undo newer ones.
 */
import { EMPTY_BYTES } from '../base/bytes.js';
import { hearAlive, hearDead, hearSuspect } from './claims.js';
import type { MemberRecord } from './member-list.js';
import type { AckMessage, GossipAddress, PacketMessage, PingMessage } from './message.js';
import { hearAck, hearNack } from './probe.js';
import { hearRelayedAck, startRelay } from './relay.js';
import type { SwimState } from './swim-state.js';

type Turn = 'question' | 'answer' | 'life' | 'other';

const turns: Readonly<Record<PacketMessage['type'], Turn>> = {
  ping: 'question',
  indirectPing: 'question',
  ack: 'answer',
  nack: 'answer',
  alive: 'life',
  suspect: 'other',
  dead: 'other',
  user: 'other',
};

/**
 * A well-behaved member sends one request per packet, and accuses no member twice in it. Extra ones are ignored:
 * otherwise one packet could make this node send hundreds, to any address that the sender chooses.
 */
export function hearPacket(
  state: SwimState,
  nowMs: number,
  from: GossipAddress,
  messages: readonly PacketMessage[],
): void {
  const question = messages.find(({ type }) => turns[type] === 'question');
  if (question !== undefined) hear(state, nowMs, from, question);
  for (const message of messages) if (turns[message.type] === 'answer') hear(state, nowMs, from, message);
  for (let at = messages.length - 1; at >= 0; at -= 1) {
    const message = messages[at];
    if (message?.type === 'alive') hearAlive(state, nowMs, message);
  }
  let isAccused = false;
  for (const message of messages) {
    if (turns[message.type] !== 'other') continue;
    const isAccusation = accuses(message, state.own);
    if (!isAccusation || !isAccused) hear(state, nowMs, from, message);
    isAccused ||= isAccusation;
  }
}

function accuses(message: PacketMessage, { node }: MemberRecord): boolean {
  return (message.type === 'suspect' || message.type === 'dead') && message.node === node;
}

/** The answer to a ping for this node. */
export function ackOf(own: MemberRecord, { node, seqNo }: PingMessage): AckMessage | undefined {
  return node === '' || node === own.node ? { type: 'ack', seqNo, payload: EMPTY_BYTES } : undefined;
}

function hear(state: SwimState, nowMs: number, from: GossipAddress, message: PacketMessage): void {
  switch (message.type) {
    case 'ping':
      hearPing(state, from, message);
      return;
    case 'indirectPing':
      startRelay(state, nowMs, from, message);
      return;
    case 'ack':
      if (!hearAck(state, nowMs, message)) hearRelayedAck(state, message);
      return;
    case 'nack':
      hearNack(state, message.seqNo);
      return;
    case 'alive':
      hearAlive(state, nowMs, message);
      return;
    case 'suspect':
      hearSuspect(state, nowMs, message);
      return;
    case 'dead':
      hearDead(state, nowMs, message);
      return;
    case 'user':
      state.outputs.notify({ type: 'user', payload: message.payload });
  }
}

function hearPing({ outputs, members, own }: SwimState, from: GossipAddress, message: PingMessage): void {
  const ack = ackOf(own, message);
  if (ack === undefined) return;
  const { source } = message;
  const asker = source === undefined ? undefined : members.get(source.node);
  const to = source ?? from;
  if (asker === undefined || asker.state === 'alive') {
    outputs.send(to, ack, asker);
    return;
  }
  // The sender is believed to be dead. Tell it, so that it can refute: others may have stopped gossiping to it.
  const { incarnation, node } = asker;
  outputs.sendTogether(to, [ack, { type: 'suspect', incarnation, node, from: own.node }], asker);
}
