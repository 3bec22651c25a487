/**
 * Credentials for a bucket without a credentials file. Amazon's libraries find them, in a thread that lives for one search
 * (s3-credentials-worker.ts). It has variables of its own, can be ended at any time, and gives its memory back.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { BucketError, type BucketPlace } from './bucket.js';
import type { Credentials } from './s3-credentials.js';
import { proxyVariables } from './s3-proxy.js';
import { threadOptions } from './thread-options.js';

/** A changed profile counts after this time. */
const REUSE_MS_MAX = 5 * 60_000;

export type Search = Pick<BucketPlace, 'region' | 'usesInstanceRole'> & { readonly proxyEnv: NodeJS.ProcessEnv };

interface Found {
  readonly credentials: Credentials;
  /** Undefined: they have no known end. */
  readonly endWallMs: number | undefined;
  /** Why they may not be those that the user has meant. */
  readonly warning: string | undefined;
}

export type SearchResult = Found | 'none' | { readonly source: string; readonly problem: string };

export class FoundCredentials {
  readonly #place: BucketPlace;
  readonly #limitMs: number;
  #last: Found | undefined;
  #foundWallMs = 0;

  constructor(place: BucketPlace, limitMs: number) {
    this.#place = place;
    this.#limitMs = limitMs;
  }

  /** Renews temporary ones within the first half of their time, and uses them to their end while that fails. */
  async get(signal: AbortSignal | undefined): Promise<Credentials> {
    const last = this.#last;
    const reuseMs = Math.min(REUSE_MS_MAX, ((last?.endWallMs ?? Number.POSITIVE_INFINITY) - this.#foundWallMs) / 2);
    if (last !== undefined && Math.abs(Date.now() - this.#foundWallMs) < reuseMs) return last.credentials;
    this.#last = await this.#search(signal).catch((error: unknown) => {
      if (last?.endWallMs !== undefined && Date.now() < last.endWallMs) return last;
      throw error;
    });
    this.#foundWallMs = Date.now();
    const { warning } = this.#last;
    if (warning !== undefined && warning !== last?.warning) this.#place.warn?.(warning);
    return this.#last.credentials;
  }

  async #search(signal: AbortSignal | undefined): Promise<Found> {
    const result = await this.#askThread(signal);
    if (result === 'none') {
      const advice = 'set backupCredentialsFile, or backupInstanceRole for the role of an EC2 instance';
      throw new BucketError(
        'BUCKET_NO_CREDENTIALS',
        "a bucket needs credentials, and Amazon's variables and profiles give none",
        advice,
      );
    }
    if ('credentials' in result) return result;
    const advice = 'see the reason, which a command prints and a node logs as the detail';
    throw new BucketError(
      'BUCKET_CREDENTIALS_FAILED',
      `cannot get credentials from ${result.source}`,
      advice,
      result.problem,
    );
  }

  async #askThread(signal: AbortSignal | undefined): Promise<SearchResult> {
    const { region, usesInstanceRole, variables = process.env } = this.#place;
    const worker = new Worker(new URL('./s3-credentials-worker.js', import.meta.url), {
      ...threadOptions,
      workerData: { region, usesInstanceRole, proxyEnv: { ...proxyVariables() } } satisfies Search,
      env: { ...variables },
    });
    const fail = (problem: string) =>
      worker.emit('message', { source: "Amazon's libraries", problem } satisfies SearchResult);
    worker.on('error', ({ message }) => fail(message));
    const timer = setTimeout(fail, this.#limitMs, `no answer within ${Math.ceil(this.#limitMs / 1000)} s`);
    try {
      return (await once(worker, 'message', { signal }))[0] as SearchResult;
    } finally {
      clearTimeout(timer);
      await worker.terminate();
    }
  }
}
