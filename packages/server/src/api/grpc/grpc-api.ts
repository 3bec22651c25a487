/** The gRPC interface: kvorum.v1.KV, api.KV, health and reflection. The client port passes it connections. */
import { Buffer } from 'node:buffer';
import { assert } from '@kvorum/core/base/assert.js';
import {
  type CountedCall,
  createRuntime,
  GrpcServer,
  gzip,
  HealthService,
  type Http2Limits,
  type OnRequest,
  reflectionTable,
  type Runtime,
  type ServiceTable,
  ServingStatus,
  Status,
} from '@kvorum/grpc';
import { grpcStatus, type KvorumError } from '@kvorum/protocol';
import { fileDescriptors } from '@kvorum/protocol/file-descriptors.js';
import type { Timer } from '../../env/env.js';
import { refused } from '../../service/refused.js';
import { defaultLimits } from '../../service/request-limits.js';
import { type Release, SMALL_BODY_BYTES } from '../../shard/transfer-pool.js';
import { HEADER_BYTES_MAX } from '../http/limits.js';
import { kvStatus } from './kv-errors.js';
import {
  CONNECTION_LIMITS,
  CONTINUATION_FRAMES_MAX,
  HEALTH_POLL_MS,
  MESSAGE_BYTES_MAX,
  UNREAD_BYTES_MAX,
} from './limits.js';
import { methodTable } from './method-table.js';
import { ServedCalls, type ServedCallsDeps } from './served-calls.js';

export interface GrpcApiDeps extends ServedCallsDeps {
  /** Answers requests that are not gRPC. */
  readonly onRequest?: OnRequest | undefined;
}

export interface GrpcApiOptions {
  /** Calls that are still running this long after shutdown began are cancelled. */
  readonly drainTimeoutMs: number;
}

/** The services whose health is reported; the empty name means the whole server. */
const services = new Set(['', ...methodTable.flatMap((row) => (row.kind === 'builtIn' ? [] : [row.service]))]);

export class GrpcApi {
  /** Takes connections. */
  readonly server: GrpcServer;
  readonly runtime: Runtime;
  readonly methods: ServiceTable;
  readonly #deps: GrpcApiDeps;
  readonly #health = new HealthService();
  readonly #calls: ServedCalls;
  #poll: Timer | undefined;

  constructor(deps: GrpcApiDeps, { drainTimeoutMs }: GrpcApiOptions) {
    this.#deps = deps;
    const { clock, log, transfers, limits } = deps;
    this.#calls = new ServedCalls(deps, 'remote');
    this.runtime = createRuntime({
      now: () => clock.nowMs(),
      setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
      endOfTurn: (run) => clock.defer(run),
    });
    // The path of a request may have a long key.
    const headers = {
      headerListBytesMax: HEADER_BYTES_MAX,
      headerBlockBytesMax: HEADER_BYTES_MAX,
      continuationFramesMax: CONTINUATION_FRAMES_MAX,
    };
    const poolBytes = transfers?.answers.limitBytes ?? Number.POSITIVE_INFINITY;
    const http2: Partial<Http2Limits> = {
      drainTimeoutMs,
      ...memoryLimits(poolBytes),
      ...headers,
      ...CONNECTION_LIMITS,
    };
    const messageBytesMax = MESSAGE_BYTES_MAX + limits.maxRequestBytes - defaultLimits.maxRequestBytes;
    this.methods = this.#table();
    this.server = new GrpcServer(
      {
        runtime: this.runtime,
        services: this.methods,
        onRequest: deps.onRequest,
        takeMemory: (kind, bytes, call) => (bytes > SMALL_BODY_BYTES ? this.#takeMemory(kind, bytes, call) : undefined),
        admit: transfers && ((bytes, call, run) => transfers.admit(call, bytes, run)),
        onError: (error, { path }) =>
          log.error('bug in kvorum, please report it: unexpected error in a gRPC call', { path, cause: text(error) }),
        onConnectionError: (error) => log.debug('a gRPC connection ended', { cause: error.message }),
      },
      { messageBytesMax, tooLargeDetails: tooLargeDetails(messageBytesMax), compressions: [gzip], http2 },
    );
  }

  /** Starts health reports; the server accepts connections before that. */
  open(): void {
    this.#reportHealth();
    this.#poll = this.#deps.clock.setInterval(HEALTH_POLL_MS, () => this.#reportHealth(), HEALTH_POLL_MS / 4);
  }

  /**
   * Reports that the node is stopping, ends watches, finishes running calls for up to the drain time, then closes all
   * connections. Idempotent.
   */
  close(): Promise<void> {
    this.#poll?.cancel();
    this.#health.shutDown();
    this.#calls.stop();
    return this.server.close();
  }

  #takeMemory(kind: 'request' | 'response', bytes: number, call: CountedCall): Release | undefined {
    const { info, transfers } = this.#deps;
    if (kind === 'response') return transfers?.takeAnswer(call, bytes);
    const { stream } = call;
    const refuse = (error: KvorumError): void => call.onError(kvStatus(error, info));
    const upload = { pause: () => stream.pause(), resume: () => stream.resume(), refuse };
    return transfers?.takeUpload(call, 'grpc', bytes, upload);
  }

  #table(): ServiceTable {
    const files = fileDescriptors.map(({ base64 }) => Buffer.from(base64, 'base64'));
    const builtIn = new Map([...this.#health.table, ...reflectionTable({ files })]);
    return new Map(
      methodTable.map((row) => {
        const method = row.kind === 'builtIn' ? builtIn.get(row.path) : this.#calls.serve(row);
        assert(method !== undefined, `the gRPC package has no method ${row.path}`);
        return [row.path, row.kind === 'builtIn' ? this.#calls.guardBuiltIn(method, row.access) : method];
      }),
    );
  }

  #reportHealth(): void {
    const status = this.#deps.info.status().isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    for (const service of services) this.#health.setStatus(service, status);
  }
}

/** A paused upload holds one window, so the smallest lets four times as many wait on a small node. */
function memoryLimits(poolBytes: number): Partial<Http2Limits> {
  if (2 * poolBytes >= UNREAD_BYTES_MAX) return { connectionSendBytesMax: UNREAD_BYTES_MAX };
  return { connectionSendBytesMax: 2 * poolBytes, streamWindowBytes: 65_535 };
}

/** Without details, a client has to assume that the node is overloaded, and that a write may have happened. */
function tooLargeDetails(bytesMax: number): Uint8Array {
  const error = refused('message', 'the message is too large', `up to ${bytesMax} bytes`, 'REQUEST_TOO_LARGE');
  return grpcStatus(error, Status.RESOURCE_EXHAUSTED).details;
}

function text(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
