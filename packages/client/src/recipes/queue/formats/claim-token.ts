/**
 * The token of a claim: the value of its marks, and the name of its `active` key. It says who runs the claim's jobs and
 * since when, so that this costs no further write. It is `LEASE.NUMBER.START.PID.HOST`. In 0.7.0 it ends after the number.
 */
import { escapeName, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';

/** The process that runs a job. */
export interface JobWorker {
  /** The name of its machine or container. */
  readonly host: string;
  /** Its process id there. */
  readonly pid: number;
}

const workerPart = /^\d+\.\d+\.(\d{1,15})(?:\.(\d+)\.(.*))?$/s;

/** @param number counts the claims with this lease */
export function tokenOf(lease: bigint, number: number, startedAtMs: number, worker: JobWorker | undefined): string {
  return [lease, number, startedAtMs, ...(worker === undefined ? [] : [worker.pid, escapeName(worker.host)])].join('.');
}

export function attemptIn(token: string): { readonly startedAtMs?: number; readonly worker?: JobWorker } {
  const [, start, pid, host] = workerPart.exec(token) ?? [];
  const worker = host === undefined ? {} : { worker: { host: unescapeName(host), pid: Number(pid) } };
  return start === undefined ? {} : { startedAtMs: Number(start), ...worker };
}
