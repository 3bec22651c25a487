/** What all calls of a server share. Only types. */
import type { Runtime } from '../base/runtime.js';
import type { GrpcError } from '../grpc/status.js';
import type { Http2Stream } from '../http2/http2-stream.js';
import type { CompleteServerOptions } from './options.js';
import type { ServerCall } from './server-call.js';

/** A call, as the owner of the memory sees it. */
export interface CountedCall extends ServerCall {
  readonly stream: Pick<Http2Stream, 'pause' | 'resume'>;
  /** Ends the call. */
  onError(error: GrpcError): void;
}

/**
 * Takes memory for a request that is still arriving, or for a response until it is sent. Returns what gives it back, or
 * nothing if the message is not counted. Without memory, it pauses the stream or ends the call.
 */
export type TakeMemory = (kind: 'request' | 'response', bytes: number, call: CountedCall) => (() => void) | undefined;

/** Calls `run`, now or later, for a whole request that has taken memory. Returns what to call at the end of the call. */
export type Admit = (bytes: number, call: ServerCall, run: () => void) => () => void;

export interface CallDeps {
  readonly admit?: Admit | undefined;
  readonly takeMemory?: TakeMemory | undefined;
  readonly runtime: Runtime;
  readonly options: CompleteServerOptions;
  /** The `grpc-accept-encoding` header for clients that compress; undefined without compressions. */
  readonly accepted: string | undefined;
  /**
   * A handler or codec threw something other than a GrpcError, which is a bug. The client only gets UNKNOWN (handler)
   * or INTERNAL (codec).
   */
  onError(error: unknown, call: ServerCall): void;
}
