/** What all calls of a server share. Only types. */
import type { Runtime } from '../base/runtime.js';
import type { GrpcError } from '../grpc/status.js';
import type { CompleteServerOptions } from './options.js';
import type { ServerCall } from './server-call.js';

/**
 * Takes memory for a request that is still arriving, or for a response until it is sent. Returns what gives it back,
 * nothing if the message is not counted, or the error that ends the call.
 */
export type TakeMemory = (
  kind: 'request' | 'response',
  bytes: number,
  call: ServerCall,
) => (() => void) | GrpcError | undefined;

export interface CallDeps {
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
