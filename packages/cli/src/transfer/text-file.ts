/** Reads a file of any size as text, as often as needed, whatever its line ends are. */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { CommandError, wordsOf } from '../command-error.js';
import { badInput, RECORD_CHARS_MAX } from './entry.js';
import { KIND_BYTES } from './formats.js';

const READ_BYTES = 64 * 1024;
const ENCODING_HINT =
  'Save the file as UTF-8 (in Excel: CSV UTF-8), or name its encoding: --encoding windows-1252 for Western Europe, windows-1250 for Central Europe.';
const UTF16_HINT = 'Save the file as UTF-8, or name its encoding: --encoding utf-16le.';

/** Opens a file, or a copy of what can be read only once: standard input (`-`) or a pipe. */
export async function openFile(path: string, stdin: Readable): Promise<FileHandle> {
  if (path === '-') return temporaryCopy(stdin);
  try {
    const file = await open(path);
    const found = await file.stat();
    if (found.isFile()) return file;
    if (found.isFIFO() || found.isSocket()) return await temporaryCopy(file.createReadStream());
    await file.close();
    throw new Error('not a file');
  } catch (cause) {
    if (cause instanceof CommandError) throw cause;
    throw new CommandError('usage', `cannot read the file (${wordsOf(cause)})`, { code: 'FILE_UNREADABLE', cause });
  }
}

/** The copy has no name, so nothing is left behind however the process ends. */
export async function temporaryCopy(chunks: AsyncIterable<Uint8Array | string>): Promise<FileHandle> {
  const path = join(tmpdir(), `kvorum-import-${randomUUID()}`);
  const unwritable = (cause: unknown): never => {
    const details = { code: 'FILE_UNWRITABLE', cause, hint: 'Name a folder with enough room in TMPDIR.' };
    throw new CommandError('failed', `cannot write a temporary copy to ${tmpdir()} (${wordsOf(cause)})`, details);
  };
  const file = await open(path, 'wx+', 0o600).catch(unwritable);
  try {
    await unlink(path).catch(unwritable);
    for await (const chunk of chunks) await file.writeFile(chunk).catch(unwritable);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Enough to tell its kind, filled up with spaces. */
export async function firstBytes(file: FileHandle): Promise<Buffer> {
  return (await file.read(Buffer.alloc(KIND_BYTES, ' '), 0, KIND_BYTES, 0)).buffer;
}

/** The text in pieces, without a byte order mark, and with `\n` for every kind of line end. */
export async function* textOf(file: FileHandle, encoding: string): AsyncGenerator<string, undefined> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  let line = 1;
  let isAfterReturn = false;
  const decode = (bytes?: Buffer): string => {
    try {
      return decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      // The first bytes may continue a character of the piece before.
      const lossy = new TextDecoder(encoding).decode(bytes).replace(/^\ufffd+/, '');
      if (lossy.includes('\0')) return lossy;
      const badLine = line + lineEnds(lossy.split('\ufffd', 1)[0]?.replace(/\r\n?/g, '\n') ?? '');
      throw badInput(badLine, `this is not ${encoding.toUpperCase()}`, ENCODING_HINT);
    }
  };
  for await (const bytes of bytesOf(file)) {
    const raw = decode(bytes);
    const text = (isAfterReturn && raw.startsWith('\n') ? raw.slice(1) : raw).replace(/\r\n?/g, '\n');
    isAfterReturn = raw.endsWith('\r');
    const zeroAt = text.indexOf('\0');
    if (zeroAt >= 0)
      throw badInput(
        line + lineEnds(text.slice(0, zeroAt)),
        'a zero byte is not text; this looks like UTF-16',
        UTF16_HINT,
      );
    line += lineEnds(text);
    yield text;
  }
  decode();
}

/** Whole lines in batches, each with its number. */
export async function* linesOf(pieces: AsyncIterable<string>): AsyncGenerator<(readonly [string, number])[]> {
  let rest = '';
  let line = 1;
  for await (const piece of pieces) {
    const lines = piece.split('\n');
    lines[0] = rest + lines[0];
    if (lines[0].length > RECORD_CHARS_MAX) throw tooLong(line);
    rest = lines.pop() ?? '';
    yield lines.map((text) => [text, line++]);
  }
  yield [[rest, line]];
}

export function tooLong(line: number): CommandError {
  return badInput(line, `the entry that begins here does not end within ${RECORD_CHARS_MAX} characters`);
}

export function lineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

export async function* bytesOf(file: FileHandle): AsyncGenerator<Buffer> {
  for (let at = 0; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(READ_BYTES), 0, READ_BYTES, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
