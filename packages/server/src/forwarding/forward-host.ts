/**
 * Answers the requests that other nodes forward to this one. It runs them on local replicas only, so no request is
 * forwarded twice. They have no spans or request metrics here: the node that the client called has those.
 */
import type { CommandCaller } from '@kvorum/core/kv/owners.js';
import { KvorumError, slotCount } from '@kvorum/protocol';
import type { Clock, Log, Timer } from '../env/env.js';
import type { ForwardingMetrics } from '../env/node-metrics.js';
import { waitUntil } from '../env/wait-until.js';
import { operations } from '../service/operations/operations.js';
import { TXN_OR_EQUAL } from '../service/operations/transactions.js';
import type { Owner } from '../service/owner.js';
import { isAnswerFull } from '../service/public-errors.js';
import { checkTimeout } from '../service/request-checks.js';
import { ceilings } from '../service/request-limits.js';
import { slotOfRequest } from '../service/request-slot.js';
import type { Source } from '../service/streams.js';
import type { OnForwardingLink } from '../transport/forwarding-links.js';
import { ProtocolError } from '../transport/wire.js';
import { type LocalReplicas, withBudget } from './local-replicas.js';
import { MessageLink, type MessageLinkOwner } from './message-link.js';
import type { Message } from './messages.js';
import { type AnyOperation, failureOf, ReplicaFailure } from './replica-failure.js';

/** Values of gets that wait to be sent on one connection. Further gets are refused, and sent again. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
/** Once that limit is reached, the shards that have no answers waiting may still read this much in each turn. */
const SPARE_BYTES = 64 * 1024;

/** A stream that nobody reads is closed after one to two such periods. A late reader continues it by a new call. */
export const UNREAD_STREAM_MS = 300_000;

/** How often a stopping node checks whether its calls are answered, in milliseconds. */
const DRAIN_POLL_MS = 5;

const operationsByName = new Map(
  Object.entries({ ...operations, [TXN_OR_EQUAL]: operations.txn }) as [string, AnyOperation][],
);

export interface ForwardHostDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly replicas: LocalReplicas;
  readonly metrics: ForwardingMetrics;
  /** Undefined if this node's copy of the registry does not have the shard. */
  readonly slotsOf: (shard: number) => readonly [number, number] | undefined;
  /** Adds the grants that the caller has in the shard's keyspace. */
  readonly ownerIn: (shard: number, caller: CommandCaller) => Owner;
}

/** One per node. */
export class ForwardHost {
  readonly deps: ForwardHostDeps;
  isStopping = false;
  runningCalls = 0;
  #hasAccepted = false;

  constructor(deps: ForwardHostDeps) {
    this.deps = deps;
  }

  readonly accept: OnForwardingLink = (link) => {
    this.#hasAccepted = true;
    return new HostConnection(this).messages.attach(link);
  };

  /** Sends new calls to other nodes, and waits for the running ones: a write that is cut off has an unknown result. */
  async drain(timeoutMs: number): Promise<void> {
    const { clock } = this.deps;
    this.isStopping = true;
    if (!this.#hasAccepted) return;
    await waitUntil(clock, clock.nowMs() + timeoutMs, () => this.runningCalls === 0, DRAIN_POLL_MS);
    // The answers leave at the end of the turn.
    await new Promise<void>((resolve) => clock.defer(resolve));
  }
}

interface OpenStream {
  readonly shard: number;
  /** Undefined until the call is answered. */
  source: Source | undefined;
  state: 'reading' | 'read' | 'unread';
}

interface Answer {
  readonly message: Message<Uint8Array>;
  /** After this time, the caller has given up, or would rather ask again. */
  readonly untilMs?: number;
}

class HostConnection implements MessageLinkOwner<Answer> {
  readonly messages: MessageLink<Answer>;
  readonly #host: ForwardHost;
  readonly #streams = new Map<number, OpenStream>();
  readonly #budget = { bytesLeft: ANSWER_BYTES_MAX };
  readonly #spareBudget = { bytesLeft: SPARE_BYTES };
  readonly #sweeper: Timer;

  constructor(host: ForwardHost) {
    const { clock } = host.deps;
    this.#host = host;
    this.messages = new MessageLink(clock, this);
    this.#sweeper = clock.setInterval(UNREAD_STREAM_MS, () => this.#closeUnread());
  }

  /** Late answers are not sent, so a slow line holds only those of the calls that the other node still has open. */
  messageOf({ message, untilMs }: Answer): Message<Uint8Array> {
    if (untilMs === undefined || this.#host.deps.clock.nowMs() <= untilMs) return message;
    this.#close(message.id);
    return { kind: 'failure', id: message.id, error: ReplicaFailure.of('busy', 'too many answers wait', true) };
  }

  onMessage(message: Message): void {
    const { id } = message;
    if (message.kind === 'call') this.#call(message);
    else if (message.kind === 'next') this.#next(id);
    else if (message.kind === 'progress') this.#streams.get(id)?.source?.requestProgress?.();
    else if (message.kind === 'close') this.#close(id);
    else throw new ProtocolError('an answer from the node that forwards');
  }

  onFlushed(isCongested: boolean): void {
    this.#spareBudget.bytesLeft = SPARE_BYTES;
    if (!isCongested) this.#budget.bytesLeft = ANSWER_BYTES_MAX;
  }

  onClosed(): void {
    this.#sweeper.cancel();
    for (const id of this.#streams.keys()) this.#close(id);
  }

  #call({ id, shard, timeoutMs, owner: caller, operation: name, request }: Extract<Message, { kind: 'call' }>): void {
    const host = this.#host;
    const { clock, metrics, replicas } = host.deps;
    const operation = operationsByName.get(name);
    const onResult = (result: unknown): void => {
      host.runningCalls -= 1;
      const value = operation?.streaming === undefined ? result : this.#opened(id, result as Source);
      const message = { kind: 'result', id, leader: replicas.leaderOf(shard), value } as const;
      this.messages.send(shard, { message, untilMs: clock.nowMs() + timeoutMs });
    };
    const onError = (error: unknown): void => {
      host.runningCalls -= 1;
      this.#fail(shard, id, error);
    };
    host.runningCalls += 1;
    metrics.receivedRequests += 1;
    try {
      if (host.isStopping) throw ReplicaFailure.of('wrongShard', 'it is stopping', false);
      if (operation === undefined) throw ReplicaFailure.of('wrongShard', 'its version of kvorum is too old', false);
      operation.check?.(request, ceilings);
      checkTimeout(timeoutMs);
      checkSlot(host.deps.slotsOf(shard), operation, request);
      if (operation.streaming !== undefined) this.#streams.set(id, { shard, source: undefined, state: 'reading' });
      const owner = caller && host.deps.ownerIn(shard, caller);
      const isSpared = this.#budget.bytesLeft < 0 && this.messages.link?.flow?.waitsBehindOthers(shard);
      const budgeted = withBudget(operation, request, isSpared ? this.#spareBudget : this.#budget);
      replicas.run(shard, operation, budgeted, timeoutMs, owner).then(onResult, onError);
    } catch (error) {
      onError(error);
    }
  }

  /** Returns the head. The caller may have given up meanwhile. */
  #opened(id: number, source: Source): unknown {
    const stream = this.#streams.get(id);
    if (stream === undefined) source.close();
    else this.#streams.set(id, { shard: stream.shard, source, state: 'read' });
    const { head } = source;
    source.head = undefined;
    return head;
  }

  #next(id: number): void {
    const stream = this.#streams.get(id);
    if (stream?.source === undefined) {
      this.#fail(0, id, ReplicaFailure.of('unavailable', 'the stream was not read for too long', false));
      return;
    }
    if (stream.state === 'reading') throw new ProtocolError('two reads of one stream at a time');
    stream.state = 'reading';
    stream.source.next().then(
      (value) => {
        stream.state = 'read';
        if (value === undefined) this.#close(id);
        this.messages.send(stream.shard, { message: { kind: 'result', id, leader: undefined, value } });
      },
      (error: unknown) => this.#fail(stream.shard, id, error),
    );
  }

  #fail(shard: number, id: number, cause: unknown): void {
    this.#close(id);
    const error = isAnswerFull(cause) ? ReplicaFailure.of('busy', 'too many answers wait', false) : failureOf(cause);
    const message: Message<Uint8Array> =
      error instanceof ReplicaFailure
        ? { kind: 'failure', id, error }
        : { kind: 'error', id, error: error instanceof KvorumError ? error : this.#bug(error) };
    this.messages.send(shard, { message });
  }

  #bug(cause: unknown): KvorumError {
    const { log, replicas } = this.#host.deps;
    const stack = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    log.error('bug in kvorum, please report it: unexpected error in a forwarded request', { cause: stack });
    const message = `unexpected error in node ${replicas.nodeId}: see the log of that node`;
    return new KvorumError('INTERNAL', message, { mayHaveHappened: true });
  }

  #close(id: number): void {
    this.#streams.get(id)?.source?.close();
    this.#streams.delete(id);
  }

  #closeUnread(): void {
    for (const [id, stream] of this.#streams) {
      if (stream.state === 'unread') this.#close(id);
      else if (stream.state === 'read') stream.state = 'unread';
    }
  }
}

/** A key in the wrong shard would be lost for all readers, so the receiver does not rely on the sender. */
function checkSlot(slots: readonly [number, number] | undefined, operation: AnyOperation, request: unknown): void {
  // A part of a merged request asks every shard for the same keys.
  if (slots === undefined || slots[1] - slots[0] === slotCount || (operation.access === 'read' && operation.merge))
    return;
  const slot = slotOfRequest(operation, request) ?? slots[0];
  if (slot < slots[0] || slot >= slots[1])
    throw ReplicaFailure.of('wrongShard', `its shard does not have slot ${slot}`, false);
}
