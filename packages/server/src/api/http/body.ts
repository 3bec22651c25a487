/** Reads a request's body: whole and up to a limit, or as a stream. */
import { Buffer } from 'node:buffer';
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import { type Release, SMALL_BODY_BYTES } from '../../shard/transfer-pool.js';
import type { Exchange } from './exchange.js';
import { TXN_BYTES_MAX } from './limits.js';

/** What a connection of HTTP/1 has read ahead while its upload waits. */
const WAITING_BYTES = 128 * 1024;

/**
 * Calls `done` once with the whole body; never if the client disconnects before. A body above `bytesMax` gets
 * REQUEST_TOO_LARGE as soon as that is known: from its Content-Length, or when the limit is passed.
 */
export function collectBody(
  exchange: Exchange,
  bytesMax: number,
  done: (body: Uint8Array) => void,
  tooLarge: (bytesMax: number, exchange: Exchange) => KvorumError = valueTooLarge,
): void {
  const { request, response } = exchange;
  const announced = request.headers['content-length'];
  if (announced !== undefined && Number(announced) > bytesMax) {
    exchange.fail(tooLarge(bytesMax, exchange));
    return;
  }
  let first: Uint8Array | undefined;
  let more: Uint8Array[] | undefined;
  let bytes = 0;
  let release: Release | undefined;
  const refuse = (error: KvorumError) => {
    request.off('data', onData);
    request.off('end', onEnd);
    exchange.fail(error);
  };
  const onData = (chunk: Uint8Array) => {
    bytes += chunk.length;
    if (bytes > bytesMax) return refuse(tooLarge(bytesMax, exchange));
    if (first === undefined) first = chunk;
    else {
      more ??= [first];
      more.push(chunk);
    }
    if (bytes <= SMALL_BODY_BYTES || release !== undefined || bytes === Number(announced) || exchange.isGone) return;
    release = reserve(exchange, Number(announced ?? bytesMax), refuse);
    if (release !== undefined) response.on('close', release);
  };
  const onEnd = () => {
    const body = more === undefined ? (first ?? new Uint8Array(0)) : Buffer.concat(more, bytes);
    more = undefined;
    exchange.bodyBytes = bytes;
    const { transfers } = exchange;
    if (release === undefined || transfers === undefined || exchange.isGone) return done(body);
    const run = (): void => {
      release?.();
      if (!exchange.isGone) done(body);
    };
    response.on('close', transfers.admit(exchange, bytes, run));
  };
  request.on('data', onData);
  request.on('end', onEnd);
  if (exchange.isContinueExpected) response.writeContinue();
}

/** Over HTTP/2, a paused request would keep the connection's window from the other requests, so its stream pauses. */
function reserve(exchange: Exchange, bytes: number, refuse: (error: KvorumError) => void): Release | undefined {
  const { request, transfers } = exchange;
  const { stream } = request;
  const pause = (): number => {
    if (stream !== undefined) return stream.pause();
    request.pause();
    return WAITING_BYTES;
  };
  return transfers?.takeUpload(exchange, 'http', bytes, { pause, resume: () => (stream ?? request).resume(), refuse });
}

/** {@link collectBody} as a promise, which stays pending if the request has ended without a whole body. */
export function readBody(exchange: Exchange, bytesMax: number, tooLarge = valueTooLarge): Promise<Uint8Array> {
  return new Promise((resolve) => collectBody(exchange, bytesMax, resolve, tooLarge));
}

/** The limit of a body that has keys and values in JSON. */
export function jsonBytesMax({ limits }: Exchange): number {
  return Math.floor((TXN_BYTES_MAX * limits.maxRequestBytes) / requestBytesMax);
}

/** The connections (HTTP/1) and responses (HTTP/2) of requests whose body is being streamed. */
const longUploads = new WeakSet<object>();

/** Such a request is exempt from the time limit for arriving. */
export function isLongUpload(socketOrResponse: object): boolean {
  return longUploads.has(socketOrResponse);
}

/** A body of any size and duration. Throws if the client disconnects, or sends nothing for `idleMsMax`. */
export async function* streamBody(exchange: Exchange, idleMsMax: number): AsyncGenerator<Uint8Array> {
  const { request, response, clock } = exchange;
  const upload = request.httpVersion === '2' ? response : request.socket;
  const startTimer = () => clock.setTimer(idleMsMax, () => response.destroy());
  let timer = startTimer();
  longUploads.add(upload);
  if (exchange.isContinueExpected) response.writeContinue();
  try {
    // If the reader gives up, the connection must stay for its error.
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      timer.cancel();
      yield chunk;
      timer = startTimer();
    }
  } catch (error) {
    throw new KvorumError('INVALID_ARGUMENT', 'the upload ended early', { field: 'body' }, error);
  } finally {
    timer.cancel();
    longUploads.delete(upload);
  }
}

function valueTooLarge(bytesMax: number, { limits }: Exchange): KvorumError {
  const allowed = `${limits.maxRequestBytes} bytes for key and value together, so ${bytesMax} for this value`;
  return new KvorumError('REQUEST_TOO_LARGE', `value too large; allowed: ${allowed}`, {
    field: 'value',
    allowed,
    mayHaveHappened: false,
  });
}
