/**
 * Routes messages from other nodes to their replicas. It drops them before this node takes part and after it has
 * stopped. What a replica keeps is copied here, because the bytes belong to the transport.
 */
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { Message } from '@kvorum/core/raft/message.js';
import type { ComparisonMessage } from '../transport/comparison-codec.js';
import type { FreshnessMessage } from '../transport/freshness-codec.js';
import type { Refusal } from '../transport/handshake-codec.js';
import type { LogEndMessage } from '../transport/log-end-codec.js';
import type { TimeMessage } from '../transport/time-codec.js';
import type { ForwardAnswer, IncomingSnapshot, TransportHandler } from '../transport/transport.js';
import type { Replica } from './replica.js';
import { areCommands } from './proposals/waiting-commands.js';
import type { ShardLoop, ShardLoopDeps } from './shard-loop.js';

/** Decides about replicas that come and go. */
export interface PlacedInbox {
  /** A message for a shard that has no replica in the loop. */
  answerWithoutReplica(shard: number, message: Message): void;
  /** The same for a question about the end of its log. */
  answerLogEnd(from: number, shard: number): void;
  /** As {@link TransportHandler.onSnapshot}; undefined if the shard is on every node. */
  receive(snapshot: IncomingSnapshot): Promise<boolean> | undefined;
}

/** Resolves with true when the snapshot is installed, with false if it was refused. */
export type ReceiveSnapshot = (snapshot: IncomingSnapshot) => Promise<boolean>;

/** One per node. */
export class PeerInbox implements TransportHandler {
  /** Set when the node has started. */
  placed: PlacedInbox | undefined;
  readonly #loop: ShardLoop;
  readonly #deps: Pick<ShardLoopDeps, 'log' | 'onRefusedBy' | 'admitSnapshot'>;

  constructor(loop: ShardLoop, deps: Pick<ShardLoopDeps, 'log' | 'onRefusedBy' | 'admitSnapshot'>) {
    this.#loop = loop;
    this.#deps = deps;
  }

  onMessage(from: number, shardId: number, message: Message): void {
    const replica = this.#active(shardId);
    // A MsgSnap comes with its data, on a separate socket.
    if (message.type === 'MsgSnap' || message.from !== from) return;
    if (replica === undefined) {
      if (this.#loop.state === 'active') this.placed?.answerWithoutReplica(shardId, message);
      return;
    }
    this.#loop.guard(() => replica.step(copyMessage(message)));
    this.#loop.schedule(replica);
  }

  onForward(from: number, shardId: number, requestId: number, commands: readonly Uint8Array[]): void {
    const replica = this.#active(shardId);
    if (replica === undefined) {
      this.#loop.shard(shardId)?.outbox.answer(from, requestId, { kind: 'refused', reason: 'stopping' });
      return;
    }
    if (!areCommands(commands)) {
      // Only a bug in the other node can cause this. The refusal is final, because any leader would refuse the command.
      this.#deps.log.error('bug in kvorum, please report it: another node sent an invalid command', {
        from,
        shard: shardId,
      });
      replica.outbox.answer(from, requestId, { kind: 'refused', reason: 'overloaded' });
      return;
    }
    const copies = commands.map((command) => command.slice());
    this.#loop.guard(() => replica.proposer.addForwarded(from, requestId, copies));
    this.#loop.schedule(replica);
  }

  onAnswer(from: number, shardId: number, requestId: number, answer: ForwardAnswer): void {
    const replica = this.#active(shardId);
    if (replica === undefined) return;
    this.#loop.guard(() => replica.proposer.answered(from, requestId, answer));
    this.#loop.schedule(replica);
  }

  onComparison(from: number, shardId: number, message: ComparisonMessage): void {
    const replica = this.#active(shardId);
    if (replica === undefined) return;
    this.#loop.guard(() => {
      if (replica.isServing) replica.comparison.received(from, message);
    });
    this.#loop.schedule(replica);
  }

  onFreshness(from: number, shardId: number, message: FreshnessMessage): void {
    const replica = this.#active(shardId);
    if (replica === undefined) return;
    // First, so that the response leaves in one frame with what the turn sends.
    this.#loop.schedule(replica);
    this.#loop.guard(() => {
      if (!replica.role.isSilent) replica.freshness.received(from, message);
    });
  }

  onTime(from: number, shardId: number, message: TimeMessage): void {
    const replica = this.#active(shardId);
    if (replica === undefined) return;
    this.#loop.schedule(replica);
    this.#loop.guard(() => {
      if (!replica.role.isSilent) replica.time.received(from, message);
    });
  }

  onLogEnd(from: number, shardId: number, message: LogEndMessage): void {
    const replica = this.#active(shardId);
    if (replica === undefined) {
      if (this.#loop.state === 'active' && message.kind !== 'answer') this.placed?.answerLogEnd(from, shardId);
      return;
    }
    this.#loop.schedule(replica);
    this.#loop.guard(() => replica.firstElection.received(from, message));
  }

  onSnapshot(snapshot: IncomingSnapshot): Promise<boolean> {
    return this.#deps.admitSnapshot?.(snapshot, (admitted) => this.#receive(admitted)) ?? this.#receive(snapshot);
  }

  async #receive(snapshot: IncomingSnapshot): Promise<boolean> {
    const placed = this.#loop.state === 'active' ? this.placed?.receive(snapshot) : undefined;
    if (placed !== undefined) return placed;
    const replica = this.#active(snapshot.shard);
    return replica?.isServing === true && replica.installs.receive(snapshot);
  }

  onConnected(peer: number): void {
    this.#loop.connectionChanged();
    this.#forEach((replica) => {
      if (replica.isServing) replica.comparison.connected(peer);
      if (this.#loop.state === 'active') replica.firstElection.ask();
    });
  }

  onDisconnected(peer: number): void {
    this.#loop.connectionChanged();
    this.#forEach((replica) => {
      replica.proposer.disconnected(peer);
      if (this.#loop.state === 'active' && replica.isLeader) replica.raw.reportUnreachable(peer);
    });
  }

  onDialRefused(peer: number): void {
    if (this.#loop.state !== 'active') return;
    this.#forEach((replica) => {
      replica.role.leaderIsGone(peer);
      replica.firstElection.ask();
    });
  }

  onRefusedBy(peer: number, refusal: Refusal): void {
    this.#deps.onRefusedBy(peer, refusal);
  }

  #active(shardId: number): Replica | undefined {
    return this.#loop.state === 'active' ? this.#loop.shard(shardId) : undefined;
  }

  #forEach(notify: (replica: Replica) => void): void {
    for (const replica of this.#loop.all) {
      this.#loop.guard(() => notify(replica));
      this.#loop.schedule(replica);
    }
  }
}

/** Copies a message out of the receive buffer, with one allocation for all entry data. */
function copyMessage(message: Message): Message {
  if (message.entries.length === 0) return message;
  let bytes = 0;
  for (const entry of message.entries) bytes += entry.data.length;
  const arena = new Uint8Array(bytes);
  let at = 0;
  const entries = message.entries.map((entry): Entry => {
    arena.set(entry.data, at);
    const data = arena.subarray(at, at + entry.data.length);
    at += entry.data.length;
    return { term: entry.term, index: entry.index, type: entry.type, data };
  });
  return { ...message, entries };
}
