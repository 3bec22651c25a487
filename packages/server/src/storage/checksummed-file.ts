/**
 * Small files that a node depends on (format, identity, registry, current generation): one line of canonical JSON, and
 * its CRC32 on the next. Readable for people, replaced as a whole, and refused if a byte is wrong.
 */
import { crc32 } from 'node:zlib';
import { type Disk, DiskError } from '../env/disk.js';

/** A JSON object with a fixed order of fields. */
export type JsonObject = Readonly<Record<string, unknown>>;

/** A checksummed file with wrong content. */
export class ChecksummedFileError extends Error {
  override readonly name = 'ChecksummedFileError';
  readonly code = 'FILE_DAMAGED';
  readonly retryable = false;
  readonly path: string;
  /** The content is intact, but this version cannot read it. */
  readonly isNewer: boolean;

  /** @param reason follows the path, such as `is missing` */
  constructor(path: string, reason: string, cause?: unknown, isNewer = false) {
    super(`the file ${path} ${reason}`, cause === undefined ? undefined : { cause });
    this.path = path;
    this.isNewer = isNewer;
  }
}

/** Refuses a file with another format than `own`. Only newer versions of kvorum write higher ones. */
export function requireFormat(path: string, format: unknown, own: number): void {
  if (format === own) return;
  if (!isCount(format, own)) throw new ChecksummedFileError(path, 'has no valid format number');
  throw new ChecksummedFileError(
    path,
    `has format ${format}; this version of kvorum reads format ${own}`,
    undefined,
    true,
  );
}

/** The bytes of a checksummed file. */
export function encodeChecksummed(content: JsonObject): Uint8Array {
  const line = `${JSON.stringify(content)}\n`;
  return new TextEncoder().encode(`${line}${checksumOf(line)}\n`);
}

/** The object in a checksummed file. @throws ChecksummedFileError */
export function decodeChecksummed(path: string, bytes: Uint8Array): JsonObject {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  const end = text.indexOf('\n') + 1;
  const line = text.slice(0, end);
  if (end === 0 || text.slice(end) !== `${checksumOf(line)}\n`)
    throw new ChecksummedFileError(path, 'has a wrong checksum');
  const content: unknown = JSON.parse(line);
  if (!isObject(content)) throw new ChecksummedFileError(path, 'has no JSON object');
  return content;
}

/** Reads a checksummed file; undefined if it does not exist. Fails with {@link ChecksummedFileError} or DiskError. */
export async function readChecksummed(disk: Disk, path: string): Promise<JsonObject | undefined> {
  try {
    return decodeChecksummed(path, await disk.readFile(path));
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Whether `value` is an integer in [min, 2^53). */
export function isCount(value: unknown, min: number): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min;
}

/** Whether the value is a list of node ids. */
export function isNodeIds(value: unknown): value is readonly number[] {
  return Array.isArray(value) && value.every((nodeId) => isCount(nodeId, 1));
}

/** Whether `value` is 8 bytes as 16 lower-case hex digits. */
export function isHexId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
}

/** Whether `value` is an object with fields. */
export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function checksumOf(line: string): string {
  return crc32(line).toString(16).padStart(8, '0');
}
