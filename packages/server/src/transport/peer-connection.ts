/** An established connection to one peer: encodes outgoing messages into its queue, decodes incoming ones. */
import { isPriority } from '@kvorum/core/kv/command-table.js';
import type { Message } from '@kvorum/core/raft/message.js';
import { readComparison } from './comparison-codec.js';
import { FrameType } from './frame.js';
import { readFreshness } from './freshness-codec.js';
import { readLogEnd } from './log-end-codec.js';
import { type SideKind, type SideMessages, sideEncoders } from './side-messages.js';
import { readTime } from './time-codec.js';
import type { FrameLink, FrameLinkHandler } from './frame-link.js';
import {
  HEARTBEAT_BYTES,
  isPlainHeartbeat,
  messageBytes,
  readHeartbeat,
  readMessage,
  writeHeartbeat,
  writeMessage,
} from './message-codec.js';
import { SendQueue } from './send-queue.js';
import {
  ANSWER_BYTES,
  forwardBytes,
  RecordKind,
  readAnswer,
  readForward,
  writeAnswer,
  writeForward,
} from './records.js';
import type { ForwardAnswer, TransportHandler } from './transport.js';
import { ByteReader, ProtocolError, UnknownKindError, writeHex } from './wire.js';

/** Size of the incarnation before a vote. */
const INCARNATION_BYTES = 8;

/** Both ends of a connection. */
export interface PeerPair {
  readonly ownId: number;
  readonly ownIncarnation: string;
  readonly peerId: number;
  readonly peerIncarnation: string;
}

/** What a peer connection needs from its link. */
export type PeerLink = Pick<FrameLink, 'write' | 'queuedBytes' | 'isClosing' | 'end' | 'destroy' | 'flow'>;

/** Dependencies of a peer connection. */
export interface PeerConnectionDeps {
  readonly link: PeerLink;
  readonly handler: Pick<
    TransportHandler,
    'onMessage' | 'onForward' | 'onAnswer' | 'onComparison' | 'onFreshness' | 'onTime' | 'onLogEnd'
  >;
  /**
   * Whether this node can vote and acknowledge yet; until then incoming Raft messages are dropped. Forwarded requests
   * reach the host, which knows no leader.
   */
  isFormed(): boolean;
  onClosed(reason: string): void;
}

/**
 * From the end of the handshake to the loss of the link. What cannot be queued is refused at once.
 *
 * On a full line, appends, forwarded requests and side messages wait in the lane of their shard, and keep their order.
 * Raft's other messages and answers overtake them, and nothing overtakes those. So the answer to a forwarded request
 * still comes before its entry. A heartbeat commits only what its receiver has acknowledged, so it needs no earlier
 * append. An empty append does: the follower would reject it, and the leader would send everything again.
 */
export class PeerConnection implements FrameLinkHandler {
  readonly pair: PeerPair;
  readonly #deps: PeerConnectionDeps;
  readonly #sendQueue: SendQueue;

  constructor(deps: PeerConnectionDeps, pair: PeerPair, queueBytesMax: number) {
    this.#deps = deps;
    this.pair = pair;
    this.#sendQueue = new SendQueue(deps.link, queueBytesMax);
  }

  get link(): PeerLink {
    return this.#deps.link;
  }

  get queuedBytes(): number {
    return this.#sendQueue.queuedBytes;
  }

  /** Queues a message; false when the queue is full. */
  send(shard: number, message: Message): boolean {
    const queue = this.#sendQueue;
    if (isPlainHeartbeat(message) && message.from === this.pair.ownId && message.to === this.pair.peerId) {
      const kind = message.type === 'MsgHeartbeat' ? RecordKind.heartbeat : RecordKind.heartbeatResp;
      const at = queue.reserve(kind, HEARTBEAT_BYTES, true);
      if (at >= 0) writeHeartbeat(queue.frame, at, shard, message);
      return at >= 0;
    }
    const bytes = messageBytes(message);
    const isControl = message.entries.length === 0;
    if (isVote(message)) {
      const at = queue.reserve(RecordKind.vote, INCARNATION_BYTES + bytes, isControl);
      if (at >= 0) writeMessage(queue.frame, writeHex(queue.frame, at, this.pair.ownIncarnation), shard, message);
      return at >= 0;
    }
    const lane = isControl && message.type !== 'MsgApp' ? undefined : shard;
    const at = queue.reserve(RecordKind.message, bytes, isControl, lane);
    if (at >= 0) writeMessage(queue.frame, at, shard, message);
    return at >= 0;
  }

  /** Queues a forwarded request; false if the queue is full. Priority commands can use the reserve. */
  forward(shard: number, requestId: number, commands: readonly Uint8Array[]): boolean {
    const at = this.#sendQueue.reserve(RecordKind.forward, forwardBytes(commands), commands.every(isPriority), shard);
    if (at >= 0) writeForward(this.#sendQueue.frame, at, shard, requestId, commands);
    return at >= 0;
  }

  /**
   * Queues an answer. If even the reserve is full, the connection is closed, so that the requester learns that no
   * answer comes.
   */
  answer(shard: number, requestId: number, answer: ForwardAnswer): void {
    const at = this.#sendQueue.reserve(RecordKind.answer, ANSWER_BYTES, true);
    if (at >= 0) writeAnswer(this.#sendQueue.frame, at, shard, requestId, answer);
    else this.link.destroy('the send queue is too full for a reply');
  }

  /** The message is dropped if the queue is full. */
  notify<Kind extends SideKind>(shard: number, kind: Kind, message: SideMessages[Kind]): void {
    const { bytes, write } = sideEncoders[kind];
    const at = this.#sendQueue.reserve(RecordKind[kind], bytes(message), true, shard);
    if (at >= 0) write(this.#sendQueue.frame, at, shard, message);
  }

  flush(): void {
    this.#sendQueue.flush();
  }

  onDrain(): void {
    this.#sendQueue.onDrain();
    this.#sendQueue.flush();
  }

  onClosed(reason: string): void {
    this.#deps.onClosed(reason);
  }

  onFrame(type: number, body: Uint8Array): void {
    if (type !== FrameType.batch) throw new UnknownKindError(`frame type ${type}`);
    const reader = new ByteReader(body);
    while (reader.left > 0) {
      const length = reader.u32();
      const kind = reader.u8();
      this.#onRecord(kind, reader.part(length));
      // The handler may have closed the transport.
      if (this.#deps.link.isClosing) return;
    }
  }

  #onRecord(kind: number, record: ByteReader): void {
    if (kind === RecordKind.vote && record.hex(INCARNATION_BYTES) !== this.pair.peerIncarnation) {
      throw new ProtocolError('a vote with the wrong data directory id');
    }
    const shard = record.u32();
    const { ownId, peerId } = this.pair;
    switch (kind) {
      case RecordKind.message:
      case RecordKind.vote:
        this.#onMessage(shard, kind === RecordKind.vote, readMessage(record), record);
        return;
      case RecordKind.heartbeat:
        this.#deliver(shard, readHeartbeat(record, 'MsgHeartbeat', peerId, ownId), record);
        return;
      case RecordKind.heartbeatResp:
        this.#deliver(shard, readHeartbeat(record, 'MsgHeartbeatResp', peerId, ownId), record);
        return;
      case RecordKind.forward: {
        const { requestId, commands } = readForward(record);
        record.expectEnd();
        this.#deps.handler.onForward(peerId, shard, requestId, commands);
        return;
      }
      case RecordKind.answer: {
        const { requestId, answer } = readAnswer(record);
        record.expectEnd();
        this.#deps.handler.onAnswer(peerId, shard, requestId, answer);
        return;
      }
      case RecordKind.comparison: {
        const message = readComparison(record);
        record.expectEnd();
        if (this.#deps.isFormed()) this.#deps.handler.onComparison(peerId, shard, message);
        return;
      }
      case RecordKind.freshness: {
        const message = readFreshness(record);
        record.expectEnd();
        if (this.#deps.isFormed()) this.#deps.handler.onFreshness(peerId, shard, message);
        return;
      }
      case RecordKind.time: {
        const message = readTime(record);
        record.expectEnd();
        if (this.#deps.isFormed()) this.#deps.handler.onTime(peerId, shard, message);
        return;
      }
      case RecordKind.logEnd: {
        const message = readLogEnd(record);
        record.expectEnd();
        if (this.#deps.isFormed()) this.#deps.handler.onLogEnd(peerId, shard, message);
        return;
      }
      default:
        throw new UnknownKindError(`record kind ${kind}`);
    }
  }

  #onMessage(shard: number, hasIncarnation: boolean, message: Message, record: ByteReader): void {
    const { ownId, peerId } = this.pair;
    if (message.to !== ownId) throw new ProtocolError('a message that was meant for another node');
    // A follower forwards MsgTransferLeader in the name of the future leader; all other messages are from the node
    // itself.
    if (message.from !== peerId && message.type !== 'MsgTransferLeader') {
      throw new ProtocolError(`node ${peerId} sent a message as node ${message.from}`);
    }
    if (isVote(message) !== hasIncarnation) throw new ProtocolError('a vote without the id of the data directory');
    if (message.type === 'MsgSnap') throw new ProtocolError('a snapshot on a connection for other messages');
    this.#deliver(shard, message, record);
  }

  #deliver(shard: number, message: Message, record: ByteReader): void {
    record.expectEnd();
    if (this.#deps.isFormed()) this.#deps.handler.onMessage(this.pair.peerId, shard, message);
  }
}

/** Messages with the incarnation: those that decide an election. */
function isVote(message: Message): boolean {
  switch (message.type) {
    case 'MsgVote':
    case 'MsgVoteResp':
    case 'MsgPreVote':
    case 'MsgPreVoteResp':
      return true;
    default:
      return false;
  }
}
