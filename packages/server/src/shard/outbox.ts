/**
 * What one shard's replica sends to other nodes. It has no queue: what cannot be sent is dropped, as by {@link
 * Transport}.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import { featureLevelOf } from '../transport/feature-protocols.js';
import type { SideKind, SideMessages } from '../transport/side-messages.js';
import type { ForwardAnswer, Transport } from '../transport/transport.js';

/** One per shard of a node. */
export class Outbox {
  readonly #transport: () => Transport | undefined;
  readonly #shard: number;
  /** What this replica has last acknowledged. An answer to a notice only repeats it. */
  #acknowledgedTerm = 0;
  #acknowledgedIndex = 0;
  /** True while the replica sends only notices of commits that nobody waits for. */
  isNotifying = false;

  /** @param transport undefined while the node has none */
  constructor(transport: () => Transport | undefined, shard: number) {
    this.#transport = transport;
    this.#shard = shard;
  }

  /** Sends a message of the core. False if the queue was full. */
  send(to: number, message: Message): boolean {
    const { type, term, index, reject, entries } = message;
    let mayWait = this.isNotifying && type === 'MsgApp' && entries.length === 0;
    if (type === 'MsgAppResp' && !reject) {
      mayWait = term === this.#acknowledgedTerm && index === this.#acknowledgedIndex;
      this.#acknowledgedTerm = term;
      this.#acknowledgedIndex = index;
    }
    return this.#transport()?.send(to, this.#shard, message, mayWait) ?? false;
  }

  /** Sends commands to the leader. False if the queue was full; then nothing was sent. */
  forward(to: number, requestId: number, commands: readonly Uint8Array[]): boolean {
    return this.#transport()?.forward(to, this.#shard, requestId, commands) ?? false;
  }

  /** Sends the leader's answer to forwarded commands. */
  answer(to: number, requestId: number, answer: ForwardAnswer): void {
    this.#transport()?.answer(to, this.#shard, requestId, answer);
  }

  /** Sends one of the {@link SideMessages}. */
  notify<Kind extends SideKind>(to: number, kind: Kind, message: SideMessages[Kind]): void {
    this.#transport()?.notify(to, this.#shard, kind, message);
  }

  /** Whether the node's process is known to have ended. */
  isDown(nodeId: number): boolean {
    return this.#transport()?.isDown(nodeId) === true;
  }

  isConnected(nodeId: number): boolean {
    return this.#transport()?.isConnected(nodeId) === true;
  }

  /** The newest feature level that a node supports, from its last handshake. Undefined if it is not connected, unless `mayBeAway`. */
  featureLevelOf(nodeId: number, mayBeAway: boolean): number | undefined {
    const introduction = mayBeAway || this.isConnected(nodeId) ? this.#transport()?.introductionOf(nodeId) : undefined;
    return introduction && featureLevelOf(introduction.protocolMax);
  }
}
