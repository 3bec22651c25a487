/**
 * Serves rows of the method table. Adds what all calls share: history id, deadline, errors, metrics and spans.
 *
 * Longer than 400 lines because these steps share the state of one call.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { bidi, GrpcError, type Method, type ServerCall, serverStream, Status, unary } from '@kvorum/grpc';
import { ActiveCall, RESPONDS_ITSELF } from '@kvorum/grpc/internal/server/active-call.js';
import { historyIdHeader, type Init, KvorumError } from '@kvorum/protocol';
import type { Clock, Log } from '../../env/env.js';
import { type GrpcMethodMetrics, type GrpcMetrics, grpcMethodMetrics } from '../../env/node-metrics.js';
import type { Authenticator } from '../../rights/authenticator.js';
import type { Caller, Identify } from '../../rights/caller.js';
import type { Access } from '../../service/access.js';
import type { AnswerRoom } from '../../service/answer-room.js';
import type { Audit } from '../../service/audit/audit.js';
import type { AuditedRequest, AuditRow } from '../../service/audit/audited-request.js';
import { WriteOrder } from '../../service/batch.js';
import { type Execute, isDefaultKeyspace, type Origin } from '../../service/execute.js';
import type { Checks } from '../../service/authorizer.js';
import type { Admission } from '../../service/gate/admission.js';
import { isGated, type Ticket } from '../../service/gate/ticket.js';
import { checkHistoryId } from '../../service/history-id.js';
import type { LoadMeter } from '../../service/load/load-meter.js';
import type { Operation } from '../../service/operation.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../service/request-checks.js';
import type { RequestLimits } from '../../service/request-limits.js';
import { onceStarted, type RightsAdmin } from '../../service/rights-admin.js';
import type { CallSpan, CallTracer } from '../tracing/call-tracer.js';
import { endSpan, startSpan } from '../tracing/traced-methods.js';
import type { Transfers } from '../transfers.js';
import { proxyHeaders } from '../own-machine.js';
import { codecsOf } from './call-codecs.js';
import { kvStatus } from './kv-errors.js';
import { methodGate, placeOf } from './method-gate.js';
import {
  auditRowOf,
  Converted,
  type MethodCall,
  type MethodRow,
  type PortServices,
  type ServedInfo,
} from './method-row.js';
import { OpenLists } from './open-lists.js';
import { keyspaceOf } from './requests.js';

/** A node is busy for a call if its other calls have this many operations running. */
export const BUSY_OPERATIONS = 16;

export interface ServedCallsDeps {
  readonly execute: Execute;
  readonly info: ServedInfo;
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: GrpcMetrics;
  readonly services?: PortServices | undefined;
  /** Undefined: every remote caller is anonymous. */
  readonly identify?: Identify | undefined;
  readonly authorizer: Checks;
  readonly auth?: Authenticator | undefined;
  readonly admin?: RightsAdmin | undefined;
  readonly audit?: Audit | undefined;
  /** Undefined: no tracing. */
  readonly tracer?: CallTracer | undefined;
  /** Undefined: no limit across connections. */
  readonly transfers?: Transfers | undefined;
  /** Undefined: every call starts at once. */
  readonly gate?: Admission | undefined;
  readonly meter?: LoadMeter | undefined;
  readonly limits: RequestLimits;
}

/** The calls of one port, or of an embedded node's client. */
export class ServedCalls {
  readonly deps: ServedCallsDeps;
  readonly origin: 'remote' | 'local';
  /** What open streams have passed to {@link MethodCall.onClose}. */
  readonly closers = new Set<() => void>();
  readonly openLists: OpenLists;
  isStopping = false;

  constructor(deps: ServedCallsDeps, origin: 'remote' | 'local') {
    this.deps = deps;
    this.origin = origin;
    this.openLists = new OpenLists(deps.clock);
  }

  /** A row's method, for a gRPC server. */
  serve(row: MethodRow): Method {
    const counts = grpcMethodMetrics(this.deps.metrics, row.name);
    const forAudit = auditRowOf(row);
    const begin = (server: ServerCall): ServedCall => new ServedCall(this, row, counts, server, forAudit);
    const [request, response] = codecsOf(row, this.deps.info);
    const gate = this.deps.gate && isGated(row) ? methodGate(this.deps.gate, row, counts, this.deps.info) : undefined;
    switch (row.kind) {
      case 'unary':
        return { ...unary(request, response, (message, server) => begin(server).answer(row.answer, message)), gate };
      case 'serverStream': {
        const handle = (message: unknown, server: ServerCall) => begin(server).stream(row.answer, message);
        return { ...serverStream(request, response, handle), gate };
      }
      case 'bidi':
        return bidi(request, response, (messages, server) => {
          const call = begin(server);
          call.onClose(() => void messages[Symbol.asyncIterator]().return?.());
          return call.stream(row.answer, messages);
        });
    }
  }

  /** A method of the gRPC package, for callers with this access. Those that are not open take and return streams. */
  guardBuiltIn(method: Method, access: Access): Method {
    if (access === 'open') return method;
    assert(method.kind === 'bidi', 'only reflection needs a user');
    const { deps } = this;
    return bidi(method.request, method.response, async function* (requests, server) {
      try {
        await admitCall(deps, server, access);
      } catch (cause) {
        throw kvStatus(publicError(cause, deps.log), deps.info);
      }
      yield* method.handle(requests, server);
    });
  }

  /** Ends the streams that would not end by themselves, also those that open later. */
  stop(): void {
    this.isStopping = true;
    this.openLists.close();
    for (const close of this.closers) close();
  }
}

/** See {@link MethodCall.publicError}. */
export function publicError(cause: unknown, log: Log): KvorumError {
  if (cause instanceof KvorumError) return cause;
  const message = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  log.error('bug in kvorum, please report it: unexpected error in a call', { cause: message });
  const details = { mayHaveHappened: true };
  return new KvorumError('INTERNAL', 'unexpected error in this node: see the log of the node', details, cause);
}

/** Made once, because the stack of an error costs more than a read. */
const miss = new GrpcError(Status.NOT_FOUND, '', { cause: new KvorumError('KEY_NOT_FOUND', 'key not found') });

type UnaryAnswer = (request: unknown, call: MethodCall) => unknown;

type Convert = (result: unknown) => unknown;
const same: Convert = (result) => result;
const rethrow: Convert = (cause) => {
  throw cause;
};

/** One call, from its start until it is counted. */
class ServedCall implements MethodCall, Origin {
  readonly server: ServerCall;
  readonly api: Origin['api'];
  readonly audited: AuditedRequest | undefined;
  readonly place: Ticket | undefined;
  caller: Caller = 'anonymous';
  readonly #calls: ServedCalls;
  readonly #row: MethodRow;
  readonly #counts: GrpcMethodMetrics;
  readonly #span: CallSpan | undefined;
  readonly #startMs: number;
  #closers: (() => void)[] | undefined;
  #historyId: string | undefined;
  #order: WriteOrder | undefined;
  #room: AnswerRoom | undefined;
  #isDefaultChecked = false;
  #isAnswered = false;

  constructor(calls: ServedCalls, row: MethodRow, counts: GrpcMethodMetrics, server: ServerCall, forAudit: AuditRow) {
    const { audit, clock, metrics, tracer } = calls.deps;
    this.server = server;
    this.api = forAudit.api;
    this.audited = audit?.begin(forAudit, server.connection);
    this.place = placeOf(server);
    this.#calls = calls;
    this.#row = row;
    this.#counts = counts;
    this.#span = tracer && startSpan(tracer, server);
    this.#startMs = clock.nowMs();
    metrics.openCalls += 1;
  }

  get connection(): object {
    return this.server.connection;
  }

  /** A list that stays open outlasts the call that has opened it. */
  get isGone(): boolean {
    return this.server.isOver && !this.#isAnswered;
  }

  get openLists(): OpenLists {
    return this.#calls.openLists;
  }

  get auth(): Authenticator {
    return onceStarted(this.#calls.deps.auth);
  }

  get admin(): RightsAdmin {
    return onceStarted(this.#calls.deps.admin);
  }

  get clock(): Clock {
    return this.#calls.deps.clock;
  }

  get services(): PortServices {
    const { services } = this.#calls.deps;
    assert(services !== undefined, 'this method is served only on the client port');
    return services;
  }

  get info(): ServedInfo {
    return this.#calls.deps.info;
  }

  get lastSyncMs(): number {
    return this.#calls.deps.services?.metrics?.wal.lastSyncMs ?? 0;
  }

  get isBusy(): boolean {
    return (this.#calls.deps.gate?.runningOperations ?? 0) - (this.place?.operations ?? 0) >= BUSY_OPERATIONS;
  }

  get limits(): RequestLimits {
    return this.#calls.deps.limits;
  }

  get transfers(): Transfers | undefined {
    return this.#calls.deps.transfers;
  }

  /** Only for the KV services: a lock or an election would keep the room of its reads for as long as it waits. */
  get room(): AnswerRoom | undefined {
    const { server, transfers } = this;
    if (this.#room !== undefined || transfers === undefined || !this.#row.service.endsWith('.KV')) return this.#room;
    const room = transfers.openRoom(server);
    if (server.isOver) room.close();
    else server.signal.addEventListener('abort', () => room.close());
    this.#room = room;
    return room;
  }

  openItemRoom(): AnswerRoom | undefined {
    return this.transfers?.openItemRoom(this.server);
  }

  execute<Request, Result>(
    operation: Operation<Request, Result>,
    keyspace: string,
    request: Request,
    isForDelete?: boolean,
  ): Promise<Result> {
    const { deps } = this.#calls;
    this.#checkHistory(keyspace);
    const timeoutMs = timeLeft(this.server.deadlineMs, this.#startMs, this.#row.deadlineMsMax);
    if (!isDefaultKeyspace(keyspace)) this.#order ??= new WriteOrder();
    const { caller } = this;
    const call = {
      keyspace,
      caller,
      timeoutMs,
      historyId: this.#historyId,
      order: this.#order,
      receiver: this,
      origin: this,
      place: this.place,
      isForDelete,
    };
    if (this.#span === undefined) return deps.execute(operation, request, call);
    return this.#span.run(() => deps.execute(operation, request, call));
  }

  countItems(count: number): void {
    this.#calls.deps.metrics.furtherItems += count - 1;
  }

  has(access: Access): boolean {
    return this.#calls.deps.authorizer.refusal(this.caller, access) === undefined;
  }

  ownerName(id: number | undefined): string | undefined {
    return this.#calls.deps.authorizer.ownerName(id);
  }

  publicError(cause: unknown): KvorumError {
    this.#calls.deps.meter?.countFailure(this.connection, this.caller, cause);
    return publicError(cause, this.#calls.deps.log);
  }

  onClose(close: () => void): void {
    this.#closers = this.#closers?.concat(close) ?? [close];
    this.#calls.closers.add(close);
    const { server } = this;
    if (this.#calls.isStopping) close();
    else if (server.onAbort !== undefined) server.onAbort(close);
    else if (server.signal.aborted) close();
    else server.signal.addEventListener('abort', close);
  }

  answer(answer: UnaryAnswer, request: unknown): unknown {
    try {
      const waiting = this.#begin(request);
      const response = waiting === undefined ? answer(request, this) : this.#answerAfter(waiting, answer, request);
      if (response instanceof Converted) return this.#answerWith(response.result, response.convert);
      return response instanceof Promise ? this.#answerWith(response, same) : this.#answered(response);
    } catch (cause) {
      throw this.#failed(cause);
    }
  }

  async *stream<Input>(
    answer: (input: Input, call: MethodCall) => AsyncIterable<unknown>,
    input: Input,
  ): AsyncGenerator<unknown> {
    // Remains if the stream is abandoned while it waits for room.
    let code: number = Status.CANCELLED;
    let failure: GrpcError | undefined;
    try {
      const waiting = this.#begin(input);
      if (waiting !== undefined) await waiting;
      yield* answer(input, this);
      if (this.#closers !== undefined && this.#calls.isStopping)
        throw new KvorumError('STOPPED', 'the node is stopping; continue on another node');
      code = Status.OK;
    } catch (cause) {
      failure = this.#statusOf(cause);
      code = failure.code;
      throw failure;
    } finally {
      // A signal is slow to create, and only these two need its reason.
      this.#end(code, this.server.isOver && (this.#span ?? this.audited) ? this.server.signal.reason : failure);
    }
  }

  /** The request is copied, because the connection reuses its bytes. */
  async #answerAfter(waiting: Promise<void>, answer: UnaryAnswer, request: unknown): Promise<unknown> {
    const codec = this.#row.request;
    const copy = codec.decode(new Uint8Array(codec.encode(request as Init<unknown>)));
    await waiting;
    const response = answer(copy, this);
    return response instanceof Converted ? response.map(same) : response;
  }

  /** On a connection, all that follows the result is one step. */
  #answerWith(result: Promise<unknown>, convert: Convert): unknown {
    const { server } = this;
    if (!(server instanceof ActiveCall))
      return result.then(
        (value) => this.#conclude(value, convert),
        (cause: unknown) => this.#conclude(cause, rethrow),
      );
    result.then(
      (value) => this.#respond(server, value, convert),
      (cause: unknown) => this.#respond(server, cause, rethrow),
    );
    return RESPONDS_ITSELF;
  }

  #respond(server: ActiveCall, result: unknown, convert: Convert): void {
    try {
      server.respond(this.#conclude(result, convert));
    } catch (error) {
      server.onError(error);
    }
  }

  /** Counts the call. Returns its response, or throws its status. */
  #conclude(result: unknown, convert: Convert): unknown {
    let response: unknown;
    try {
      response = convert(result);
    } catch (cause) {
      throw this.#failed(cause);
    }
    return this.#answered(response);
  }

  /** Finds the caller, and throws or rejects unless they may call the method. Returns a promise only if it has to wait. */
  #begin(request: unknown): Promise<void> | undefined {
    const { deps, origin } = this.#calls;
    const keyspace = keyspaceOf(request);
    if (this.audited !== undefined) noteRequest(this.audited, keyspace, request);
    const caller = origin === 'local' ? origin : callerOf(deps, this.server, this.#row.access);
    return caller instanceof Promise
      ? caller.then((known) => this.#admit(known, keyspace))
      : this.#admit(caller, keyspace);
  }

  #admit(caller: Caller, keyspace: string): Promise<void> | undefined {
    const { access } = this.#row;
    this.caller = caller;
    this.audited?.identify(caller);
    const waiting = this.#calls.deps.authorizer.admit(caller, access, access === 'operate' || access === 'root');
    if (waiting !== undefined) return waiting.then(() => this.#admitted(keyspace));
    this.#admitted(keyspace);
    return undefined;
  }

  /** Another history of `default` refuses the whole call, before anything of it runs. */
  #admitted(keyspace: string): void {
    if (this.audited !== undefined) this.audited.isAdmitted = this.#row.access !== 'open';
    this.#historyId = this.server.metadata.get(historyIdHeader);
    if (this.#historyId !== undefined) this.#checkHistory(keyspace);
  }

  /** The router checks the ids of other keyspaces. */
  #checkHistory(keyspace: string): void {
    if (this.#isDefaultChecked || !isDefaultKeyspace(keyspace)) return;
    checkHistoryId(this.info, this.#historyId);
    this.#isDefaultChecked = true;
  }

  #answered(response: unknown): unknown {
    if (this.#row.isMiss?.(response) === true) this.#end(miss.code, miss);
    else this.#end(Status.OK, this.server.isOver ? this.server.signal.reason : undefined);
    return response;
  }

  #failed(cause: unknown): GrpcError {
    const failure = this.#statusOf(cause);
    this.#end(failure.code, failure);
    return failure;
  }

  /** The gRPC package has its own statuses: for invalid metadata, and for a stream of requests whose call is over. */
  #statusOf(cause: unknown): GrpcError {
    return cause instanceof GrpcError ? cause : this.#row.mapError(this.publicError(cause), this.info, this.server);
  }

  /** @param failure what the client got instead of a complete answer */
  #end(code: number, failure: unknown): void {
    const { clock, metrics } = this.#calls.deps;
    const { answers, latencyMs } = this.#counts;
    this.#isAnswered = code === Status.OK && !this.server.isOver;
    metrics.openCalls -= 1;
    answers[code] = (answers[code] ?? 0) + 1;
    latencyMs.observe(clock.nowMs() - (this.place?.sinceMs ?? this.#startMs));
    this.place?.end(code === Status.OK);
    if (this.#span !== undefined) endSpan(this.#span, failure);
    this.audited?.end(code === Status.OK ? undefined : (failure ?? new GrpcError(Status.CANCELLED, 'abandoned')));
    // By then, a large response has taken the room over.
    if (this.#room !== undefined) clock.defer(this.#room.close.bind(this.#room));
    if (this.#closers === undefined) return;
    for (const close of this.#closers) {
      if (this.server.onAbort === undefined) this.server.signal.removeEventListener('abort', close);
      this.#calls.closers.delete(close);
      close();
    }
  }
}

type Checking = Pick<ServedCallsDeps, 'identify' | 'authorizer'>;

/** Rejects unless the caller has this access. For calls that have no row, or have not reached it yet. */
export async function admitCall(deps: Checking, server: ServerCall, access: Access): Promise<Caller> {
  const caller = await callerOf(deps, server, access);
  await deps.authorizer.admit(caller, access, false);
  return caller;
}

function noteRequest(audited: AuditedRequest, keyspace: string, request: unknown): void {
  audited.keyspace = keyspace || undefined;
  if (!audited.isAdmin) return;
  audited.note(request);
  audited.note((request as { readonly perm?: object }).perm);
}

/** Open methods do not look at credentials, so that an old token does not keep a client from signing in. */
function callerOf({ identify }: Checking, server: ServerCall, access: Access): Caller | Promise<Caller> {
  if (identify === undefined || access === 'open') return 'anonymous';
  const { metadata, connection, authority: host } = server;
  const authorization = metadata.get('token') ?? metadata.get('authorization');
  const hasProxyHeader = proxyHeaders.some((name) => metadata.get(name) !== undefined);
  return identify({ authorization, cookie: undefined, connection, host, hasProxyHeader });
}

/** The time left until a deadline, limited to the maximum of a request. */
function timeLeft(
  deadlineMs: number | undefined,
  nowMs: number,
  leftMsMax = Number.POSITIVE_INFINITY,
): number | undefined {
  if (deadlineMs === undefined || deadlineMs - nowMs > leftMsMax) return undefined;
  return Math.min(Math.max(deadlineMs - nowMs, 1), REQUEST_TIMEOUT_MS_MAX);
}
