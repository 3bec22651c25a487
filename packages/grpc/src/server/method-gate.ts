/** Lets the owner of a server delay or refuse the calls of a method that takes one request. Only types. */
import type { GrpcError } from '../grpc/status.js';

/** Decides when the calls of one method start. */
export interface MethodGate {
  /** The status of refused calls. */
  readonly refusal: GrpcError;
  /**
   * Asked after the headers of a call. If true, the call is refused, and its request is dropped.
   * @param behindMs for how long the connection has had more calls than the server could read
   */
  refusesEarly(connection: object, timeoutMs: number | undefined, behindMs: number): boolean;
  /** Asked when a call has to wait. While it is true, the connection is not read any further. */
  holdsBack?(connection: object, timeoutMs: number | undefined, behindMs: number): boolean;
  /**
   * Called with the whole request, which is not decoded yet. Undefined: the call starts, and does not count.
   * @param bytes what its request and headers hold, unless `takeMemory` has counted that
   */
  enter(connection: object, request: Uint8Array, bytes: number, timeoutMs: number | undefined): GatePlace | undefined;
  /** Called for each refused call. */
  onRefused(): void;
}

/** A call that has entered a gate. Its handler tells the gate when the work has ended. */
export interface GatePlace {
  readonly isWaiting: boolean;
  readonly isRefused: boolean;
  /** Set for a call that waits. The gate calls one of its methods, unless the call is abandoned before. */
  waiter: { start(): void; refuse(): void; onExpired(): void } | undefined;
  /** The call stops counting, because it waits for its reader or cannot run. */
  leave(): void;
  /** The call was cancelled, or its deadline has passed. */
  abandon(): void;
}
