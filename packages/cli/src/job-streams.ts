/** The stdin and stdout of a program that `kvorum queue work` runs. */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { ClientError } from '@kvorum/client';
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { RESULT_BYTES_MAX } from '@kvorum/client/internal/recipes/queue/running/job.js';
import { JsonText, Unstorable } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { jsonOrText } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import { wordsOf } from './command-error.js';

/**
 * Returns a descriptor that reads the text. A pipe of Node.js is a socket, which Linux cannot open as `/dev/stdin`. The
 * file loses its name while it is empty, so no job stays on the disk after a crash.
 */
export function openUnlinked(text: string): number {
  const path = join(tmpdir(), `kvorum-job-${randomUUID()}`);
  const writer = openSync(path, 'wx', 0o600);
  let reader: number | undefined;
  try {
    try {
      reader = openSync(path, 'r');
    } finally {
      unlinkSync(path);
    }
    writeFileSync(writer, text);
    return reader;
  } catch (error) {
    if (reader !== undefined) closeSync(reader);
    throw error;
  } finally {
    closeSync(writer);
  }
}

/** Reads all of a program's stdout, so that it never blocks, but keeps no more than a result can have. */
export class KeptOutput {
  readonly closed: Promise<void>;
  readonly #stdout: Readable;
  /** One character for each byte. A Buffer for each small write would take many times its size. */
  #binary = '';
  #bytes = 0;
  #failure: Error | undefined;

  constructor(stdout: Readable) {
    this.#stdout = stdout;
    this.closed = new Promise((resolve) => stdout.once('close', resolve));
    stdout.on('error', (error) => (this.#failure = error));
    stdout.on('data', (chunk: Buffer) => {
      this.#bytes += chunk.length;
      this.#binary = this.#bytes > RESULT_BYTES_MAX ? '' : this.#binary + chunk.toString('latin1');
    });
  }

  /** Later output is read and dropped. Closing the stream could kill a detached process with SIGPIPE. */
  stop(): { readonly result: unknown; readonly isOpen: boolean } {
    const result = this.#result();
    this.#binary = '';
    this.#stdout.removeAllListeners('data').resume();
    return { result, isOpen: this.#stdout.readable };
  }

  /** JSON stays as it is, and other text becomes a string. Both lose their last line break. */
  #result(): JsonText | Unstorable | string | undefined {
    if (this.#failure !== undefined) return unstorable(`cannot be read: ${wordsOf(this.#failure)}`);
    if (this.#bytes > RESULT_BYTES_MAX)
      return unstorable(`has ${this.#bytes} bytes; allowed: up to ${RESULT_BYTES_MAX} bytes. Print logs to stderr`);
    if (this.#bytes === 0) return undefined;
    const text = exactText(Buffer.from(this.#binary, 'latin1'))?.replace(/^\uFEFF|\r?\n$/g, '');
    if (text === undefined) return unstorable('is not UTF-8. Print binary data as base64');
    return jsonOrText(text) === text ? text : new JsonText(text);
  }
}

function unstorable(why: string): Unstorable {
  return new Unstorable(new ClientError('INVALID_ARGUMENT', `the output ${why}`));
}
