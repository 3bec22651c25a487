/** Programs that use recipes, in some of the runs. */
import type { AllClientsDeps } from './all-clients.js';
import { checkRecipes } from './checkers/recipes.js';
import { newRecipeNotes } from './recipes/recipe-notes.js';
import { RecipeProgram } from './recipes/recipe-program.js';
import type { RecoveryDeps } from './recovery.js';

/** Jobs of programs that died return to the queue after some time, and are then done one by one. */
export const DRAIN_MS_MAX = 60_000;

/** More programs would compete for most jobs, and a worker that loses jobs has only one take in flight. */
const BUSY_PROGRAMS_MAX = 2;

export class AllRecipes {
  readonly #notes = newRecipeNotes();
  readonly #programs: readonly RecipeProgram[];
  #isDrained = false;

  constructor({ cluster, knobs }: Pick<AllClientsDeps, 'cluster' | 'knobs'>, keyspace?: string) {
    const { queue, machines, log } = cluster;
    const nodes = machines.map(({ name }) => name);
    const isUp = (node: string): boolean => machines.some((one) => one.name === node && one.isUp);
    this.#programs = Array.from({ length: knobs.apiClients === 0 ? 0 : knobs.recipePrograms }, (_, at) => {
      const host = cluster.addClientHost(`p${at}`);
      const ofAll = { queue, nodes, keyspace, isBusy: knobs.recipePrograms <= BUSY_PROGRAMS_MAX, notes: this.#notes };
      return new RecipeProgram({
        ...ofAll,
        isUp,
        host,
        claims: at < knobs.claimingPrograms,
        log: (what) => log.add(host.name, what),
      });
    });
  }

  /** Upper bound on the revisions that the programs created. */
  get revisionsMax(): number {
    return 4 * this.#notes.calls;
  }

  start(): void {
    for (const program of this.#programs) program.start();
  }

  /** After the faults, all jobs must be done. */
  async drain({ cluster, until }: Pick<RecoveryDeps, 'cluster' | 'until'>): Promise<void> {
    const { added, done } = this.#notes;
    for (const program of this.#programs) program.drain();
    const limitMs = cluster.queue.nowMs + DRAIN_MS_MAX;
    const isDone = (): boolean =>
      !this.#programs.some(({ isAdding }) => isAdding) && [...added].every((id) => done.has(id));
    this.#isDrained = (await until(() => isDone() || cluster.queue.nowMs >= limitMs)) && cluster.canTransact();
    for (const program of this.#programs) program.stop();
  }

  check(
    mostMs: (fromMs: number, toMs: number) => number,
    { counts, violate }: Pick<RecoveryDeps, 'counts' | 'violate'>,
  ): void {
    const { holdings, done } = this.#notes;
    counts.add('locks and leaderships held', holdings.length);
    counts.add(
      'guarded writes',
      holdings.reduce((sum, { writes }) => sum + writes.length, 0),
    );
    counts.add('jobs done', done.size);
    checkRecipes(this.#notes, { mostMs, isDrained: this.#isDrained }, (message) => violate('recipes', message));
  }
}
