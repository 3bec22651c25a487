/**
 * What follows a backup that was saved through etcd's API: zeros up to a multiple of 512 bytes, then the SHA-256 of all
 * before it. etcd's tools refuse a snapshot without that.
 */
import { createHash } from 'node:crypto';

export const BLOCK_BYTES = 512;
export const HASH_BYTES = 32;
export const ETCD_ENDING_BYTES_MAX = BLOCK_BYTES - 1 + HASH_BYTES;

export class EtcdEnding {
  bytesBefore = 0;
  readonly #hash = createHash('sha256');

  /** The next bytes of the backup. */
  add(bytes: Uint8Array): void {
    this.bytesBefore += bytes.length;
    this.#hash.update(bytes);
  }

  bytes(): Buffer {
    const padding = new Uint8Array((BLOCK_BYTES - (this.bytesBefore % BLOCK_BYTES)) % BLOCK_BYTES);
    return Buffer.concat([padding, this.#hash.copy().update(padding).digest()]);
  }
}
