/**
 * What a client needs from its environment: clock, random numbers, connections. The real ones are in `src/node`; the
 * simulator passes its own. Types only.
 */
import type { GetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { GetAnswer } from './key-value.js';

/** A timer. `cancel` is idempotent, and has no effect after the timer has run. */
export interface Scheduled {
  /** Stops the timer, unless it has run. */
  cancel(): void;
  /** With false, the process may end before the timer has run. Optional. */
  holdProcess?(isHeld: boolean): void;
}

/** The time and the timers of a client. */
export interface ClientClock {
  /** Monotonic time in milliseconds since an arbitrary origin. May be fractional. */
  nowMs(): number;
  /** Milliseconds of a clock that also runs while the machine is suspended. It may jump. Optional. */
  wallMs?(): number;
  /** Calls `run` once, after at least `delayMs` (≥ 0), never before this call returns. */
  schedule(delayMs: number, run: () => void): Scheduled;
  /** Calls `run` at the end of this turn of the event loop. Optional. */
  defer?(run: () => void): void;
}

/** The random numbers of a client. */
export interface ClientRandom {
  /** A number from 0 up to, but not including, 1. */
  next(): number;
}

/** Options of one attempt of a call on a {@link Channel}. */
export interface AttemptOptions {
  /** The call rejects after this time. Undefined: no limit. */
  readonly timeoutMs?: number | undefined;
  /** How much earlier the server should give up, so that its answer still arrives in time. */
  readonly answerMarginMs?: number | undefined;
  /** How much longer than `timeoutMs` the call may take while its data is on the way. A channel may ignore it. */
  readonly extraMs?: number | undefined;
  /** Cancels the attempt. */
  readonly signal?: AbortSignal | undefined;
  /** Sent as the metadata `kvorum-history-id`, unless it is 0. */
  readonly historyId?: number | undefined;
  /** No caller waits for it, so it is no reason to send a refused password again. */
  readonly isProbe?: boolean | undefined;
  /** For a unary call: it leaves at once, not with the others at the end of the turn. */
  readonly sendsAtOnce?: boolean | undefined;
  /** For a watch: how many shards it may follow. Default: 1. */
  readonly shards?: number | undefined;
}

/**
 * The error that calls on a {@link Channel} reject with: the gRPC status, and whether the request reached the server.
 * `CallError` from `@kvorum/grpc` implements this interface.
 */
export interface ChannelError {
  /** The gRPC status code, never 0. */
  readonly code: number;
  /** The reason, for people. */
  readonly message: string;
  /** An encoded `google.rpc.Status` from the server. */
  readonly details?: Uint8Array | undefined;
  /**
   * `not_sent`: the server has not processed the request; `unknown`: it may have; `answered`: the status came from the
   * server.
   */
  readonly delivery: 'not_sent' | 'unknown' | 'answered';
}

/**
 * A connection to one server. It connects on the first call and reconnects when needed. Calls made while it is
 * connecting wait for that one attempt.
 */
export interface Channel {
  /**
   * One request, one response. The caller owns the response's bytes, and must not change `request` before the call
   * ends.
   */
  unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array>;
  /** Only a node in this process has it: `unary` for a get, without a message. The caller must copy the value. @internal */
  get?(request: GetRequest, options: AttemptOptions): Promise<GetAnswer>;
  /** One request, many responses. Leaving the loop, or aborting the signal, ends the call. */
  stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncIterable<Uint8Array>;
  /** From now on several keyspaces use this channel, so calls that stall must not keep others waiting. Optional. */
  share?(): void;
  /** Set while it waits for the DNS lookup of its address: the words for a timeout. Optional. */
  readonly lookupProblem?: string | undefined;
  /** Ends open calls. Idempotent. */
  close(): Promise<void>;
}

/** The token for a call of the method with this path, if it needs one. */
export type TokenSource = (path: string) => string | undefined;

/** Opens the connections of a client. */
export interface Connections {
  /**
   * Never throws. Connects later, on the first call.
   * @param address `host:port`
   * @param tokenFor is asked as each call begins. Its answer is sent as the metadata `authorization: Bearer TOKEN`
   */
  open(address: string, tokenFor?: TokenSource): Channel;
}

/** What a client needs from its platform. Pass your own to `createClient`, as in a simulation. */
export interface ClientDeps {
  /** For timeouts, retries and keep-alives. */
  readonly clock: ClientClock;
  /** For choices such as the pause before a retry. */
  readonly random: ClientRandom;
  /** The client's only access to the network. */
  readonly connections: Connections;
  /** The process that the value of a lock names. Optional. */
  readonly process?: { readonly host: string; readonly pid: number } | undefined;
  /** With true, the client opens no connection and starts no timer before its first call. */
  readonly isLazy?: boolean | undefined;
  /** The error message for calls made after the client was closed. Default: `the client is closed`. */
  readonly whyClosed?: (() => string) | undefined;
  /** The present history id of a keyspace, or 0, for a client that can know it without a request. Optional. */
  readonly historyIdOf?: ((keyspace: string) => number) | undefined;
  /** Limits the wait of `close` on a test node, whose other clocks stand still. @internal */
  readonly closeClock?: ClientClock | undefined;
  /**
   * For tests. While it returns true, workers choose their own jobs, which they otherwise do only after a lost lease or in
   * a full shard. @internal
   */
  readonly avoidsClaims?: (() => boolean) | undefined;
}
