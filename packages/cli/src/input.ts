/** Reads stdin and files, up to a limit: a wrong path may be that of a huge file, or of a device without an end. */
import { closeSync, openSync, readSync } from 'node:fs';
import { CommandError } from './command-error.js';
import type { Terminal } from './terminal.js';

/** The largest file with certificates or a key. */
export const PEM_FILE_BYTES_MAX = 4 * 1024 * 1024;

/** Reads all of stdin. Throws a usage error above `bytesMax`. */
export async function readInput({ stdin }: Terminal, bytesMax: number): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of stdin) {
    const bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
    length += bytes.length;
    if (length > bytesMax) throw inputTooLarge(bytesMax);
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}

export function inputTooLarge(bytesMax: number): CommandError {
  return new CommandError('usage', `the input is too large; allowed: ${bytesMax} bytes`, {
    code: 'REQUEST_TOO_LARGE',
  });
}

/** The start of a file: all of it, or one byte more than `bytesMax`. Throws the errors of the system. */
export function readFileStart(path: string, bytesMax: number): Buffer {
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.allocUnsafe(bytesMax + 1);
    let length = 0;
    for (let read = -1; read !== 0 && length <= bytesMax; length += read) {
      read = readSync(file, bytes, length, bytes.length - length, null);
    }
    return Buffer.from(bytes.subarray(0, length));
  } finally {
    closeSync(file);
  }
}

/** A whole file. Above `bytesMax` it throws an error that, like those of the system, can follow "cannot read PATH". */
export function readSmallFile(path: string, bytesMax: number): Buffer {
  const bytes = readFileStart(path, bytesMax);
  if (bytes.length > bytesMax) throw new Error(`it is larger than ${bytesMax} bytes`);
  return bytes;
}
