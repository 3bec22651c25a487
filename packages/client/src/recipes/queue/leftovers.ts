/**
 * Deletes the keys that workers of earlier versions leave behind when they end a job, because they don't know them. Chains
 * are also left by `clear`, by the deletion of dead letters, and by a crash.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { TxnRows } from '../../kv/txn.js';
import type { RecipeDeps } from '../recipe.js';
import { chunksOf } from './batches.js';
import { tidyChain } from './chains.js';
import { Deadline } from './deadline.js';
import { chainKey, keysOf, nameIn } from './job-keys.js';

const parts = ['options', 'uncounted', 'chains'] as const;
const PAGE_ROWS = 60;

export class Leftovers {
  readonly #deps: RecipeDeps;
  /** The name at which the next sweep begins. */
  readonly #from = { options: '', uncounted: '', chains: '' };

  constructor(deps: RecipeDeps) {
    this.#deps = deps;
  }

  /** Ends at the first page without leftovers, so that the cost does not grow with the number of jobs. */
  async sweep(prefix: string, signal: AbortSignal): Promise<void> {
    for (const part of parts) {
      const folder = part === 'chains' ? chainKey(prefix, '') : queueKey(prefix, part);
      for (let hasMore = true; hasMore; ) {
        const page = { prefix: folder, start: folder + this.#from[part], limit: PAGE_ROWS, keysOnly: true, signal };
        const keys = (await this.#deps.kv.list(page).toArray()).map((row) => row.keyText());
        this.#from[part] = keys[PAGE_ROWS - 1]?.slice(folder.length) ?? '';
        const names = keys.flatMap((key) => nameIn(key, folder) ?? []);
        const removing = part === 'chains' ? this.#tidy(prefix, names, signal) : this.#remove(prefix, names, signal);
        hasMore = (await removing) && keys.length === PAGE_ROWS;
      }
    }
  }

  async #tidy(prefix: string, names: readonly string[], signal: AbortSignal): Promise<boolean> {
    const call = { deps: this.#deps, prefix, deadline: new Deadline(this.#deps, { signal }) };
    return (await Promise.all(names.map((name) => tidyChain(call, unescapeName(name))))).includes(true);
  }

  /** Whether any of the names had neither a job nor a dead letter. Such a name is never used again. */
  async #remove(prefix: string, names: readonly string[], signal: AbortSignal): Promise<boolean> {
    let hasFound = false;
    const jobs = names.map((name) => keysOf(prefix, name));
    for (const chunk of chunksOf(jobs, ({ job }) => ({ operations: 2, characters: 5 * job.length }))) {
      const reading = this.#deps.kv.txn();
      for (const start of chunk.flatMap(({ job, dead }) => [job, dead]))
        reading.list({ start, end: `${start}\0`, keysOnly: true });
      const found: readonly TxnRows[] = (await reading.commit({ signal })).results;
      const gone = chunk.filter((_, at) =>
        found.slice(2 * at, 2 * at + 2).every(({ rows, more }) => rows.length === 0 && !more),
      );
      if (gone.length === 0) continue;
      const deleting = this.#deps.kv.txn();
      // An import may be writing the job.
      for (const { job, options, uncounted } of gone)
        deleting.if(job, 'version', '=', 0).delete(options).delete(uncounted);
      await deleting.commit({ signal });
      hasFound = true;
    }
    return hasFound;
  }
}
