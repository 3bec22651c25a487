/** Common parts of every method: history id, deadline, metrics, and public errors as gRPC statuses. */
import { type Codec, GrpcError, serverStream, type ServerCall, Status, unary } from '@kvorum/grpc';
import type { Method } from '@kvorum/grpc';
import {
  grpcStatus,
  historyIdHeader,
  type Init,
  KvorumError,
  type MessageCodec,
  type MethodShape,
  ProtoError,
} from '@kvorum/protocol';
import type { Clock, Log } from '../../env/env.js';
import type { GrpcMethodName, GrpcMetrics } from '../../env/node-metrics.js';
import { checkHistoryId } from '../../service/history-id.js';
import type { NodeInfo } from '../../service/kv-service.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../service/request-checks.js';

export interface ServedCallsDeps {
  readonly info: Pick<NodeInfo, 'status' | 'historyId'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: GrpcMetrics;
}

/** Answers one request. The request's byte fields are only valid until the first `await`. */
export type Answer<Request, Response> = (
  request: Request,
  timeoutMs: number | undefined,
  call: ServerCall,
) => Response | Promise<Response>;

/** Answers with a stream. Must copy the request fields that it needs before it returns. */
export type StreamAnswer<Request, Response> = (
  request: Request,
  timeoutMs: number | undefined,
  call: ServerCall,
) => AsyncIterable<Response>;

interface Encoder<Response> {
  encode(response: Response): Uint8Array;
}

/** With these errors, the client should ask the leader next. */
const leaderCodes: ReadonlySet<string> = new Set(['UNAVAILABLE', 'STOPPED', 'CORRUPT', 'TIMEOUT']);

export class ServedCalls {
  readonly #deps: ServedCallsDeps;

  constructor(deps: ServedCallsDeps) {
    this.#deps = deps;
  }

  unary<Request, Response>(
    name: GrpcMethodName,
    shape: { readonly request: MessageCodec<Request>; readonly response: Encoder<Response> },
    answer: Answer<Request, NoInfer<Response>>,
  ): Method {
    return unary(requestCodec(shape.request), responseCodec(shape.response), (request, call) => {
      const startMs = this.#begin();
      try {
        checkHistoryId(this.#deps.info, call.metadata.get(historyIdHeader));
        const response = answer(request, timeLeft(call.deadlineMs, startMs), call);
        if (!(response instanceof Promise)) return this.#answered(name, startMs, response);
        return response.then(
          (value) => this.#answered(name, startMs, value),
          (cause: unknown) => {
            throw this.#failed(name, startMs, cause);
          },
        );
      } catch (cause) {
        throw this.#failed(name, startMs, cause);
      }
    });
  }

  stream<Request, Response>(
    name: GrpcMethodName,
    shape: MethodShape<Request, Response>,
    answer: StreamAnswer<Request, Init<Response>>,
  ): Method {
    return serverStream(requestCodec(shape.request), responseCodec(shape.response), (request, call) => {
      const startMs = this.#begin();
      try {
        checkHistoryId(this.#deps.info, call.metadata.get(historyIdHeader));
        const messages = answer(request, timeLeft(call.deadlineMs, startMs), call);
        return this.#streamed(name, startMs, messages);
      } catch (cause) {
        throw this.#failed(name, startMs, cause);
      }
    });
  }

  /** Anything but a `KvorumError` is a bug: it is logged, and the client gets INTERNAL. */
  publicError(cause: unknown): KvorumError {
    if (cause instanceof KvorumError) return this.#withLeader(cause);
    const message = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    this.#deps.log.error('bug in kvorum, please report it: unexpected error in a call', { cause: message });
    const details = { mayHaveHappened: true };
    return new KvorumError('INTERNAL', 'unexpected error in this node: see the log of the node', details, cause);
  }

  async *#streamed<T>(name: GrpcMethodName, startMs: number, messages: AsyncIterable<T>): AsyncGenerator<T> {
    let isOver = false;
    try {
      yield* messages;
      isOver = true;
      this.#answered(name, startMs, undefined);
    } catch (cause) {
      isOver = true;
      throw this.#failed(name, startMs, cause);
    } finally {
      if (!isOver) this.#count(name, startMs, Status.CANCELLED);
    }
  }

  #begin(): number {
    this.#deps.metrics.openCalls += 1;
    return this.#deps.clock.nowMs();
  }

  #answered<T>(name: GrpcMethodName, startMs: number, response: T): T {
    this.#count(name, startMs, Status.OK);
    return response;
  }

  #failed(name: GrpcMethodName, startMs: number, cause: unknown): GrpcError {
    const status = grpcStatus(this.publicError(cause));
    this.#count(name, startMs, status.code);
    return new GrpcError(status.code, status.message, { details: status.details, cause });
  }

  #count(name: GrpcMethodName, startMs: number, code: number): void {
    const { clock, metrics } = this.#deps;
    metrics.openCalls -= 1;
    const { answers, latencyMs } = metrics.methods[name];
    answers[code] = (answers[code] ?? 0) + 1;
    latencyMs.observe(clock.nowMs() - startMs);
  }

  /** Names fields as in the .proto files, and adds the leader if another node may be able to help. */
  #withLeader(error: KvorumError): KvorumError {
    const { field } = error.details;
    const named = field === undefined ? undefined : protoField(field);
    const leader = leaderCodes.has(error.code) ? leaderAddress(this.#deps.info) : undefined;
    if (named === field && leader === undefined) return error;
    const message = field === undefined ? error.message : error.message.replaceAll(field, named ?? field);
    return new KvorumError(error.code, message, { ...error.details, field: named, leader }, error.cause);
  }
}

function leaderAddress(info: Pick<NodeInfo, 'status'>): string | undefined {
  return info.status().members.find(({ isLeader }) => isLeader)?.clientAddress;
}

/** `session.firstUnacknowledged` of the service is `first_unacknowledged` in a message. */
function protoField(field: string): string {
  if (field === 'session.id') return 'session';
  return field.replace(/^.*\./, '').replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function requestCodec<Request>(codec: MessageCodec<Request>): Codec<Request> {
  return {
    encode: () => {
      throw new Error('the server tried to encode a request');
    },
    decode: (bytes) => {
      try {
        return codec.decode(bytes);
      } catch (cause) {
        if (!(cause instanceof ProtoError)) throw cause;
        const error = new KvorumError('INVALID_ARGUMENT', `malformed request: ${cause.message}`, {
          mayHaveHappened: false,
        });
        const { code, message, details } = grpcStatus(error);
        throw new GrpcError(code, message, { details, cause });
      }
    },
  };
}

function responseCodec<Response>(codec: Encoder<Response>): Codec<Response> {
  return {
    encode: (response) => codec.encode(response),
    decode: () => {
      throw new Error('the server tried to decode a response');
    },
  };
}

/** The time left until a deadline, limited to the maximum of a request. */
function timeLeft(deadlineMs: number | undefined, nowMs: number): number | undefined {
  if (deadlineMs === undefined) return undefined;
  return Math.min(Math.max(deadlineMs - nowMs, 1), REQUEST_TIMEOUT_MS_MAX);
}
