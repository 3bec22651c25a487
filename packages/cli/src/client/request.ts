/** Sends HTTP requests to one endpoint, for what gRPC does not offer: health, backups and members. */
import {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as httpRequest,
  type RequestOptions,
} from 'node:http';
import { request as httpsRequest } from 'node:https';
import { sharedLookup } from '@kvorum/grpc/internal/node/lookup.js';
import { TlsError, type TlsErrorCode } from '@kvorum/client';
import { explainTlsFailure, tlsOptionsFor } from '@kvorum/client/internal/node/tls-options.js';
import { wordsOf } from '../command-error.js';
import { authorizationOf } from './credentials.js';
import type { Endpoint } from './endpoint.js';

type Target = Pick<Endpoint, 'host' | 'port' | 'tls' | 'credentials'>;

export type HttpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface HttpAnswer {
  /** Of the request. */
  readonly method: HttpMethod;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Not read yet. */
  readonly body: IncomingMessage;
}

/** How long connecting may take, after the lookup of the name, before the next endpoint is tried. */
const CONNECT_TIMEOUT_MS = 3000;
/** How long reading a body may take. */
const BODY_TIMEOUT_MS = 60_000;

/** There was no answer to the request. */
export class NoAnswerError extends Error {
  override readonly name = 'NoAnswerError';
  /** False if the node certainly has not received the request. */
  readonly wasSent: boolean;
  /** Why the TLS connection failed, if that is the reason. */
  readonly tls: TlsErrorCode | undefined;

  constructor(message: string, cause: unknown, wasSent = true) {
    super(message, { cause });
    this.tls = cause instanceof TlsError ? cause.code : undefined;
    this.wasSent = wasSent && this.tls === undefined;
  }
}

/** The headers arrived, but the body was incomplete. */
export class IncompleteAnswerError extends NoAnswerError {}

/** A function opens a stream. Then the time limit of the request begins anew with each piece that is sent. */
export type RequestBody = Uint8Array | (() => AsyncIterable<Uint8Array>);

export interface AskOptions {
  readonly body?: RequestBody | undefined;
  /** A second time limit, which starts after the lookup of the name. */
  readonly answerMs?: number | undefined;
  /** Aborts the request, which then fails with {@link NoAnswerError}. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends a request for `target` (path and query, percent-encoded). Resolves with status and headers. Throws {@link
 * NoAnswerError}. If the secret is refused and its file has a new one, the request is repeated, unless it has a stream.
 */
export async function ask(
  endpoint: Target,
  method: HttpMethod,
  target: string,
  timeoutMs: number,
  options: AskOptions = {},
): Promise<HttpAnswer> {
  const { credentials } = endpoint;
  const sent = credentials && authorizationOf(credentials);
  const answer = await askOnce(endpoint, method, target, timeoutMs, options);
  if (answer.status !== 401 || credentials?.readAgain === undefined || typeof options.body === 'function')
    return answer;
  credentials.readAgain();
  if (authorizationOf(credentials) === sent) return answer;
  answer.body.destroy();
  return askOnce(endpoint, method, target, timeoutMs, options);
}

function askOnce(
  endpoint: Target,
  method: HttpMethod,
  target: string,
  timeoutMs: number,
  { body, signal, answerMs }: AskOptions,
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    let isConnected = false;
    let isLookingUp = false;
    const lookup = sharedLookup((isRunning) => {
      isLookingUp = isRunning;
    });
    const { request, connected, explain } = openRequest(endpoint, {
      method,
      path: target,
      agent: false,
      signal,
      lookup,
    });
    const giveUp = (words: string): void => {
      request.destroy(new Error(words));
    };
    const during = (): string => (isLookingUp ? ' during the DNS lookup of its name' : '');
    const timer = setTimeout(() => giveUp(`timed out after ${timeoutMs} ms${during()}`), timeoutMs);
    const afterLookup = (ms: number, words: string) => setTimeout(() => isLookingUp || giveUp(words), ms);
    const connectTimer = afterLookup(CONNECT_TIMEOUT_MS, `no connection within ${CONNECT_TIMEOUT_MS} ms`);
    const answerTimer = answerMs === undefined ? undefined : afterLookup(answerMs, `timed out after ${answerMs} ms`);
    const stopTimers = (): void => {
      for (const each of [timer, connectTimer, answerTimer]) clearTimeout(each);
    };
    request.on('socket', (socket) => {
      socket.once('lookup', () => {
        for (const each of [connectTimer, answerTimer]) each?.refresh();
      });
      socket.on(connected, () => {
        isConnected = true;
        clearTimeout(connectTimer);
      });
    });
    request.on('response', (answer) => {
      stopTimers();
      resolve({ method, status: answer.statusCode ?? 0, headers: answer.headers, body: answer });
    });
    request.on('error', (error) => {
      stopTimers();
      const explained = explain(error);
      reject(new NoAnswerError(wordsOf(explained), explained, isConnected));
    });
    if (typeof body !== 'function') request.end(body);
    else
      sendStream(request, body(), () => timer.refresh()).catch((error: Error) => {
        reject(error);
        request.destroy();
      });
  });
}

/** Stops when the node answers, as it does to refuse the rest. Rejects only with errors of `chunks`. */
async function sendStream(
  request: ClientRequest,
  chunks: AsyncIterable<Uint8Array>,
  onSent: () => void,
): Promise<void> {
  let isOver = false;
  let resume = (): void => undefined;
  const stop = (): void => {
    isOver = true;
    resume();
  };
  request.on('drain', () => resume());
  request.on('close', stop);
  request.on('response', (answer) => {
    stop();
    answer.on('close', () => request.destroy());
  });
  for await (const chunk of chunks) {
    if (isOver) return;
    onSent();
    if (!request.write(chunk)) await new Promise<void>((resolve) => (resume = resolve));
  }
  request.end();
}

interface OpenedRequest {
  readonly request: ClientRequest;
  /** The socket event after which the node may receive the request. */
  readonly connected: 'connect' | 'secureConnect';
  readonly explain: (error: Error) => Error;
}

/** Throws {@link NoAnswerError} if the certificates can't be used. */
function openRequest({ host, port, tls, credentials }: Target, options: RequestOptions): OpenedRequest {
  const headers = { 'user-agent': 'kvorum-cli', ...(credentials && { authorization: authorizationOf(credentials) }) };
  const to = { ...options, host, port, headers };
  if (tls === undefined) return { request: httpRequest(to), connected: 'connect', explain: explainNoAnswer };
  const files = tls();
  const explain = (error: Error): Error => explainTlsFailure(error, files);
  try {
    return { request: httpsRequest({ ...to, ...tlsOptionsFor(files, host) }), connected: 'secureConnect', explain };
  } catch (error) {
    const explained = error instanceof Error ? explain(error) : error;
    throw new NoAnswerError(wordsOf(explained), explained, false);
  }
}

/** Node.js reports this if the server closes the connection before it answers, as servers with TLS do. */
function explainNoAnswer(error: Error): Error {
  if (error.message !== 'socket hang up') return error;
  return new Error(
    'the connection was closed without an answer; if the node uses TLS, begin the address with https://',
    {
      cause: error,
    },
  );
}

/** Reads the whole body, at most `bytesMax`. */
export async function readBody(answer: HttpAnswer, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  const late = new Error(`timed out after ${BODY_TIMEOUT_MS} ms`);
  const timer = setTimeout(() => answer.body.destroy(late), BODY_TIMEOUT_MS);
  try {
    for await (const chunk of answer.body) {
      const bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
      length += bytes.length;
      if (length > bytesMax) throw new Error(`it is larger than ${bytesMax} bytes`);
      chunks.push(bytes);
    }
  } catch (error) {
    throw new IncompleteAnswerError(`cannot read the body: ${wordsOf(error)}`, error);
  } finally {
    clearTimeout(timer);
  }
  return Buffer.concat(chunks);
}

/**
 * Passes on the parts of a body, and destroys it if none arrives for `idleTimeoutMs`. The time that the reader takes
 * does not count: output may be in a pager.
 */
export async function* whileAlive<T>(
  parts: AsyncIterable<T>,
  body: IncomingMessage,
  idleTimeoutMs: number,
): AsyncGenerator<T> {
  const giveUp = (): void => {
    body.destroy(new Error(`no data for ${idleTimeoutMs} ms`));
  };
  let timer = setTimeout(giveUp, idleTimeoutMs);
  try {
    for await (const part of parts) {
      clearTimeout(timer);
      yield part;
      timer = setTimeout(giveUp, idleTimeoutMs);
    }
  } finally {
    clearTimeout(timer);
  }
}
