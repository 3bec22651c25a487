/** Fetches a backup over HTTP from the first endpoint that has one, and again if it breaks off. */
import type { IncomingMessage } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { CommandError } from '../command-error.js';
import { askAny } from './ask-any.js';
import type { Endpoint } from './endpoint.js';
import { whileAlive } from './request.js';

export interface BackupRequest {
  readonly endpoints: readonly Endpoint[];
  /** The node's time limit for the request. Default: the node's own. */
  readonly timeoutMs?: number | undefined;
  readonly isSerializable?: boolean | undefined;
  /** Default: all. */
  readonly keyspace?: string | undefined;
  readonly skipUnavailable?: boolean | undefined;
}

export interface BackupAnswer {
  readonly bytesEstimate: number | undefined;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** How long the stream may stay silent. */
const IDLE_MS = 60_000;
/** How much longer the command waits than the node. */
const GRACE_MS = 1000;
/** If no time limit is set: slightly more than the node's maximum. */
const ANSWER_TIMEOUT_MS = 65_000;

const ATTEMPTS_MAX = 5;
/** If no time limit is set: how long the node may take to return after a backup broke off. */
const RETURN_MS = 120_000;
const RETURN_PAUSE_MS = 500;

/** Calls `receive` with a backup, and with a new one if that ends early, as when its node restarts. */
export async function receiveBackup<T>(
  request: BackupRequest,
  receive: (answer: BackupAnswer) => Promise<T>,
  onRepeat: () => void,
): Promise<T> {
  let answer = await fetchBackup(request);
  for (let attempts = 1; ; attempts += 1) {
    try {
      return await receive(answer);
    } catch (error) {
      if (!(error instanceof CommandError) || error.code !== 'BACKUP_INCOMPLETE' || attempts === ATTEMPTS_MAX)
        throw error;
    }
    onRepeat();
    answer = await fetchWhenBack(request);
  }
}

async function fetchWhenBack(request: BackupRequest): Promise<BackupAnswer> {
  const untilMs = performance.now() + (request.timeoutMs ?? RETURN_MS);
  for (;;) {
    try {
      return await fetchBackup(request);
    } catch (error) {
      if (!(error instanceof CommandError) || error.exit !== 'unavailable' || performance.now() >= untilMs) throw error;
    }
    await pause(RETURN_PAUSE_MS);
  }
}

/** Starts a backup. `chunks` throws if the stream ends early. */
async function fetchBackup(request: BackupRequest): Promise<BackupAnswer> {
  const { endpoints, timeoutMs, isSerializable, keyspace, skipUnavailable } = request;
  const query = [
    ...(skipUnavailable === true ? ['skipUnavailable'] : []),
    ...(isSerializable === true ? ['serializable'] : []),
    ...(timeoutMs === undefined ? [] : [`timeout=${timeoutMs}`]),
    ...(keyspace === undefined ? [] : [`keyspace=${encodeURIComponent(keyspace)}`]),
  ];
  // The node may wait for `default`, and then for the other keyspaces.
  const waitMs = timeoutMs === undefined ? ANSWER_TIMEOUT_MS : 2 * timeoutMs + GRACE_MS;
  const { headers, body } = await askAny(endpoints, { method: 'GET', target: `/backup?${query.join('&')}`, waitMs });
  const estimate = Number(headers['x-kvorum-bytes-estimate'] ?? 0);
  return { bytesEstimate: estimate > 0 ? estimate : undefined, chunks: wholeBody(body) };
}

async function* wholeBody(body: IncomingMessage): AsyncGenerator<Uint8Array> {
  const broken = new CommandError('failed', 'the backup ended early and is incomplete', {
    code: 'BACKUP_INCOMPLETE',
    hint: "Try again. The node's log has the reason.",
  });
  try {
    for await (const chunk of whileAlive(body, body, IDLE_MS))
      yield Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
  } catch {
    throw broken;
  }
  if (!body.complete) throw broken;
}
