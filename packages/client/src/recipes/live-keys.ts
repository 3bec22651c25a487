/** Follows all keys below a prefix. */
import { toText } from '../base/bytes.js';
import { type KeyValue, ownRow } from '../base/key-value.js';
import { branchOption, type History } from '../servers/history.js';
import type { WatchBatch, WatchEvent, WatchOptions } from '../watch/watch-types.js';
import { needsNewKeys, needsNewRead, type RecipeDeps } from './recipe.js';

export interface LiveKeys {
  readonly prefix: string;
  /** All rows by key. Changes update the map in place; each list makes a new map. */
  readonly rows: ReadonlyMap<string, KeyValue>;
  /** The revision of `rows`. 0 if the rows have several slots. */
  readonly revision: number;
  /** The history of that revision. */
  readonly history: History;
}

/** The rows of one list. */
export interface Rows {
  readonly rows: LiveKeys['rows'];
  /** Takes a row of the list, or later the changes of whole revisions. */
  readonly apply: (changes: readonly Pick<WatchEvent, 'key' | 'kv'>[]) => void;
}

interface LiveOptions {
  /** The time limit for each page of a list. */
  readonly timeoutMs?: number;
  readonly spansSlots?: boolean;
  readonly newRows?: () => Rows;
  /** Replaces `kv.watch`. If such a watch is closed, the next watch begins where the closed watch was. */
  readonly watch?: (options: WatchOptions) => AsyncIterable<WatchBatch>;
}

/**
 * Yields all keys now and after each batch of changes. Ends only with an error: CANCELLED once the signal aborts or the
 * client closes.
 * @param prefixOf is asked before each list; the keys with that prefix must have one slot, unless `spansSlots` is set
 */
export async function* liveKeys(
  { kv, history }: Pick<RecipeDeps, 'kv' | 'history'>,
  prefixOf: () => Promise<string>,
  signal: AbortSignal | undefined,
  { timeoutMs, spansSlots = false, newRows = textRows, watch = (options) => kv.watch(options) }: LiveOptions = {},
): AsyncGenerator<LiveKeys, never, undefined> {
  for (;;) {
    const listedIn = history();
    try {
      const prefix = await prefixOf();
      const shared = { prefix, signal, [branchOption]: { id: 0 } };
      const list = kv.list({ ...shared, timeoutMs });
      // If the list has failed, `revision` rejects, too.
      let cursor = spansSlots ? await list.cursor().catch(() => undefined) : undefined;
      let revision = cursor === undefined ? await list.revision() : 0;
      const { rows, apply } = newRows();
      for await (const row of list) {
        const own = ownRow(row);
        apply([{ key: own.key, kv: own }]);
      }
      if (listedIn === history()) yield { prefix, rows, revision, history: listedIn };
      while (listedIn === history()) {
        const from = cursor === undefined ? { fromRevision: revision + 1 } : { cursor };
        for await (const batch of watch({ ...shared, ...from })) {
          if (listedIn !== history()) break;
          apply(batch.events);
          ({ revision, cursor } = batch);
          yield { prefix, rows, revision, history: listedIn };
        }
      }
    } catch (error) {
      if (!needsNewRead(error) && !needsNewKeys(error, { history }, listedIn)) throw error;
    }
  }
}

function textRows(): Rows {
  const rows = new Map<string, KeyValue>();
  const apply: Rows['apply'] = (changes) => {
    for (const { key, kv } of changes) {
      if (kv === undefined) rows.delete(toText(key));
      else rows.set(toText(key), kv);
    }
  };
  return { rows, apply };
}
