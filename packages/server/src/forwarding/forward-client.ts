/** Forwards requests to one other node, over one connection. When that ends, the router makes a new client. */
import type { CommandCaller } from '@kvorum/core/kv/owners.js';
import type { Clock, Timer } from '../env/env.js';
import type { Source } from '../service/streams.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import { ProtocolError } from '../transport/wire.js';
import { MessageLink, type MessageLinkOwner } from './message-link.js';
import type { Message } from './messages.js';
import { type AnyOperation, ReplicaFailure } from './replica-failure.js';

/** How often deadlines are checked, and silence, in milliseconds. */
const POLL_MS = 50;

/** A node that needs longer to accept the connection counts as silent, in milliseconds. */
const CONNECT_MS = 1_000;

export interface ForwardedCall {
  readonly shard: number;
  readonly operation: AnyOperation;
  /** See `Operation.forwardedAs`. */
  readonly name?: string | undefined;
  /** Encoded. */
  readonly request: Uint8Array;
  readonly owner?: CommandCaller | undefined;
  /** How long the replica may wait for its leader. */
  readonly timeoutMs: number;
  /** The caller's deadline, on this node's clock. */
  readonly untilMs: number;
  /** Gets the shard's leader from the answer. */
  readonly route: { leader: number | undefined };
}

/** A call or a `next` without an answer. */
interface Waiting {
  readonly kind: 'waiting';
  readonly id: number;
  readonly shard: number;
  readonly operation: AnyOperation;
  readonly call: ForwardedCall | undefined;
  isSent: boolean;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** What a call and the reads of its stream have in common. */
type Target = Pick<Waiting, 'id' | 'shard' | 'operation'>;

type Queued = Waiting | { readonly kind: 'progress' | 'close'; readonly id: number };

/** Fails with a `ReplicaFailure`, or with the `KvorumError` that the request got. */
export class ForwardClient implements MessageLinkOwner<Queued> {
  readonly #clock: Clock;
  readonly #messages: MessageLink<Queued>;
  readonly #calls = new Map<number, Waiting>();
  readonly #reads = new Map<number, Waiting>();
  readonly #startedMs: number;
  #lastId = 0;
  #looker: Timer | undefined;
  #closedBecause: string | undefined;

  constructor(clock: Clock, transport: Pick<PeerTransport, 'dialForwarding'>, nodeId: number) {
    this.#clock = clock;
    this.#startedMs = clock.nowMs();
    this.#messages = new MessageLink(clock, this);
    transport.dialForwarding(
      nodeId,
      (link) => this.#messages.attach(link),
      (reason) => this.#messages.onClosed(reason),
    );
  }

  get isClosed(): boolean {
    return this.#closedBecause !== undefined;
  }

  /** The node seems to hang, so nothing should be sent to it. */
  get isSilent(): boolean {
    return this.#messages.link?.isSilent ?? this.#clock.nowMs() - this.#startedMs > CONNECT_MS;
  }

  /** Resolves with the result, or with a {@link Source} if that is a stream. */
  call(call: ForwardedCall): Promise<unknown> {
    this.#lastId += 1;
    const id = this.#lastId;
    const { shard, operation } = call;
    const target = { id, shard, operation };
    const answer = this.#ask(target, call);
    return operation.streaming === undefined ? answer : answer.then((head) => this.#sourceOf(target, head));
  }

  messageOf(queued: Queued): Message<Uint8Array> | undefined {
    if (queued.kind !== 'waiting') return queued;
    const { id, call } = queued;
    if (this.#waitingFor(id) !== queued) return undefined;
    queued.isSent = true;
    if (call === undefined) return { kind: 'next', id };
    const timeoutMs = Math.max(1, Math.floor(Math.min(call.timeoutMs, call.untilMs - this.#clock.nowMs())));
    const { shard, owner, operation, name = operation.name, request } = call;
    return { kind: 'call', id, shard, timeoutMs, owner, operation: name, request };
  }

  onMessage(message: Message): void {
    if (message.kind !== 'result' && message.kind !== 'error' && message.kind !== 'failure')
      throw new ProtocolError('a request from the node that should answer');
    const waiting = this.#take(message.id);
    if (message.kind !== 'result') {
      waiting?.reject(message.error);
      return;
    }
    if (waiting?.call !== undefined) waiting.call.route.leader = message.leader;
    waiting?.resolve(message.value);
  }

  onClosed(reason: string): void {
    this.#closedBecause = `the connection to it ended: ${reason}`;
    for (const waiting of [...this.#calls.values(), ...this.#reads.values()])
      this.#giveUp(waiting, 'unavailable', this.#closedBecause);
    this.#looker?.cancel();
  }

  #ask({ id, shard, operation }: Target, call?: ForwardedCall): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#closedBecause !== undefined) throw ReplicaFailure.of('unavailable', this.#closedBecause, false);
      const waiting: Waiting = { kind: 'waiting', id, shard, operation, call, isSent: false, resolve, reject };
      (call === undefined ? this.#reads : this.#calls).set(id, waiting);
      this.#messages.send(shard, waiting);
      this.#looker ??= this.#clock.setInterval(POLL_MS, () => this.#look(), POLL_MS / 2);
    });
  }

  #sourceOf(target: Target, head: unknown): Source {
    let isOpen = true;
    // The other node has then closed the stream.
    const noteEnd = (item: unknown): unknown => {
      if (item === undefined) isOpen = false;
      return item;
    };
    return {
      head,
      next: () => (isOpen ? this.#ask(target).then(noteEnd) : Promise.resolve(undefined)),
      requestProgress: () => this.#tell('progress', target),
      close: () => {
        if (isOpen) this.#tell('close', target);
        isOpen = false;
        this.#take(target.id)?.resolve(undefined);
      },
    };
  }

  #tell(kind: 'progress' | 'close', { id, shard }: Target): void {
    if (!this.isClosed) this.#messages.send(shard, { kind, id });
  }

  /** Writes and backups that have begun wait for a silent node, because they cannot go elsewhere. */
  #look(): void {
    const nowMs = this.#clock.nowMs();
    const { isSilent } = this;
    for (const waiting of isSilent ? [...this.#calls.values(), ...this.#reads.values()] : this.#calls.values()) {
      const { call, operation, isSent } = waiting;
      if (call !== undefined && nowMs >= call.untilMs) this.#giveUp(waiting, 'timeout', 'it did not answer in time');
      else if (isSilent && (operation.access === 'read' || (call !== undefined && !isSent)))
        this.#giveUp(waiting, 'unavailable', 'it does not answer');
    }
    if (this.#calls.size + this.#reads.size > 0) return;
    this.#looker?.cancel();
    this.#looker = undefined;
  }

  #giveUp(waiting: Waiting, kind: ReplicaFailure['kind'], problem: string): void {
    const { id, call, isSent, reject } = waiting;
    this.#take(id);
    if (isSent && call?.operation.streaming !== undefined) this.#tell('close', waiting);
    reject(ReplicaFailure.of(kind, problem, isSent));
  }

  #waitingFor(id: number): Waiting | undefined {
    return this.#calls.get(id) ?? this.#reads.get(id);
  }

  #take(id: number): Waiting | undefined {
    const waiting = this.#waitingFor(id);
    (waiting?.call === undefined ? this.#reads : this.#calls).delete(id);
    return waiting;
  }
}
