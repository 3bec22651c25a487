/**
 * Lists the names of all queues, for the command and for a node's metrics.
 *
 * Queues are not registered anywhere, so they are found by their keys, with a skip scan: after a page that ends within,
 * say, `queues/mail/jobs/`, the next one begins behind that folder. So the number of jobs does not matter. A folder has
 * to be read through only if another queue is nested in it, as `mail/dead` is among the dead letters of `mail`.
 */
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import { queueNameIn } from '@kvorum/protocol/internal/recipe-keys.js';

export interface QueueSearch {
  /** The prefix of all queues. */
  readonly folder: Uint8Array;
  readonly pageKeys: number;
  /** The first keys in the folder from `start` on. */
  readonly list: (start: Uint8Array, limit: number) => Promise<readonly Uint8Array[]>;
  /** Whether no key has a further slash after this prefix. */
  readonly isFlat: (prefix: Uint8Array) => Promise<boolean>;
}

/** The size of a page in a folder that cannot be skipped. */
const LARGE_PAGE_KEYS = 1_000;
const SLASH = 0x2f;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Yields the stored names on each page, with repeats. */
export async function* searchQueues({ folder, pageKeys, list, isFlat }: QueueSearch): AsyncGenerator<string[]> {
  let start: Uint8Array | undefined = folder;
  let limit = pageKeys;
  // The folders that are known to have a nested queue. To ask again after each page would read all their keys each
  // time.
  const nested = new Set<string>();
  while (start !== undefined) {
    const keys: readonly Uint8Array[] = await list(start, limit);
    const names = keys.map((key) => queueNameIn(decoder.decode(key.subarray(folder.length))));
    yield names.filter((name) => name !== undefined);
    const last = keys[limit - 1];
    if (last === undefined) return;
    start = keyAfter(last);
    limit = pageKeys;
    if (names.at(-1) === undefined) continue;
    const kind = last.subarray(0, last.lastIndexOf(SLASH) + 1);
    if (nested.has(kind.join()) || !(await isFlat(kind))) {
      nested.add(kind.join());
      limit = LARGE_PAGE_KEYS;
    } else start = prefixEnd(kind);
  }
}
