/**
 * Garbage collection for the keys that link a replaced job to its replacement (`chains.ts`). `clear`, the deletion of
 * dead letters and a crash can leave them behind when the jobs are gone, so each worker sweeps for them now and then.
 */
import { unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { RecipeDeps } from '../../recipe.js';
import { tidyChain } from '../adding/chains.js';
import { Deadline } from '../helpers/deadline.js';
import { chainKey, nameIn } from '../formats/job-keys.js';

const PAGE_ROWS = 60;

export class Leftovers {
  readonly #deps: RecipeDeps;
  /** The name at which the next sweep begins. */
  #from = '';

  constructor(deps: RecipeDeps) {
    this.#deps = deps;
  }

  /** Ends at the first page without leftovers, so that the cost does not grow with the number of jobs. */
  async sweep(prefix: string, signal: AbortSignal): Promise<void> {
    const folder = chainKey(prefix, '');
    for (let hasMore = true; hasMore;) {
      const page = { prefix: folder, start: folder + this.#from, limit: PAGE_ROWS, keysOnly: true, signal };
      const keys = (await this.#deps.kv.list(page).toArray()).map((row) => row.keyText());
      this.#from = keys[PAGE_ROWS - 1]?.slice(folder.length) ?? '';
      const names = keys.flatMap((key) => nameIn(key, folder) ?? []);
      const call = { deps: this.#deps, prefix, deadline: new Deadline(this.#deps, { signal }) };
      const tidied = await Promise.all(names.map((name) => tidyChain(call, unescapeName(name))));
      hasMore = tidied.includes(true) && keys.length === PAGE_ROWS;
    }
  }
}
