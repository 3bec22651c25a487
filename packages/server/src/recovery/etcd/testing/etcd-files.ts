/** Files of etcd for tests: real ones, and made-up ones whose buckets are all inside the root page. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { metaChecksum, type SeekableFile } from '../bolt-file.js';

const PAGE_BYTES = 4096;

export type Entry = readonly [key: Uint8Array | string, value: Uint8Array];

export function fixture(name: string): Buffer {
  return gunzipSync(readFileSync(new URL(`../../../../../../test/fixtures/etcd/${name}.gz`, import.meta.url)));
}

export function fileOf(bytes: Buffer): SeekableFile {
  return { size: bytes.length, read: (position, into) => bytes.subarray(position).copy(into) };
}

/** Without a hash. */
export function databaseOf(given: Readonly<Record<string, readonly Entry[]>>): Buffer {
  const buckets = { auth: [], authRoles: [], authUsers: [], key: [], lease: [], meta: [], ...given };
  const root = leafOf(
    Object.entries(buckets).map(([name, entries]) => [name, Buffer.concat([Buffer.alloc(16), leafOf(entries)])]),
  );
  const pages = 2 + Math.ceil(root.length / PAGE_BYTES);
  root.writeUInt32LE(2, 0);
  root.writeUInt32LE(pages - 3, 12);
  const file = Buffer.alloc(pages * PAGE_BYTES);
  for (const [at, number] of Object.entries({ 8: 4, 16: 0xed0c_daed, 20: 2, 24: PAGE_BYTES, 32: 2, 56: pages }))
    file.writeUInt32LE(number, Number(at));
  file.writeBigUInt64LE(metaChecksum(file), 72);
  root.copy(file, 2 * PAGE_BYTES);
  return file;
}

function leafOf(entries: readonly Entry[]): Buffer {
  const head = Buffer.alloc(16 * (1 + entries.length));
  head.writeUInt16LE(2, 8);
  head.writeUInt16LE(entries.length, 10);
  let offset = head.length;
  const data = entries.flatMap(([name, value], index) => {
    const [key, at] = [Buffer.from(name), 16 * (1 + index)];
    head.writeUInt32LE(offset - at, at + 4);
    head.writeUInt32LE(key.length, at + 8);
    head.writeUInt32LE(value.length, at + 12);
    offset += key.length + value.length;
    return [key, value];
  });
  return Buffer.concat([head, ...data]);
}
