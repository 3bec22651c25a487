/**
 * How nodes of one cluster communicate, as the shard host sees it. The implementation (peer-transport.ts) manages
 * connections, identity and queues.
 *
 * Types and the error only.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import type { ComparisonMessage } from './comparison-codec.js';
import type { FreshnessMessage } from './freshness-codec.js';
import type { Refusal } from './handshake-codec.js';
import type { LogEndMessage } from './log-end-codec.js';
import type { SideKind, SideMessages } from './side-messages.js';
import type { TimeMessage } from './time-codec.js';

/** Sends without blocking or failing: what cannot be sent is dropped, and Raft or a timeout deals with it. */
export interface Transport {
  /**
   * Queues a Raft message, which is encoded before this returns. Returns false if it was dropped: not connected, queue
   * full, or this node is not formed yet. The host reports a dropped MsgApp as unreachable. Use {@link
   * Transport.sendSnapshot} for MsgSnap.
   * @param mayWait nobody waits for it, so it may leave with the next frame of another shard
   */
  send(to: number, shard: number, message: Message, mayWait?: boolean): boolean;
  /**
   * Queues a request for the peer's leader replica of `shard`. `onAnswer` gets its answer; `onDisconnected` reports a
   * lost connection. False: it was not queued, and nothing was proposed.
   */
  forward(to: number, shard: number, requestId: number, commands: readonly Uint8Array[]): boolean;
  /** Answers a forwarded request. Dropped if the peer has disconnected: then it knows from its own `onDisconnected`. */
  answer(to: number, shard: number, requestId: number, answer: ForwardAnswer): void;
  /** Queues one of the {@link SideMessages}. Dropped if the peer is not connected. */
  notify<Kind extends SideKind>(to: number, shard: number, kind: Kind, message: SideMessages[Kind]): void;
  /**
   * Sends everything queued, with one write per peer. The host calls it at the end of its turn; the rest is sent
   * automatically at the end of the next loop turn.
   */
  flush(): void;
  /**
   * Streams a snapshot on a separate socket, so that it does not delay other messages. Resolves when the receiver has
   * installed it or refused it as outdated; rejects with {@link TransportError} if the connection was lost, the
   * receiver failed, or too many are running. However it ends, `snapshot.chunks` is no longer being read.
   */
  sendSnapshot(to: number, shard: number, snapshot: OutgoingSnapshot): Promise<'installed' | 'refused'>;
  isConnected(to: number): boolean;
  /** Whether the peer has refused a connection, and has given no sign of life since. */
  isDown(to: number): boolean;
  /**
   * The shortest recent round trip to the peer. It does not rise through jitter, or while the peer is away, either node
   * is busy or the line may be full. Undefined for about a second after the first connection, and for a node of 0.7.0.
   */
  roundTripMs(to: number): number | undefined;
  /** What the peer reported in its last handshake; kept while it is away. */
  introductionOf(to: number): Introduction | undefined;
  /** Peers with a completed handshake since the start, in ascending order. */
  metPeers(): readonly number[];
  /** Sends what is queued, then closes all connections. Idempotent. */
  close(): Promise<void>;
}

/**
 * The leader's answer to a forwarded request. `accepted` has the first command's position: the commands became, in
 * order, part of the entry at `index` in `term`, starting at command number `offset` of that entry. `refused` is
 * definite: nothing was proposed.
 */
export type ForwardAnswer =
  | { readonly kind: 'accepted'; readonly index: number; readonly term: number; readonly offset: number }
  | { readonly kind: 'refused'; readonly reason: 'notLeader' | 'overloaded' | 'noSpace' | 'stopping' };

/**
 * A snapshot to send: the MsgSnap itself, then the state as chunks. The source of the chunks can be closed once
 * `sendSnapshot` has settled.
 */
export interface OutgoingSnapshot {
  readonly message: Message;
  /** Read at the speed of the receiver. Do not change a chunk until the next one is requested. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /**
   * Ends the stream early, also while it waits for the receiver's result. A reason in words goes into the error.
   */
  readonly signal?: AbortSignal | undefined;
  /** The caller limits the number of such snapshots, so this one does not count towards `snapshotsMax`. */
  readonly isPlaced?: boolean | undefined;
}

/**
 * An incoming snapshot. `chunks` throws {@link TransportError} if the connection is lost or a chunk's checksum is
 * wrong.
 */
export interface IncomingSnapshot {
  readonly from: number;
  readonly shard: number;
  readonly message: Message;
  /**
   * Iterate it once, at any speed. Chunks belong to the reader. It ends normally only after the whole snapshot was
   * checked.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * Gets incoming messages. Called in the loop turn in which the bytes arrived; must not throw, and can call the
 * transport.
 */
export interface TransportHandler {
  /** Byte fields of `message` are views of the receive buffer: copy what is needed after the call. */
  onMessage(from: number, shard: number, message: Message): void;
  /** Views, as above. */
  onForward(from: number, shard: number, requestId: number, commands: readonly Uint8Array[]): void;
  onAnswer(from: number, shard: number, requestId: number, answer: ForwardAnswer): void;
  /** State hashes of the peer's replica, or its verdict on those of this one. */
  onComparison(from: number, shard: number, message: ComparisonMessage): void;
  /** The age of states, from the peer's replica. */
  onFreshness(from: number, shard: number, message: FreshnessMessage): void;
  /** The shard's time, from the peer's replica. */
  onTime(from: number, shard: number, message: TimeMessage): void;
  /** The end of the log of the peer's replica. */
  onLogEnd(from: number, shard: number, message: LogEndMessage): void;
  /**
   * Resolve with true after the snapshot is installed and synced, with false if it was refused as outdated. A rejection
   * tells the sender that it failed.
   */
  onSnapshot(snapshot: IncomingSnapshot): Promise<boolean>;
  onConnected(peer: number): void;
  /** Every forwarded request without an answer is lost: its outcome is unknown. */
  onDisconnected(peer: number): void;
  /** A connection was refused at once: the process has ended, so an election may be needed. */
  onDialRefused(peer: number): void;
  /**
   * A peer refuses this node. With the reasons `incarnation` (this data directory was wiped), `otherCluster`,
   * `unknownNode` and similar, only a person can help: stop the node and show the message. With `removed`, this node
   * may have been removed from the cluster: ask whether that is final. The transport keeps trying to connect.
   */
  onRefusedBy(peer: number, refusal: Refusal): void;
}

/** What a node reports about itself, besides its identity. */
export type Introduction = Pick<Identity, 'clientAddress' | 'zone' | 'version' | 'protocolMax'>;

/** The identity of this node. The handshake proves it to every peer. */
export interface Identity {
  /** 8 bytes as 16 hex digits. */
  readonly clusterId: string;
  readonly epoch: number;
  readonly nodeId: number;
  /** Of the data directory: 16 hex digits. */
  readonly incarnation: string;
  /** New at each start of the node, so that it differs in a copy of the data directory. */
  readonly runId: string;
  /** As the node registers it. */
  readonly peerAddress: string;
  readonly clientAddress: string;
  /** Empty for none. */
  readonly zone: string;
  /** Of the program. */
  readonly version: string;
  /** The oldest peer protocol with which a node can take part: rises with the feature level of the cluster. */
  readonly protocolMin: number;
  /** The newest peer protocol of this node. */
  readonly protocolMax: number;
}

/**
 * Remembers the incarnation of each node, and who has synced this node's; durable before it answers. A rejection means
 * that the disk failed: the owner stops the node, the transport only closes the connection.
 */
export interface PeerIdentities {
  /**
   * The registered incarnation of a node; undefined: not met yet; `unknownNode`: not a node of this cluster, as far as
   * is known here; `removed`: it was one and never will be again.
   */
  lookup(nodeId: number): string | undefined | 'unknownNode' | 'removed';
  /** Registers a node at the first contact; resolves when synced to disk. Can be repeated. */
  register(nodeId: number, incarnation: string): Promise<void>;
  /** Whether the node has confirmed that it synced this node's incarnation, and this is synced here. */
  isConfirmed(nodeId: number): boolean;
  /** Records that the (registered) node has synced this node's incarnation; resolves when synced to disk. */
  confirm(nodeId: number): Promise<void>;
  /**
   * Whether every other configured node is registered and confirmed; true at once if the node has joined a cluster.
   * Until then this node is not *formed*: it must not vote or acknowledge, and the transport handles only handshakes.
   * Once true, it stays true: a formed cluster can restart without all its nodes.
   */
  isComplete(): boolean;
}

/** Why a snapshot was not sent or did not arrive. */
export type TransportErrorCode = 'SNAPSHOT_BUSY' | 'SNAPSHOT_LOST' | 'SNAPSHOT_FAILED' | 'TRANSPORT_CLOSED';

/**
 * A snapshot stream without a result. With `SNAPSHOT_LOST`, it is unknown whether the receiver installed it; Raft finds
 * out.
 */
export class TransportError extends Error {
  override readonly name = 'TransportError';
  readonly code: TransportErrorCode;
  readonly retryable: boolean;

  constructor(code: TransportErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.retryable = code !== 'TRANSPORT_CLOSED';
  }
}
