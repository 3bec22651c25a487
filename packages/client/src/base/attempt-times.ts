/**
 * How long an attempt may take. Each side gives up a little before the one that waits for it. So the server's answer,
 * which says whether a write happened, still arrives before the attempt ends, and the attempt ends before the call.
 *
 * The limit of an attempt is there to leave a server that hangs. Where the line or the server is only slow, a new
 * attempt adds to the load, and fails again. So unless the user has set the limit, it is extended in three cases:
 *
 * - The request or answer is still on the way (`extraMs`; see `late-call.ts` of gRPC).
 * - The server has answered that an earlier attempt was too short. Each such answer doubles the limit.
 * - The server of a list or count answers other reads (`calls/probes.ts`).
 */
import type { AttemptOptions } from './deps.js';

const MARGIN_PART = 0.05;
const MARGIN_MS_MIN = 25;
const MARGIN_MS_MAX = 250;
/** The margin is at most this fraction of the time. */
const MARGIN_PART_MAX = 0.25;
/**
 * A write is not retried if it has less time left than this, or than this fraction of its timeout: servers check
 * timeouts only once per Raft tick.
 */
const ATTEMPT_MS_MIN = 500;
const ATTEMPT_PART_MIN = 0.5;
/** Servers work no longer on one request. */
const ATTEMPT_MS_MAX = 60_000;

export interface AttemptLimit {
  readonly attemptTimeoutMs: number;
  readonly extendsAttempts?: boolean | undefined;
}

/** @param attemptTimeoutMs the limit of one attempt, if another can follow; undefined: all the time that is left */
export function attemptTimes(leftMs: number, attemptTimeoutMs: number | undefined, isExtended = false): AttemptOptions {
  const untilEndMs = Math.max(1, Math.ceil(leftMs) - marginOf(leftMs));
  const timeoutMs = attemptTimeoutMs === undefined ? untilEndMs : Math.min(attemptTimeoutMs, untilEndMs);
  return { timeoutMs, answerMarginMs: marginOf(timeoutMs), extraMs: isExtended ? untilEndMs - timeoutMs : 0 };
}

/** The limit of an attempt, after so many that were too short. A limit that the user has set stays. */
export function doubledLimit(options: AttemptLimit, shortAttempts: number): number {
  const { attemptTimeoutMs, extendsAttempts = false } = options;
  return extendsAttempts ? Math.min(attemptTimeoutMs * 2 ** shortAttempts, ATTEMPT_MS_MAX) : attemptTimeoutMs;
}

/** @param timeoutMs the time limit of the whole call */
export function hasTimeForAnother(leftMs: number, timeoutMs: number): boolean {
  return leftMs >= Math.min(ATTEMPT_MS_MIN, timeoutMs * ATTEMPT_PART_MIN);
}

function marginOf(timeMs: number): number {
  const marginMs = Math.min(Math.max(timeMs * MARGIN_PART, MARGIN_MS_MIN), MARGIN_MS_MAX);
  return Math.floor(Math.min(marginMs, timeMs * MARGIN_PART_MAX));
}
