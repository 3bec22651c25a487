/** Calls for many keys, made of single calls that are sent in batches. */
import { type Bytes, toBytes } from '../base/bytes.js';
import type { KeyValue } from '../base/key-value.js';
import type { CallOptions, WriteOptions } from './call-options.js';
import type { DeleteResult } from './delete.js';
import type { ListOptions } from './list.js';

export interface ManyDeps {
  delete(key: Bytes, options: WriteOptions): Promise<DeleteResult>;
  list(options: ListOptions): AsyncIterable<KeyValue>;
}

export interface DeletePrefixResult {
  /** How many keys were deleted. */
  readonly deleted: number;
  /** The revision of the last deletion, or 0 if there was none. */
  readonly revision: number;
}

/** How many deletions to send at once. */
const BATCH_KEYS = 1_000;

/** Deletes the keys that exist now. Keys that are created meanwhile stay. */
export async function deletePrefix(client: ManyDeps, prefix: Bytes, options: CallOptions): Promise<DeletePrefixResult> {
  // Checked first, because an undefined prefix would delete all keys.
  const begin = toBytes('prefix', prefix);
  let deleted = 0;
  let revision = 0;
  const keys: Bytes[] = [];
  const deleteKeys = async (): Promise<void> => {
    for (const result of await Promise.all(keys.splice(0).map((key) => client.delete(key, options)))) {
      if (!result.deleted) continue;
      deleted += 1;
      revision = Math.max(revision, result.revision);
    }
  };
  for await (const { key } of client.list({ ...options, prefix: begin, keysOnly: true })) {
    keys.push(key);
    if (keys.length === BATCH_KEYS) await deleteKeys();
  }
  await deleteKeys();
  return { deleted, revision };
}
