/** HTTP requests to the node that served the page. */

import { baseOf, type Row } from './key.js';

/** A failed request, with the node's error message. `status` is 0 if the node was unreachable. */
export class RequestError extends Error {
  readonly status: number;
  readonly code: string;
  /** The invalid field of the request, if any. */
  readonly field: string | undefined;

  constructor(status: number, code: string, message: string, field?: string) {
    super(message);
    this.status = status;
    this.code = code;
    this.field = field;
  }
}

/** On the window: the node has refused a request, so the sign-in or the rights may have changed. */
export const DENIED_EVENT = 'denied';

/** A read on a connection that has gone silent must end, or its view would never be updated again. */
const READ_TIMEOUT_MS = 30_000;

/** Like `fetch`, but rejects with a {@link RequestError} unless the status is 2xx. */
export async function request(path: string, options: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    const isRead = options.method === undefined || options.method === 'HEAD';
    const signal = isRead ? AbortSignal.timeout(READ_TIMEOUT_MS) : null;
    response = await fetch(path, { cache: 'no-store', signal, ...options });
  } catch {
    throw new RequestError(0, 'UNREACHABLE', `${location.host} does not answer`);
  }
  if (response.ok) return response;
  if ((response.status === 401 || response.status === 403) && path !== '/auth/me')
    dispatchEvent(new Event(DENIED_EVENT));
  const text = await response.text();
  try {
    const { error } = JSON.parse(text);
    throw new RequestError(response.status, String(error.code), String(error.message), error.field);
  } catch (error) {
    if (error instanceof RequestError) throw error;
    throw new RequestError(response.status, 'UNKNOWN', text || response.statusText);
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export async function requestJson<T>(path: string, options?: RequestInit): Promise<T> {
  return (await request(path, options)).json();
}

/** The rows of a list, without its cursor. */
export async function requestRows(path: string): Promise<readonly Row[]> {
  return rowsOf(await request(path));
}

export async function rowsOf(response: Response): Promise<readonly Row[]> {
  const lines = (await response.text()).split('\n');
  return lines.flatMap((line) => (line === '' ? [] : JSON.parse(line))).filter((row) => 'modRevision' in row);
}

/** Sends a request that changes the cluster. Other sites cannot set the custom header, which prevents CSRF. */
export function send(method: 'PUT' | 'POST' | 'DELETE', path: string, body?: object): Promise<Response> {
  return request(path, { method, headers: { 'X-Kvorum-Dashboard': '1' }, body: body ? JSON.stringify(body) : null });
}

/** Runs the operations if all comparisons hold, and says whether they did. */
export async function sendTxn(
  keyspace: string,
  comparisons: readonly object[],
  operations: readonly object[],
): Promise<boolean> {
  // oxlint-disable-next-line unicorn/no-thenable -- the HTTP API has this name, and the object is never awaited
  const body = { if: comparisons, then: operations };
  return (await (await send('POST', `${baseOf(keyspace)}/txn`, body)).json()).succeeded;
}
