/** Follows all keys below a prefix. */
import type { KeyValue } from '../base/key-value.js';
import type { History } from '../servers/history.js';
import { needsNewKeys, needsNewRead, type RecipeDeps } from './recipe.js';

export interface LiveKeys {
  readonly prefix: string;
  /** All rows by key. The same map is updated in place. */
  readonly rows: ReadonlyMap<string, KeyValue>;
  /** The revision of `rows`. */
  readonly revision: number;
  /** The history of that revision. */
  readonly history: History;
}

/**
 * Yields all keys now and after each batch of changes. Ends only with an error: CANCELLED once the signal aborts or the
 * client closes.
 * @param prefixOf is asked before each list; its keys must have one slot
 */
export async function* liveKeys(
  { kv, history }: Pick<RecipeDeps, 'kv' | 'history'>,
  prefixOf: () => Promise<string>,
  signal: AbortSignal | undefined,
): AsyncGenerator<LiveKeys, never, undefined> {
  const rows = new Map<string, KeyValue>();
  for (;;) {
    const listedIn = history();
    try {
      const prefix = await prefixOf();
      const list = kv.list({ prefix, signal });
      const revision = await list.revision();
      rows.clear();
      for await (const row of list) rows.set(row.keyText(), row);
      if (listedIn === history()) yield { prefix, rows, revision, history: listedIn };
      if (listedIn !== history()) continue;
      for await (const { events, revision: upTo } of kv.watch({ prefix, signal, fromRevision: revision + 1 })) {
        for (const event of events) {
          if (event.kv === undefined) rows.delete(event.keyText());
          else rows.set(event.keyText(), event.kv);
        }
        yield { prefix, rows, revision: upTo, history: listedIn };
      }
    } catch (error) {
      if (!needsNewRead(error) && !needsNewKeys(error, { history }, listedIn)) throw error;
    }
  }
}
