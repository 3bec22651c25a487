/**
 * Encrypts and decrypts streams in the format of age. Each stream has a thread of its own (age-worker.ts), which alone
 * loads the library. The thread gets a chunk only when it asks for one, and its question waits behind its earlier
 * output. So a slow reader slows down the source, and only a few chunks are in memory.
 */
import { on } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Encrypt } from './env.js';
import { threadOptions } from './thread-options.js';

export type AgeJob = { readonly recipients: readonly string[] } | { readonly identities: readonly string[] };

/** `cut`: the input ends early, or is damaged near its end. Nothing can tell these apart. */
export type AgeFailure = 'identity' | 'cut' | 'damaged';

/** From the thread. It gets chunks, and `null` after the last. */
export type AgeMessage = Uint8Array | 'more' | 'done' | { readonly failure: AgeFailure };

/** A stream cannot be decrypted. */
export class AgeError extends Error {
  override readonly name = 'AgeError';
  readonly failure: AgeFailure;

  constructor(failure: AgeFailure) {
    super(`cannot decrypt (${failure})`);
    this.failure = failure;
  }
}

export const encrypt: Encrypt = (recipients, chunks) => throughThread({ recipients }, chunks);

/** Throws an {@link AgeError}, possibly at the very end, or the error of `chunks`. */
export function decrypt(identities: readonly string[], chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  return throughThread({ identities }, chunks);
}

async function* throughThread(job: AgeJob, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const worker = new Worker(new URL('./age-worker.js', import.meta.url), {
    ...threadOptions,
    workerData: job,
    resourceLimits: { ...threadOptions.resourceLimits, maxYoungGenerationSizeMb: 2 },
  });
  worker.once('exit', (code) => worker.emit('message', new Error(`the thread for age ended with code ${code}`)));
  const messages: AsyncIterable<readonly (AgeMessage | Error)[]> = on(worker, 'message');
  const source = chunks[Symbol.asyncIterator]();
  try {
    for await (const [message] of messages) {
      if (message === 'done') return;
      if (message instanceof Uint8Array) yield message;
      else if (message === 'more') {
        const next = await source.next();
        // A chunk can be a small part of a buffer, all of which would be copied.
        const copy = next.done === true ? null : new Uint8Array(next.value);
        worker.postMessage(copy, copy === null ? [] : [copy.buffer]);
      } else if (message !== undefined) throw message instanceof Error ? message : new AgeError(message.failure);
    }
  } finally {
    // Nobody reads its messages any more, so a late error would end the process.
    await worker.on('error', () => undefined).terminate();
    await source.return?.();
  }
}
