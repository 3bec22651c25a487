/**
 * The only interface between a node and the machine. Everything above `env/` gets time, random numbers, disk, network
 * and log from here, so that the same code runs on a real machine (`real-env.ts`) and in a deterministic simulation.
 *
 * Types only. Nothing here may import `node:*`.
 */
import type { Bucket, BucketPlace } from './bucket.js';
import type { Disk } from './disk.js';
import type { Failpoints } from './failpoints.js';
import type { Names } from './names.js';
import type { Network } from './network.js';
import type { Tls } from './tls.js';
import type { RunSubprocess } from './subprocess.js';

/** Everything outside a node's own memory. */
export interface Env {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly network: Network;
  readonly log: Log;
  /** Undefined: no known limit of open files. */
  readonly descriptors?: Descriptors | undefined;
  /** Undefined: no limit, because a simulation must not depend on the machine that runs it. */
  readonly memory?: Memory | undefined;
  /** Undefined: hosts are used as they are, because a simulated network knows them by name. */
  readonly names?: Names | undefined;
  /** Undefined: nothing is tested in another process, because simulated stores cannot crash one. */
  readonly runSubprocess?: RunSubprocess | undefined;
  /** Undefined: TLS options are refused, because a simulated machine has no TLS. */
  readonly tls?: Tls | undefined;
  /** `network` without TLS, for gossip, which has its own encryption. */
  readonly plainNetwork?: Network | undefined;
  /** Undefined: passwords are hashed at the lowest cost, because a simulated machine has no threads. */
  readonly scrypt?: Scrypt | undefined;
  /** For passwords that were restored from etcd. Does not block the event loop. Undefined: none of them matches. */
  readonly matchesBcrypt?: ((password: string, hash: string) => Promise<boolean>) | undefined;
  /** For backups. Undefined: those with recipients fail, because a simulated machine has no threads. */
  readonly encrypt?: Encrypt | undefined;
  /** Sends nothing yet. Undefined: backups to a bucket fail. */
  readonly openBucket?: ((place: BucketPlace) => Promise<Bucket>) | undefined;
  /** Keeps pauses for shrinking the heap below this election timeout. Undefined: there are none. */
  readonly limitPauses?: ((electionTimeoutMs: number) => void) | undefined;
  /** A call has to wait. If CPU is short, V8's compiler gets less of it for a while. */
  readonly limitCompiler?: (() => void) | undefined;
  /** For tests and the simulator; undefined on a real machine. */
  readonly failpoints?: Failpoints | undefined;
}

/** File descriptors of the process: files, sockets and others. */
export interface Descriptors {
  readonly limit: number;
  /** Open ones when the node started. */
  readonly open: number;
}

/** The memory that the process may use. */
export interface Memory {
  /** The limit of its container, or else the memory of the machine. */
  readonly limitBytes: number;
  /** The limit of long-lived JavaScript objects. */
  readonly heapBytes: number;
  /** The part of the limit that `malloc` may keep after it was freed, beyond what it keeps with one arena. */
  readonly mallocBytes?: number;
  /** Keeps dead objects below about this size, if the process runs only nodes. */
  limitGarbage(bytes: number): void;
}

/** The hash function for passwords (RFC 7914), which does not block the event loop. */
export interface Scrypt {
  /** For new hashes. */
  readonly cost: { readonly N: number; readonly r: number; readonly p: number };
  readonly derive: (password: string, salt: Uint8Array, length: number, cost: Scrypt['cost']) => Promise<Uint8Array>;
}

/**
 * Encrypts a stream in the format of age, for public keys, without blocking the event loop. Read the result to its end,
 * or leave its loop. An error of `chunks` is passed on, and what came before it cannot be decrypted to an end.
 */
export type Encrypt = (recipients: readonly string[], chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

/** A running timer; `cancel` is idempotent and can be called after it fired. */
export interface Timer {
  cancel(): void;
}

/** Time. Timers never fire within the call that creates them. */
export interface Clock {
  /** Monotonic milliseconds (with fractions) since an arbitrary start. The clock for decisions. */
  nowMs(): number;
  /**
   * Wall-clock milliseconds since 1970. This clock can jump, so it is for display, and decides only how long a cluster
   * was stopped (`shard/time/wall-clock.ts`).
   */
  wallMs(): number;
  /** Calls `run` once, after at least `delayMs` (≥ 0). */
  setTimer(delayMs: number, run: () => void): Timer;
  /**
   * Calls `run` every `intervalMs` (> 0). Missed periods are not made up: after a blocked event loop it fires once.
   * With `slackMs` (at most half of the interval), each call can come that much earlier or later, together with others.
   * Use it for work that need not wake up the process.
   */
  setInterval(intervalMs: number, run: () => void, slackMs?: number): Timer;
  /** Calls `run` at the end of the loop turn, when all available input was delivered. */
  defer(run: () => void): void;
}

/** Random numbers: seeded in simulation, `crypto` on a real machine. */
export interface Random {
  /** An integer in [0, 2^32). */
  uint32(): number;
  /** A number in [0, 1). */
  float(): number;
  /** `length` random bytes, for ids and incarnations. */
  bytes(length: number): Uint8Array;
}

/** Structured log. `fields` must not contain secrets. A library never prints: `startNode` logs nothing by default. */
export interface Log {
  /** Logs a detail for finding faults. */
  debug(message: string, fields?: LogFields): void;
  /** Logs a normal event. */
  info(message: string, fields?: LogFields): void;
  /** Logs something that may need attention. */
  warn(message: string, fields?: LogFields): void;
  /** Logs a failure. */
  error(message: string, fields?: LogFields): void;
  /** True if `debug` lines are used, so that callers can avoid expensive fields. */
  readonly isDebug: boolean;
  /** Lines that could not be written since the start, if the log counts them; shown in `/metrics`. */
  readonly lostLines?: number | undefined;
  /** Takes the lines of the audit log, whatever the level is. Without it, they go to `info`. */
  readonly audit?: AuditOutput | undefined;
  /** A log that adds `fields` to each line. */
  child(fields: LogFields): Log;
}

/** Where the lines of the audit log go. */
export interface AuditOutput {
  /** Takes whole lines of JSON. Those with priority, whose rate is limited, should be dropped last. */
  write(text: string, lines: number, hasPriority: boolean): void;
  /** Lines that could not be written since the start. */
  readonly lostLines: number;
}

/** The named values of a log line. */
export type LogFields = Readonly<Record<string, string | number | boolean | bigint | null | undefined>>;
