/** Signs and sends requests to S3-compatible storage. It follows no redirect. */
import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import aws4 from 'aws4';
import { BucketError, type BucketPlace } from './bucket.js';
import { type Action, failureOf, notS3, refusalOf, unavailable, withEnvironmentAdvice } from './s3-answers.js';
import { parseCredentials, readOptionFile } from './s3-credentials.js';
import { FoundCredentials } from './s3-found-credentials.js';
import { openRequest } from './s3-proxy.js';

/** A page of a list has 1,000 names of up to 1 KiB. */
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;

export interface Patience {
  /** For an answer to begin, and for its next bytes. */
  readonly silenceMs: number;
  /** For a whole answer that is not a file. */
  readonly answerMs: number;
  /** An upload gets the time that it needs at this speed. */
  readonly bytesPerSecond: number;
  /** Some servers are silent while they put the parts of a file together. They get the time for that at this speed. */
  readonly joinedBytesPerSecond: number;
  /** Before each repetition of a request. */
  readonly pausesMs: readonly number[];
}

export const PATIENCE: Patience = {
  silenceMs: 20_000,
  answerMs: 10 * 60_000,
  bytesPerSecond: 64 * 1024,
  joinedBytesPerSecond: 8 * 1024 * 1024,
  pausesMs: [500, 3_000],
};

/** Some servers check only one of the two hashes. */
export interface Body {
  readonly bytes: Uint8Array;
  readonly md5: string;
  readonly sha256: string;
}

export interface S3Request {
  readonly action: Action;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Undefined: the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
  /** The size of the file whose parts the storage puts together. */
  readonly joinedBytes?: number;
  /** The element that the XML of a success has. */
  readonly expected?: string;
  readonly signal: AbortSignal | undefined;
}

export function bodyOf(text: string): Body {
  const bytes = Buffer.from(text);
  const md5 = hash('md5', bytes, 'base64');
  return { bytes, md5, sha256: hash('sha256', bytes) };
}

export class S3Requests {
  readonly #place: BucketPlace;
  readonly #patience: Patience;
  readonly #found: FoundCredentials;
  /** The proxy of the last request. */
  #proxy: string | undefined;

  constructor(place: BucketPlace, patience: Patience) {
    this.#place = place;
    this.#patience = patience;
    this.#found = new FoundCredentials(place, patience.silenceMs);
  }

  /** Sends a request, again if the storage is unavailable, and reads its whole answer. */
  ask(request: S3Request): Promise<{ readonly xml: string; readonly etag: string | undefined }> {
    const { action, expected, signal } = request;
    return this.repeat(signal, async () => {
      const answer = await this.open(request);
      const xml = await this.#textOf(answer, this.#workMs(request));
      // The status is sent before the work is done.
      if (xml.includes('<Error>')) throw refusalOf(answer, xml, action, this.#place.region);
      if (expected === undefined || xml.includes(`</${expected}>`)) return { xml, etag: answer.headers.etag };
      const isCut = xml.trim() === '' || xml.includes(`<${expected}`);
      throw isCut ? unavailable('the answer of the storage is incomplete') : notS3(`HTTP ${answer.statusCode}`);
    });
  }

  async repeat<T>(signal: AbortSignal | undefined, attempt: () => Promise<T>): Promise<T> {
    for (let failures = 0; ; failures += 1) {
      const pauseMs = this.#patience.pausesMs[failures];
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof BucketError)) throw error;
        if (error.code !== 'BUCKET_UNAVAILABLE' || pauseMs === undefined)
          throw withEnvironmentAdvice(error, this.#proxy, this.#place.variables ?? process.env);
      }
      await sleep(pauseMs, undefined, { signal });
    }
  }

  /** One attempt. Resolves when a successful answer begins; pass it to {@link S3Requests.chunksOf}. */
  async open(request: S3Request): Promise<IncomingMessage> {
    const answer = await this.#send(request);
    const { statusCode = 0 } = answer;
    if (statusCode >= 200 && statusCode < 300) return answer;
    throw refusalOf(answer, await this.#textOf(answer), request.action, this.#place.region);
  }

  /** The time limit runs only while the reader waits. */
  async *chunksOf(answer: IncomingMessage, workMs = 0): AsyncGenerator<Buffer> {
    const silenceMs = this.#patience.silenceMs + workMs;
    const watch = () => setTimeout(() => answer.destroy(tooSlow(silenceMs)), silenceMs);
    let timer = watch();
    try {
      for await (const chunk of answer) {
        clearTimeout(timer);
        yield chunk as Buffer;
        timer = watch();
      }
    } catch (error) {
      throw failureOf(error);
    } finally {
      clearTimeout(timer);
    }
  }

  /** The time that a request gets on top of the usual limits. */
  #workMs({ joinedBytes = 0 }: S3Request): number {
    return (1000 * joinedBytes) / this.#patience.joinedBytesPerSecond;
  }

  async #textOf(answer: IncomingMessage, workMs = 0): Promise<string> {
    const answerMs = this.#patience.answerMs + workMs;
    const endMs = performance.now() + answerMs;
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of this.chunksOf(answer, workMs)) {
      bytes += chunk.length;
      if (bytes > ANSWER_BYTES_MAX) throw notS3('it is too long');
      if (performance.now() > endMs) throw tooSlow(answerMs);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }

  async #send(request: S3Request): Promise<IncomingMessage> {
    const { method, key, query = {}, headers, body = bodyOf(''), signal } = request;
    const { url, region, credentialsFile, caFile } = this.#place;
    const credentials =
      credentialsFile === undefined
        ? await this.#found.get(signal)
        : parseCredentials(await readOptionFile('backupCredentialsFile', credentialsFile));
    const ca = caFile === undefined ? undefined : await readOptionFile('backupCa', caFile);
    const { host, pathname } = new URL(url);
    const path = key === undefined ? pathname : `${pathname.replace(/\/$/, '')}/${encode(key).replaceAll('%2F', '/')}`;
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
    const ofBody = {
      'X-Amz-Content-Sha256': body.sha256,
      ...((method === 'PUT' || method === 'POST') && { 'Content-Length': body.bytes.length }),
      ...(body.bytes.length > 0 && { 'Content-MD5': body.md5 }),
    };
    const target = search.length === 0 ? path : `${path}?${search.join('&')}`;
    const unsigned = { service: 's3', region, host, method, path: target, headers: { ...headers, ...ofBody } };
    const signed = aws4.sign(unsigned, credentials);
    const { silenceMs, bytesPerSecond } = this.#patience;
    const limitMs = silenceMs + this.#workMs(request) + (1000 * body.bytes.length) / bytesPerSecond;
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const { sent, proxy, end } = openRequest(url, { method, path: signed.path, headers: signed.headers, ca, signal });
      this.#proxy = proxy;
      const timer = setTimeout(() => end(tooSlow(limitMs)), limitMs);
      const abort = (): void => end(new Error('the request was aborted'));
      signal?.addEventListener('abort', abort);
      sent.on('close', () => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
        // Node.js leaves the connection open after a proxy has refused a tunnel.
        if (sent.socket === null) end();
      });
      sent.on('error', (error) => reject(failureOf(error)));
      sent.on('response', (answer) => {
        clearTimeout(timer);
        // After an early answer, the rest of the body must not wait for a reader.
        resolve(answer.on('close', () => sent.destroy()));
      });
      sent.end(body.bytes);
    });
  }
}

/** RFC 3986, as in the signature. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`);
}

function tooSlow(limitMs: number): BucketError {
  return unavailable(`the storage did not answer within ${Math.ceil(limitMs / 1000)} s`);
}
