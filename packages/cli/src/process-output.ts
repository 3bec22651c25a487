/** What happens when stdout or stderr can't be written: a command ends, a node continues. */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import process from 'node:process';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { exitCodes } from './exit-codes.js';

/** How long a stopping node waits for a slow reader of its last lines. */
const LAST_WORDS_MS = 500;

export interface ProcessOutput {
  /** From now on, the process continues without a reader, and waits only briefly for a slow one when it exits. */
  outliveReaders(): void;
  /** Exits when all output is written. Open handles don't delay it. */
  exit(code: number): Promise<never>;
}

/** Handles output errors of this process. */
export function guardOutput(): ProcessOutput {
  const streams: readonly (Writable & { readonly fd: number })[] = [process.stdout, process.stderr];
  for (const stream of streams) if (!(stream instanceof Socket)) writeWhole(stream);
  let isOutliving = false;
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (isOutliving) return;
    // If the reader closes the pipe early, as in `kvorum ls | head`, exit silently.
    if (error.code === 'EPIPE') process.exit(exitCodes.ok.code);
    process.stderr.write(`kvorum: cannot write to standard output: ${error.message}\n`);
    process.exit(exitCodes.failed.code);
  });
  // The command can continue without stderr.
  process.stderr.on('error', () => undefined);
  return {
    outliveReaders() {
      isOutliving = true;
      for (const stream of [process.stdout, process.stderr]) if (stream.isTTY) unblock(stream);
    },
    async exit(code) {
      // Further signals must not change the exit code of a stopped node.
      if (isOutliving) for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
      const streams = [process.stdout, process.stderr];
      const flushed = Promise.all(streams.map((stream) => new Promise((resolve) => stream.write('', resolve))));
      await (isOutliving ? Promise.race([flushed, sleep(LAST_WORDS_MS)]) : flushed);
      process.exit(code);
    },
  };
}

/**
 * Node.js ignores partial writes to files, which happen when a disk becomes full. The end of the output would silently
 * be missing.
 */
function writeWhole(stream: Writable & { readonly fd: number }): void {
  stream._write = (chunk: Buffer, _encoding, done) => {
    try {
      for (let at = 0; at < chunk.length;) at += writeSync(stream.fd, chunk, at);
    } catch (error) {
      done(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    done();
  };
}

/**
 * Node.js blocks when it writes to a terminal, so Ctrl-S would stop the whole process. There is no public way to change
 * that.
 */
function unblock(stream: NodeJS.WriteStream): void {
  const handle: unknown = Reflect.get(stream, '_handle');
  if (typeof handle !== 'object' || handle === null || !('setBlocking' in handle)) return;
  if (typeof handle.setBlocking === 'function') handle.setBlocking(false);
}
