/** Follows all keys below a prefix. */
import { ClientError } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import type { RecipeDeps } from './recipe.js';

export interface LiveKeys {
  /** All rows by key. The same map is updated in place. */
  readonly rows: ReadonlyMap<string, KeyValue>;
  /** The revision of `rows`. */
  readonly revision: number;
}

/**
 * Yields all keys now and after each batch of changes. Ends only with an error: CANCELLED once the signal aborts or the
 * client closes.
 */
export async function* liveKeys(
  kv: RecipeDeps['kv'],
  prefix: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<LiveKeys, never, undefined> {
  const rows = new Map<string, KeyValue>();
  for (;;) {
    const list = kv.list({ prefix, signal });
    const revision = await list.revision();
    rows.clear();
    for await (const row of list) rows.set(row.keyText(), row);
    yield { rows, revision };
    try {
      for await (const { events, revision: upTo } of kv.watch({ prefix, signal, fromRevision: revision + 1 })) {
        for (const event of events) {
          if (event.kv === undefined) rows.delete(event.keyText());
          else rows.set(event.keyText(), event.kv);
        }
        yield { rows, revision: upTo };
      }
    } catch (error) {
      // The watch was disconnected for so long that changes were compacted. Listing again gives the current state.
      if (!(error instanceof ClientError) || error.code !== 'COMPACTED') throw error;
    }
  }
}
