/** What all calls of a server share. Only types. */
import type { Runtime } from '../base/runtime.js';
import type { CompleteServerOptions } from './options.js';
import type { ServerCall } from './server-call.js';

export interface CallDeps {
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
