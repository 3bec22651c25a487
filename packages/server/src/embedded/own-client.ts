/**
 * Connects a client to a node in the same process: the node's gRPC methods, called without a connection. So a program
 * gets the same results, errors and retries with an embedded node as with a remote one. A get skips the messages, too,
 * because they would cost more than the read.
 */
import { hostname } from 'node:os';
import type { AttemptOptions, Channel, ClientDeps, ClientOptions } from '@kvorum/client';
import {
  CallError,
  GrpcError,
  type Messages,
  Metadata,
  type MethodGate,
  type ServerCall,
  type ServiceTable,
  Status,
} from '@kvorum/grpc';
import { historyIdHeader } from '@kvorum/protocol';
import type { GetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { GetAnswer } from '@kvorum/client/internal/base/key-value.js';
import { resolveClientOptions, type ResolvedClientOptions } from '@kvorum/client/internal/base/options.js';
import { kvStatus } from '../api/grpc/kv-errors.js';
import { getResponse, kvRows } from '../api/grpc/kv-service-table.js';
import { readOptions } from '../api/grpc/requests.js';
import { publicError, ServedCalls, type ServedCallsDeps } from '../api/grpc/served-calls.js';
import { clientClock } from '../env/client-clock.js';
import type { Env } from '../env/env.js';
import { createNodeMetrics } from '../env/node-metrics.js';
import type { Server } from '../node/server.js';
import type { Execute, Origin } from '../service/execute.js';
import type { Admission } from '../service/gate/admission.js';
import { Ticket } from '../service/gate/ticket.js';
import { noChecks } from '../service/authorizer.js';
import { defaultLimits } from '../service/request-limits.js';
import type { NodeStatus } from '../service/kv-service.js';
import { positionOf } from '../service/node-position.js';
import { operations } from '../service/operations/operations.js';

/** The name of the client's only server, for errors. */
export const ADDRESS = 'this node';
const never = new AbortController().signal;
const noMetadata = new Metadata();

export interface OwnNode {
  readonly execute: Execute;
  /** Default: every call starts at once. */
  readonly gate?: Admission | undefined;
  readonly info: Pick<Server, 'status' | 'historyId'>;
  readonly env: Pick<Env, 'clock' | 'random' | 'log'>;
}

/** What a client of `address` needs: the node, with its clock and random numbers. */
export function ownClientDeps({ execute, gate, info, env }: OwnNode): ClientDeps {
  const { clock, random, log } = env;
  const ownInfo = {
    status: () => alone(info.status()),
    historyId: () => info.historyId(),
    position: () => positionOf(info.status()),
  };
  // The node's metrics only count network requests.
  const metrics = createNodeMetrics().grpc;
  // `execute` applies the node's own limits; no method that is served here reads these.
  const served = { execute, gate, authorizer: noChecks, limits: defaultLimits, info: ownInfo, clock, log, metrics };
  const calls = new ServedCalls(served, 'local');
  const methods = new Map(kvRows.map((row) => [row.path, calls.serve(row)]));
  return {
    clock: clientClock(clock),
    random: { next: () => random.float() },
    connections: { open: () => new OwnChannel(calls, methods) },
    process: { host: hostname(), pid: process.pid },
    historyIdOf: (keyspace) => info.historyId(keyspace),
  };
}

/** The options of a client that also apply without a connection. */
type OwnClientOptions = Pick<ClientOptions, 'strictJson' | 'spans'>;

/** The list of servers never changes. */
export function ownClientOptions({ strictJson, spans }: OwnClientOptions): ResolvedClientOptions {
  return resolveClientOptions({ refreshMs: 3_600_000, strictJson, spans });
}

/** The node accepts all calls itself, and forwards them to the leader if necessary. */
function alone(status: NodeStatus): NodeStatus {
  const self = status.members.filter(({ isSelf }) => isSelf);
  return { ...status, members: self.map((member) => ({ ...member, clientAddress: ADDRESS, isLeader: true })) };
}

type OwnCall = ServerCall & { readonly place: Ticket | undefined };

/** The node's methods as a server that is always available. */
class OwnChannel implements Channel {
  readonly #calls: ServedCalls;
  readonly #deps: ServedCallsDeps;
  readonly #methods: ServiceTable;
  readonly #origin: Origin = { api: 'grpc', connection: this, audited: undefined };

  constructor(calls: ServedCalls, methods: ServiceTable) {
    this.#calls = calls;
    this.#deps = calls.deps;
    this.#methods = methods;
  }

  async unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    const method = this.#methods.get(path);
    if (method?.kind !== 'unary')
      throw new Error(`bug in kvorum, please report it: ${path} was called as a unary method`);
    try {
      const call = this.#call(path, options, method.gate, request);
      const starting = call.place?.started();
      if (starting !== undefined) await starting;
      return method.response.encode(await method.handle(method.request.decode(request), call));
    } catch (cause) {
      throw this.#answer(cause);
    }
  }

  /** The steps of {@link unary} that matter in this process: the gate, and `execute`. */
  async get(request: GetRequest, { timeoutMs, answerMarginMs = 0, historyId = 0 }: AttemptOptions): Promise<GetAnswer> {
    const { execute, gate } = this.#deps;
    const { keyspace, key } = request;
    const leftMs = timeoutMs === undefined ? undefined : timeoutMs - answerMarginMs;
    const place = gate?.enter(this, 1, key.length, leftMs);
    const call = {
      keyspace,
      caller: 'local',
      timeoutMs: leftMs,
      historyId: keyspace === '' || historyId === 0 ? undefined : String(historyId),
      origin: this.#origin,
      place,
    } as const;
    try {
      const starting = place?.started();
      if (starting !== undefined) await starting;
      const result = await execute(operations.get, { key, options: readOptions(request) }, call);
      place?.end(true);
      return getResponse(result);
    } catch (cause) {
      place?.end(false);
      throw this.#answer(cause);
    }
  }

  async *stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncGenerator<Uint8Array> {
    const method = this.#methods.get(path);
    if (method?.kind !== 'serverStream')
      throw new Error(`bug in kvorum, please report it: ${path} was called as a streaming method`);
    const call = this.#call(path, options, method.gate, request);
    try {
      const starting = call.place?.started(options.signal);
      if (starting !== undefined) await starting;
      const responses = method.handle(method.request.decode(request), call);
      for await (const response of untilAborted(responses, options.signal)) yield method.response.encode(response);
    } catch (cause) {
      throw this.#answer(cause);
    } finally {
      call.place?.end(false);
    }
  }

  /** There is no connection to close, but open lists have timers. */
  async close(): Promise<void> {
    this.#calls.openLists.close();
  }

  /** The error that the node itself reports. */
  #answer(cause: unknown): CallError {
    if (cause instanceof CallError) return cause;
    const { info, log } = this.#deps;
    const status = cause instanceof GrpcError ? cause : kvStatus(publicError(cause, log), info);
    return new CallError(status.code, status.message, 'answered', { details: status.details, cause });
  }

  /** The history of `default` cannot change while the node runs, so its calls are spared the check. */
  #metadata({ historyId = 0 }: AttemptOptions): Metadata {
    if (historyId === 0 || historyId === this.#deps.info.historyId()) return noMetadata;
    return new Metadata().append(historyIdHeader, String(historyId));
  }

  /** Enters the gate, if the method has one. */
  #call(path: string, options: AttemptOptions, gate: MethodGate | undefined, request: Uint8Array): OwnCall {
    const { timeoutMs, answerMarginMs = 0, signal = never } = options;
    const leftMs = timeoutMs === undefined ? undefined : timeoutMs - answerMarginMs;
    const place = gate?.enter(this, request, request.length, leftMs);
    return {
      place: place instanceof Ticket ? place : undefined,
      path,
      peer: ADDRESS,
      authority: undefined,
      connection: this,
      metadata: this.#metadata(options),
      deadlineMs: leftMs === undefined ? undefined : this.#deps.clock.nowMs() + leftMs,
      isOver: false,
      signal,
      sendMetadata: () => undefined,
      setTrailer: () => undefined,
    };
  }
}

/** Ends at once with the signal, also while the source has no data. */
async function* untilAborted<T>(source: Messages<T>, signal: AbortSignal = never): AsyncGenerator<T> {
  const iterator = Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
  let end = (): void => undefined;
  const onAbort = (): void => end();
  signal.addEventListener('abort', onAbort);
  try {
    for (;;) {
      const next = await new Promise<IteratorResult<T>>((resolve, reject) => {
        end = () => reject(new CallError(Status.CANCELLED, 'the call was cancelled', 'unknown'));
        if (signal.aborted) end();
        else Promise.resolve(iterator.next()).then(resolve, reject);
      });
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    signal.removeEventListener('abort', onAbort);
    void Promise.resolve(iterator.return?.()).catch(() => undefined);
  }
}
