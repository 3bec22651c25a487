/**
 * The token of a claim: the value of its marks, and the name of its `active` key. The token says who runs the claim's
 * jobs and since when, so that this costs no further write. It is `LEASE.NUMBER.START.PID.HOST`. A worker over HTTP has
 * an empty PID, and may have `%:NAME` after its HOST. In 0.7.0 the token ends after the number.
 */
import { escapeName, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';

/** The process that runs a job. */
export interface JobWorker {
  /** The name of the worker's machine or container. For a worker over HTTP, this is its IP address. */
  readonly host: string;
  /** The worker's process id. Missing for a worker over HTTP. */
  readonly pid?: number | undefined;
  /** The name that a worker over HTTP has given, if any. */
  readonly name?: string | undefined;
}

const workerPart = /^\d+\.\d+\.(\d{1,15})(?:\.(\d*)\.(.*?)(?:%:(.*))?)?$/s;

/** @param number counts the claims with this lease */
export function tokenOf(lease: bigint, number: number, startedAtMs: number, worker: JobWorker | undefined): string {
  const token = `${lease}.${number}.${startedAtMs}`;
  if (worker === undefined) return token;
  const { pid = '', host, name } = worker;
  return `${token}.${pid}.${escapeName(host)}${name === undefined ? '' : `%:${escapeName(name)}`}`;
}

export function attemptIn(token: string): { readonly startedAtMs?: number; readonly worker?: JobWorker } {
  const [, start, pid, host, name] = workerPart.exec(token) ?? [];
  if (start === undefined || host === undefined) return start === undefined ? {} : { startedAtMs: Number(start) };
  const more = { ...(pid && { pid: Number(pid) }), ...(name && { name: unescapeName(name) }) };
  return { startedAtMs: Number(start), worker: { host: unescapeName(host), ...more } };
}

/** Describes a worker for people to read. */
export function workerText({ host, pid, name }: JobWorker): string {
  if (name !== undefined) return `${name} at ${host}`;
  return pid === undefined ? host : `${host}, process ${pid}`;
}
