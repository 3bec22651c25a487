/** Deletes one key. */
import { type Bytes, keyBytes } from '../base/bytes.js';
import { newCall } from '../base/caller-line.js';
import { newState } from '../calls/operation.js';
import { Lane } from '../servers/endpoint.js';
import { timeoutOf, type WriteOptions, writeFields } from './call-options.js';
import type { VerbDeps } from './verb-deps.js';

export interface DeleteResult {
  /** The revision of the deletion, or the current revision if the key did not exist. */
  readonly revision: number;
  /** Whether the key existed. */
  readonly deleted: boolean;
}

export function deleteKey(deps: VerbDeps, key: Bytes, options: WriteOptions): Promise<DeleteResult> {
  return newCall((resolve, reject) => {
    deps.dispatcher.submit(
      {
        kind: 'delete',
        lane: Lane.write,
        key: keyBytes(key),
        write: writeFields(options),
        timeoutMs: timeoutOf(options, deps.timeoutMs),
        resolve: ({ revision, deleted }) => resolve({ revision, deleted: deleted > 0 }),
        reject,
        ...newState(),
      },
      options.signal,
    );
  });
}
